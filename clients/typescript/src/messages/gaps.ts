// The gaps of a conversation. The device stores only what it could not read, and what archives have brought. Pure.
import type { Period } from '../api/api.js'
import type { Gap } from '../model/types.js'
import type { Hole, Missing } from '../state/messagefields.js'
import { lazily, patchMessages, patchTrails, type Patch } from '../state/patch.js'
import { mayHaveMissed } from '../state/review.js'
import type { Mark, Snapshot } from '../state/snapshot.js'
import { merged, trimmed, without } from './ranges.js'

/** How many gaps `info.gaps` and an archive have. */
export const MAX_GAPS = 100
/** Beyond this number, the oldest gaps become one. */
const MAX_MISSING = 1000
/** The most messages whose copies can close gaps. Older gaps stay. */
const MAX_AWAITED = 1000

/** Where the user has cleared the history, and the versions of the gaps that ended it. */
export interface Cleared {
  position: number
  gaps: string[]
}

/** Gaps with the same id are one. */
export const gapId = ({ reason, position, sender, archived, fromSeq }: Omit<Missing, 'at'>) =>
  ['gap', reason, position, sender ?? [], archived ? fromSeq : []].flat().join('/')

export const gapVersion = (gap: Missing) => `${gapId(gap)}/${String(gap.fromSeq)}/${String(gap.toSeq)}`

export const toGap = ({ at: _at, archived: _archived, awaited: _awaited, until, ...gap }: Missing): Gap =>
  gap.reason === 'newDevice' && until !== undefined ? { ...gap, until } : gap

export function holeGap({ sender, fromSeq, toSeq, position = 0, at }: Hole): Missing {
  return { reason: 'withheld', sender, fromSeq, toSeq, position, at }
}

/** Such a gap says nothing about the messages, so that of an archive says more. */
const isSkipped = ({ reason }: Gap) => reason === 'newDevice' || reason === 'expired' || reason === 'keysLost'

const span = (a: Missing, b: Missing) => ({
  fromSeq: Math.min(a.fromSeq, b.fromSeq),
  toSeq: Math.max(a.toSeq, b.toSeq),
})

const withAwaited = ({ awaited: _earlier, ...gap }: Missing, awaited?: string[]): Missing =>
  awaited ? { ...gap, awaited } : gap

function joined(gaps: Missing[]): Missing[] {
  const byId = new Map<string, Missing>()
  for (const gap of gaps) {
    const earlier = byId.get(gapId(gap))
    const awaited = earlier?.awaited && gap.awaited && [...earlier.awaited, ...gap.awaited]
    byId.set(gapId(gap), earlier ? { ...withAwaited(gap, awaited), ...span(earlier, gap), at: earlier.at } : gap)
  }
  return [...byId.values()]
}

/**
 * Returns the gaps, oldest first. It does not matter whether the device has read the log or an archive first. The gaps of
 * an archive count where neither the device nor another archive has the messages.
 */
export function gapsOf(
  { missing = [], holes = [], imported = [], seq }: Pick<Snapshot, 'missing' | 'holes' | 'imported' | 'seq'>,
  cleared?: Cleared,
): Missing[] {
  const own = joined([...holes.map(holeGap), ...missing.filter(gap => !gap.archived)])
  const archived = missing.filter(gap => gap.archived).sort((a, b) => restoredLast(a, b) || byRange(a, b))
  const read = archived.length > 0 ? own.filter(isSkipped).reduce(without, [{ fromSeq: 0, toSeq: seq }]) : []
  const theirs: Missing[] = []
  for (const gap of archived) theirs.push(...trimmed(gap, merged([...imported, ...read, ...theirs])))
  const explained = merged([...imported, ...theirs])
  // The numbers of a restored gap belong to a log that no longer exists.
  const rest = (gap: Missing) => (gap.reason === 'restored' ? gap : trimmed(gap, isSkipped(gap) ? explained : imported))
  const isKept = (gap: Missing) =>
    !cleared || (gap.position >= cleared.position && !cleared.gaps.includes(gapVersion(gap)))
  return [...theirs, ...own.flatMap(rest)].filter(isKept).sort((a, b) => a.position - b.position)
}

/** The server reuses the numbers of a restored gap, so that gap must not hide later ones in the same range. */
const restoredLast = (a: Gap, b: Gap) => Number(a.reason === 'restored') - Number(b.reason === 'restored')

const byRange = (a: Gap, b: Gap) =>
  a.fromSeq - b.fromSeq || a.toSeq - b.toSeq || (gapId(a) < gapId(b) ? -1 : Number(gapId(a) > gapId(b)))

