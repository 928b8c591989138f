import './style.css'
import './layout.css'
import type { Catbird } from '@catbird/client'
import { useEffect, useMemo } from 'preact/hooks'
import { ChatView } from './chat/ChatView.js'
import { LIST, navigate, routeOf, useRoute } from './route.js'
import { SessionContext, useRefresh } from './session.js'
import { titleOf } from './titles.js'
import { Overlays } from './ui/index.js'

export function App({ me }: { me: Catbird }) {
  const session = useMemo(() => ({ me, nameOf: (did: string) => did.replace('did:example:', '') }), [me])
  const route = useRoute()
  const refresh = useRefresh()
  useEffect(() => me.on('change', refresh), [me])
  useEffect(() => me.on('conversation', refresh), [me])
  const chat = me.conversations().find(({ id }) => routeOf(id) === route)
  return (
    <SessionContext.Provider value={session}>
      <div class="app">
        <nav aria-label="Conversations">
          {me.inbox().map(({ id, info }) => (
            <p key={id}>
              <a href={routeOf(id)}>{titleOf(info, session)}</a>
            </p>
          ))}
        </nav>
        <main class="pane">
          {chat && (
            <ChatView
              key={chat.id}
              chat={chat}
              onBack={() => {
                navigate(LIST)
              }}
            />
          )}
        </main>
      </div>
      <Overlays />
    </SessionContext.Provider>
  )
}
