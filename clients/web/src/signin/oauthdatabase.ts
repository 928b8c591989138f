// The OAuth library's database, whose caches have the account's handle, DID and server. It has no call that empties them.
const NAME = '@atproto-oauth-client'

/** It is emptied instead of deleted, because a deletion would wait for the service worker to close it. */
export function clearOAuthDatabase(): Promise<void> {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open(NAME)
    const fail = () => {
      reject(new Error(`cannot clear the database ${NAME}`))
    }
    request.onerror = fail
    // The library could not use a database that it has not created.
    request.onupgradeneeded = () => request.transaction?.abort()
    request.onsuccess = () => {
      const database = request.result
      const names = [...database.objectStoreNames]
      const transaction = database.transaction(names, 'readwrite')
      for (const name of names) transaction.objectStore(name).clear()
      transaction.onabort = fail
      transaction.oncomplete = () => {
        resolve()
      }
      database.close()
    }
  })
}
