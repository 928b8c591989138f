// Turns the notifications of this device on and off.
import { subscribeInBrowser, type Catbird, type PushSubscriptionData } from '@catbird/client'
import { routeOf } from '../platform/route.js'
import { closeAlerts } from './alert.js'
import { changeRecipients, recipients, type Recipient } from './recipients.js'

const TIMEOUT_MS = 60_000

export const canNotify = (): boolean => 'serviceWorker' in navigator && 'Notification' in window

/** Asks for pushes that carry their message. `url` is what a click opens if the browser shows one by itself. */
export const pushOptions = (url: string) => ({ url: url + routeOf('{convoId}'), maxSize: 4096 })

/**
 * Returns the browser's subscription. Tabs take turns, because one could otherwise end a subscription that another has
 * just made. The call has a timeout, because a browser that cannot reach its push service may never answer.
 */
export async function renewIn(registration: ServiceWorkerRegistration, serverKey: string, ended?: string) {
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  return await navigator.locks.request(
    'catbird-subscription',
    { signal },
    () =>
      new Promise<PushSubscriptionData>((resolve, reject) => {
        signal.onabort = () => {
          reject(new Error('the push service does not respond'))
        }
        subscribeInBrowser(registration.pushManager, serverKey, ended).then(resolve, reject)
      }),
  )
}

export const renewPush = async (serverKey: string, ended?: string) =>
  renewIn(await navigator.serviceWorker.ready, serverKey, ended)

export function addRecipient(recipient: Recipient): Promise<void> {
  return changeRecipients(all => {
    all[recipient.storeName] = { alerted: [], ...all[recipient.storeName], ...recipient }
  })
}

/** Resolves once the server has a subscription that is not known to have ended. */
export async function subscribe(me: Catbird, url: string, signal: AbortSignal): Promise<void> {
  const serverKey = await me.pushKey()
  const subscription = await renewPush(serverKey)
  if (!signal.aborted) await me.subscribePush(subscription, { serverKey, ...pushOptions(url) })
}

/** Also ends the subscription in the browser, which stops the pushes even if the server cannot be reached. */
export async function removeRecipient(storeName: string): Promise<void> {
  if (!canNotify() || !(await recipients()).some(other => other.storeName === storeName)) return
  await changeRecipients(all => {
    all[storeName] = undefined
  })
  const registration = await navigator.serviceWorker.getRegistration()
  await closeAlerts(registration, storeName)
  if ((await recipients()).length > 0) return
  if (registration && 'pushManager' in registration)
    await (await registration.pushManager.getSubscription())?.unsubscribe()
}
