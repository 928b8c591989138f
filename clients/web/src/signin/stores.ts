import { indexedDBStore } from '@catbird/client'

export const pushStoreName = (storeName: string) => `${storeName}/push`

/** Returns the client's options that the page and the service worker share. */
export const deviceOptions = (storeName: string) => ({
  store: indexedDBStore(storeName),
  pushStore: indexedDBStore(pushStoreName(storeName)),
  staySignedIn: true,
})
