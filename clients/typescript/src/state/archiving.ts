import type { ConversationInfo } from '../model/types.js'

/** Adds `archived`. The server stores only the time, so each device sees for itself whether a message has followed. */
export function withArchived(info: ConversationInfo): ConversationInfo {
  const { archivedAt, activeAt, muted, accepted, status } = info
  if (archivedAt === undefined || !accepted || status === 'removed') return info
  return muted || !(Date.parse(activeAt) > Date.parse(archivedAt)) ? { ...info, archived: true } : info
}
