import { PeopleCache, toPerson, type StoredPerson } from '../account/peoplecache.js'
import { Lifetime, within } from '../base/async.js'
import { importKey } from '../base/bytes.js'
import { toError } from '../base/errors.js'
import { checkPlatform } from '../base/platform.js'
import { checkDid } from '../model/input.js'
import type { Person } from '../model/person.js'
import type { Options } from '../model/types.js'
import type { Snapshot } from '../state/snapshot.js'
import { Parts } from '../store/parts.js'
import { Records, STORE_TIMEOUT_MS } from '../store/store.js'
import { StoreView } from './view.js'

type Stored = Pick<Options, 'store' | 'storeKey'>

/** Returns what Catbird.person has stored about an account, whether or not the app is running. It sends no request. */
export async function readPerson(options: Stored, did: string): Promise<Person> {
  return toPerson(await readStoredPerson(options, did))
}

export async function readStoredPerson(options: Stored, did: string): Promise<StoredPerson> {
  const account = checkDid(did, { fragment: true })
  return withRecords(options, records => new PeopleCache(records).get(account))
}

/** Returns the stored name of an accepted group, or ''. It sends no request, and decrypts no message. */
export async function readGroupName(options: Stored, convoId: string): Promise<string> {
  const main = await withRecords(options, records => new Parts(records, `conversation/${convoId}`).read('main'))
  const { info } = (main ?? {}) as Partial<Snapshot>
  return info?.accepted && !info.direct ? info.name : ''
}

async function withRecords<T>({ store, storeKey }: Stored, read: (records: Records) => Promise<T>): Promise<T> {
  checkPlatform()
  try {
    const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
    const opened = await within(STORE_TIMEOUT_MS, store.openReadOnly?.() ?? store.open())
    return await read(new Records(new StoreView(opened), new Lifetime(), key)).finally(() => opened.close())
  } catch (error) {
    throw toError(error, 'StoreFailed')
  }
}
