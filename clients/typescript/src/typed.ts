// What delivery needs to know about the content of a typed message.
import { equal } from './bytes.js'
import { decodeContent, isFrom, reportTag, type Content } from './content/mimi.js'
import type { Item } from './state.js'

/** Returns undefined for a message that is not typed, is erased, or cannot be decoded. */
export function contentOf({ typed, data }: Pick<Item, 'typed' | 'data'>): Content | undefined {
  try {
    return typed && decodeContent(data)
  } catch {
    return undefined
  }
}

/** Reports whether a report of the message could be proved. `account` is its sender according to the server. */
export function isAuthentic({ data, sender }: Item, tag: Uint8Array, account: string, convoId: string): boolean {
  if (sender !== account || !equal(tag, reportTag(data))) return false
  const content = contentOf({ typed: true, data })
  return !content || isFrom(content, sender, convoId)
}

/** Returns the seconds until a message that this device has sent disappears. It is not positive afterwards. */
export const secondsLeft = ({ sending, createdAt }: Pick<Item, 'sending' | 'createdAt'>, now: number) =>
  sending?.expiresIn === undefined ? undefined : sending.expiresIn - Math.floor((now - Date.parse(createdAt)) / 1000)

/** Reports whether the message was deleted or has disappeared, so that nobody misses it. */
export const isWithdrawn = (item: Pick<Item, 'erased' | 'sending' | 'createdAt'>, now: number) =>
  item.erased === 'deleted' || item.erased === 'expired' || (secondsLeft(item, now) ?? Infinity) <= 0
