// Whose messages count besides those of the roster's members. Pure. See docs/protocol.md.
import { both, minus } from './extension.js'
import { member, membersIn, type Grant } from './grants.js'
import type { Roster } from './roster.js'

const MAX_WRITERS = 10_000

/** An account that was a member until the time `until`. Without that, it is in the state, and only a welcome proves it. */
export type Writer = { did: string; until?: number }

/** Reports whether the account has been a member at the time `since`, or later. */
export const isWriter = ({ granted, writers = [] }: Roster, did: string, since: number) =>
  granted.includes(member(did)) || writers.some(old => old.did === did && (old.until ?? Infinity) >= since)

/** Returns the writers after an event at the time `at`. `welcomed` are the members of a welcome that counts. */
export function writersAfter(before: Roster, after: Roster, at: number, welcomed: Grant[] = []): Writer[] | undefined {
  const { writers = [] } = before
  const removed = after.removed.map(old => old.grant)
  const present = (grants: Grant[]) => minus(both(grants, after.state), removed)
  const named = writers.flatMap(({ did, until }) => (until === undefined ? [member(did)] : []))
  const ended = membersIn(minus([...before.granted, ...minus(named, present(named))], after.granted))
  const added = membersIn(minus(present(welcomed), after.granted))
  if (ended.length + added.length === 0) return before.writers
  const all = [...writers, ...ended.map(did => ({ did, until: at })), ...added.map(did => ({ did }))]
  return [...new Map(all.map(writer => [writer.did, writer])).values()].slice(-MAX_WRITERS)
}
