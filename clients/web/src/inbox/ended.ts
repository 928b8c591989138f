// Which conversations the list shows as ended.
import type { Catbird, Conversation, ConversationInfo } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import type { Account } from '../account.js'
import { isInvitation } from '../chat/rights.js'

/**
 * Returns the conversations that the account has left or was removed from, until their history is cleared.
 * A declined invitation has the same info, so the browser notes which conversations were never more than that.
 */
export function useRemoved(me: Catbird, account: Account): Conversation[] {
  const keyOf = (id: string) => `${account.storeName}/accepted/${id}`
  useLayoutEffect(() => {
    const note = ({ id, info }: Conversation) => {
      const noted = localStorage.getItem(keyOf(id))
      if (info.accepted && noted !== 'yes') localStorage.setItem(keyOf(id), 'yes')
      else if (isInvitation(info) && !noted) localStorage.setItem(keyOf(id), 'no')
    }
    me.conversations().forEach(note)
    const stops = [me.on('conversation', note), me.on('change', note)]
    return () => {
      for (const stop of stops) stop()
    }
  }, [me])
  return me
    .conversations()
    .filter(({ id, info }) => info.status === 'removed' && info.lastMessage && localStorage.getItem(keyOf(id)) !== 'no')
    .sort((a, b) => b.info.activeAt.localeCompare(a.info.activeAt))
}

/** A direct conversation has also ended if the other account has left it for a new one. */
export function endedAmong(all: ConversationInfo[]): (info: ConversationInfo) => boolean {
  const hasPartner = ({ status, directWith, members }: ConversationInfo) =>
    status !== 'removed' && directWith !== undefined && members.includes(directWith)
  const partners = new Set(all.filter(hasPartner).map(info => info.directWith))
  return info => info.status === 'removed' || (partners.has(info.directWith) && !hasPartner(info))
}
