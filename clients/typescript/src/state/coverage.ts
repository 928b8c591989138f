// The parts of the log whose messages an archive has, and what they leave of a device's gaps.
import type { Covered, Gap } from '../model/types.js'
import { gapId, MAX_GAPS } from './gaps.js'
import { patchMessages, patchTrails, type Patch } from './patch.js'
import type { Snapshot } from './snapshot.js'

const MAX_RANGES = 200

function merged(ranges: readonly Covered[]): Covered[] {
  const all: Covered[] = []
  for (const range of [...ranges].sort((a, b) => a.fromSeq - b.fromSeq)) {
    const last = all.at(-1)
    if (!last || range.fromSeq > last.toSeq + 1) all.push(range)
    else if (range.toSeq > last.toSeq) all[all.length - 1] = { ...range, fromSeq: last.fromSeq }
  }
  return all.slice(-MAX_RANGES)
}

const without = (ranges: Covered[], hole: Covered): Covered[] => [
  ...before(ranges, hole.fromSeq),
  ...ranges
    .filter(range => range.toSeq > hole.toSeq)
    .map(range => ({ ...range, fromSeq: Math.max(range.fromSeq, hole.toSeq + 1) })),
]

/**
 * Returns the parts of the log that the device has read without a gap or imported, other than `leftOut`.
 * `clearedTo` ends what it has erased.
 */
export function coverageOf(snapshot: Snapshot, clearedTo?: number, leftOut: Covered[] = []): Covered[] {
  const { info, seq, anchor, holds, heard, imported = [] } = snapshot
  const holes = [...info.gaps, ...(heard?.waiting ?? []), ...leftOut].sort((a, b) => a.fromSeq - b.fromSeq)
  const ranges = clearedTo === undefined ? leftOut.reduce(without, [...imported]) : []
  // Held messages can be anywhere, and so can the gaps that the list has dropped.
  if (holds.length > 0 || seq === 0) return ranges
  let fromSeq = Math.max((clearedTo ?? -1) + 1, info.gaps.length < MAX_GAPS ? 0 : (info.gaps[0]?.fromSeq ?? 0))
  for (const hole of holes) {
    ranges.push({ fromSeq, toSeq: Math.min(seq, hole.fromSeq - 1) })
    fromSeq = Math.max(fromSeq, hole.toSeq + 1)
  }
  ranges.push({ fromSeq, toSeq: seq, ...(anchor && { until: anchor.createdAt }) })
  return merged(ranges.filter(range => range.fromSeq <= range.toSeq))
}

/** Returns the last entry of the gap that the range can stand for. */
function reach({ toSeq, until }: Covered, gap: Omit<Gap, 'position'>): number {
  // Only the entry after a withheld message shows that it is missing.
  if (gap.reason === 'withheld') return toSeq - 1
  if (gap.until === undefined || until === undefined) return toSeq
  return Date.parse(until) >= Date.parse(gap.until) ? Infinity : Math.min(toSeq, gap.toSeq - 1)
}

/** Returns what the ranges leave of a gap: nothing, or the gap without its filled ends. */
export function unfilled<G extends Omit<Gap, 'position'>>(gap: G, ranges: readonly Covered[] = []): G[] {
  if (gap.reason === 'restored') return [gap] // Its numbers belong to a log that no longer exists.
  let { fromSeq, toSeq } = gap
  const has = (range: Covered, seq: number) => range.fromSeq <= seq && seq <= reach(range, gap)
  for (const range of ranges) if (has(range, fromSeq)) fromSeq = reach(range, gap) + 1
  for (const range of ranges.toReversed()) if (has(range, toSeq)) toSeq = range.fromSeq - 1
  if (fromSeq > toSeq) return []
  const rest = { ...gap, fromSeq, toSeq }
  if (toSeq < gap.toSeq) delete rest.until
  return [rest]
}

/** Returns what an archive leaves of a new gap. A device that skips the log would repeat the archive's own gaps. */
export function unreported({ group, imported, info, loss }: Snapshot, gap: Gap): Gap[] {
  const isSkipped = !group && ['newDevice', 'expired', 'keysLost'].includes(gap.reason)
  if (!imported || !isSkipped || loss) return unfilled(gap, imported)
  const shown = info.gaps.filter(({ reason }) => reason !== 'restored')
  return unfilled(gap, merged([...imported, ...shown]))
}

/** A restore has lost the entries from `fromSeq` on, and the server uses their numbers again. */
const before = (ranges: readonly Covered[], fromSeq: number) =>
  ranges
    .filter(range => range.fromSeq < fromSeq)
    .map(range => (range.toSeq < fromSeq ? range : { fromSeq: range.fromSeq, toSeq: fromSeq - 1 }))

/** Reports whether a device with keys has imported entries that it has yet to read. */
export const coversUnread = ({ group, imported, seq }: Snapshot) =>
  group !== undefined && (imported?.at(-1)?.toSeq ?? 0) > seq

export const forgetCoverage = ({ imported }: Snapshot, fromSeq: number) =>
  patchMessages({ imported: imported && before(imported, fromSeq) })

/** Returns the patch for an archive whose messages are stored. Its gaps count where the device knows no better. */
export function noteImported(snapshot: Snapshot, covers: Covered[], lacked: Omit<Gap, 'position'>[]): Patch {
  const { info, loss, closedGaps = [], imported: earlier = [] } = snapshot
  const mayBeLost = loss && Date.parse(covers.at(-1)?.until ?? '0') <= loss.until
  const imported = merged([...earlier, ...(mayBeLost ? before(covers, loss.fromSeq) : covers)])
  const own = info.gaps.flatMap(gap => unfilled(gap, imported))
  const known = [...own, ...coverageOf(snapshot)]
  const inherited = lacked
    .filter(gap => !known.some(({ fromSeq, toSeq }) => fromSeq <= gap.toSeq && gap.fromSeq <= toSeq))
    .map(gap => ({ ...gap, position: 0 }))
  const gaps = [...inherited, ...own].slice(-MAX_GAPS)
  const closed = info.gaps.map(gapId).filter(id => !gaps.some(gap => gapId(gap) === id))
  return [
    patchMessages({ imported, info: { gaps } }),
    patchTrails({ closedGaps: [...new Set([...closedGaps, ...closed])].slice(-MAX_GAPS) }),
  ]
}
