// The user's own requests to join. A refused request looks the same as one that is still waiting.
import type { OwnJoinRequest } from '@catbird/client'
import { useEffect, useState } from 'preact/hooks'
import { NotifyMe } from '../notifications/Notifications.js'
import { Name } from '../people/Name.js'
import { navigate, routeOf, WAITING } from '../platform/route.js'
import { useDismissals, useDismissed } from '../session/dismissed.js'
import { useSession } from '../session/session.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { Centered } from '../ui/Centered.js'
import { useAction, useEvents, useLoaded } from '../ui/hooks.js'
import { Avatar, Icon, toast } from '../ui/index.js'
import { Link } from '../ui/Link.js'
import { rich, richList } from '../ui/rich.js'
import { isInsideApp, LeaveApp, PasteLink } from './Browser.js'
import { GroupName } from './Join.js'
import { useRequests } from './requests.js'

/** No event announces that a link has expired, or that its creator has left. */
const CHECK_MS = 3000

export function WaitingPane({ onBack }: { onBack: () => void }) {
  const { me } = useSession()
  useEvents(me, 'conversation', 'change')
  const [before] = useState(() => me.inbox())
  const shared = useRequests()
  // The list from useRequests() may be older than the request that led to this pane.
  const { value: own, error } = useLoaded(() => me.ownJoinRequests({ ended: true }), [shared.own])
  const waiting = own?.filter(({ ended }) => !ended)
  useEffect(() => {
    if (!waiting?.length) return
    const check = async () => {
      if (!document.hidden && me.online && (await me.ownJoinRequests()).length !== waiting.length) shared.reload()
    }
    const timer = setInterval(() => void check().catch(console.warn), CHECK_MS)
    return () => {
      clearInterval(timer)
    }
  }, [waiting?.length])
  const [asked] = useState(() => new Set<string>())
  for (const { creator } of waiting ?? []) asked.add(creator)
  // An invitation from somebody else is not the answer.
  const arrived = me.inbox().filter(chat => !chat.info.direct && !before.includes(chat))
  const answer =
    arrived.find(({ info }) => info.accepted) ?? arrived.find(({ info }) => info.members.some(did => asked.has(did)))
  const route = waiting?.length === 0 && answer && routeOf(answer.id)
  useEffect(() => {
    if (route) navigate(route)
  }, [route])
  return (
    <Centered title={t('Waiting')} onBack={onBack}>
      <Icon name="clock" />
      {own?.map(request => (
        <Request key={request.creator + request.at} request={request} onDismissed={onBack} />
      ))}
      {!own && <p class="muted">{error ?? t('Loading…')}</p>}
      {!!waiting?.length && (isInsideApp() ? <LeaveApp /> : <NotifyMe />)}
      {/* Another device made the request. With the link, this device also joins without a further question. */}
      {waiting?.some(({ name }) => !name) && <PasteLink />}
      {own?.length === 0 && (
        <p>
          {t('No request is waiting. If you were let in, the group is in your list. Otherwise ask for a new link.')}
        </p>
      )}
    </Centered>
  )
}

function Request({ request, onDismissed }: { request: OwnJoinRequest; onDismissed: () => void }) {
  const { creator, admins = [], name, at, ended } = request
  const { me } = useSession()
  const { busy, run } = useAction(toast)
  const [isDismissed, dismiss] = useDismissed('request', at)
  if (isDismissed) return null
  const names = richList([creator, ...admins].map(did => <Name key={did} did={did} />))
  return (
    <>
      <p>
        {name
          ? rich('You have asked to join {group}.', { group: <GroupName name={name} /> })
          : t('You have asked to join a group.')}{' '}
        {ended
          ? t('Your request has ended before you were let in. Ask a member for a new link.')
          : rich('<b>{names}</b> can let you in. The group then appears in your list.', { names })}
      </p>
      <button
        aria-disabled={busy}
        onClick={() => {
          run(async () => {
            if (ended) dismiss()
            else await me.withdrawJoinRequest(request)
            onDismissed()
          })
        }}
      >
        {ended ? t('Dismiss') : t('Withdraw the request')}
      </button>
    </>
  )
}

/** The rows of the list. */
export function WaitingRows({ route }: { route: string }) {
  const { nameOf } = useSession()
  const isDismissed = useDismissals('request')
  const own = useRequests().own?.filter(({ at }) => !isDismissed(at)) ?? []
  if (own.length === 0) return null
  return (
    <>
      <h2>{t('Waiting')}</h2>
      <ul aria-label={t('Waiting')}>
        {own.map(({ creator, name, at, ended }) => (
          <li key={creator + at}>
            <Link to={WAITING} route={route}>
              <Avatar name={name} />
              <span class="inbox-text">
                <span>
                  <strong class="ellipsis" dir="auto">
                    {plain(name) || t('A group')}
                  </strong>
                </span>
                <span>
                  <span class="inbox-preview">
                    <bdi class="inbox-status">
                      {ended ? t('Ask for a new link') : t('Waiting for {name}', { name: nameOf(creator) })}
                    </bdi>
                  </span>
                </span>
              </span>
            </Link>
          </li>
        ))}
      </ul>
    </>
  )
}
