import type { ConversationInfo } from '@catbird/client'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { NewDirect, NewGroup } from '../details/load.js'
import { useNeedsUser } from '../join/attention.js'
import { useRequests } from '../join/requests.js'
import { WaitingRows } from '../join/Waiting.js'
import { setBadge } from '../notifications/badge.js'
import { NotificationButton } from '../notifications/Notifications.js'
import { countWaiting } from '../notifications/watch.js'
import { Face, Who } from '../people/Person.js'
import { LIST, navigate, routeOf, SETTINGS } from '../platform/route.js'
import { Results } from '../search/Results.js'
import { isCatchingUp } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { titleOf } from '../session/titles.js'
import { t } from '../text/translate.js'
import { hasWords, MAX_QUERY_LENGTH } from '../text/words.js'
import { useBack, useEvents } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { Link } from '../ui/Link.js'
import { Archived } from './Archived.js'
import { useDrafts } from './drafts.js'
import { useEnded } from './ended.js'
import { Row } from './Row.js'

const PAGE = 100

/** The account's invitations and conversations. */
export function Inbox({ route }: { route: string }) {
  const session = useSession()
  const { me } = session
  const { show, account } = useShell()
  const [search, setSearch] = useState('')
  useEvents(me, 'conversation', 'change', 'removed', 'forgotten')
  const inbox = me.inbox()
  const ended = new Set(useEnded(me, account, inbox).map(chat => chat.info))
  const all = [...inbox.map(chat => chat.info), ...ended]
  const wanted = search.trim().replace(/^@/, '')
  const found = wanted ? all.filter(info => hasWords(titleOf(info, session), wanted)) : all
  const hasEnded = (info: ConversationInfo) => ended.has(info)
  const isAccepted = (info: ConversationInfo) => info.accepted || isCatchingUp(info)
  const needsUser = useNeedsUser()
  const isArchived = (info: ConversationInfo) => info.archived === true && !needsUser(info)
  const invitations = found.filter(info => !hasEnded(info) && !isAccepted(info))
  const accepted = found.filter(info => !hasEnded(info) && isAccepted(info) && !isArchived(info))
  const archived = found.filter(info => !hasEnded(info) && isArchived(info))
  const former = found.filter(hasEnded)
  const waiting = useRequests().own?.length ?? 0
  const drafts = useDrafts(me.did, route)
  const ref = useListFocus(route)
  useBack(
    () => {
      setSearch('')
    },
    search !== '' && route === LIST,
  )
  useUnreadCount(all)
  useShortcuts(
    [...invitations, ...accepted, ...former].map(info => routeOf(info.id)),
    route,
  )
  return (
    <nav ref={ref} class="inbox" aria-label={t('Conversations')}>
      <header class="bar">
        <h1>Catbird</h1>
        <button
          class="icon-button"
          aria-label={t('New group')}
          title={t('New group')}
          onClick={() => {
            show(<NewGroup />)
          }}
        >
          <Icon name="group" />
        </button>
        <button
          class="icon-button"
          aria-label={t('New chat')}
          title={t('New chat')}
          onClick={() => {
            show(<NewDirect />)
          }}
        >
          <Icon name="edit" />
        </button>
      </header>
      {(all.length > 0 || search) && (
        <input
          type="search"
          dir="auto"
          aria-label={t('Search conversations and messages')}
          maxLength={MAX_QUERY_LENGTH}
          placeholder={t('Search')}
          value={search}
          onInput={event => {
            setSearch(event.currentTarget.value)
          }}
        />
      )}
      <div class="inbox-rows" onKeyDown={moveFocus}>
        <Rows title={t('Invitations')} infos={invitations} route={route} />
        {!wanted && <WaitingRows route={route} />}
        <Rows
          title={t('Chats')}
          infos={accepted}
          route={route}
          drafts={drafts}
          hideTitle={invitations.length + waiting === 0}
        />
        {all.length > 0 && !wanted && <NotificationButton />}
        <Archived count={archived.length} shown={wanted !== ''}>
          <Rows title={t('Archived')} infos={archived} route={route} drafts={drafts} hideTitle={!wanted} />
        </Archived>
        <Rows title={t('Ended')} infos={former} route={route} />
        {wanted && <h2>{t('Messages')}</h2>}
        {wanted && <Results query={search.trim()} />}
        {all.length + waiting === 0 && !wanted && (
          <div class="placeholder">
            <p>{t('No conversations yet.')}</p>
            <button
              class="primary"
              onClick={() => {
                show(<NewDirect />)
              }}
            >
              {t('Start a chat')}
            </button>
          </div>
        )}
      </div>
      <footer>
        <Link to={SETTINGS} route={route}>
          <Face did={me.did} />
          <strong>
            <Who did={me.did} stacked />
          </strong>
          <span class="visually-hidden">{t('Settings')}</span>
          <Icon name="settings" />
        </Link>
      </footer>
    </nav>
  )
}

interface RowsProps {
  title: string
  hideTitle?: boolean
  infos: ConversationInfo[]
  route: string
  drafts?: Map<string, string>
}

function Rows(props: RowsProps) {
  const [limit, setLimit] = useState(PAGE)
  if (props.infos.length === 0) return null
  return (
    <>
      <h2 class={props.hideTitle ? 'visually-hidden' : undefined}>{props.title}</h2>
      <ul aria-label={props.title}>
        {props.infos.slice(0, limit).map(info => (
          <Row
            key={info.id}
            info={info}
            route={props.route}
            draft={props.drafts?.get(info.id) ?? props.drafts?.get(info.replaces ?? '')}
          />
        ))}
      </ul>
      {props.infos.length > limit && (
        <button
          onClick={() => {
            setLimit(limit + PAGE)
          }}
        >
          {t('Show more')}
        </button>
      )}
    </>
  )
}

/** Shows the count in the tab's title and on the app's icon. */
function useUnreadCount(infos: ConversationInfo[]) {
  const count = infos.reduce((sum, info) => sum + countWaiting(info), 0)
  useLayoutEffect(() => {
    document.title = count ? `(${String(count)}) Catbird` : 'Catbird'
    setBadge(count)
  }, [count])
}

/** Returns the focus to the link of the pane that the user has closed. */
function useListFocus(route: string) {
  const ref = useRef<HTMLElement>(null)
  const previous = useRef(route)
  useEffect(() => {
    const links = [...(ref.current?.querySelectorAll('a') ?? [])]
    if (route === LIST && previous.current !== LIST)
      (links.find(link => link.hash === previous.current) ?? links[0])?.focus()
    previous.current = route
  }, [route])
  return ref
}

const stepOf = ({ key }: KeyboardEvent) => (key === 'ArrowDown' ? 1 : key === 'ArrowUp' ? -1 : 0)

/** Moves between the rows with the arrow keys. */
function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }) {
  if (!stepOf(event) || event.altKey) return
  event.preventDefault()
  const links = [...event.currentTarget.querySelectorAll('a')]
  links[links.findIndex(link => link === event.target) + stepOf(event)]?.focus()
}

/** Opens the next or the previous conversation with Alt and an arrow key. */
function useShortcuts(routes: string[], route: string) {
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (!stepOf(event) || !event.altKey || event.shiftKey || document.querySelector('dialog[open]')) return
      event.preventDefault()
      const next = routes[routes.indexOf(route) + stepOf(event)]
      if (next) navigate(next)
    }
    addEventListener('keydown', onKeyDown)
    return () => {
      removeEventListener('keydown', onKeyDown)
    }
  })
}
