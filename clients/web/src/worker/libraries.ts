// Runs before the rest of the service worker, and loads the libraries that it shares with the page.
import { trust } from '../platform/trust.js'

/** Set by the build. The name has a hash of the content, so the file always belongs to this version. */
declare const LIBRARIES: string
declare function importScripts(url: string): void

importScripts(trust(LIBRARIES))
