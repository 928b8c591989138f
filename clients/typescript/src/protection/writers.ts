// Whose messages count besides those of the roster's members. Pure. See docs/protocol.md.
import { both, minus, union } from './extension.js'
import { member, membersIn, type Grant } from './grants.js'
import type { Roster } from './roster.js'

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

/** Returns the writers after an event at the time `at`. `welcomed` are the members of a welcome that counts. */
export function writersAfter(before: Roster, after: Roster, at: number, welcomed: Grant[] = []): Writer[] | undefined {
  const { writers = [] } = before
  const removed = after.removed.map(old => old.grant)
  const present = (grants: Grant[]) => minus(both(grants, after.state), removed)
  const named = writers.flatMap(({ did, until }) => (until === undefined ? [member(did)] : []))
  const ended = membersIn(minus([...before.granted, ...minus(named, present(named))], after.granted))
  const vouched = after.provisional ? minus(after.former?.map(member) ?? [], named) : []
  const added = membersIn(minus(present([...welcomed, ...vouched]), after.granted))
  if (ended.length + added.length === 0) return before.writers
  const all = [...writers, ...ended.map(did => ({ did, until: at })), ...added.map(did => ({ did }))]
  return [...new Map(all.map(writer => [writer.did, writer])).values()].slice(-MAX_WRITERS)
}
