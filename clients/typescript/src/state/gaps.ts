import type { Period } from '../api/api.js'
import type { Gap } from '../model/types.js'
import { patchMessages, patchTrails, type Patch } from './patch.js'
import type { Mark, Snapshot } from './snapshot.js'

export const MAX_GAPS = 100

export const gapId = ({ reason, position, sender }: Pick<Gap, 'reason' | 'position' | 'sender'>) =>
  `gap/${reason}/${String(position)}${sender === undefined ? '' : `/${sender}`}`

/** Records entries that the device will never show. They can be anybody's, so no link makes a second gap of them. */
export const missed = (reason: Gap['reason'], ...ranges: { fromSeq: number; toSeq: number }[]): Patch => [
  patchMessages({ missing: ranges.map(({ fromSeq, toSeq }) => ({ reason, fromSeq, toSeq })) }),
  patchTrails({ heard: undefined }),
]

/** Records that messages up to this entry were sent before the device existed. The first entry is always a commit. */
export function missedEarlier({ info, loss }: Snapshot, toSeq: number, until: string): Patch {
  // After a restore, the device reads those entries again.
  if (loss || info.messageCount > 0) return []
  return patchMessages({ missing: [{ reason: 'newDevice', fromSeq: Math.min(2, toSeq), toSeq, until }] })
}

export const missedEntry = (reason: Gap['reason'], { seq }: Mark) => missed(reason, { fromSeq: seq, toSeq: seq })

/** Returns the list with one more gap. It extends the last gap if that has the same id. */
export function addGap(gaps: readonly Gap[], gap: Gap): Gap[] {
  const last = gaps.at(-1)
  if (!last || gapId(last) !== gapId(gap)) return [...gaps, gap].slice(-MAX_GAPS)
  const merged = { ...gap, fromSeq: Math.min(last.fromSeq, gap.fromSeq), toSeq: Math.max(last.toSeq, gap.toSeq) }
  return [...gaps.slice(0, -1), merged]
}

/** Returns the parts of a range of the log during which the account was a member. */
export function whileMember(fromSeq: number, toSeq: number, periods: Period[] = [{ fromSeq }]): Required<Period>[] {
  return periods
    .map(period => ({ fromSeq: Math.max(fromSeq, period.fromSeq), toSeq: Math.min(toSeq, period.toSeq ?? toSeq) }))
    .filter(range => range.fromSeq <= range.toSeq)
}
