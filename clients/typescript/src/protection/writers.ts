// Tracks the accounts outside the roster whose messages are still shown. Pure. See docs/protocol.md.
import { both, minus, union } from './extension.js'
import { member, membersIn, type Grant } from './grants.js'
import type { Roster, RosterEvent } from './roster.js'

const MAX_WRITERS = 10_000

/**
 * An account that was a member until the roster's time `until`. If `until` is missing, the account is still in the
 * state, but the only evidence for it is a welcome or a bookmark.
 */
export type Writer = { did: string; until?: number }

/** Reports whether the account has been a member at the time `since`, or later. */
export const isWriter = ({ granted, writers = [] }: Roster, did: string, since: number) =>
  granted.includes(member(did)) || writers.some(old => old.did === did && (old.until ?? Infinity) >= since)

/** Returns the former members according to the roster and its bookmark. The ones who left last come first. */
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

/** Returns the writers after an event. `welcomed` are the members in a welcome whose signer may add members. */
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
  // The user may approve an account that has just left. Its messages from before the departure then count.
  const approved = event.kind === 'approve' ? minus(event.grants, after.state) : []
  const gone = after.removed
    .filter(old => approved.includes(old.grant))
    .flatMap(({ grant, at }) => membersIn([grant]).map(did => ({ did, until: at })))
  if (ended.length + added.length + gone.length === 0) return before.writers
  const all = [...writers, ...gone, ...ended.map(did => ({ did, until: event.at })), ...added.map(did => ({ did }))]
  return [...new Map(all.map(writer => [writer.did, writer])).values()].slice(-MAX_WRITERS)
}
