// The service worker, which is built into sw.js.
import { loadConfig } from '../signin/config.js'
import { OAuth } from '../signin/oauth.js'
import { takeOver } from './lifecycle.js'
import { serveNotifications } from './notify.js'
import { cachedSetting, keepCatalogs, serveOffline } from './offline.js'

// The OAuth library keeps its sessions in IndexedDB, but also uses these two for hints that the app does not read.
const nothing = () => null
Object.assign(self, { window: self, localStorage: { getItem: nothing, setItem: nothing, removeItem: nothing } })

let oauth: OAuth | undefined

takeOver()
keepCatalogs()
serveOffline()
serveNotifications(async ({ did }) => {
  oauth ??= await OAuth.load(await loadConfig(cachedSetting), cachedSetting)
  return oauth.accountOf(did).options()
})
