import type { ConversationInfo } from '@catbird/client'
import { isBeingSent } from '../drafts/draft.js'
import { useRequestsFor } from '../join/requests.js'
import { useReminder } from '../message/Copies.js'
import { ChatFace } from '../people/Person.js'
import { routeOf } from '../platform/route.js'
import { useLasting } from '../session/offline.js'
import { isInvitation } from '../session/rights.js'
import { useSession, type Session } from '../session/session.js'
import { titleOf } from '../session/titles.js'
import { askToJoin, shortTime } from '../text/format.js'
import { wordSummary } from '../text/summary.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'
import { Link } from '../ui/Link.js'

const MAX_BADGE = 99

function statusOf(info: ConversationInfo, { nameOf }: Session): string {
  if (isInvitation(info)) {
    if (info.acceptedElsewhere) return t('Check the members to continue')
    if (info.direct) return t('Wants to chat with you')
    return info.invitedBy ? t('Invited by {name}', { name: nameOf(info.invitedBy) }) : t('You are invited')
  }
  if (info.loading) return t('Loading…')
  if (info.awaitsShare) return t('Earlier messages may still arrive')
  if (info.gaps.length > 0) return t('Earlier messages are not on this device')
  return info.status === 'joining' ? t('Joining…') : t('No messages yet')
}

/** A preview line. The label and the text each keep their writing direction, and are shortened separately. */
function Line({ label, text, marked }: { label?: string; text: string; marked?: boolean }) {
  return (
    <span class="inbox-preview">
      {label && (
        <span class={marked ? 'inbox-draft' : undefined}>
          <bdi class="ellipsis">{label}</bdi>:{' '}
        </span>
      )}
      <bdi class="ellipsis">{text}</bdi>
    </span>
  )
}

/** A status text from the app. Unlike a message, it is never shortened. */
const Status = ({ text }: { text: string }) => (
  <span class="inbox-preview">
    <bdi class="inbox-status">{text}</bdi>
  </span>
)

function Preview({ info, draft }: { info: ConversationInfo; draft?: string }) {
  const session = useSession()
  const { lastMessage: last, unsent = 0 } = info
  const isSharing = useLasting(info.sharing === true)
  if (useLasting(unsent > 0))
    return (
      <Line
        label={t('Not sent yet')}
        text={t('{count, plural, one {# message} other {# messages}}', { count: unsent })}
        marked
      />
    )
  if (isSharing) return <Line label={t('Not sent yet')} text={t('Earlier messages')} marked />
  if (draft)
    return (
      <Line
        label={isBeingSent(session.me.did, info.id) ? t('Sending') : t('Draft')}
        text={wordSummary({ text: draft })}
        marked
      />
    )
  if (info.unconfirmed && info.held > 0) return <Status text={t('Check the members to continue')} />
  if (!last || isInvitation(info)) return <Status text={statusOf(info, session)} />
  const text = wordSummary(session.withNames(last))
  if (last.sender === session.me.did) return <Line label={t('You')} text={text} />
  return <Line label={info.direct ? undefined : session.shortNameOf(last.sender)} text={text} />
}

/** One conversation in the list. */
export function Row({ info, route, draft }: { info: ConversationInfo; route: string; draft?: string }) {
  const session = useSession()
  const requests = useRequestsFor(info).length
  const [mayLack] = useReminder(info)
  const at = info.lastMessage?.firstSentAt ?? info.activeAt
  const title = info.directWith ? session.shortNameOf(info.directWith) : titleOf(info, session)
  return (
    <li>
      <Link to={routeOf(info.id)} route={route}>
        <ChatFace info={isInvitation(info) ? { ...info, picture: undefined } : info} />
        <span class="inbox-text">
          <span>
            <strong class="ellipsis" dir="auto" title={titleOf(info, session)}>
              {title}
            </strong>
            <time dateTime={at}>{shortTime(at)}</time>
          </span>
          <span>
            {requests > 0 ? <Line text={askToJoin(requests)} /> : <Preview info={info} draft={draft} />}
            {mayLack && (
              <span class="inbox-missed" role="img" aria-label={t('Missed messages')}>
                <Icon name="warning" />
              </span>
            )}
            {info.muted && (
              <span class="inbox-muted" role="img" aria-label={t('Muted')}>
                <Icon name="muted" />
              </span>
            )}
            {(isInvitation(info) || requests > 0) && <span class="inbox-badge">{t('New')}</span>}
            {info.accepted && info.unreadMentions && (
              <span class="inbox-badge inbox-mention" role="img" aria-label={t('You are mentioned')}>
                @
              </span>
            )}
            {info.accepted && info.unread > 0 && (
              <span class="inbox-badge">
                {info.unread > MAX_BADGE ? `${String(MAX_BADGE)}+` : info.unread}
                <span class="visually-hidden"> {t('unread')}</span>
              </span>
            )}
          </span>
        </span>
      </Link>
    </li>
  )
}
