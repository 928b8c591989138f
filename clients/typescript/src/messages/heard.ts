// Finds the messages that the server has withheld: a later one names them, and nothing else explains their absence.
// Only what members have signed decides that. Tombstones and the status of the conversation only delay the report.
import { MAX_EDITS } from '../content/fold.js'
import type { DeviceKey } from '../mls/engine.js'
import { replacesLeaf } from '../mls/external.js'
import { shortKey } from '../mls/header.js'
import type { Earlier, Backlink } from '../protection/backlink.js'
import { hasSuccessor } from '../state/chain.js'
import type { Heard, Hole, Range } from '../state/messagefields.js'
import { mayHaveMissed } from '../state/review.js'
import { holeGap, noteMissing } from './gaps.js'
import { lazily, patchTrails, type Patch } from '../state/patch.js'
import type { Snapshot } from '../state/snapshot.js'
import { hasDisappeared, hasSubject, isDeleted, skipNumbers } from './trail.js'

const MAX_SENDERS = 200
const MAX_RANGES = 8
const MAX_HOLES = 500

/** A message whose signature was verified. */
export interface Arrival {
  from: DeviceKey
  backlink: Backlink
  seq: number
  epoch: number
  isRepetition: boolean
  /** For an edit, the short id of its target. */
  edited?: number
}

function including(ranges: Range[], numbers: number[]): Range[] {
  const merged: Range[] = []
  for (const [first, last] of [...ranges, ...numbers.map((n): Range => [n, n])].sort((a, b) => a[0] - b[0])) {
    const previous = merged.at(-1)
    if (previous && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last)
    else merged.push([first, last])
  }
  // The oldest ranges become one.
  const oldest = merged.splice(0, Math.max(0, merged.length - MAX_RANGES + 1)).flat()
  return oldest.length > 0 ? [[Math.min(...oldest), Math.max(...oldest)], ...merged] : merged
}

/**
 * Returns the patch for a device that has got the keys of `epoch`, from a welcome or with its own `commit`.
 * If that commit replaces its leaf, it has been in the group all along, whatever the server says.
 */
export function entered(before: Snapshot, epoch: number, commit?: Uint8Array): Patch {
  const stayed = commit && replacesLeaf(commit) ? before.heard : undefined
  const heard = { senders: [], waiting: [], ...stayed, since: Math.min(epoch, stayed?.since ?? epoch) }
  // The device's earlier group may have been lost, or made up.
  return [patchTrails({ heard }), skipNumbers(before, Date.now())]
}

/** The device has processed the commit that removes it, and is owed nothing until it enters again. */
export const forgetSenders = () => patchTrails({ heard: undefined })

/** Returns the patch for a message of another device. It must come before any other gap in the same update. */
export function noteHeard(before: Snapshot, arrival: Arrival, now: number): Patch {
  const { from, backlink, seq, epoch, isRepetition, edited } = arrival
  const { since, senders, waiting } = before.heard ?? { since: epoch + 1, senders: [], waiting: [] }
  const key = shortKey(from)
  const last = senders.find(sender => sender.key === key)
  const { first = isRepetition ? undefined : backlink.number, known = [], seq: lastSeq = 0 } = last ?? {}
  const isOwed = (sent: Earlier) => sent.number > (first ?? Infinity) || sent.epoch >= Math.max(since, 1)
  const range = { fromSeq: Math.min(lastSeq + 1, seq), toSeq: lastSeq + 1 < seq ? seq - 1 : seq }
  const found = backlink.earlier
    .filter(sent => isOwed(sent) && !known.some(([low, high]) => low <= sent.number && sent.number <= high))
    .map((sent): Hole => ({ ...sent, ...range, key, sender: from.did, at: Date.now() }))
  const numbers = [backlink, ...found].map(({ number }) => number)
  const others = senders.filter(sender => sender !== last)
  const evicted = others.length >= MAX_SENDERS ? others.shift() : undefined
  const heard = {
    since: Math.max(since, evicted ? evicted.epoch + 1 : 0),
    senders: [...others, { key, first, known: including(known, numbers), seq, epoch }],
    waiting: [...waiting, ...found].map(hole =>
      hole.subject === edited && hole.sender === from.did ? { ...hole, edits: (hole.edits ?? 0) + 1 } : hole,
    ),
  }
  // A deletion leaves a tombstone, which is before the sender's last message only if the hole is.
  const mayBeDeleted = (hole: Hole) =>
    (before.tombstones ?? []).some(mark => mark.seq > lastSeq || hole.number < (known.at(-1)?.[1] ?? 0))
  return settle(before, heard, {
    isExplained: hole => (hole.key === key && hole.number === backlink.number) || isWithdrawn(before, hole, now),
    isDue: hole =>
      heard.waiting.length > MAX_HOLES || (heard.waiting.indexOf(hole) >= waiting.length && !mayBeDeleted(hole)),
  })
}

/**
 * Closes the holes that deletions have explained, and reports those that have waited for `patience` milliseconds.
 * `wait` is the time until the next one is due.
 */
export function reviewHoles(before: Snapshot, now: number, patience: number): { patch: Patch; wait: number } {
  const { heard, holds, info } = before
  // The deletion may be held, in the successor, or after the account's membership.
  const canTell = holds.length === 0 && !hasSuccessor(before) && info.status === 'active'
  const left = ({ at }: Hole) => (canTell ? patience - Math.abs(Date.now() - at) : Infinity)
  const isExplained = (hole: Hole) => isWithdrawn(before, hole, now)
  const patch = settle(before, heard, { isExplained, isDue: hole => left(hole) <= 0 })
  return { patch, wait: Math.min(...(heard?.waiting ?? []).map(left).filter(ms => ms > 0)) }
}

/** Returns the missing message that a deletion of `target` would cover, or else a reaction to it. */
export function holeFor({ heard, holes = [] }: Snapshot, target: number): Hole | undefined {
  const all = [...(heard?.waiting ?? []), ...holes]
  return all.find(hole => hasSubject(hole, target)) ?? all.find(hole => hole.parent > 0 && hole.parent === target)
}

/** An author deletes all but the latest edits without saying so. A gap stays when its message disappears. */
const isWithdrawn = ({ deletions }: Snapshot, hole: Hole, now: number) =>
  isDeleted(hole, hole.sender, deletions) ||
  (hole.edits ?? 0) >= MAX_EDITS ||
  (hole.position === undefined && hasDisappeared(hole, now))

type Rules = Record<'isExplained' | 'isDue', (hole: Hole) => boolean>

/** Stores `heard` without the holes that are explained or due. Those that are due become gaps. */
function settle(before: Snapshot, heard: Heard | undefined, { isExplained, isDue }: Rules): Patch {
  const { holes = [], info } = before
  const open = heard?.waiting.filter(hole => !isExplained(hole)) ?? []
  const due = open.filter(isDue)
  const waiting = open.filter(hole => !due.includes(hole))
  const unexplained = holes.filter(hole => !isExplained(hole))
  const reported = [...unexplained, ...due.map(hole => ({ ...hole, position: info.messageCount }))]
  // The gaps of the oldest ones stay for good.
  const oldest = reported.slice(0, -MAX_HOLES)
  return [
    patchTrails({ heard: heard && waiting.length < heard.waiting.length ? { ...heard, waiting } : heard }),
    (unexplained.length < holes.length || due.length > 0) && patchTrails({ holes: reported.slice(-MAX_HOLES) }),
    oldest.length > 0 && noteMissing(oldest.map(holeGap)),
    due.length > 0 && lazily(mayHaveMissed),
  ]
}
