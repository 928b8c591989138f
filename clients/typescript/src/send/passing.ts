import { idOf, meaningOf } from '../content/meaning.js'
import { decodeContent } from '../content/mimi.js'
import { hasUnsentFiles } from '../state/renames.js'
import type { Queued, Snapshot } from '../state/snapshot.js'

/** A smaller file is usually a photo that the next text describes, so that text must not overtake it. */
const LARGE_FILE_BYTES = 1_000_000

/**
 * Returns the first message that may overtake the uploads ahead of it. A message never overtakes one that it refers to,
 * or one whose files are all small. Nor does it overtake a change of the members or the timer, because these decide who
 * reads the message and for how long.
 */
export function nextToPass({ outbox, info }: Snapshot, sender: string): Queued | undefined {
  const waiting = new Set<string | undefined>()
  for (const change of outbox) {
    if (change.kind !== 'send' || !change.typed || change.typed.timer) return undefined
    const { replaces, inReplyTo } = decodeContent(change.data)
    if (waiting.size > 0 && !hasUnsentFiles(change) && !waiting.has(replaces) && !waiting.has(inReplyTo)) return change
    const message = { sender, createdAt: '', id: change.key, data: change.data, typed: true } as const
    const { files } = meaningOf(message)
    if (files.length > 0 && files.every(({ size }) => size < LARGE_FILE_BYTES)) return undefined
    waiting.add(idOf(message, info.id))
  }
  return undefined
}
