import type { ConversationInfo } from '@catbird/client'
import type { Session } from './session.js'

const NAMED_MEMBERS = 3

/** Returns the title of a conversation. A direct one always has the other account's name, which nobody can choose. */
export function titleOf(info: ConversationInfo, { me, nameOf }: Session): string {
  if (info.directWith) return nameOf(info.directWith)
  if (info.name.trim()) return info.name
  const others = info.members.filter(did => did !== me.did)
  if (others.length === 0) return 'Only you'
  const names = others.slice(0, NAMED_MEMBERS).map(nameOf).join(', ')
  return others.length > NAMED_MEMBERS ? `${names} and ${String(others.length - NAMED_MEMBERS)} more` : names
}
