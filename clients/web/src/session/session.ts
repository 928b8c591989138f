import type { Catbird, Conversation, ConversationInfo, Person } from '@catbird/client'
import { createContext } from 'preact'
import { useContext, useLayoutEffect } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import type { Mentioning } from '../text/names.js'

/** The open client, and the names of accounts. */
export interface Session {
  me: Catbird
  /** Returns the name with the handle, for strangers and for questions. It never returns the DID. */
  nameOf: (did: string) => string
  /** Like `nameOf`, but includes the handle only if the name is missing or ambiguous. Do not use it in questions. */
  shortNameOf: (did: string) => string
  /** Returns the handle, or a placeholder if the handle is unknown. */
  handleOf: (did: string) => string
  /** Returns a message or a summary with names in place of the mentioned handles. */
  withNames: <T extends Mentioning>(content: T) => T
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
