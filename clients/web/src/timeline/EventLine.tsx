import type { Gap, MessageEntry } from '@catbird/client'
import { Name } from '../people/Name.js'
import { useSession } from '../session/session.js'
import { formatMoment, formatTimer } from '../text/format.js'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { PENDING } from '../text/unknown.js'
import { Icon } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import type { Line } from './lines.js'
import { PeopleLine } from './PeopleLine.js'

/** The text for each kind of gap. A share closes no gap, because only its sender knows whether it is complete. */
const gaps = (hasShared: boolean): Record<Gap['reason'], string> => ({
  expired: t('Some messages expired before this device received them.'),
  keysLost: t('Some messages were sent while this device was out of the conversation.'),
  newDevice: hasShared
    ? t('Some messages from before you signed in here may be missing.')
    : t('Some messages from before you signed in here are not on this device.'),
  undecryptable: t('Some messages could not be decrypted.'),
  untrusted: t('Messages from a device that failed verification are hidden.'),
  unverified: t('Messages from a device that could not be verified are missing.'),
  restored: t('Some messages were lost when the server was restored. They may still arrive.'),
  withheld: t('The server has not delivered something that was sent earlier.'),
})

const permissions = () => ({
  post: { admins: t('Only admins can write now'), members: t('Everybody can write now') },
  add: { admins: t('Only admins can add people now'), members: t('Everybody can add people now') },
  remove: { admins: t('Only admins can remove people now'), members: t('Everybody can remove people now') },
  profile: { admins: t('Only admins can edit the group now'), members: t('Everybody can edit the group now') },
})

function Renamed({ did, name }: { did?: string; name: string }) {
  const { me } = useSession()
  const group = <bdi>{plain(name)}</bdi>
  if (did === me.did)
    return name.trim() ? rich('You renamed the group to “{group}”', { group }) : rich('You removed the group’s name')
  const values = { group, name: did ? <Name did={did} short /> : t('A member') }
  return name.trim()
    ? rich('{name} renamed the group to “{group}”', values)
    : rich('{name} removed the group’s name', values)
}

function Role({ did, admin }: { did: string; admin: boolean }) {
  if (did === useSession().me.did) return admin ? rich('You are now an admin') : rich('You are no longer an admin')
  const name = <Name did={did} short />
  return admin ? rich('{name} is now an admin', { name }) : rich('{name} is no longer an admin', { name })
}

function Described({ did }: { did?: string }) {
  if (did === useSession().me.did) return rich('You changed the group’s description')
  return rich('{name} changed the group’s description', { name: did ? <Name did={did} short /> : t('A member') })
}

function HistorySet({ did, shared }: { did?: string; shared: boolean }) {
  if (did === useSession().me.did)
    return shared
      ? rich('You let new members read what is written from now on')
      : rich('You stopped sharing earlier messages with new members')
  const name = did ? <Name did={did} short /> : t('A member')
  return shared
    ? rich('{name} let new members read what is written from now on', { name })
    : rich('{name} stopped sharing earlier messages with new members', { name })
}

function TimerSet({ did, seconds }: { did?: string; seconds: number }) {
  const { me } = useSession()
  const duration = formatTimer(seconds)
  if (did === me.did)
    return seconds > 0
      ? rich('You set messages to disappear after {duration}', { duration })
      : rich('You turned off disappearing messages')
  const name = did ? <Name did={did} short /> : t('Somebody')
  return seconds > 0
    ? rich('{name} set messages to disappear after {duration}', { name, duration })
    : rich('{name} turned off disappearing messages', { name })
}

function Withheld({ did }: { did: string }) {
  return did === useSession().me.did
    ? rich('You sent something earlier that the server has not delivered. It may be a message, an edit or a reaction.')
    : rich(
        '{name} sent something earlier that the server has not delivered. It may be a message, an edit or a reaction.',
        { name: <Name did={did} short /> },
      )
}

export const LeftOutLine = () => <p class="timeline-note">{t('Some messages here were not shared with you.')}</p>

/** An entry that is not a message. `shares` is the group's setting, and `hasShared` says that some messages are from a share. */
export function EventLine({
  entry,
  shares,
  hasShared,
}: {
  entry: Exclude<Line['content'], MessageEntry>
  shares: boolean
  hasShared: boolean
}) {
  const { me, shortNameOf } = useSession()
  const did = 'did' in entry && !('unverified' in entry) ? entry.did : undefined
  if (did !== undefined && did !== me.did && shortNameOf(did) === PENDING)
    return (
      <p class="timeline-note" data-key={entry.key} tabIndex={-1}>
        <span class="facts unnamed">{PENDING}</span>
      </p>
    )
  return (
    <p class="timeline-note" data-key={entry.key} tabIndex={-1} title={formatMoment(entry.at)}>
      {entry.kind === 'missing' && entry.gap.sender !== undefined ? (
        <>
          <Icon name="warning" /> <Withheld did={entry.gap.sender} />
        </>
      ) : entry.kind === 'missing' ? (
        <>
          <Icon name={entry.gap.reason === 'newDevice' ? 'device' : 'warning'} /> {gaps(hasShared)[entry.gap.reason]}
        </>
      ) : entry.kind === 'timer' ? (
        <>
          <Icon name="clock" /> <TimerSet did={entry.unverified ? undefined : entry.did} seconds={entry.seconds} />
        </>
      ) : entry.kind === 'role' ? (
        <Role did={entry.did} admin={entry.admin} />
      ) : entry.kind === 'permission' ? (
        permissions()[entry.action][entry.who]
      ) : entry.kind === 'described' ? (
        <>
          <Icon name="edit" /> <Described did={entry.did} />
        </>
      ) : entry.kind === 'history' ? (
        <>
          <Icon name="group" /> <HistorySet did={entry.did} shared={entry.shared} />
        </>
      ) : entry.kind === 'renamed' ? (
        <>
          <Icon name="edit" /> <Renamed did={entry.did} name={entry.name} />
        </>
      ) : (
        <PeopleLine entries={entry.entries} shares={shares || hasShared} />
      )}
    </p>
  )
}
