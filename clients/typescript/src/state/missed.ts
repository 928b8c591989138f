// Records that the device may have missed a deletion or a timer, so that it reads the notices.
import { union } from '../protection/extension.js'
import { standingOf } from '../protection/grants.js'
import { listedIn } from './info.js'
import { patchNoted, type Fields, type Patch } from './patch.js'
import type { Snapshot } from './snapshot.js'
import { basisOf } from './standing.js'

export interface Missed {
  /** The accounts that were admins at some time since then, with proof. */
  admins: string[]
  /** Set if an archive has brought messages. */
  imported?: true
}

/** Each result is a new object, by which a review notices that it must start again. */
const missedIn = (before: Snapshot, self: string): Missed => ({
  ...before.missed,
  admins: union(before.missed?.admins ?? [], standingOf(basisOf(before, self)).admins),
})

export const mayHaveMissed = (before: Snapshot, self: string): Patch => patchNoted({ missed: missedIn(before, self) })

export const noteImport = (before: Snapshot, self: string): Patch =>
  patchNoted({ missed: { ...missedIn(before, self), imported: true }, hasImports: true })

/** The server has a deletion that no message announces. */
export const noteLateDeletion = (before: Snapshot, self: string, lateDeletionAt: string): Patch =>
  patchNoted({ missed: missedIn(before, self), lateDeletionAt })

export const reviewed = (): Patch => patchNoted({ missed: undefined })

/** Records the `timerAt` of getConvos up to which the device has read the timers. */
export const timersRead = (timersAt?: string): Patch => patchNoted({ timersAt })

export const mayHaveHistory = ({ info, hasImports }: Snapshot) =>
  info.messageCount > 0 || info.replaces !== undefined || hasImports === true

/**
 * Returns `missed` after an update. The device may have missed something in a gap, before it joined, and in a successor
 * that it has only now found. An admin's last deletions may also be read after the server has reported its departure.
 */
export function missedAfter(before: Snapshot, patch: Fields, self: string): Missed | undefined {
  const { members, replaces } = patch.info ?? {}
  const adminHasLeft = members !== listedIn(before) && before.info.admins.some(did => members?.includes(did) === false)
  const hasJoined = !before.group && patch.group !== undefined
  const isDoubtful =
    (patch.missing ?? []).some(({ reason }) => reason !== 'newDevice') ||
    (replaces !== undefined && replaces !== before.info.replaces) ||
    ((adminHasLeft || hasJoined) && mayHaveHistory(before))
  return isDoubtful ? missedIn(before, self) : 'missed' in patch ? patch.missed : before.missed
}
