import { fromUtf8 } from '../bytes.js'
import { contentId, decodeContent, Disposition, externalParts, isFrom, roomUri, textOf } from '../content/mimi.js'
import type { Content } from '../content/mimi.js'
import type { Item } from '../state.js'
import type { Found } from './reader.js'

function contentOf({ typed, erased, data, sender }: Item, convoId: string): Content | undefined {
  try {
    const content = typed && !erased ? decodeContent(data) : undefined
    return content && isFrom(content, sender, convoId) ? content : undefined
  } catch {
    return undefined
  }
}

/** Returns what a message shows at the time `now`, or undefined if that is nothing. */
export function previewOf({ item, later }: Found, convoId: string, now: number) {
  if (item.erased) return undefined
  if (!item.typed) return { text: fromUtf8(item.data), files: 0 }
  const content = contentOf(item, convoId)
  if (!content || content.replaces || content.part.disposition === Disposition.reaction) return undefined
  const { expires } = content
  if (expires && (expires.relative ? Date.parse(item.createdAt) : 0) + 1000 * expires.seconds <= now) return undefined

  const id = contentId(item.data, item.sender, roomUri(convoId))
  let { part } = content
  for (const other of later) {
    const change = contentOf(other, convoId)
    if (change?.replaces !== id) continue
    if (change.part.kind === 'empty' && (other.sender === item.sender || other.byAdmin)) return undefined
    if (other.sender === item.sender) part = change.part
  }
  const preview = { text: textOf(part), files: externalParts(part).length }
  return preview.text || preview.files > 0 ? preview : undefined
}
