// Turns the notifications of this device on and off.
import { subscribeInBrowser, type Catbird } from '@catbird/client'
import { routeOf } from '../route.js'
import { closeAlerts } from './alert.js'
import { changeRecipients, recipients, type Recipient } from './recipients.js'

const TIMEOUT_MS = 60_000

export const canNotify = (): boolean => 'serviceWorker' in navigator && 'Notification' in window

/** Returns the browser's subscription. A browser that cannot reach its push service may never answer. */
export function renewPush(serverKey: string) {
  const subscribing = navigator.serviceWorker.ready.then(worker => subscribeInBrowser(worker.pushManager, serverKey))
  return new Promise<Awaited<typeof subscribing>>((resolve, reject) => {
    setTimeout(reject, TIMEOUT_MS, new Error('the push service does not respond'))
    subscribing.then(resolve, reject)
  })
}

export function addRecipient(recipient: Recipient): Promise<void> {
  return changeRecipients(all => {
    all[recipient.storeName] = { alerted: [], ...all[recipient.storeName], ...recipient }
  })
}

/** Subscribes, unless the device has done that. The client then renews the subscription by itself. */
export async function subscribe(me: Catbird, url: string, signal: AbortSignal): Promise<void> {
  if (await me.pushSubscribed()) return
  const serverKey = await me.pushKey()
  const subscription = await renewPush(serverKey)
  if (!signal.aborted) await me.subscribePush(subscription, { serverKey, url: url + routeOf('{convoId}') })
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
