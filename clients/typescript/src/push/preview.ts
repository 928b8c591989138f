import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import type { Found } from './reader.js'

/** Returns what a message shows at the time `now`, or undefined if that is nothing. */
export function previewOf({ item, later }: Found, convoId: string, now: number) {
  if (item.erased) return undefined
  let shown = meaningOf(item)
  if (shown.kind !== 'message' || hasExpired(shown, now)) return undefined

  const id = idOf(item, convoId)
  for (const other of later) {
    const change = other.typed && !other.erased ? meaningOf(other) : undefined
    if (change?.target !== id) continue
    const byAuthor = other.sender === item.sender
    if (change.kind === 'deletion' && (byAuthor || other.byAdmin)) return undefined
    if (change.kind === 'edit' && byAuthor && !hasExpired(change, now)) shown = change
  }
  return { text: shown.text, files: shown.files.length }
}
