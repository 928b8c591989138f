declare global {
  /** Ends all of the page's connections to IndexedDB, as iOS does in the background. See trackDatabases. */
  function closeDatabases(): void
}

/** Run it in a page before that opens a database. It defines closeDatabases. */
export function trackDatabases(): void {
  const databases = new Set<IDBDatabase>()
  const running = new Set<IDBTransaction>()
  const transaction = Reflect.get(IDBDatabase.prototype, 'transaction')
  const commit = Reflect.get(IDBTransaction.prototype, 'commit')
  IDBDatabase.prototype.transaction = function (...args) {
    databases.add(this)
    return Reflect.apply(transaction, this, args) as IDBTransaction
  }
  // A script cannot abort a transaction that it has committed, so the commit waits for the end of the task.
  IDBTransaction.prototype.commit = function () {
    running.add(this)
    queueMicrotask(() => {
      if (running.delete(this)) commit.call(this)
    })
  }
  globalThis.closeDatabases = () => {
    for (const tx of running) tx.abort()
    running.clear()
    for (const db of databases) {
      db.close()
      db.dispatchEvent(new Event('close'))
    }
    databases.clear()
  }
}
