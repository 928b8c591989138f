import type { VNode } from 'preact'
import { Name } from '../people/Name.js'
import { NameList } from '../people/NameList.js'
import { useSession } from '../session/session.js'
import { t, type Values } from '../text/translate.js'
import { PENDING } from '../text/unknown.js'
import { Icon } from '../ui/index.js'
import { rich } from '../ui/rich.js'
import { statementsOf, type PeopleEntry, type Statement } from './lines.js'

/** Each name that is shown costs a lookup. */
const MAX_NAMES = 15

/** The user is never one of the names, because "you" changes the grammar of a sentence. */
function Sentence({ verb, by, dids }: Statement) {
  const { me } = useSession()
  const others = dids.filter(did => did !== me.did)
  const withYou = others.length < dids.length
  const max = MAX_NAMES - Number(withYou)
  const who = { count: others.length, names: <NameList dids={others} first={others.length > max ? max - 1 : max} /> }
  if (by === undefined || verb === 'addedBefore') return withYou ? aboutYou(verb, who) : aboutOthers(verb, who)
  if (by === me.did) return verb === 'added' ? rich('You added {names}', who) : rich('You removed {names}', who)
  const both = { ...who, name: <Name did={by} short /> }
  if (!withYou) return verb === 'added' ? rich('{name} added {names}', both) : rich('{name} removed {names}', both)
  return verb === 'added'
    ? rich('{name} added {count, plural, =0 {you} =1 {you and {names}} other {you, {names}}}', both)
    : rich('{name} removed {count, plural, =0 {you} =1 {you and {names}} other {you, {names}}}', both)
}

function aboutOthers(verb: Statement['verb'], who: Values<VNode>): VNode {
  switch (verb) {
    case 'added':
      return rich('{names} {count, plural, one {was} other {were}} added', who)
    case 'addedBefore':
      return rich('{names} {count, plural, one {was} other {were}} added before you signed in here', who)
    case 'removed':
      return rich('{names} {count, plural, one {is no longer a member} other {are no longer members}}', who)
    case 'left':
      return rich('{names} {count, plural, one {left} other {left}}', who)
    case 'newDevice':
      return rich('{names} {count, plural, one {has a new device} other {have new devices}}', who)
  }
}

function aboutYou(verb: Statement['verb'], who: Values<VNode>): VNode {
  switch (verb) {
    case 'added':
      return rich('{count, plural, =0 {You} =1 {You and {names}} other {You, {names}}} were added', who)
    case 'addedBefore':
      return rich(
        '{count, plural, =0 {You} =1 {You and {names}} other {You, {names}}} were added before you signed in here',
        who,
      )
    case 'removed':
      return rich(
        '{count, plural, =0 {You are no longer a member} =1 {You and {names} are no longer members} other {You, {names} are no longer members}}',
        who,
      )
    case 'left':
      return rich('{count, plural, =0 {You} =1 {You and {names}} other {You, {names}}} left', who)
    case 'newDevice':
      return rich(
        '{count, plural, =0 {You have a new device} =1 {You and {names} have new devices} other {You, {names} have new devices}}',
        who,
      )
  }
}

/** Shows consecutive changes of members and devices, with a line for each kind, once their names are known. */
export function PeopleLine({ entries, shares }: { entries: PeopleEntry[]; shares: boolean }) {
  const statements = statementsOf(entries)
  const { me, shortNameOf } = useSession()
  const named = statements.flatMap(({ by = me.did, dids }) => [by, ...dids.slice(0, MAX_NAMES)])
  const isPending = named.some(did => did !== me.did && shortNameOf(did) === PENDING)
  const joins = entries.filter(entry => entry.kind === 'joined')
  return (
    <span class={isPending ? 'facts unnamed' : 'facts'}>
      {statements.map(statement => (
        <span>
          <Icon name={statement.verb === 'newDevice' ? 'device' : 'group'} /> <Sentence {...statement} />
        </span>
      ))}
      {shares && joins.some(({ did }) => did === me.did) ? (
        <span>{t('From before you were added, you see only what a member has shared.')}</span>
      ) : joins.some(entry => 'earlierMessages' in entry && entry.earlierMessages) ? (
        <span>{t('Messages from before you were added are not shown.')}</span>
      ) : (
        // The user was added again. A first addition has an entry only if there are earlier messages, as handled above.
        joins.some(({ did }) => did === me.did) && (
          <span>{t('Anything written while you were not a member is not shown.')}</span>
        )
      )}
    </span>
  )
}
