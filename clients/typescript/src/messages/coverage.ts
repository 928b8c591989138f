// The parts of the log whose messages an archive has.
import type { Covered } from '../model/internal.js'
import type { Gap } from '../model/types.js'
import { lazily, patchMessages, patchTrails, type Patch } from '../state/patch.js'
import type { Mark, Snapshot } from '../state/snapshot.js'
import { gapsOf, holeGap, MAX_GAPS, noteMissing } from './gaps.js'
import { before, merged, trimmed, without } from './ranges.js'

const MAX_RANGES = 200

/**
 * Returns the parts of the log that the device has read without a gap or imported, other than `leftOut`.
 * `clearedTo` ends what it has erased.
 */
export function coverageOf(snapshot: Snapshot, clearedTo?: number, leftOut: Covered[] = []): Covered[] {
  const { seq, anchor, holds, heard, imported = [] } = snapshot
  const holes = [...gapsOf(snapshot), ...(heard?.waiting ?? []), ...leftOut].sort((a, b) => a.fromSeq - b.fromSeq)
  const ranges = clearedTo === undefined ? leftOut.reduce(without, [...imported]) : []
  // Held messages can be anywhere.
  if (holds.length > 0 || seq === 0) return ranges
  let fromSeq = (clearedTo ?? -1) + 1
  for (const hole of holes) {
    ranges.push({ fromSeq, toSeq: Math.min(seq, hole.fromSeq - 1) })
    fromSeq = Math.max(fromSeq, hole.toSeq + 1)
  }
  ranges.push({ fromSeq, toSeq: seq, ...(anchor && { until: anchor.createdAt }) })
  return merged(ranges.filter(range => range.fromSeq <= range.toSeq)).slice(-MAX_RANGES)
}

/** Reports whether a device with keys has imported entries that it has yet to read. */
export const coversUnread = ({ group, imported, seq }: Snapshot) =>
  group !== undefined && (imported?.at(-1)?.toSeq ?? 0) > seq

/** The server will use the numbers from `fromSeq` on for other entries. The gaps that are filled must stay so. */
export function forgetCoverage(snapshot: Snapshot, fromSeq: number): Patch {
  const { imported, holes, missing = [] } = snapshot
  if (!imported) return []
  // Keep the device's gap even where an archive has one too, or those entries would count as read.
  const unfilled = missing.flatMap(gap => (gap.reason === 'restored' && !gap.archived ? gap : trimmed(gap, imported)))
  // A range that is cut keeps its time, so that it still fills no newer gap.
  const kept = imported.flatMap(range => before([range], fromSeq).map(part => ({ ...range, ...part })))
  return [
    patchMessages({ imported: kept, missing: unfilled }),
    patchTrails({ holes: holes?.filter(hole => trimmed(holeGap(hole), imported).length > 0) }),
  ]
}

/** Returns the gap of the entries that have expired just before `seq`. */
const expiredBefore = ({ missing }: Snapshot, seq: number) =>
  missing?.slice(-1).find(gap => gap.reason === 'expired' && !gap.archived && gap.toSeq === seq - 1)

/**
 * Forgets the coverage from this entry on if an older archive has its seq. A restore has then lost the archive's entries.
 * Expired entries have no time, so the entry also decides for those before it, and their gap keeps its time.
 */
export const checkCoverage = ({ seq, createdAt }: Mark): Patch => [
  lazily(current => {
    const gap = expiredBefore(current, seq)
    return gap ? patchMessages({ missing: current.missing?.with(-1, { ...gap, until: createdAt }) }) : []
  }),
  lazily(current => {
    const isLost = ({ toSeq, until = createdAt }: Covered) => toSeq >= seq && Date.parse(until) < Date.parse(createdAt)
    return current.imported?.some(isLost) ? forgetCoverage(current, expiredBefore(current, seq)?.fromSeq ?? seq) : []
  }),
]

/** Returns the patch for an archive whose messages are stored. */
export function noteImported(snapshot: Snapshot, covers: Covered[], lacked: Omit<Gap, 'position'>[]): Patch {
  const { loss, imported = [] } = snapshot
  const mayBeLost = loss && Date.parse(covers.at(-1)?.until ?? '0') <= loss.until
  const added = mayBeLost ? before(covers, loss.fromSeq) : covers
  return [
    patchMessages({ imported: merged([...imported, ...added]).slice(-MAX_RANGES) }),
    noteMissing(lacked.slice(-MAX_GAPS).map(gap => ({ ...gap, position: 0, at: 0, archived: true }))),
  ]
}
