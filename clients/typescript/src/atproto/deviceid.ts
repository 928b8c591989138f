// Keeps the id of a device in its store, so that the app has nothing else to keep.
import { randomId } from '../base/bytes.js'
import type { Signer } from '../mls/engine.js'
import type { Options } from '../model/types.js'
import { openForDevice, type Records, STORE_TIMEOUT_MS, withRecords, type OpenStore } from '../store/store.js'

type StoreOptions = Pick<Options, 'store' | 'storeKey'>

/** Returns the id of the device that the store belongs to, or undefined if the store is empty. */
export function storedDeviceId(options: StoreOptions): Promise<string | undefined> {
  return readStore(options, readId)
}

/** Runs `work` on the store, which it cannot change. */
export function readStore<T>(options: StoreOptions, work: (records: Records) => Promise<T>): Promise<T> {
  const { store } = options
  const refuse = () => Promise.reject(new Error('the store is open for reading'))
  async function open(): Promise<OpenStore> {
    const opened = await (store.openReadOnly?.() ?? store.open())
    return { get: key => opened.get(key), close: () => opened.close(), set: refuse, delete: refuse }
  }
  return withRecords(options, open, work)
}

/** Returns the stored id. If there is none, it awaits `beforeFirst` and stores a random one, the same for all tabs. */
export async function keepDeviceId(options: StoreOptions, beforeFirst: () => Promise<unknown>): Promise<string> {
  const stored = await storedDeviceId(options)
  if (stored) return stored
  await beforeFirst()
  const { store } = options
  async function claim(records: Records) {
    const id = (await readId(records)) ?? randomId()
    await records.set('deviceId', id)
    return id
  }
  const create = () => withRecords(options, () => openForDevice(store), claim)
  if (!store.sharedName) return create()
  const signal = AbortSignal.timeout(STORE_TIMEOUT_MS)
  // Opening the store would interrupt a tab that has started in the meantime.
  const find = async () => (await storedDeviceId(options)) ?? create()
  return await navigator.locks.request(`${store.sharedName}/deviceId`, { signal }, find)
}

async function readId(records: Records): Promise<string | undefined> {
  // Stores of version 1 have the record "signer".
  const signer = (await records.get<Signer>('device')) ?? (await records.get<Signer>('signer'))
  const isGuard = signer !== undefined && !('signatureKey' in (signer as object))
  return (isGuard ? undefined : signer?.deviceId) ?? records.get<string>('deviceId')
}
