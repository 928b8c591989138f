import { both } from '../protection/extension.js'
import type { EncodedProfile } from '../protection/profile.js'
import { hasStarted, provableIn, type Happening, type Roster } from '../protection/roster.js'
import { record, rosterOf, type RosterLog } from '../protection/rosterlog.js'
import { patchEvidence, type Patch } from '../state/patch.js'
import type { Snapshot } from '../state/snapshot.js'
import { hasBasis } from '../state/standing.js'

export const NOTHING_VOUCHED = { vouched: undefined, vouchedIn: undefined }

/**
 * Returns an event if the bookmark proves something that is unconfirmed. A device that joins by an old welcome reaches
 * the bookmark's grants one commit at a time, and must not ask its user about them in between.
 */
export function fromBookmark({ vouched = [], vouchedIn, offer }: Snapshot, roster: Roster): Happening[] {
  const isDue = roster.provisional === true && !offer?.accepted && both(vouched, provableIn(roster)).length > 0
  return isDue ? [{ kind: 'bookmark', grants: vouched, former: vouchedIn?.former }] : []
}

/**
 * Returns the patch that records events, or that stores a changed log. `offered` is the profile of the group's state.
 * It is shown once the roster allows that, or as part of an invitation.
 */
export function recorded(
  before: Snapshot,
  self: string,
  change: Happening[] | RosterLog,
  offered = before.nextProfile,
): Patch {
  const add = (log: RosterLog | undefined, event: Happening) => record(log, event, self)
  const changed = Array.isArray(change) ? change.reduce(add, before.rosterLog) : change
  const rosterLog = fromBookmark(before, rosterOf(changed, self)).reduce(add, changed)
  const roster = rosterOf(rosterLog, self)
  const isInvitation = !hasStarted(roster) && !hasBasis(before, self)
  const shown = (profile: EncodedProfile) => isInvitation || roster.profile === profile.hash
  const next = offered?.hash === before.profile?.hash ? undefined : offered
  return patchEvidence({
    rosterLog,
    ...(next && shown(next) ? { profile: next, nextProfile: undefined } : { nextProfile: next }),
    ...(hasStarted(roster) && !roster.provisional && NOTHING_VOUCHED),
  })
}
