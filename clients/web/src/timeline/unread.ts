// Finds the messages that `info.unread` counts.
import type { Conversation, ConversationInfo, MessageEntry, TimelineEntry } from '@catbird/client'

/** The largest timeline that the client opens. */
const MAX_SEARCHED = 10_000

const isFromOthers = (entry: TimelineEntry): entry is MessageEntry =>
  entry.kind === 'message' && !entry.own && !entry.deleted

/** Returns undefined if the entries lack the newest message, as when the count has changed before they have. */
export function unreadIn(entries: readonly TimelineEntry[], info: ConversationInfo): MessageEntry[] | undefined {
  if (info.unread === 0) return []
  const last = entries.findLastIndex(entry => entry.kind === 'message' && entry.id === info.lastMessage?.id)
  if (last < 0) return undefined
  const counted = entries.slice(0, last + 1)
  return counted.filter(isFromOthers).slice(-info.unread)
}

/** For more unread messages than a page holds. */
export async function findFirstUnread(chat: Conversation): Promise<MessageEntry | undefined> {
  const { info } = chat
  const timeline = await chat.timeline({ limit: Math.min(2 * info.unread + 1, MAX_SEARCHED) })
  timeline.close()
  return unreadIn(timeline.entries, info)?.[0]
}
