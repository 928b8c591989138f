import { Handles } from '../atproto/handles.js'
import { Lifetime, within } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import type { Options } from '../model/types.js'
import { readStoredPerson } from './names.js'
import { PushStore } from './pushstore.js'

const RECORD = 'handles'
const MAX_KEPT = 200
const VALID_MS = 7 * 86_400_000

interface Checked {
  did: string
  handle?: string | undefined
  checkedAt?: number
}

const isRecent = ({ checkedAt = 0 }: Checked) => Math.abs(Date.now() - checkedAt) < VALID_MS

/** Returns the verified handle of an account, if it is found in time. With a pushStore, a recent lookup is enough. */
export async function findHandle(options: Options, did: string, timeoutMs: number): Promise<string | undefined> {
  const lifetime = new Lifetime()
  const lookUp = () => new Handles(options.identity, lifetime).handleOf(did, () => true)
  const finding = recall(options, did, lookUp).catch(() => undefined)
  const handle = await within(Math.max(timeoutMs, 1), finding, () => undefined)
  lifetime.end(new CatbirdError('Closed', 'the notification was read'))
  return handle
}

async function recall(options: Options, did: string, lookUp: () => Promise<string | undefined>) {
  const store = PushStore.of(options)
  if (!store) return lookUp()
  const person = await readStoredPerson(options, did)
  if (isRecent(person)) return person.handle
  const kept = ((await store.get<Checked[]>(RECORD)) ?? []).filter(isRecent)
  const known = kept.find(one => one.did === did)
  if (known) return known.handle
  const handle = await lookUp()
  await store.set(RECORD, [...kept, { did, handle, checkedAt: Date.now() }].slice(-MAX_KEPT))
  return handle
}
