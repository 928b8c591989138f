import { Fragment } from 'preact'
import { Name } from '../people/Name.js'
import { useSession } from '../session/session.js'
import { count } from '../text/format.js'
import { Icon } from '../ui/index.js'
import { statementsOf, type PeopleEntry, type Statement } from './lines.js'

/** Each name that is shown costs a lookup. */
const MAX_NAMES = 15
const BEFORE = 'before you signed in here'

/** What a sentence says about one other account, about the user, and about several accounts. */
const PREDICATES: Record<Statement['verb'], [string, string, string]> = {
  added: ['was added', 'were added', 'were added'],
  addedBefore: [`was added ${BEFORE}`, `were added ${BEFORE}`, `were added ${BEFORE}`],
  removed: ['is no longer a member', 'are no longer a member', 'are no longer members'],
  left: ['left', 'left', 'left'],
  newDevice: ['has a new device', 'have a new device', 'have new devices'],
}

function Names({ dids, startsSentence }: { dids: string[]; startsSentence?: boolean }) {
  const named = dids.length > MAX_NAMES ? dids.slice(0, MAX_NAMES - 1) : dids
  const parts = named.map((did, i) => (
    <Name key={did} did={did} you={startsSentence && i === 0 ? 'You' : 'you'} short />
  ))
  const all = named === dids ? parts : [...parts, count(dids.length - named.length, 'other')]
  return all.map((part, i) => (
    <Fragment key={i}>
      {i === 0 ? '' : i === all.length - 1 ? ' and ' : ', '}
      {part}
    </Fragment>
  ))
}

function Sentence({ verb, by, dids }: Statement) {
  const { me } = useSession()
  return by === undefined ? (
    <>
      <Names dids={dids} startsSentence /> {PREDICATES[verb][dids.length > 1 ? 2 : dids[0] === me.did ? 1 : 0]}
    </>
  ) : (
    <>
      <Name did={by} short /> {verb} <Names dids={dids} />
    </>
  )
}

/** The text of the changes of members and devices that stand in a row. */
export function PeopleLine({ entries }: { entries: PeopleEntry[] }) {
  const statements = statementsOf(entries)
  const { me } = useSession()
  const isLate = entries.some(entry => entry.kind === 'joined' && entry.earlierMessages)
  // The first addition of the user has an entry only if it is late.
  const isBack = entries.some(entry => entry.kind === 'joined' && entry.did === me.did && !entry.earlierMessages)
  return (
    <>
      <Icon name={statements[0]?.verb === 'newDevice' ? 'device' : 'group'} />{' '}
      {statements.map((statement, i) => (
        <Fragment key={i}>
          {i > 0 && '. '}
          <Sentence {...statement} />
        </Fragment>
      ))}
      {isLate && '. Messages from before you were added are not shown.'}
      {isBack && !isLate && '. Anything written while you were not a member is not shown.'}
    </>
  )
}
