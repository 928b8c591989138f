// Ranges of the log. Pure.
import type { Covered } from '../model/internal.js'
import type { Gap } from '../model/types.js'

/** Returns the ranges in order, with those that touch as one. */
export function merged(ranges: readonly Covered[]): Covered[] {
  const all: Covered[] = []
  const byStart = (a: Covered, b: Covered) => a.fromSeq - b.fromSeq
  for (const { fromSeq, toSeq, until } of [...ranges].sort(byStart)) {
    const last = all.at(-1)
    const end = { toSeq, ...(until !== undefined && { until }) }
    if (!last || fromSeq > last.toSeq + 1) all.push({ fromSeq, ...end })
    else if (toSeq > last.toSeq || (toSeq === last.toSeq && (until ?? '') > (last.until ?? '')))
      all[all.length - 1] = { fromSeq: last.fromSeq, ...end }
  }
  return all
}

/** Returns the parts of the ranges before `fromSeq`. */
export const before = (ranges: readonly Covered[], fromSeq: number): Covered[] =>
  ranges
    .filter(range => range.fromSeq < fromSeq)
    .map(range => (range.toSeq < fromSeq ? range : { fromSeq: range.fromSeq, toSeq: fromSeq - 1 }))

export const without = (ranges: Covered[], hole: Covered): Covered[] => [
  ...before(ranges, hole.fromSeq),
  ...ranges
    .filter(range => range.toSeq > hole.toSeq)
    .map(range => ({ ...range, fromSeq: Math.max(range.fromSeq, hole.toSeq + 1) })),
]

/** Returns the last entry of the gap that the range can stand for. */
function reach({ toSeq, until }: Covered, gap: Gap): number {
  // Only the entry after a withheld message shows that it is missing.
  if (gap.reason === 'withheld') return toSeq - 1
  if (gap.until === undefined || until === undefined) return toSeq
  const isOlder = Date.parse(until) < Date.parse(gap.until)
  if (gap.reason === 'newDevice') return isOlder ? Math.min(toSeq, gap.toSeq - 1) : Infinity
  // A range that is older than an entry, but has its seq, is from a log that a restore has lost. The time of an
  // expired gap is that of the entry after it.
  return isOlder && toSeq >= gap.toSeq + Number(gap.reason === 'expired') ? -1 : toSeq
}

/** Returns what merged ranges leave of a gap: nothing, or the gap without its filled ends. */
export function trimmed<G extends Gap>(gap: G, ranges: readonly Covered[]): G[] {
  let { fromSeq, toSeq } = gap
  const has = (range: Covered, seq: number) => range.fromSeq <= seq && seq <= reach(range, gap)
  for (const range of ranges) if (has(range, fromSeq)) fromSeq = reach(range, gap) + 1
  for (const range of ranges.toReversed()) if (has(range, toSeq)) toSeq = range.fromSeq - 1
  if (fromSeq > toSeq) return []
  const rest = { ...gap, fromSeq, toSeq }
  if (toSeq < gap.toSeq) delete rest.until
  return [rest]
}
