// The service worker of the demo.
import { trustOnFirstUse } from '@catbird/client'
import { DevServer } from '../../typescript/test/support/dev.js'
import { deviceOptions } from '../src/signin/stores.js'
import { takeOver } from '../src/worker/lifecycle.js'
import { serveNotifications } from '../src/worker/notify.js'
import { keepCatalogs, serveOffline } from '../src/worker/offline.js'

const server = new DevServer(location.origin)

takeOver()
keepCatalogs()
// A cached page would hide every other program that later uses the demo's port.
if (location.search === '?offline') serveOffline()
serveNotifications(({ did, deviceId, storeName }) =>
  Promise.resolve({
    service: server.url,
    did,
    deviceId,
    token: () => server.token(did),
    ...deviceOptions(storeName),
    identity: { ...trustOnFirstUse(), handleOf: account => Promise.resolve(account.split(':').at(-1)) },
  }),
)
