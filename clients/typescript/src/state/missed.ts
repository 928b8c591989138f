// Records that the device may have missed a deletion or a timer, so that it reads the notices.
import { minus, union } from '../protection/extension.js'
import { adminsIn, standingOf } from '../protection/grants.js'
import { listedIn } from './info.js'
import { patchNoted, type Fields, type Patch } from './patch.js'
import type { Snapshot } from './snapshot.js'
import { basisOf } from './standing.js'

const MAX_STAMPED = 10_000
const MAX_FORMER_ADMINS = 100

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

/** The server has a deletion that no message announces, or has lost one. */
export const noteLateDeletion = (before: Snapshot, self: string, lateDeletionAt?: string): Patch =>
  patchNoted({ missed: missedIn(before, self), lateDeletionAt })

export const noteStamped = ({ stamped = [] }: Snapshot, position: number): Patch =>
  patchNoted({ stamped: [...stamped, position].slice(-MAX_STAMPED) })

export function forgetStamped({ stamped = [] }: Snapshot, positions: number[]): Patch {
  const gone = new Set(positions)
  return gone.size > 0 ? patchNoted({ stamped: stamped.filter(position => !gone.has(position)) }) : []
}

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

/**
 * Returns `formerAdmins` after an update. A deletion can be passed on long after its admin has gone. The role lasts
 * until the end of the review, because the device may learn of a departure before it has read the log.
 */
export function formerAdminsAfter(before: Snapshot, next: Snapshot, self: string): Snapshot['formerAdmins'] {
  const { formerAdmins, missed } = before
  const [was, is] = [basisOf(before, self), basisOf(next, self)]
  const ended = was === is && !missed ? [] : minus(union(adminsIn(was), missed?.admins ?? []), adminsIn(is))
  if (ended.length === 0) return formerAdmins
  const others = formerAdmins?.filter(([did]) => !ended.includes(did)) ?? []
  return [...others, ...ended.map((did): [string, number] => [did, next.info.messageCount])].slice(-MAX_FORMER_ADMINS)
}

/** Reports whether the account was still an admin when the device had the message at this position. */
export const wasAdminFor = ({ formerAdmins = [] }: Snapshot, did: string, position = -1) =>
  formerAdmins.some(([admin, end]) => admin === did && position < end)
