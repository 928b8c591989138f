// The user's own requests to join. A refusal looks like waiting, and the answer is an ordinary invitation.
import { useEffect } from 'preact/hooks'
import { NotifyMe } from '../notifications/Notifications.js'
import { Name } from '../people/Name.js'
import { WAITING } from '../platform/route.js'
import { isInvitation } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { Centered } from '../ui/Centered.js'
import { useEvents, useLoaded } from '../ui/hooks.js'
import { Avatar, Icon } from '../ui/index.js'
import { Link } from '../ui/Link.js'
import { rich } from '../ui/rich.js'
import { GroupName } from './Join.js'
import { useRequests } from './requests.js'

export function WaitingPane({ onBack }: { onBack: () => void }) {
  const { me } = useSession()
  useEvents(me, 'conversation', 'change')
  // The shared list may be from before the request that has led here.
  const { value: own, error } = useLoaded(() => me.ownJoinRequests(), [useRequests().own])
  const isAnswered = own?.length === 0 && me.inbox().some(({ info }) => isInvitation(info))
  useEffect(() => {
    if (isAnswered) onBack()
  }, [isAnswered])
  return (
    <Centered title={t('Waiting')} onBack={onBack}>
      <Icon name="clock" />
      {own?.map(({ creator, name, at }) => (
        <p key={creator + at}>
          {name
            ? rich('You have asked to join {group}.', { group: <GroupName name={name} /> })
            : t('You have asked to join a group.')}{' '}
          {rich('When <b>{name}</b> lets you in, you get their invitation. Accept it, and you are in.', {
            name: <Name did={creator} />,
          })}
        </p>
      ))}
      {!own ? (
        <p class="muted">{error ?? t('Loading…')}</p>
      ) : own.length > 0 ? (
        <NotifyMe />
      ) : (
        <p>
          {t('No request is waiting. If you were let in, the group is in your list. Otherwise ask for a new link.')}
        </p>
      )}
    </Centered>
  )
}

/** The rows of the list. */
export function WaitingRows({ route }: { route: string }) {
  const { nameOf } = useSession()
  const { own = [] } = useRequests()
  if (own.length === 0) return null
  return (
    <>
      <h2>{t('Waiting')}</h2>
      <ul aria-label={t('Waiting')}>
        {own.map(({ creator, name, at }) => (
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
                    <bdi class="ellipsis">{t('Waiting for {name}', { name: nameOf(creator) })}</bdi>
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
