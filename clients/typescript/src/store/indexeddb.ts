// A store in IndexedDB that a tab can take over from another one, even from one that is frozen.
//
// Values have string keys. Each open() adds the next number as a key, and its connection may use the store until the
// number after that exists. The database enforces this, so it holds wherever the tab was frozen.
import { deleteDB, openDB, unwrap, type IDBPDatabase } from 'idb'
import { Deferred } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import type { Store } from './store.js'

const VALUES = 'values'
/** How many of the latest numbers are kept. */
const MAX_FENCES = 10_000
const CLOSE_TIMEOUT_MS = 2000

const takenOver = () => new CatbirdError('StoreLocked', 'another tab has taken over the store')
const isConflict = (error: unknown) => error instanceof DOMException && error.name === 'ConstraintError'

/**
 * Makes all requests of a transaction and commits it in one task. A transaction that waited for its tab would block
 * the others for as long as that tab is frozen.
 */
function transact<T>(db: IDBPDatabase, mode: IDBTransactionMode, request: (values: IDBObjectStore) => T): Promise<T> {
  return new Promise((resolve, reject) => {
    // A lost write would make the device encrypt with the same key twice.
    const tx = unwrap(db).transaction(VALUES, mode, { durability: 'strict' })
    const requests = request(tx.objectStore(VALUES))
    tx.oncomplete = () => {
      resolve(requests)
    }
    tx.onabort = () => {
      reject(tx.error ?? new Error('the transaction was aborted'))
    }
    tx.commit()
  })
}

/** Locks out all earlier connections. Returns the key whose existence locks out this one. */
async function claim(db: IDBPDatabase): Promise<number> {
  const last = await transact(db, 'readonly', values => values.openKeyCursor(IDBKeyRange.upperBound(Infinity), 'prev'))
  const own = Number(last.result?.key ?? 0) + 1
  try {
    await transact(db, 'readwrite', values => {
      values.add(true, own)
      values.delete(IDBKeyRange.upperBound(own - MAX_FENCES))
    })
    return own + 1
  } catch (error) {
    if (!isConflict(error)) throw error
    return claim(db) // Another tab has opened the store at the same time.
  }
}

/** Returns a store in the IndexedDB database `name`. Any number of tabs can use it concurrently. */
export function indexedDBStore(name: string): Store {
  /** Each connection shares this lock. */
  const inUse = `catbird/${name}/connections`
  async function connect() {
    const [locked, closed] = [new Deferred(), new Deferred()]
    const hold = () => {
      locked.resolve()
      return closed.promise
    }
    navigator.locks.request(inUse, { mode: 'shared' }, hold).catch(locked.reject)
    await locked.promise
    const close = () => {
      db.close()
      closed.resolve()
      return Promise.resolve()
    }
    const db: IDBPDatabase = await openDB(name, 1, {
      upgrade: db => db.createObjectStore(VALUES),
      blocking: () => void close(), // Another tab deletes the database.
    }).catch((error: unknown) => {
      closed.resolve()
      throw error
    })
    return { db, close }
  }
  return {
    sharedName: `catbird/${name}`,
    preempts: true,
    async wipe() {
      const { db, close } = await connect()
      await claim(db)
        .then(() => transact(db, 'readwrite', values => values.delete(IDBKeyRange.lowerBound(''))))
        .finally(close)
      // Deleting a database that a frozen tab has open would block every later open(). It then stays, empty.
      const signal = AbortSignal.timeout(CLOSE_TIMEOUT_MS)
      const remove = () =>
        new Promise((resolve, reject) => void deleteDB(name, { blocked: resolve }).then(resolve, reject))
      await navigator.locks.request(inUse, { signal }, remove).catch((error: unknown) => {
        if (error !== signal.reason) throw error
      })
    },
    async openReadOnly() {
      const { db, close } = await connect()
      const get = async (key: string) =>
        (await transact(db, 'readonly', values => values.get(key))).result as Uint8Array | undefined
      return { get, close }
    },
    async open() {
      const { db, close } = await connect()
      const fence = await claim(db).catch(async (error: unknown) => {
        await close()
        throw error
      })
      /** Calls in a row share a transaction, which costs more than a value does. */
      let next: { keys: string[]; requests: Promise<IDBRequest[]> } | undefined
      async function read(keys: string[]) {
        await Promise.resolve()
        next = undefined
        const request = (values: IDBObjectStore) => [values.count(fence), keys.map(key => values.get(key))] as const
        const [later, requests] = await transact(db, 'readonly', request)
        if (later.result > 0) throw takenOver()
        return requests
      }
      async function get(key: string) {
        const keys = next?.keys ?? []
        const index = keys.push(key) - 1
        next ??= { keys, requests: read(keys) }
        return (await next.requests)[index]?.result as Uint8Array | undefined
      }
      async function write(request: (values: IDBObjectStore) => void) {
        await transact(db, 'readwrite', values => {
          values.add(true, fence) // It aborts the transaction if the key exists.
          values.delete(fence)
          request(values)
        }).catch((error: unknown) => {
          throw isConflict(error) ? takenOver() : error
        })
      }
      return {
        get,
        set: (key, value) => write(values => values.put(value, key)),
        delete: key => write(values => values.delete(key)),
        close,
      }
    },
  }
}
