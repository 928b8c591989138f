import { PeopleCache, toPerson, type StoredPerson } from '../account/peoplecache.js'
import { Lifetime, within } from '../base/async.js'
import { importKey } from '../base/bytes.js'
import { toError } from '../base/errors.js'
import { checkPlatform } from '../base/platform.js'
import { checkDid } from '../model/input.js'
import type { Person } from '../model/person.js'
import type { Options } from '../model/types.js'
import { Records, STORE_TIMEOUT_MS } from '../store/store.js'
import { StoreView } from './view.js'

/** Returns what Catbird.person has stored about an account, whether or not the app is running. It sends no request. */
export async function readPerson(options: Pick<Options, 'store' | 'storeKey'>, did: string): Promise<Person> {
  return toPerson(await readStoredPerson(options, did))
}

export async function readStoredPerson(
  { store, storeKey }: Pick<Options, 'store' | 'storeKey'>,
  did: string,
): Promise<StoredPerson> {
  const account = checkDid(did, { fragment: true })
  checkPlatform()
  try {
    const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
    const opened = await within(STORE_TIMEOUT_MS, store.openReadOnly?.() ?? store.open())
    const cache = new PeopleCache(new Records(new StoreView(opened), new Lifetime(), key))
    return await cache.get(account).finally(() => opened.close())
  } catch (error) {
    throw toError(error, 'StoreFailed')
  }
}
