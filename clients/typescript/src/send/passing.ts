import { idOf } from '../content/meaning.js'
import { decodeContent } from '../content/mimi.js'
import { hasUnsentFiles } from '../state/renames.js'
import type { Queued, Snapshot } from '../state/snapshot.js'

/**
 * Returns the first message that may go before the uploads ahead of it. It passes no message that it refers to, and no
 * change of the members or the timer, because those decide who reads it and for how long.
 */
export function nextToPass({ outbox, info }: Snapshot, sender: string): Queued | undefined {
  const waiting = new Set<string | undefined>()
  for (const change of outbox) {
    if (change.kind !== 'send' || !change.typed || change.typed.timer) return undefined
    const { replaces, inReplyTo } = decodeContent(change.data)
    if (waiting.size > 0 && !hasUnsentFiles(change) && !waiting.has(replaces) && !waiting.has(inReplyTo)) return change
    waiting.add(idOf({ sender, createdAt: '', id: change.key, data: change.data, typed: true }, info.id))
  }
  return undefined
}
