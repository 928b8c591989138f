import type { ConversationInfo } from '@catbird/client'
import { isolate, plain } from '../text/text.js'
import { t } from '../text/translate.js'
import type { Session } from './session.js'

const NAMED_MEMBERS = 3

/** Returns a conversation's title. A direct conversation's title includes the handle, because a name can be faked. */
export function titleOf(info: ConversationInfo, session: Session): string {
  return info.directWith ? session.nameOf(info.directWith) : shortTitleOf(info, session)
}

/** Like `titleOf`, for the places that show `Handle` beside it. */
export function shortTitleOf(info: ConversationInfo, { me, handleOf, personOf, shortNameOf }: Session): string {
  if (info.directWith) return personOf(info.directWith).displayName ?? handleOf(info.directWith)
  if (info.name.trim()) return plain(info.name)
  const others = info.members.filter(did => did !== me.did)
  if (others.length === 0) return t('Only you')
  const names = others.slice(0, NAMED_MEMBERS).map(shortNameOf).map(isolate).join(', ')
  const all =
    others.length > NAMED_MEMBERS
      ? t('{names} and {count, number} more', { names, count: others.length - NAMED_MEMBERS })
      : names
  // Until a member passes the name on, a group of two would look like a direct chat.
  return info.profileMissing && info.accepted ? t('Group with {names}', { names: all }) : all
}
