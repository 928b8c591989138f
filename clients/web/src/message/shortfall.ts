// Decides what an author is told about the members who had no device for a message.
import type { ConversationInfo, MessageEntry } from '@catbird/client'
import { isSmall } from '../session/rights.js'
import { mindsDelivery } from './Copies.js'

export interface Shortfall extends Pick<MessageEntry, 'missedBy' | 'partlyMissedBy'> {
  /** No other member has the message. */
  isTotal: boolean
}

/**
 * Returns who is reported to have missed a message. In a large group, a message counts as delivered although some
 * members lack it. Admins find those members in the member list.
 */
export function shortfallOf(
  { missedBy, partlyMissedBy }: MessageEntry,
  info: ConversationInfo,
  self: string,
): Shortfall {
  const isTotal = missedBy !== undefined && info.members.every(did => did === self || missedBy.includes(did))
  return {
    isTotal,
    ...((isTotal || isSmall(info)) && { missedBy }),
    ...(mindsDelivery(info, self) && { partlyMissedBy }),
  }
}
