// What delivery needs to know about the content of a typed message.
import { equal } from '../base/bytes.js'
import { limitedBy } from '../content/compose.js'
import { contentOf, isFrom, reportTag } from '../content/mimi.js'
import type { Item } from './snapshot.js'

/** Reports whether a report of the message could be proved. `account` is its sender according to the server. */
export function isAuthentic({ data, sender }: Item, tag: Uint8Array, account: string, convoId: string): boolean {
  if (sender !== account || !equal(tag, reportTag(data))) return false
  try {
    return isFrom(contentOf(data), sender, convoId)
  } catch {
    return true // Content that cannot be decoded names nobody.
  }
}

/** Returns the seconds until a message that this device has sent disappears. It is not positive afterwards. */
export function secondsLeft(
  { sending, keptFor, createdAt }: Pick<Item, 'sending' | 'keptFor' | 'createdAt'>,
  now: number,
) {
  const seconds = limitedBy(keptFor, sending?.expiresIn)
  return seconds === undefined ? undefined : seconds - Math.floor((now - Date.parse(createdAt)) / 1000)
}

/** Reports whether the message was deleted or has disappeared, so that nobody misses it. */
export const isWithdrawn = (item: Pick<Item, 'erased' | 'sending' | 'keptFor' | 'createdAt'>, now: number) =>
  item.erased === 'deleted' || item.erased === 'expired' || (secondsLeft(item, now) ?? Infinity) <= 0
