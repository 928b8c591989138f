import { decode } from '@msgpack/msgpack'
import { fromHex, importKey, seal, sha256, toUtf8, unseal, type Key } from '../base/bytes.js'
import { concat, vector } from '../base/tls.js'
import { idOf } from '../content/meaning.js'
import type { Item, Mark } from '../state/snapshot.js'
import { Parts } from '../store/parts.js'
import { pack, type Records, type Write } from '../store/store.js'
import type { PushStore } from './pushstore.js'
import type { StoreView } from './view.js'

const LABEL = 'blue.catbird.mls.checkpoint'
const SAVE_EVERY_MS = 500
/** The size limit of a checkpoint, which is enough for about 40,000 messages. */
const MAX_BYTES = 16 << 20

/** Applying `writes` to the app's records of the conversation gives its state just before the log entry `next`. */
interface Saved {
  next: Mark
  writes: [key: string, value: Uint8Array | null | undefined][]
}

interface Stores {
  pushStore: PushStore
  view: StoreView
  /** The records of `view`. */
  records: Records
  storeKey?: Key
}

/**
 * The state that notifications have reached in a conversation, ahead of the app. It contains keys, but no message
 * content, because the push about a deletion may never arrive.
 *
 * The checkpoint is encrypted with a hash of the app's secrets that it was derived from. So it reveals no more than
 * those secrets do, and nobody can open it once the app has replaced them.
 */
export class Checkpoint {
  /** Whether the view has the checkpoint instead of the app's state. */
  isRestored = false
  /** When the reading began, or was last saved. */
  #savedAt?: number
  /** Maps a value of the view to the version without message content that is saved instead. */
  readonly #blanked = new WeakMap<Uint8Array, Uint8Array>()

  private constructor(
    private readonly stores: Stores,
    private readonly convoId: string,
    private readonly pushedSeq: number,
    private readonly record: { name: string; key: Key; saved?: Saved },
  ) {}

  /** Call it before the conversation is changed in the view. */
  static async open(stores: Stores, convoId: string, pushedSeq: number): Promise<Checkpoint> {
    const name = `checkpoint/${(await sha256(toUtf8(convoId))).slice(0, 32)}`
    const [key, sealed] = await Promise.all([deriveKey(stores, convoId), stores.pushStore.get<Uint8Array>(name)])
    const opened = sealed && (await unseal(key, convoId, sealed).catch(() => undefined))
    return new Checkpoint(stores, convoId, pushedSeq, { name, key, saved: opened && (decode(opened) as Saved) })
  }

  /** Applies the checkpoint to the view, unless the checkpoint is past the pushed message, whose key is then gone. */
  async restore(): Promise<void> {
    const { saved } = this.record
    if (!saved || saved.next.seq > this.pushedSeq) return
    await this.stores.view.commit(saved.writes.map(([key, value]) => [key, value ?? undefined]))
    const restored = new Set(saved.writes.map(([key]) => key))
    for (const [key, value] of this.stores.view.written) if (value && restored.has(key)) this.#blanked.set(value, value)
    this.isRestored = true
  }

  /** Call it before each entry of the log. `flush` must write the conversation's state to the view. */
  readonly beforeEntry = async ({ seq, createdAt }: Mark, flush: () => Promise<void>): Promise<void> => {
    if (this.#savedAt === undefined) {
      this.#savedAt = performance.now()
      return
    }
    const isDue = seq === this.pushedSeq || (seq < this.pushedSeq && performance.now() >= this.#savedAt + SAVE_EVERY_MS)
    if (!isDue || !this.#isFurther(createdAt)) return
    await flush()
    await this.#save({ seq, createdAt })
    this.#savedAt = performance.now()
  }

  /** Call it when the view has the conversation's state after the pushed message. */
  async saveBehind({ seq, createdAt }: Mark): Promise<void> {
    if (this.#isFurther(createdAt)) await this.#save({ seq: seq + 1, createdAt })
  }

  /** Compares times instead of seqs, because a restored server uses seqs again. */
  #isFurther(createdAt: string): boolean {
    return createdAt >= (this.record.saved?.next.createdAt ?? '')
  }

  async #save(next: Mark): Promise<void> {
    const { pushStore, view } = this.stores
    const writes: Write[] = []
    for (const [key, value] of view.written) {
      const [, kind, id] = /^(?:part\/)?(conversation|messages?|held)\/([^/]+)/.exec(key) ?? []
      if (id === this.convoId)
        writes.push([key, value && kind !== 'conversation' ? await this.#blank(key, value) : value])
    }
    const bytes = pack({ next, writes } satisfies Saved)
    // The app may have moved on, or signed out and erased both stores.
    if (bytes.length > MAX_BYTES || (await view.isStale(['device', `conversation/${this.convoId}`]))) return
    await pushStore.set(this.record.name, await seal(this.record.key, this.convoId, bytes))
  }

  /** Returns the record of a message, or of a page of messages, with the content removed. */
  async #blank(key: string, value: Uint8Array): Promise<Uint8Array> {
    const { storeKey } = this.stores
    const known = this.#blanked.get(value)
    if (known) return known
    const erase = (item: Item | null): Item | null =>
      item && {
        ...item,
        messageId: idOf(item, this.convoId),
        data: new Uint8Array(),
        erased: 'cleared',
        sending: undefined,
      }
    const stored = decode(storeKey ? await unseal(storeKey, key, value) : value) as Item | (Item | null)[]
    const bytes = pack(Array.isArray(stored) ? stored.map(erase) : erase(stored))
    const blanked = storeKey ? await seal(storeKey, key, bytes) : bytes
    this.#blanked.set(value, blanked)
    return blanked
  }
}

/**
 * Derives the checkpoint's key from the app's secrets. These include the key packages, which open the conversation's
 * welcomes. The ratchet tree is left out: it is large and public, and the other parts contain its hash.
 */
async function deriveKey({ records, view }: Stores, convoId: string): Promise<Key> {
  const keys = ['device', 'keyPackages', ...(await new Parts(records, `conversation/${convoId}`).storedKeys())]
  const values = (await view.getAll(keys.filter(key => !key.endsWith('/g.tree')))).map(value =>
    vector(value ?? new Uint8Array()),
  )
  return importKey(fromHex(await sha256(concat([toUtf8(LABEL), ...values]))))
}
