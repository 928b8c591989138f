// Which conversations the list shows as ended.
import type { Catbird, Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import type { Account } from '../account.js'
import { forgetDraft } from '../chat/draft.js'
import { isInvitation } from '../chat/rights.js'

/**
 * Returns the conversations that the inbox leaves out: those that the account has left or was removed
 * from, and direct ones that the other account has left for a new one.
 * A declined invitation has the same info, so the browser notes which conversations were never more than that.
 */
export function useEnded(me: Catbird, account: Account, inbox: Conversation[]): Conversation[] {
  const keyOf = (id: string) => `${account.storeName}/accepted/${id}`
  useLayoutEffect(() => {
    const note = ({ id, info }: Conversation) => {
      const noted = localStorage.getItem(keyOf(id))
      if (info.accepted && noted !== 'yes') localStorage.setItem(keyOf(id), 'yes')
      else if (isInvitation(info) && !noted) localStorage.setItem(keyOf(id), 'no')
    }
    me.conversations().forEach(note)
    const forget = (chat: Conversation) => {
      localStorage.removeItem(keyOf(chat.id))
      forgetDraft(chat, me.did)
    }
    const stops = [me.on('conversation', note), me.on('change', note), me.on('forgotten', forget)]
    return () => {
      for (const stop of stops) stop()
    }
  }, [me])
  const shown = new Set(inbox)
  const ids = new Set(me.conversations().map(({ id }) => id))
  const wasAccepted = ({ id, info }: Conversation) =>
    (localStorage.getItem(keyOf(id)) ?? (info.lastMessage && 'yes')) === 'yes'
  return me
    .conversations()
    .filter(chat => !shown.has(chat) && !ids.has(chat.info.replacedBy ?? '') && wasAccepted(chat))
    .sort((a, b) => b.info.activeAt.localeCompare(a.info.activeAt))
}
