import type { AccountOptions, Catbird, Options } from '@catbird/client'

/** A signed-in account, from OAuth or from the demo. */
export interface Account {
  /** The name of the IndexedDB database, and the prefix of the account's keys in localStorage. */
  storeName: string
  open: (options: Pick<Options, 'readReceipts'>) => Promise<Catbird>
  /** Returns the options for managing devices while this one cannot open. */
  options: () => Promise<AccountOptions>
  /** Starts a new session of the same account. */
  signInAgain: () => Promise<void>
  /** Ends the session, and goes to the sign-in page. */
  endSession: () => Promise<void>
}

/** Deletes what this browser stores for the account, except its session. */
export async function eraseLocalData({ storeName }: Account): Promise<void> {
  for (const storage of [localStorage, sessionStorage])
    for (const key of Object.keys(storage)) if (key.startsWith(`${storeName}/`)) storage.removeItem(key)
  await new Promise((resolve, reject) => {
    const request = indexedDB.deleteDatabase(storeName)
    request.onsuccess = resolve
    request.onblocked = resolve // The browser deletes the database when the other tab has closed it.
    request.onerror = () => {
      reject(new Error('The browser could not delete the messages. Clear the data of this site.'))
    }
  })
}
