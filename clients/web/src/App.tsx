import { accountInLink, readJoinLink, type Catbird } from '@catbird/client'
import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { ChatView } from './chat/ChatView.js'
import { loadDetails } from './details/load.js'
import { resumeSending } from './drafts/draft.js'
import { DropTarget } from './drafts/DropTarget.js'
import { Inbox } from './inbox/Inbox.js'
import { Banners } from './inbox/Banners.js'
import { EndedLinks } from './join/EndedLinks.js'
import { Join } from './join/Join.js'
import { RequestsContext, useLoadedRequests } from './join/requests.js'
import { WaitingPane } from './join/Waiting.js'
import { loadMessageDialogs } from './message/load.js'
// Two on-demand parts use this file. Without this import, the build would put it in a separate chunk, whose download
// they could not retry.
import './people/PeopleSearch.js'
import { StartChat } from './people/StartChat.js'
import { LIST, navigate, routeOf, SETTINGS, WAITING } from './platform/route.js'
import { useNamedSession } from './session/names.js'
import { SessionContext, useSession } from './session/session.js'
import { ShellContext, type Shell } from './session/shell.js'
import { explainIncomplete, isIncomplete } from './text/ownlinks.js'
import { t } from './text/translate.js'
import { Centered } from './ui/Centered.js'
import { useEvents, useRoute } from './ui/hooks.js'
import { Icon } from './ui/index.js'
import { OneBar } from './ui/OneBar.js'
import { PartProblem, usePart } from './ui/Part.js'

interface Props extends Omit<Shell, 'show' | 'hide'> {
  me: Catbird
  /** A banner that takes priority over all others. */
  banner?: ComponentChildren
  /** A further dialog. */
  children?: ComponentChildren
}

const loadHelp = async () => (await fetch('help.html')).blob()

/** The list of conversations beside one pane. A narrow window shows one of them at a time. */
export function App({ me, banner, children, ...actions }: Props) {
  const session = useNamedSession(me, actions.account)
  const route = useRoute()
  const requests = useLoadedRequests(me)
  const [dialog, show] = useState<VNode | undefined>(undefined)
  useEffect(() => {
    resumeSending(me)
  }, [me])
  // Loading these parts now lets the service worker cache them for offline use.
  usePart(loadDetails)
  usePart(loadMessageDialogs)
  usePart(loadHelp)
  const hide = () => {
    show(undefined)
  }
  return (
    <SessionContext.Provider value={session}>
      <ShellContext.Provider value={{ ...actions, show, hide }}>
        <RequestsContext.Provider value={requests}>
          <OneBar showsChat={route.startsWith(routeOf(''))}>
            <main class="app">
              <Banners>{banner}</Banners>
              <Inbox route={route} />
              <Pane route={route} />
            </main>
          </OneBar>
        </RequestsContext.Provider>
        {children}
        {dialog}
        <EndedLinks />
      </ShellContext.Provider>
    </SessionContext.Provider>
  )
}

const loadSettings = () => import('./settings/Settings.js')

function Pane({ route }: { route: string }) {
  const { me } = useSession()
  useEvents(me, 'conversation', 'change', 'forgotten')
  const all = me.conversations()
  const chat = all.find(({ id }) => routeOf(id) === route)
  const successor = all.find(({ id }) => id === chat?.info.replacedBy)
  const linked = accountInLink(route)
  const joinLink = readJoinLink(route)
  const settings = usePart(loadSettings)
  const ref = useRef<HTMLDivElement>(null)
  const onBack = () => {
    navigate(LIST)
  }
  useEffect(() => {
    if (successor) navigate(routeOf(successor.id))
  }, [successor])
  useLayoutEffect(() => {
    if (route !== LIST && !ref.current?.contains(document.activeElement)) ref.current?.focus()
  }, [route])
  return (
    <div ref={ref} class="pane" tabindex={-1}>
      <h1 class="visually-hidden narrow-only">Catbird</h1>
      <DropTarget chat={chat} />
      {chat ? (
        <ChatView key={chat.id} chat={chat} onBack={onBack} />
      ) : route === SETTINGS && settings.value ? (
        <settings.value.Settings onBack={onBack} />
      ) : route === SETTINGS ? (
        <Centered title={t('Settings')} onBack={onBack}>
          <PartProblem text={settings.error} />
        </Centered>
      ) : joinLink ? (
        <Join key={route} link={joinLink} onBack={onBack} />
      ) : route === WAITING ? (
        <WaitingPane onBack={onBack} />
      ) : linked ? (
        <StartChat key={linked} account={linked} onBack={onBack} />
      ) : isIncomplete(route) ? (
        <Centered title={t('Link')} onBack={onBack}>
          <p role="alert">{explainIncomplete()}</p>
        </Centered>
      ) : (
        <div class="placeholder">
          <Icon name="lock" />
          <h2>{t('Choose a conversation')}</h2>
          <p>{t('Messages are end-to-end encrypted.')}</p>
        </div>
      )}
    </div>
  )
}
