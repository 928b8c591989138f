// What the user may do in a conversation. The client and the server enforce it; this only hides what would fail.
import { may as roleMay, maySetTimer, type ConversationInfo, type Policy } from '@catbird/client'

const SMALL_GROUP = 12

export const isSmall = ({ members }: ConversationInfo): boolean => members.length <= SMALL_GROUP

export const isOpen = ({ accepted, status }: ConversationInfo): boolean =>
  accepted && (status === 'active' || status === 'joining')

/** The app lets the user write only in protected conversations. */
export const canWrite = (info: ConversationInfo): boolean => isOpen(info) && info.protected

export const isMember = ({ status }: ConversationInfo): boolean => status !== 'removed' && status !== 'replaced'

/** The other account has left a direct conversation, which then takes no messages. */
export const isDeserted = ({ directWith, members }: ConversationInfo): boolean =>
  directWith !== undefined && !members.includes(directWith)

/**
 * The account accepted on another device, and this device has no keys yet. The account may have been removed since, so
 * the app asks the user nothing yet.
 */
export const isCatchingUp = (info: ConversationInfo): boolean =>
  info.acceptedElsewhere === true && info.status === 'joining'

/** `accepted` is also false once the account has left or was removed. */
export const isInvitation = (info: ConversationInfo): boolean => !info.accepted && isMember(info) && !isCatchingUp(info)

export function may(info: ConversationInfo, did: string, action: keyof Policy): boolean {
  if (info.direct || !info.accepted || !isMember(info)) return false
  return (action === 'remove' || canWrite(info)) && roleMay(info, did, action)
}

export const mayPin = (info: ConversationInfo, did: string): boolean =>
  info.direct ? canWrite(info) : may(info, did, 'profile')

export const mayChangeTimer = (info: ConversationInfo, did: string): boolean => canWrite(info) && maySetTimer(info, did)

export const mayGovern = (info: ConversationInfo, did: string): boolean =>
  canWrite(info) && info.protected && info.admins.includes(did)

/** No admin has a device in the group. After a year, the server lets any member remove them. */
export const isAbandoned = (info: ConversationInfo): boolean =>
  canWrite(info) && info.admins.length > 0 && info.admins.every(did => info.unreachable?.includes(did))
