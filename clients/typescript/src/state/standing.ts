// What follows from a conversation's roster, or from its lack of one.
import type { Leaf } from '../mls/engine.js'
import type { ConversationInfo } from '../model/types.js'
import { accountsOf, minus } from '../protection/extension.js'
import type { Grant } from '../protection/grants.js'
import { hasStarted } from '../protection/roster.js'
import { rosterOf } from '../protection/rosterlog.js'
import { hasSuccessor, predecessorOf } from './chain.js'
import type { Snapshot } from './snapshot.js'

export const rosterIn = ({ rosterLog }: Snapshot, self: string) => rosterOf(rosterLog, self)

/** Reports whether the device has more than the server's word that the conversation is protected. */
export const isNeverPlain = ({ rosterLog, vouched, offer: seed }: Snapshot) =>
  rosterLog !== undefined || vouched !== undefined || (seed?.accepted === true && seed.kind !== 'plain')

/** Reports whether the conversation has a roster, or will start one without asking. */
export const hasBasis = (snapshot: Snapshot, self: string) =>
  hasStarted(rosterIn(snapshot, self)) ||
  snapshot.offer?.accepted === true ||
  snapshot.vouched !== undefined ||
  snapshot.outbox[0]?.kind === 'create'

/** Returns the grants of the roster, or those that it will start from. */
export function basisOf(snapshot: Snapshot, self: string): Grant[] {
  const roster = rosterIn(snapshot, self)
  const { offer: seed, vouched = [] } = snapshot
  return hasStarted(roster) ? roster.granted : seed?.accepted ? seed.grants : vouched
}

/** Reports whether a protected conversation is an invitation on this device, even if the account has accepted it. */
export const isUndecided = (snapshot: Snapshot, self: string) =>
  snapshot.info.protected && !hasSuccessor(snapshot) && !hasBasis(snapshot, self)

/** Reports whether a commit has ended the roster, and it is not yet known if the account is out or invited again. */
const isBeingRemoved = (snapshot: Snapshot, self: string) =>
  snapshot.info.status === 'joining' &&
  (!snapshot.offer || snapshot.offer.endedAt !== undefined) &&
  rosterIn(snapshot, self).writers !== undefined

/** Returns the info as an app sees it. In the snapshot, `accepted` is the consent that the server has. */
export function shownInfo(snapshot: Snapshot, self: string): ConversationInfo {
  const { info, offer: seed } = snapshot
  const accepted = info.accepted && (!isUndecided(snapshot, self) || isBeingRemoved(snapshot, self))
  if (accepted || !info.protected) return info
  const invitation = seed?.kind === 'invitation' ? seed : undefined
  // The members can be known before the welcome is read. A new invitation stays hidden until the welcome is read.
  const isEarly = !info.accepted && isNeverPlain(snapshot) && (!seed || seed.endedAt !== undefined)
  const status = isEarly ? 'removed' : info.status
  return {
    ...info,
    accepted,
    status,
    invitedBy: invitation?.by?.did,
    ...(info.accepted && { acceptedElsewhere: true }),
  }
}

/** Reports whether the user has accepted a successor, and so the invitation that it replaces. */
export const acceptsPredecessor = (successor: Snapshot, predecessor: string, self: string) =>
  predecessorOf(successor) === predecessor && shownInfo(successor, self).accepted

/** Returns the listed members who have no device in the group, and so do not get a message that is sent now. */
export const leaflessIn = (peers: Leaf[], listed: string[], self: string) => minus(listed, [self, ...accountsOf(peers)])

/** Reports whether the device takes part in the conversation, so that it needs no list of members from getConvos. */
export function isEstablished(snapshot: Snapshot, self: string): boolean {
  const { group, info, locked, guarded } = snapshot
  const hasStanding = !(guarded === true || isNeverPlain(snapshot)) || hasBasis(snapshot, self)
  return (
    group !== undefined &&
    info.status === 'active' &&
    info.accepted &&
    !hasSuccessor(snapshot) &&
    !locked &&
    hasStanding
  )
}

/** Reports whether the device shows an unanswered invitation, so that it needs no list of members from getConvos. */
export const isInvited = ({ info, locked, offer: seed }: Snapshot) =>
  locked === true &&
  !info.accepted &&
  info.status === 'active' &&
  seed?.kind === 'invitation' &&
  seed.endedAt === undefined
