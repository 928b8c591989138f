// Ends a device for good: at the server, in its account's repository, and in its store.
import { Account } from '../account/account.js'
import { loadSessionKey } from '../account/signin.js'
import { Api } from '../api/api.js'
import type { SessionKey } from '../api/tokens.js'
import { readStore, storedDeviceId } from '../atproto/deviceid.js'
import { Lifetime, within } from '../base/async.js'
import { CatbirdError, refusesAccount, toError } from '../base/errors.js'
import type { Signer } from '../mls/engine.js'
import { tsMls } from '../mls/tsmls.js'
import type { Options } from '../model/types.js'
import { STORE_TIMEOUT_MS } from '../store/store.js'
import { withoutTabs } from './tabs.js'

const NETWORK_TIMEOUT_MS = 10_000
const ATTEMPTS = 3

/** `close` stops this tab's client. The store is wiped without waiting for the network. */
export async function signOut(options: Options, close: () => Promise<void>): Promise<void> {
  const { store } = options
  if (!store.wipe) throw new CatbirdError('InvalidRequest', 'signOut() needs a store that has wipe()')
  const closing = close()
  const reason = new CatbirdError('SignedOut', 'the user has signed out in another tab')
  let key: SessionKey | undefined
  async function takeKeyAndWipe() {
    if (options.staySignedIn) key = await storedKey(options).catch(() => undefined)
    await wipe(options)
  }
  const wiping = store.sharedName
    ? withoutTabs(store.sharedName, options, reason, takeKeyAndWipe)
    : closing.then(takeKeyAndWipe)
  const ready = options.staySignedIn ? Promise.allSettled([closing, wiping]) : closing
  // A running device would publish its record again.
  await Promise.allSettled([wiping, ready.then(() => unregister(options, key))])
  await wiping
}

function storedKey(options: Options): Promise<SessionKey | undefined> {
  return readStore(options, async records => {
    const signer = await records.get<Signer>('device')
    if (signer?.deviceId !== options.deviceId) return undefined
    return loadSessionKey(records, signer, options.engine ?? (await tsMls()))
  })
}

async function wipe(options: Options): Promise<void> {
  // After an earlier sign-out, the store may belong to a new device. A store that cannot be read is wiped.
  const owner = await storedDeviceId(options).catch(() => undefined)
  if (owner !== undefined && owner !== options.deviceId) return
  await within(STORE_TIMEOUT_MS, Promise.all([options.store.wipe?.(), options.pushStore?.wipe?.()])).catch(
    (error: unknown) => {
      throw toError(error, 'StoreFailed')
    },
  )
}

/** Either step stops others from encrypting to the device, so one does not depend on the other. */
async function unregister({ deviceId, ...options }: Options, key?: SessionKey): Promise<void> {
  const lifetime = new Lifetime()
  const api = new Api(key ? { ...options, deviceId } : options, lifetime)
  if (key) api.session.holder = { key, believesRemoval: () => true }
  async function remove() {
    const { devices } = await api.call('getDevices', {}, ATTEMPTS)
    if (devices.some(device => device.deviceId === deviceId)) await api.call('removeDevice', { deviceId }, ATTEMPTS)
    await api.call('deleteSession', {}, 1)
  }
  // A banned account gets no session, but may remove a device with a service token.
  async function removeIfRefused(error: unknown) {
    const { code } = toError(error)
    if (!refusesAccount(code)) return
    api.refusal = code
    await api.call('removeDevice', { deviceId }, ATTEMPTS)
  }
  const steps = [
    remove().catch(removeIfRefused),
    new Account(options, api, lifetime).unpublish(deviceId, { retire: true }),
  ]
  await within<unknown>(NETWORK_TIMEOUT_MS, Promise.allSettled(steps), () => undefined)
  lifetime.end(new CatbirdError('Closed', 'the user has signed out'))
}
