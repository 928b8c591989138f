import { indexedDBStore, type Catbird, type Options } from '@catbird/client'
import { forgetDrafts } from './chat/draft.js'
import { setBadge } from './notifications/badge.js'
import { removeRecipient } from './notifications/subscription.js'
import type { Pending } from './signin/confirm.js'
import { pushStoreName } from './signin/stores.js'

/** A signed-in account, from OAuth or from the demo. */
export interface Account {
  did: string
  /** The name of the IndexedDB database, and the prefix of the account's keys in localStorage. */
  storeName: string
  /** The address at which the app shows this account. */
  url: string
  open: (options: Pick<Options, 'readReceipts' | 'protection' | 'renewPush'>) => Promise<Catbird>
  /** Returns the options for managing devices and reading notifications, which need no open client. */
  options: () => Promise<Options>
  /** Returns the address of the page where the user signs other devices out and changes the password. */
  securityPage?: () => Promise<string>
  /** Starts a new session of the same account. If that succeeds, the app continues with `pending`. */
  signInAgain: (pending?: Pending) => Promise<void>
  /** Ends the session at the account's own server, with which this browser could become a new device. */
  endPdsSession?: () => Promise<void>
  /** Ends the session, and goes to the sign-in page. */
  endSession: () => Promise<void>
}

/** Deletes what this browser stores for the account, except its session. */
export async function eraseLocalData({ did, storeName }: Account): Promise<void> {
  await removeRecipient(storeName).catch(console.warn)
  setBadge(0)
  await forgetDrafts(did).catch(console.warn)
  for (const key of Object.keys(localStorage)) if (key.startsWith(`${storeName}/`)) localStorage.removeItem(key)
  for (const name of [storeName, pushStoreName(storeName)])
    await indexedDBStore(name)
      .wipe?.()
      .catch(() => deleteDatabase(name))
}

/** Also works if the database cannot be opened. */
async function deleteDatabase(storeName: string): Promise<void> {
  await new Promise((resolve, reject) => {
    const request = indexedDB.deleteDatabase(storeName)
    request.onsuccess = resolve
    request.onblocked = resolve // The browser deletes the database when the other tab has closed it.
    request.onerror = () => {
      reject(new Error('The browser could not delete the messages. Clear the data of this site.'))
    }
  })
}
