import type { Catbird, Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import { forgetDraft } from '../drafts/draft.js'
import type { Account } from '../session/account.js'
import { acceptedKey, wasAccepted } from '../session/ended.js'
import { isInvitation } from '../session/rights.js'

/**
 * Returns the conversations that the inbox leaves out: those that the account has left or was removed
 * from, and direct ones that the other account has left for a new one.
 * A declined invitation has the same info, so the browser notes which conversations were never more than that.
 */
export function useEnded(me: Catbird, account: Account, inbox: Conversation[]): Conversation[] {
  useLayoutEffect(() => {
    const note = ({ id, info }: Conversation) => {
      const noted = localStorage.getItem(acceptedKey(account, id))
      if (info.accepted && noted !== 'yes') localStorage.setItem(acceptedKey(account, id), 'yes')
      else if (isInvitation(info) && !noted) localStorage.setItem(acceptedKey(account, id), 'no')
    }
    me.conversations().forEach(note)
    const forget = (chat: Conversation) => {
      localStorage.removeItem(acceptedKey(account, chat.id))
      forgetDraft(chat, me.did)
    }
    const stops = [me.on('conversation', note), me.on('change', note), me.on('forgotten', forget)]
    return () => {
      for (const stop of stops) stop()
    }
  }, [me])
  const shown = new Set(inbox)
  const ids = new Set(me.conversations().map(({ id }) => id))
  return me
    .conversations()
    .filter(chat => !shown.has(chat) && !ids.has(chat.info.replacedBy ?? '') && wasAccepted(account, chat))
    .sort((a, b) => b.info.activeAt.localeCompare(a.info.activeAt))
}
