import { PeopleCache, toPerson, type StoredPerson } from '../account/peoplecache.js'
import { checkPlatform } from '../base/platform.js'
import { checkDid } from '../model/input.js'
import type { Person } from '../model/person.js'
import type { Options } from '../model/types.js'
import type { Snapshot } from '../state/snapshot.js'
import { Parts } from '../store/parts.js'
import { type Records, withRecords } from '../store/store.js'
import { StoreView } from './view.js'

type Stored = Pick<Options, 'store' | 'storeKey'>

/** Returns what Catbird.person has stored about an account, whether or not the app is running. It sends no request. */
export async function readPerson(options: Stored, did: string): Promise<Person> {
  return toPerson(await readStoredPerson(options, did))
}

export async function readStoredPerson(options: Stored, did: string): Promise<StoredPerson> {
  const account = checkDid(did, { fragment: true })
  return readStore(options, records => new PeopleCache(records).get(account))
}

/** Returns the stored name of an accepted group, or ''. It sends no request, and decrypts no message. */
export async function readGroupName(options: Stored, convoId: string): Promise<string> {
  const main = await readStore(options, records => new Parts(records, `conversation/${convoId}`).read('main'))
  const { info } = (main ?? {}) as Partial<Snapshot>
  return info?.accepted && !info.direct ? info.name : ''
}

async function readStore<T>(options: Stored, read: (records: Records) => Promise<T>): Promise<T> {
  checkPlatform()
  const { store } = options
  const open = async () => {
    const opened = await (store.openReadOnly?.() ?? store.open())
    return Object.assign(new StoreView(opened), { close: () => opened.close() })
  }
  return withRecords(options, open, read)
}
