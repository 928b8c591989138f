import type { Gap, MessageEntry } from '@catbird/client'
import { Name } from '../people/Name.js'
import { formatMoment, formatTimer } from '../text/format.js'
import { plain } from '../text/text.js'
import { Icon } from '../ui/index.js'
import type { Line } from './lines.js'
import { PeopleLine } from './PeopleLine.js'

const GAPS: Record<Gap['reason'], string> = {
  expired: 'Some messages expired before this device received them.',
  keysLost: 'Some messages were sent while this device was out of the conversation.',
  newDevice: 'Some messages from before you signed in here are not on this device.',
  undecryptable: 'Some messages could not be decrypted.',
  untrusted: 'Messages from a device that failed verification are hidden.',
  unverified: 'Messages from a device that could not be verified are missing.',
  restored: 'Some messages were lost when the server was restored. They may still arrive.',
  withheld: 'The server has not delivered something that was sent earlier.',
}

function Renamed({ did, name }: { did?: string; name: string }) {
  return (
    <>
      <Icon name="edit" /> {did ? <Name did={did} short /> : 'A member'}{' '}
      {name.trim() ? (
        <>
          renamed the group to “<bdi>{plain(name)}</bdi>”
        </>
      ) : (
        'removed the group’s name'
      )}
    </>
  )
}

/** An entry that is not a message. */
export function Notice({ entry }: { entry: Exclude<Line['content'], MessageEntry> }) {
  return (
    <p class="chat-notice" data-key={entry.key} tabIndex={-1} title={formatMoment(entry.at)}>
      {entry.kind === 'missing' && entry.gap.sender !== undefined ? (
        <>
          <Icon name="warning" /> <Name did={entry.gap.sender} /> sent something earlier that the server has not
          delivered. It may be a message, an edit or a reaction.
        </>
      ) : entry.kind === 'missing' ? (
        <>
          <Icon name="warning" /> {GAPS[entry.gap.reason]}
        </>
      ) : entry.kind === 'timer' ? (
        <>
          <Icon name="clock" /> {entry.unverified ? 'Somebody' : <Name did={entry.did} short />}{' '}
          {entry.seconds > 0
            ? `set messages to disappear after ${formatTimer(entry.seconds)}`
            : 'turned off disappearing messages'}
        </>
      ) : entry.kind === 'renamed' ? (
        <Renamed did={entry.did} name={entry.name} />
      ) : (
        <PeopleLine entries={entry.entries} />
      )}
    </p>
  )
}
