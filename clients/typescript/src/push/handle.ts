import { Handles } from '../atproto/handles.js'
import { Lifetime, within } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import { toDisplayName } from '../model/person.js'
import type { Options } from '../model/types.js'
import { readStoredPerson } from './names.js'
import { PushStore } from './pushstore.js'

const MAX_KEPT = 200
const VALID_MS = 7 * 86_400_000

interface Checked {
  did: string
  handle?: string | undefined
  displayName?: string | undefined
  checkedAt?: number
}

type Field = 'handle' | 'displayName'

const isRecent = ({ checkedAt = 0 }: Checked) => Math.abs(Date.now() - checkedAt) < VALID_MS

/** Returns the verified handle of an account, if it is found in time. With a pushStore, a recent lookup is enough. */
export const findHandle = (options: Options, did: string, timeoutMs: number) => find(options, did, 'handle', timeoutMs)

/** The same for its name. Without a pushStore, that would cost a lookup for every push. */
export const findName = (options: Options, did: string, timeoutMs: number) =>
  options.pushStore && find(options, did, 'displayName', timeoutMs)

async function find(options: Options, did: string, field: Field, timeoutMs: number): Promise<string | undefined> {
  const lifetime = new Lifetime()
  const lookUp = async () =>
    field === 'handle'
      ? new Handles(options.identity, lifetime).handleOf(did, () => true)
      : toDisplayName((await options.identity.profileOf?.(did))?.displayName)
  const finding = recall(options, did, field, lookUp).catch(() => undefined)
  const found = await within(Math.max(timeoutMs, 1), finding, () => undefined)
  lifetime.end(new CatbirdError('Closed', 'the notification was read'))
  return found
}

async function recall(options: Options, did: string, field: Field, lookUp: () => Promise<string | undefined>) {
  const store = PushStore.of(options)
  if (!store) return lookUp()
  const person = await readStoredPerson(options, did)
  if (isRecent(person)) return person[field]
  const kept = ((await store.get<Checked[]>(`${field}s`)) ?? []).filter(isRecent)
  const known = kept.find(one => one.did === did)
  if (known) return known[field]
  const found = await lookUp()
  await store.set(`${field}s`, [...kept, { did, [field]: found, checkedAt: Date.now() }].slice(-MAX_KEPT))
  return found
}
