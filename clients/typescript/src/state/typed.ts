// What delivery needs to know about the content of a typed message.
import { equal } from '../base/bytes.js'
import { decodeContent, isFrom, reportTag } from '../content/mimi.js'
import type { Item } from './snapshot.js'

/** Reports whether a report of the message could be proved. `account` is its sender according to the server. */
export function isAuthentic({ data, sender }: Item, tag: Uint8Array, account: string, convoId: string): boolean {
  if (sender !== account || !equal(tag, reportTag(data))) return false
  try {
    return isFrom(decodeContent(data), sender, convoId)
  } catch {
    return true // Content that cannot be decoded names nobody.
  }
}

/** Returns the seconds until a message that this device has sent disappears. It is not positive afterwards. */
export const secondsLeft = ({ sending, createdAt }: Pick<Item, 'sending' | 'createdAt'>, now: number) =>
  sending?.expiresIn === undefined ? undefined : sending.expiresIn - Math.floor((now - Date.parse(createdAt)) / 1000)

/** Reports whether the message was deleted or has disappeared, so that nobody misses it. */
export const isWithdrawn = (item: Pick<Item, 'erased' | 'sending' | 'createdAt'>, now: number) =>
  item.erased === 'deleted' || item.erased === 'expired' || (secondsLeft(item, now) ?? Infinity) <= 0
