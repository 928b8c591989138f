import type { Catbird, Conversation, ConversationInfo, Person } from '@catbird/client'
import { createContext } from 'preact'
import { useContext, useLayoutEffect } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'

/** The open client, and the names of accounts. */
export interface Session {
  me: Catbird
  /** Returns the handle, or words that stand in for it. It never returns the DID. */
  nameOf: (did: string) => string
  /** Returns the display name, or else `nameOf`. Use it only where the handle is one tap away, and in no question. */
  shortNameOf: (did: string) => string
  personOf: (did: string) => Person
}

export const SessionContext = createContext<Session | undefined>(undefined)

/** Returns the session. The component renders again when a handle or a profile becomes known. */
export function useSession(): Session {
  const session = useContext(SessionContext)
  if (!session) throw new Error('useSession needs an open client')
  return session
}

/** Returns the conversation's info, and renders the component again when it changes. */
export function useInfo(chat: Conversation): ConversationInfo {
  const { me } = useSession()
  const refresh = useRefresh()
  useLayoutEffect(
    () =>
      me.on('change', changed => {
        if (changed.id === chat.id) refresh()
      }),
    [me, chat],
  )
  return chat.info
}
