import type { ConversationInfo } from '@catbird/client'
import { useRequests } from './requests.js'

/** Returns a function that reports whether a conversation needs the user's action. Archiving does not hide it then. */
export function useNeedsUser(): (info: ConversationInfo) => boolean {
  const { incoming } = useRequests()
  return ({ id, members, unreadMentions, unconfirmed, held, status }) =>
    unreadMentions !== undefined ||
    incoming.some(({ convoId, did }) => convoId === id && !members.includes(did)) ||
    (unconfirmed !== undefined && held > 0) ||
    status === 'broken'
}
