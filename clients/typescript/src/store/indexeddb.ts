// A store in IndexedDB that a tab can take over from another one, even from one that is frozen.
//
// Values have string keys. Each open() adds the next number as a key, and its connection may use the store until the
// number after that exists. The database enforces this, so it holds wherever the tab was frozen. A connection that the
// browser has closed continues with the number that it had.
import { deleteDB } from 'idb'
import { randomId } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { Connection, isConflict } from './idbconnection.js'
import { withCommit } from './journal.js'
import type { OpenStore, Store, Write } from './store.js'

/** How many of the latest numbers are kept. */
const MAX_FENCES = 10_000
const MAX_PRELOADED = 20_000
const CLOSE_TIMEOUT_MS = 2000

const takenOver = () => new CatbirdError('StoreLocked', 'another tab has taken over the store')

/** Locks out all earlier connections. Returns the key whose existence locks out this one. */
async function claim(db: Connection): Promise<number> {
  const last = await db.transact('readonly', values => values.openKeyCursor(IDBKeyRange.upperBound(Infinity), 'prev'))
  const own = Number(last.result?.key ?? 0) + 1
  const token = randomId()
  try {
    await db.transact('readwrite', values => {
      values.delete(IDBKeyRange.upperBound(own - MAX_FENCES))
      values.add(token, own) // It is last, so that every browser aborts if it fails.
    })
  } catch (error) {
    if (!isConflict(error)) throw error
    return claim(db) // Another tab has opened the store at the same time.
  }
  // Without a connection, nothing keeps the database from being replaced by a new one with the same numbers.
  db.admit = async read => {
    if ((await read(values => values.get(own))).result !== token) throw takenOver()
  }
  await db.ensureAborts(own)
  return own + 1
}

/** Lets calls in a row share a transaction, which costs more than a value does. */
function batched(read: (keys: string[]) => Promise<IDBRequest[]>): OpenStore['get'] {
  let next: { keys: string[]; requests: Promise<IDBRequest[]> } | undefined
  async function start(keys: string[]) {
    await Promise.resolve()
    next = undefined
    return read(keys)
  }
  return async key => {
    const keys = next?.keys ?? []
    const index = keys.push(key) - 1
    next ??= { keys, requests: start(keys) }
    return (await next.requests)[index]?.result as Uint8Array | undefined
  }
}

/** Returns a store in the IndexedDB database `name`. Any number of tabs can use it concurrently. */
export function indexedDBStore(name: string): Store {
  /** Each connection shares this lock. */
  const inUse = `catbird/${name}/connections`
  const connect = () => Connection.open(name, inUse)
  return {
    sharedName: `catbird/${name}`,
    preempts: true,
    async wipe() {
      const db = await connect()
      await claim(db)
        .then(() => db.transact('readwrite', values => values.delete(IDBKeyRange.lowerBound(''))))
        .finally(() => db.close())
      // Deleting a database that a frozen tab has open would block every later open(). It then stays, empty.
      const signal = AbortSignal.timeout(CLOSE_TIMEOUT_MS)
      const remove = () =>
        new Promise((resolve, reject) => void deleteDB(name, { blocked: resolve }).then(resolve, reject))
      await navigator.locks.request(inUse, { signal }, remove).catch((error: unknown) => {
        if (error !== signal.reason) throw error
      })
    },
    async openReadOnly() {
      const db = await connect()
      const get = batched(keys => db.transact('readonly', values => keys.map(key => values.get(key))))
      return { get, close: () => db.close() }
    },
    async open() {
      const db = await connect()
      const fence = await claim(db).catch(async (error: unknown) => {
        await db.close()
        throw error
      })
      const read = batched(async keys => {
        const request = (values: IDBObjectStore) => [values.count(fence), keys.map(key => values.get(key))] as const
        const [later, requests] = await db.transact('readonly', request)
        if (later.result > 0) throw takenOver()
        return requests
      })
      /** One request for a range costs a fraction of one for each key. get() takes each value out. */
      const preloaded = new Map<unknown, Uint8Array | undefined>()
      /** The prefixes of which `preloaded` has all keys. */
      const complete = new Set<string>()
      async function preload(prefix: string) {
        const range = IDBKeyRange.bound(prefix, `${prefix}\uffff`)
        const [later, keys, all] = await db.transact(
          'readonly',
          values =>
            [
              values.count(fence),
              values.getAllKeys(range, MAX_PRELOADED),
              values.getAll(range, MAX_PRELOADED),
            ] as const,
        )
        if (later.result > 0) throw takenOver()
        const found = all.result as Uint8Array[]
        for (const [i, key] of keys.result.entries()) preloaded.set(key, found[i])
        if (found.length < MAX_PRELOADED) complete.add(prefix)
      }
      async function get(key: string) {
        const value = preloaded.get(key)
        if (value) preloaded.set(key, undefined)
        if (value || (!preloaded.has(key) && [...complete].some(prefix => key.startsWith(prefix)))) return value
        return read(key)
      }
      async function commit(writes: Write[]) {
        preloaded.clear()
        complete.clear()
        await db
          .transact('readwrite', values => {
            values.add(true, fence) // It aborts the transaction if the key exists.
            values.delete(fence)
            for (const [key, value] of writes)
              if (value) values.put(value, key)
              else values.delete(key)
          })
          .catch((error: unknown) => {
            throw isConflict(error) ? takenOver() : error
          })
      }
      const opened: OpenStore = {
        get,
        preload,
        set: (key, value) => commit([[key, value]]),
        delete: key => commit([[key, undefined]]),
        close: () => db.close(),
      }
      return withCommit(opened, commit)
    },
  }
}
