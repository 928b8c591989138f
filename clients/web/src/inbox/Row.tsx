import type { ConversationInfo } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { isInvitation } from '../chat/rights.js'
import { countOf, shortTime } from '../format.js'
import { ChatFace } from '../people/Person.js'
import { navigate, routeOf } from '../route.js'
import { useSession, type Session } from '../session.js'
import { titleOf } from '../titles.js'
import { Icon } from '../ui/index.js'

const MAX_BADGE = 99

/** A link to a pane. `route` is the current one. */
export function Link({ to, route, children }: { to: string; route: string; children: ComponentChildren }) {
  const onClick = (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return
    event.preventDefault()
    navigate(to)
  }
  return (
    <a class="inbox-link" href={to} aria-current={to === route ? 'page' : undefined} onClick={onClick}>
      {children}
    </a>
  )
}

function previewOf(info: ConversationInfo, { me, nameOf, shortNameOf }: Session): string {
  if (isInvitation(info)) {
    if (info.acceptedElsewhere) return 'Check the members to continue'
    if (info.direct) return 'Wants to chat with you'
    return info.invitedBy ? `Invited by ${nameOf(info.invitedBy)}` : 'You are invited'
  }
  const last = info.lastMessage
  if (!last && info.gaps.length > 0) return 'Earlier messages are not on this device'
  if (!last) return info.status === 'joining' ? 'Joining…' : 'No messages yet'
  const text = last.text || (last.files ? countOf(last.files, 'attachment') : 'A message')
  if (last.sender === me.did) return `You: ${text}`
  return info.direct ? text : `${shortNameOf(last.sender)}: ${text}`
}

/** One conversation in the list. */
export function Row({ info, route }: { info: ConversationInfo; route: string }) {
  const session = useSession()
  const title = info.directWith ? session.shortNameOf(info.directWith) : titleOf(info, session)
  return (
    <li>
      <Link to={routeOf(info.id)} route={route}>
        <ChatFace info={isInvitation(info) ? { ...info, picture: undefined } : info} />
        <span class="inbox-text">
          <span>
            <strong class="ellipsis" title={titleOf(info, session)}>
              <bdi>{title}</bdi>
            </strong>
            <time dateTime={info.activeAt}>{shortTime(info.activeAt)}</time>
          </span>
          <span>
            <span class="ellipsis">{previewOf(info, session)}</span>
            {info.muted && (
              <span class="inbox-muted" role="img" aria-label="Muted">
                <Icon name="muted" />
              </span>
            )}
            {isInvitation(info) && <span class="inbox-badge">New</span>}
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
