import type { Conversation, MessageEntry } from '@catbird/client'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Slide } from '../media/gallery.js'
import { ForwardDialog, ReportDialog } from '../message/load.js'
import { Message, type MessageActions } from '../message/Message.js'
import { MessageMenu } from '../message/MessageMenu.js'
import { Words } from '../message/Words.js'
import { useRefresh } from '../platform/refresh.js'
import { canWrite, isInvitation } from '../session/rights.js'
import { useInfo } from '../session/session.js'
import { useShell } from '../session/shell.js'
import { describe } from '../text/errors.js'
import { countUnread, dayOf, formatDay, wordingKey } from '../text/format.js'
import { t } from '../text/translate.js'
import { Icon, toast } from '../ui/index.js'
import { PartDialog, usePart } from '../ui/Part.js'
import { linesOf, type Line } from './lines.js'
import { EventLine, LeftOutLine } from './EventLine.js'
import { Preview } from './Preview.js'
import type { Viewport } from './viewport.js'

/** Messages of one sender form a group unless they are further apart than this. */
const GROUP_MS = 5 * 60_000

const loadViewer = () => import('../media/Viewer.js')

export function Timeline({ chat, viewport }: { chat: Conversation; viewport: Viewport }) {
  const info = useInfo(chat)
  const { show } = useShell()
  const refresh = useRefresh()
  const view = useRef<HTMLDivElement>(null)
  const [menu, setMenu] = useState<{ key: string; anchor: Element }>()
  const [reported, setReported] = useState<MessageEntry>()
  const [enlarged, setEnlarged] = useState<Slide>()
  const closeViewer = () => {
    setEnlarged(undefined)
  }
  usePart(loadViewer)
  useLayoutEffect(() => (view.current ? viewport.attach(view.current, refresh) : undefined), [viewport])
  useLayoutEffect(() => {
    viewport.rendered()
  })
  const actions = useMemo<MessageActions>(
    () => ({
      openMenu: ({ key }, anchor) => {
        setMenu({ key, anchor })
      },
      jumpTo: id => void viewport.jumpTo(id).catch(toast),
      enlarge: setEnlarged,
      expand: () => {
        viewport.release()
      },
    }),
    [viewport],
  )
  const onKeyDown = (event: KeyboardEvent) => {
    if ((event.target as Element).closest('dialog') || !['ArrowUp', 'ArrowDown', 'End'].includes(event.key)) return
    event.preventDefault()
    if (event.key === 'End') toNewest()
    else viewport.step(event.key === 'ArrowUp' ? -1 : 1)
  }
  const toNewest = () => {
    view.current?.focus()
    viewport.toNewest()
  }

  const { timeline, failure, firstUnread, away, mention } = viewport
  const entries = timeline?.entries ?? []
  const lines = linesOf(entries)
  const chosen = menu && entries.find(entry => entry.key === menu.key)
  const shared = {
    chat,
    actions,
    named: !info.direct,
    writable: canWrite(info),
    accepted: info.accepted,
    wording: wordingKey(),
    shares: info.history === true,
    hasShared: entries.some(entry => 'sharedBy' in entry),
  }
  return (
    <div class="timeline">
      <div
        ref={view}
        class="timeline-view"
        role="log"
        aria-label={t('Messages')}
        aria-live="off"
        aria-busy={!timeline}
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <div class="timeline-entries">
          {timeline && !timeline.hasOlder && (
            <p class="timeline-note timeline-start">
              <Icon name="lock" /> {t('Messages are end-to-end encrypted.')}
            </p>
          )}
          {timeline && !timeline.hasOlder && info.accepted && info.description && (
            <div class="description" dir="auto">
              <Words text={info.description} />
            </div>
          )}
          {lines.map(({ content: entry, at, stubs }, i) => (
            <Row
              key={entry.key}
              entry={entry}
              at={at}
              stubs={stubs}
              previous={lines[i - 1]}
              unread={entry.key === firstUnread}
              query={entry.key === viewport.found?.key ? viewport.found.query : undefined}
              {...shared}
            />
          ))}
          {info.direct && isInvitation(info) && !info.acceptedElsewhere && <Preview chat={chat} />}
          {failure !== undefined && (
            <p class="timeline-note" role="alert">
              {describe(failure)}{' '}
              <button class="text-button" onClick={toNewest}>
                {t('Try again')}
              </button>
            </p>
          )}
        </div>
      </div>
      {mention && (
        <button
          class={away ? 'to-newest to-mention above' : 'to-newest to-mention'}
          aria-label={t('Go to where you are mentioned')}
          onClick={() => {
            actions.jumpTo(mention)
          }}
        >
          @
        </button>
      )}
      {away && (
        <button
          class="to-newest"
          aria-label={
            info.unread > 0
              ? t('Go to {count, plural, one {# new message} other {# new messages}}', { count: info.unread })
              : t('Go to the newest message')
          }
          onClick={toNewest}
        >
          {info.unread > 0 && <span>{countUnread(info.unread)}</span>}
          <Icon name="down" />
        </button>
      )}
      {menu && chosen?.kind === 'message' && !(chosen.deleted && chosen.own) && (
        <MessageMenu
          chat={chat}
          entry={chosen}
          anchor={menu.anchor}
          onReport={() => {
            setReported(chosen)
          }}
          onClose={() => {
            setMenu(undefined)
          }}
        />
      )}
      {enlarged && (
        <PartDialog load={loadViewer} onClose={closeViewer}>
          {({ Viewer }) => (
            <Viewer
              chat={chat}
              start={enlarged}
              onForward={({ entry, index }) => {
                show(<ForwardDialog from={chat} entry={entry} file={index} />)
              }}
              onClose={closeViewer}
            />
          )}
        </PartDialog>
      )}
      {reported && (
        <ReportDialog
          chat={chat}
          entry={reported}
          onClose={() => {
            setReported(undefined)
          }}
        />
      )}
    </div>
  )
}

interface RowProps {
  chat: Conversation
  entry: Line['content']
  at: string
  stubs?: number
  previous?: Line
  /** Whether the unread messages start here. */
  unread: boolean
  query?: string
  named: boolean
  writable: boolean
  accepted: boolean
  wording: string
  shares: boolean
  hasShared: boolean
  actions: MessageActions
}

const continues = (entry: MessageEntry, previous: Line['content']) =>
  previous.kind === 'message' &&
  previous.sender === entry.sender &&
  Date.parse(entry.at) - Date.parse(previous.at) < GROUP_MS

/** An entry with the separators above it. It renders again only when one of its properties changes. */
function Row({ entry, at, previous, unread, accepted, wording, shares, hasShared, ...rest }: RowProps) {
  return useMemo(() => {
    const startsDay = !previous || dayOf(previous.at) !== dayOf(at)
    return (
      <>
        {startsDay && <h3 class="day">{formatDay(at)}</h3>}
        {unread && <h3 class="day unread-line">{t('New messages')}</h3>}
        {entry.kind === 'message' ? (
          <>
            {entry.leftOut && entry.leftOut !== 'after' && <LeftOutLine />}
            <Message {...rest} entry={entry} first={startsDay || unread || !continues(entry, previous.content)} />
            {entry.leftOut && entry.leftOut !== 'before' && <LeftOutLine />}
          </>
        ) : (
          <EventLine entry={entry} shares={shares} hasShared={hasShared} />
        )}
      </>
    )
  }, [
    entry,
    at,
    previous?.content,
    previous?.at,
    unread,
    accepted,
    wording,
    shares,
    hasShared,
    rest.query,
    rest.stubs,
    rest.named,
    rest.writable,
  ])
}
