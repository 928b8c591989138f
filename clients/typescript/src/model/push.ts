import { CatbirdError } from '../base/errors.js'

/** A Web Push subscription, as `PushSubscription.toJSON()` returns it. It needs `endpoint`, `keys.p256dh` and `keys.auth`. */
export interface PushSubscriptionData {
  endpoint?: string
  keys?: Record<string, string>
}

export interface PushOptions {
  /** The result of pushKey() for which the subscription was made. */
  serverKey: string
  /** The page that a click opens if the browser shows the push by itself, in 256 bytes. `{convoId}` is replaced. */
  url?: string
  /** Asks for pushes of this size, 1,024 to 4,096 bytes, which carry their message and also report deletions. */
  maxSize?: number
}

/** `sent` if the push service has accepted a push, and `gone` if the device has no working subscription. */
export type PushOutcome = 'sent' | 'failed' | 'refused' | 'gone'

/** What the server stores for a device. */
export interface PushRegistration extends PushOptions {
  endpoint: string
  p256dh: string
  auth: string
}

function checkText(name: string, value: unknown): string {
  if (typeof value === 'string' && value !== '') return value
  throw new CatbirdError('InvalidRequest', `${name} must be a string that is not empty`)
}

const fieldsOf = (value: unknown) => Object(value) as Record<string, unknown>

/** Checks the form of a subscription. The server checks its values. */
export function checkSubscription(subscription: unknown, options: unknown): PushRegistration {
  const { endpoint, keys } = fieldsOf(subscription)
  const { serverKey, url, maxSize } = fieldsOf(options)
  if (maxSize !== undefined && typeof maxSize !== 'number')
    throw new CatbirdError('InvalidRequest', 'maxSize must be a number')
  return {
    endpoint: checkText("the subscription's endpoint", endpoint),
    p256dh: checkText("the subscription's keys.p256dh (call toJSON() on a PushSubscription)", fieldsOf(keys).p256dh),
    auth: checkText("the subscription's keys.auth", fieldsOf(keys).auth),
    serverKey: checkText('serverKey', serverKey),
    url: url === undefined ? undefined : checkText('url', url),
    ...(maxSize !== undefined && { maxSize }),
  }
}
