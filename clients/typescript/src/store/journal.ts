// Makes several writes one transaction, also in a store that can only replace single values.
//
// In such a store, the writes are first saved together in one record, the journal, and then applied. After a crash, the
// next process to open the store applies them again.
import { decode, encode } from '@msgpack/msgpack'
import type { OpenStore, Write } from './store.js'

const JOURNAL = 'journal'

/** The methods that a built-in store had when it was opened. */
const ORIGINAL = Symbol.for('catbird.original')

export type Commit = (writes: Write[]) => Promise<void>

/**
 * Adds `commit` to a built-in store. An app may replace `set` or `delete`, in the object, a clone or a proxy, and then
 * expects to see every write. So `commit` is not enumerable, and is used only while both methods are the original ones.
 */
export const withCommit = (store: OpenStore, commit: Commit): OpenStore =>
  Object.defineProperties(store, {
    commit: { value: commit, writable: true, configurable: true },
    [ORIGINAL]: { value: { ...store }, configurable: true },
  })

/** Applies groups of writes, and makes each durable before the next. No key gets two values. */
export type InSteps = (steps: Write[][]) => Promise<void>

/** Gives a built-in store without `commit` a faster way through the journal, on the same terms as withCommit(). */
export const withSteps = (store: OpenStore, inSteps: InSteps): OpenStore =>
  Object.defineProperty(store, ORIGINAL, { value: { ...store, inSteps }, configurable: true })

type Marked = OpenStore & { [ORIGINAL]?: OpenStore & { inSteps?: InSteps } }

const isChanged = (store: Marked, original = store[ORIGINAL]) =>
  original !== undefined && (original.set !== store.set || original.delete !== store.delete)

export const commitOf = (store: Marked): Commit | undefined =>
  isChanged(store) ? undefined : store.commit?.bind(store)

const stepsOf = (store: Marked) => (isChanged(store) ? undefined : store[ORIGINAL]?.inSteps)

/** Reports whether two transactions are faster as one. A single write needs no journal, so it is faster alone. */
export const isFasterTogether = (store: Marked, a: Write[], b: Write[]): boolean =>
  commitOf(store) !== undefined || (stepsOf(store) !== undefined && a.length > 1 && b.length > 1)

export async function commitTo(store: Marked, writes: Write[]): Promise<void> {
  if (writes.length <= 1) return apply(store, writes)
  const commit = commitOf(store)
  if (commit) return commit(writes)
  const journal = encode(writes).slice()
  const inSteps = stepsOf(store)
  if (inSteps) return inSteps([[[JOURNAL, journal]], writes, [[JOURNAL, undefined]]])
  await store.set(JOURNAL, journal)
  await finish(store, writes)
}

/** Completes the transaction that a crash has interrupted, if there is one. */
export async function replayJournal(store: OpenStore): Promise<void> {
  const journal = await store.get(JOURNAL)
  const writes = journal ? (decode(journal) as [string, Uint8Array | null][]) : []
  if (writes.length === 0) return
  await finish(
    store,
    writes.map(([key, value]) => [key, value?.slice()]),
  )
}

/** The journal is emptied, not deleted, because a deletion need not be durable. An old journal would undo writes. */
async function finish(store: OpenStore, writes: Write[]): Promise<void> {
  await apply(store, writes)
  await store.set(JOURNAL, encode([]).slice())
}

async function apply(store: OpenStore, writes: Write[]): Promise<void> {
  for (const [key, value] of writes) await (value ? store.set(key, value) : store.delete(key))
}
