import { inOrder } from '../content/order.js'
import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import { summarize } from '../content/summary.js'
import type { Found } from './reader.js'

/** Returns what to show for a message at the time `now`, or undefined if there is nothing to show. */
export function previewOf({ item, later }: Found, convoId: string, now: number) {
  if (item.erased) return undefined
  const first = meaningOf(item)
  if (first.kind !== 'message' || hasExpired(first, now)) return undefined

  const id = idOf(item, convoId)
  const edits = []
  for (const other of later) {
    const change = other.typed && !other.erased ? meaningOf(other) : undefined
    if (change?.target !== id) continue
    const byAuthor = other.sender === item.sender
    if (change.kind === 'deletion' && (byAuthor || other.byAdmin)) return undefined
    if (change.kind !== 'edit' || !byAuthor || hasExpired(change, now)) continue
    const signed = change.order === undefined ? undefined : { order: change.order, id: idOf(other, convoId) }
    edits.push({ change, signed, seq: other.seq, at: other.createdAt })
  }
  const content = inOrder(edits).at(-1)?.change ?? first
  const { text, custom } = content
  return {
    ...summarize(content),
    text,
    ...(custom && { custom }),
    ...(first.expiresAt && { expiresAt: first.expiresAt }),
  }
}
