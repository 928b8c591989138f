// Whose messages count besides those of the roster's members. Pure. See docs/protocol.md.
import { both, minus, union } from './extension.js'
import { member, membersIn, type Grant } from './grants.js'
import type { Roster, RosterEvent } from './roster.js'

const MAX_WRITERS = 10_000

/** An account that was a member until the time `until`. Without that, it is in the state, and only a welcome or a bookmark proves it. */
export type Writer = { did: string; until?: number }

/** Reports whether the account has been a member at the time `since`, or later. */
export const isWriter = ({ granted, writers = [] }: Roster, did: string, since: number) =>
  granted.includes(member(did)) || writers.some(old => old.did === did && (old.until ?? Infinity) >= since)

/** Returns the accounts that the roster, or its bookmark, has had and lost. Those that have left last come first. */
export function formerMembers({ granted, writers = [], former = [] }: Roster): string[] {
  const ended = writers.filter(old => old.until !== undefined).sort((a, b) => (b.until ?? 0) - (a.until ?? 0))
  return minus(
    union(
      ended.map(old => old.did),
      former,
    ),
    membersIn(granted),
  )
}

/** Returns the writers after an event. `welcomed` are the members of a welcome that counts. */
export function writersAfter(
  before: Roster,
  after: Roster,
  event: RosterEvent,
  welcomed: Grant[] = [],
): Writer[] | undefined {
  const { writers = [] } = before
  const removed = after.removed.map(old => old.grant)
  const present = (grants: Grant[]) => minus(both(grants, after.state), removed)
  const named = writers.flatMap(({ did, until }) => (until === undefined ? [member(did)] : []))
  const ended = membersIn(minus([...before.granted, ...minus(named, present(named))], after.granted))
  const vouched = after.provisional ? minus(after.former?.map(member) ?? [], named) : []
  const added = membersIn(minus(present([...welcomed, ...vouched]), after.granted))
  // An approval can cross the departure of its account.
  const approved = event.kind === 'approve' ? minus(event.grants, after.state) : []
  const gone = after.removed
    .filter(old => approved.includes(old.grant))
    .flatMap(({ grant, at }) => membersIn([grant]).map(did => ({ did, until: at })))
  if (ended.length + added.length + gone.length === 0) return before.writers
  const all = [...writers, ...gone, ...ended.map(did => ({ did, until: event.at })), ...added.map(did => ({ did }))]
  return [...new Map(all.map(writer => [writer.did, writer])).values()].slice(-MAX_WRITERS)
}
