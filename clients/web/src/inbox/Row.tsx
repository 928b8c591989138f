import type { ConversationInfo } from '@catbird/client'
import { isBeingSent } from '../drafts/draft.js'
import { useRequestsFor } from '../join/requests.js'
import { ChatFace } from '../people/Person.js'
import { routeOf } from '../platform/route.js'
import { isInvitation } from '../session/rights.js'
import { useSession, type Session } from '../session/session.js'
import { titleOf } from '../session/titles.js'
import { askToJoin, countFiles, shortTime } from '../text/format.js'
import { excerpt, plain } from '../text/text.js'
import { Icon } from '../ui/index.js'
import { Link } from '../ui/Link.js'

const MAX_BADGE = 99

function statusOf(info: ConversationInfo, { nameOf }: Session): string {
  if (isInvitation(info)) {
    if (info.acceptedElsewhere) return 'Check the members to continue'
    if (info.direct) return 'Wants to chat with you'
    return info.invitedBy ? `Invited by ${nameOf(info.invitedBy)}` : 'You are invited'
  }
  if (info.gaps.length > 0) return 'Earlier messages are not on this device'
  return info.status === 'joining' ? 'Joining…' : 'No messages yet'
}

/** The name and the text each keep their direction, and each is shortened at its own end. */
function Line({ label, text, marked }: { label?: string; text: string; marked?: boolean }) {
  return (
    <span class="inbox-preview">
      {label && (
        <span class={marked ? 'inbox-draft' : undefined}>
          <bdi class="ellipsis">{label}</bdi>:{' '}
        </span>
      )}
      <bdi class="ellipsis">{plain(excerpt(text.trim(), 4))}</bdi>
    </span>
  )
}

function Preview({ info, draft }: { info: ConversationInfo; draft?: string }) {
  const session = useSession()
  const last = info.lastMessage
  if (draft) return <Line label={isBeingSent(session.me.did, info.id) ? 'Sending' : 'Draft'} text={draft} marked />
  if (!last || isInvitation(info)) return <Line text={statusOf(info, session)} />
  const text = last.text || (last.files ? countFiles(last.files, last.fileKind) : 'A message')
  if (last.sender === session.me.did) return <Line label="You" text={text} />
  return <Line label={info.direct ? undefined : session.shortNameOf(last.sender)} text={text} />
}

/** One conversation in the list. */
export function Row({ info, route, draft }: { info: ConversationInfo; route: string; draft?: string }) {
  const session = useSession()
  const requests = useRequestsFor(info).length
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
            <time dateTime={info.activeAt}>{shortTime(info.activeAt)}</time>
          </span>
          <span>
            {requests > 0 ? <Line text={askToJoin(requests)} /> : <Preview info={info} draft={draft} />}
            {info.muted && (
              <span class="inbox-muted" role="img" aria-label="Muted">
                <Icon name="muted" />
              </span>
            )}
            {(isInvitation(info) || requests > 0) && <span class="inbox-badge">New</span>}
            {info.accepted && info.unread > 0 && (
              <span class="inbox-badge">
                {info.unread > MAX_BADGE ? `${String(MAX_BADGE)}+` : info.unread}
                <span class="visually-hidden"> unread</span>
              </span>
            )}
          </span>
        </span>
      </Link>
    </li>
  )
}
