// Decides who the timeline counts as a member at the device's place in the log, and who has changed that. Pure.
//
// The commits decide, because the server's list may be behind the device or ahead of it.
import { both, charterOf, minus } from '../protection/extension.js'
import { listedIn } from '../state/info.js'
import type { Snapshot } from '../state/snapshot.js'
import { accountsIn, type Turnover } from '../state/turnover.js'

/** The account `did` was added, which it may have yet to accept, or is no longer a member. */
export interface MemberChange {
  kind: 'joined' | 'left'
  did: string
  /** Who has added or removed it, if the device knows. It is `did` if the account has left by itself. */
  by?: string
  /** Set for this account's first addition, if the conversation has earlier messages that it cannot read. */
  earlierMessages?: true
  /** Set if it was added before this device has joined. The entry stands where the device has verified that. */
  beforeDevice?: true
}

export interface MemberUpdate {
  members: string[] | undefined
  changes: (MemberChange & { at?: string })[]
}

/** Reports whether updateMembers() can have another result without a turnover. */
export const affectsMembers = (before: Snapshot, after: Snapshot) =>
  after.group?.peers !== before.group?.peers ||
  after.departed !== before.departed ||
  after.info.status !== before.info.status ||
  listedIn(after) !== listedIn(before)

/** `known` are the members so far. The first ones cause no change, except that of a late joiner itself. */
export function updateMembers(
  known: string[] | undefined,
  snapshot: Snapshot,
  self: string,
  turnover?: Turnover,
): MemberUpdate {
  const { group, info, outbox, departed = [] } = snapshot
  // A device that was away can read its removal and its next welcome without ever being `removed`.
  if (info.status === 'removed' || turnover?.wasOut || (!group && turnover?.removed === self))
    return afterEnd(known, snapshot, self, turnover)
  if (!group) return { members: snapshot.seq === 0 ? undefined : known, changes: [] }
  const { by, at, added = [], removed, left = [], isLate, isRetraced } = turnover ?? {}
  const present = minus(accountsIn(group, self), departed)
  if (isRetraced) {
    const changes = both(added, present).map(did => ({ kind: 'joined', did, beforeDevice: true }) as const)
    return { members: known ?? present, changes }
  }
  if (!known)
    return { members: present, changes: isLate ? [{ kind: 'joined', did: self, by, earlierMessages: true }] : [] }

  const listed = new Set(listedIn(snapshot))
  // In a plain group, a member can be without a leaf.
  const isGone = (did: string) =>
    charterOf(group, self) !== undefined || [removed, ...left].includes(did) || !listed.has(did)
  const lost = minus(known, present).filter(isGone)
  // A restore can bring back the leaf of an account whose departure is already shown. The server does not list it.
  const gained = minus(present, known).filter(did => added.includes(did) || listed.has(did))
  const isEvicting = (did: string) => outbox.some(c => c.kind === 'remove' && c.did === did && c.eviction)
  const leaving = (did: string) => {
    if (did === removed) return { by, at }
    if (isEvicting(did)) return { by: self, at }
    return left.includes(did) ? { by: did, at } : departed.includes(did) && { by: did }
  }
  return {
    members: [...minus(known, lost), ...gained],
    changes: [
      ...lost.map(did => ({ kind: 'left' as const, did, ...leaving(did) })),
      ...gained.map(did => ({ kind: 'joined' as const, did, ...(added.includes(did) && { by, at }) })),
    ],
  }
}

/** An invitation that a block hides and a conversation from an archive are also `removed`, but nobody has left. */
function afterEnd(known: string[] | undefined, snapshot: Snapshot, self: string, turnover?: Turnover): MemberUpdate {
  const { info, left, wasAccepted } = snapshot
  const hasLeft = info.accepted || wasAccepted === true || left !== undefined || turnover?.wasOut === true
  if (!known?.includes(self) || !hasLeft) return { members: known, changes: [] }
  const cause = turnover?.removed === self ? { by: turnover.by } : left !== undefined && { by: self }
  return { members: minus(known, [self]), changes: [{ kind: 'left', did: self, at: turnover?.at, ...cause }] }
}
