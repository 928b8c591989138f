// Runs as the page and as the service worker of push.test.ts. The query names the account.
import { Catbird, indexedDBStore, trustOnFirstUse } from '@catbird/client'
import { readNotification, type PushFields } from '@catbird/client/push'
import { DevServer } from './dev.js'

interface PushEvent extends Event {
  data: { json(): PushFields }
  waitUntil(work: Promise<unknown>): void
}

const did = new URLSearchParams(location.search).get('did') ?? ''
const options = {
  service: location.origin,
  did,
  deviceId: 'browser',
  token: () => new DevServer(location.origin).token(did),
  store: indexedDBStore(did),
  storeKey: new Uint8Array(32).fill(1),
  identity: trustOnFirstUse(),
}

if ('document' in globalThis) {
  Object.assign(globalThis, { opening: Catbird.open(options) })
} else {
  addEventListener('push', event => {
    const push = event as PushEvent
    const report = (result: unknown) => {
      new BroadcastChannel('shown').postMessage(result)
    }
    push.waitUntil(readNotification(options, push.data.json()).catch(String).then(report))
  })
}
