import { equal, fromBase64Url } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { PushSubscriptionData } from '../model/push.js'

interface BrowserSubscription {
  readonly options: { readonly applicationServerKey: ArrayBuffer | null }
  toJSON(): PushSubscriptionData
  unsubscribe(): Promise<unknown>
}

/** The part of the browser's PushManager that is used, so that programs for Node need no DOM types. */
interface BrowserPushManager {
  getSubscription(): Promise<BrowserSubscription | null>
  subscribe(options: { userVisibleOnly: boolean; applicationServerKey: ArrayBuffer }): Promise<BrowserSubscription>
}

/**
 * Returns the browser's subscription for `serverKey`. It makes one if there is none, and replaces one that is for
 * another key or has the endpoint `ended`. It throws PushEnded if it gets no other endpoint than that.
 */
export async function subscribeInBrowser(
  manager: BrowserPushManager,
  serverKey: string,
  ended?: string,
): Promise<PushSubscriptionData> {
  const fail = (cause?: unknown) =>
    new CatbirdError('PushEnded', 'the push service has ended this subscription, and gives no other', { cause })
  const subscription = await subscribe(manager, serverKey, ended).catch((error: unknown) => {
    throw ended === undefined ? error : fail(error)
  })
  if (ended !== undefined && subscription.endpoint === ended) throw fail()
  return subscription
}

async function subscribe(manager: BrowserPushManager, serverKey: string, ended?: string) {
  const key = fromBase64Url(serverKey)
  const current = await manager.getSubscription()
  const currentKey = current?.options.applicationServerKey
  if (currentKey && equal(new Uint8Array(currentKey), key) && current.toJSON().endpoint !== ended)
    return current.toJSON()
  await current?.unsubscribe()
  return (await manager.subscribe({ userVisibleOnly: true, applicationServerKey: key.buffer })).toJSON()
}
