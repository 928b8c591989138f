import { indexedDBStore } from '@catbird/client'
import { forgetDrafts } from '../drafts/draft.js'
import { setBadge } from '../notifications/badge.js'
import { removeRecipient } from '../notifications/subscription.js'
import type { Account } from '../session/account.js'
import { t } from '../text/translate.js'
import { pushStoreName } from './stores.js'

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
      reject(new Error(t('The browser could not delete the messages. Clear the data of this site.')))
    }
  })
}