/** Returns the parts of the device's own gaps that are new in `after`. */
export function addedGaps(before: Missing[], after: Missing[]): Missing[] {
  const known = new Map(before.map(gap => [gapId(gap), gap]))
  return after.flatMap(gap => {
    const earlier = known.get(gapId(gap))
    if (gap.archived) return []
    if (!earlier || gap.fromSeq < earlier.fromSeq) return [gap]
    return gap.toSeq > earlier.toSeq ? [{ ...gap, fromSeq: Math.max(gap.fromSeq, earlier.toSeq + 1) }] : []
  })
}

/** Returns the patch that adds to what is missing. */
export const noteMissing = (added: Missing[]): Patch =>
  lazily(({ missing = [] }) => {
    const isKnown = (gap: Missing) => missing.some(known => gapVersion(known) === gapVersion(gap))
    const all = [...missing, ...added.filter(gap => !isKnown(gap))]
    const [archived, own] = [all.filter(gap => gap.archived), all.filter(gap => !gap.archived)]
    return all.length > missing.length
      ? patchMessages({ missing: [...bounded(archived), ...bounded(joined(own))] })
      : []
  })

function bounded(all: Missing[]): Missing[] {
  let excess = all.reduce((sum, { awaited = [] }) => sum + awaited.length, -MAX_AWAITED)
  const gaps = all.map(gap => {
    if (excess <= 0) return gap
    excess -= gap.awaited?.length ?? 0
    return withAwaited(gap)
  })
  if (gaps.length <= MAX_MISSING) return gaps
  const oldest = gaps.slice(0, 1 - MAX_MISSING).reduce((first, gap) => ({ ...first, ...span(first, gap) }))
  return [withAwaited(oldest), ...gaps.slice(1 - MAX_MISSING)]
}

/** The gaps follow the stored messages and the last entry that the device has read. */
const noteHere = (gaps: Omit<Missing, 'position' | 'at'>[]): Patch =>
  lazily(({ info, anchor }) => {
    const at = anchor ? Date.parse(anchor.createdAt) : Date.now()
    return noteMissing(gaps.map(gap => ({ ...gap, position: info.messageCount, at })))
  })

/** Records entries that the device will never show. They can be anybody's, so no backlink makes them a second gap. */
const noteUnreadable = (gaps: Omit<Missing, 'position' | 'at'>[]): Patch => [
  noteHere(gaps),
  patchTrails({ heard: undefined }),
  lazily(mayHaveMissed),
]

export const noteGaps = (reason: Gap['reason'], ...ranges: Pick<Gap, 'fromSeq' | 'toSeq'>[]) =>
  noteUnreadable(ranges.map(({ fromSeq, toSeq }) => ({ reason, fromSeq, toSeq })))

/** The entry's time tells it from a lost one with the same seq, which an archive may have. */
export const noteGapAt = (reason: Gap['reason'], { seq, createdAt }: Mark, awaited?: string[]) =>
  noteUnreadable([{ reason, fromSeq: seq, toSeq: seq, until: createdAt, ...(awaited && { awaited }) }])

/** Records a message for which the device had no keys. `key` is its duplicateKey(). */
export const noteUnread = (mark: Mark, key: string) => noteGapAt('keysLost', mark, [key])

export const isAwaited = ({ missing = [] }: Snapshot, key: string) => missing.some(gap => gap.awaited?.includes(key))

/** Records that the copy of a message has arrived. A gap closes with the last of its messages. */
export const noteArrived = (key: string): Patch =>
  lazily(current => {
    if (!isAwaited(current, key)) return []
    const rest = (gap: Missing) =>
      withAwaited(
        gap,
        gap.awaited?.filter(other => other !== key),
      )
    return patchMessages({ missing: current.missing?.map(rest).filter(({ awaited }) => awaited?.length !== 0) })
  })

/** Records that messages up to this entry were sent before the device existed. The first entry is always a commit. */
export function noteEarlier({ info, loss }: Snapshot, toSeq: number, until: string): Patch {
  // After a restore, the device reads those entries again.
  if (loss || info.messageCount > 0) return []
  return noteHere([{ reason: 'newDevice', fromSeq: Math.min(2, toSeq), toSeq, until }])
}

/** Returns the parts of a range of the log during which the account was a member. */
export function whileMember(fromSeq: number, toSeq: number, periods: Period[] = [{ fromSeq }]): Required<Period>[] {
  return periods
    .map(period => ({ fromSeq: Math.max(fromSeq, period.fromSeq), toSeq: Math.min(toSeq, period.toSeq ?? toSeq) }))
    .filter(range => range.fromSeq <= range.toSeq)
}
