import assert from 'node:assert/strict'
import { test } from 'node:test'
import { coverageOf, forgetCoverage, noteImported } from '../../src/messages/coverage.js'
import { addedGaps, gapsOf, gapVersion, noteEarlier, noteGapAt, noteGaps } from '../../src/messages/gaps.js'
import { noteHeard, reviewHoles } from '../../src/messages/heard.js'
import type { Row } from '../../src/messages/rows.js'
import { addDeletions } from '../../src/messages/trail.js'
import type { Covered } from '../../src/model/internal.js'
import type { Gap } from '../../src/model/types.js'
import type { Missing } from '../../src/state/messagefields.js'
import type { Snapshot } from '../../src/state/snapshot.js'
import { withGaps } from '../../src/timeline/between.js'
import { Random } from '../simulation/random.js'
import { apply, OTHER, snapshot, timeAt, withCount } from './support.js'

type Archive = { covers: Covered[]; gaps: Omit<Gap, 'position'>[] }

const range = (fromSeq: number, toSeq: number) => ({ fromSeq, toSeq })
const describe = (gap: Gap) => `${gap.reason} ${String(gap.fromSeq)}-${String(gap.toSeq)}`
const shown = (current: Snapshot) => gapsOf(current).map(describe)
const importInto = (current: Snapshot, { covers, gaps }: Archive) => apply(current, noteImported(current, covers, gaps))

/** A device reads the entry, or else has a gap with this reason. */
function read(current: Snapshot, seq: number, reason?: Gap['reason']): Snapshot {
  const anchor = { seq, createdAt: timeAt(seq) }
  const next = { ...current, seq, anchor }
  if (!reason) return withCount(next, current.info.messageCount + 1)
  return apply(next, reason === 'newDevice' ? noteEarlier(next, seq, anchor.createdAt) : noteGapAt(reason, anchor))
}

/** Returns for each entry from the second on why a device cannot read it. */
function randomLog(random: Random): (Gap['reason'] | undefined)[] {
  const earlier = random.chance(0.5) ? random.between(1, 20) : 0
  const log: (Gap['reason'] | undefined)[] = Array.from({ length: earlier }, () => 'newDevice')
  for (const length = random.between(20, 40); log.length < length;) {
    const reason = random.pick([undefined, undefined, 'expired', 'keysLost', 'undecryptable'] as const)
    log.push(...Array.from({ length: random.between(1, 5) }, () => reason))
  }
  return log
}

test('the order of reading and importing does not change the gaps, and no unread entry is outside of one', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Random(`gaps/${String(seed)}`)
    const [own, ...others] = Array.from({ length: 3 }, () => randomLog(random))
    const log = own ?? []
    const archives = others.map(other => {
      const exporter = other.reduce((current, reason, i) => read(current, i + 2, reason), snapshot())
      return { covers: coverageOf(exporter), gaps: gapsOf(exporter) }
    })
    const results = Array.from({ length: 4 }, () => {
      const steps = log.map((reason, i) => (current: Snapshot) => read(current, i + 2, reason))
      for (const archive of archives)
        steps.splice(random.between(0, steps.length), 0, current => importInto(current, archive))
      return steps.reduce((current, step) => step(current), snapshot())
    })
    const [last = snapshot()] = results
    for (const result of results) assert.deepEqual(gapsOf(result), gapsOf(last), `seed ${String(seed)}`)
    const restored = apply(last, forgetCoverage(last, random.between(2, 45)))
    for (const [i, reason] of log.entries()) {
      const isThere = !reason || others.some(other => i < other.length && !other[i])
      const isInGap = (current: Snapshot) => gapsOf(current).some(gap => gap.fromSeq <= i + 2 && i + 2 <= gap.toSeq)
      assert.ok(isThere || isInGap(last), `seed ${String(seed)} hides the entry ${String(i + 2)}`)
      assert.ok(isThere || isInGap(restored), `seed ${String(seed)} hides the entry ${String(i + 2)} after a restore`)
    }
  }
})

test('an archive fills the gap of a new device, and leaves its own gaps and what came after it', () => {
  const fresh = read(snapshot(), 100, 'newDevice')
  const archive: Archive = { covers: [range(0, 10), range(21, 80)], gaps: [{ reason: 'expired', ...range(11, 20) }] }
  assert.deepEqual(shown(fresh), ['newDevice 2-100'])
  assert.deepEqual(shown(importInto(fresh, archive)), ['expired 11-20', 'newDevice 81-100'])
  assert.deepEqual(importInto(importInto(fresh, archive), archive), importInto(fresh, archive))
  const full = { covers: [{ ...range(0, 90), until: timeAt(100) }], gaps: [] }
  assert.deepEqual(shown(importInto(importInto(fresh, archive), full)), [])
})

test('the gap of an archive does not count where the device has read the log, or has rejected a sender', () => {
  const device = read(read(read(snapshot(), 6), 7, 'untrusted'), 9)
  const archive: Archive = { covers: [range(0, 2)], gaps: [{ reason: 'undecryptable', ...range(5, 12) }] }
  assert.deepEqual(shown(importInto(device, archive)), ['undecryptable 10-12', 'untrusted 7-7'])
})

test('a restore does not open a gap again that an archive has filled', () => {
  const filled = importInto(read(snapshot(), 100, 'newDevice'), { covers: [range(0, 100)], gaps: [] })
  const restored = apply(filled, forgetCoverage(filled, 50), noteGaps('restored', range(40, 100)))
  assert.deepEqual([shown(restored), restored.imported], [['restored 40-100'], [range(0, 49)]])
})

test('a restore keeps a gap that both the device and an archive have', () => {
  const archive: Archive = { covers: [range(0, 10), range(21, 80)], gaps: [{ reason: 'expired', ...range(11, 20) }] }
  const filled = importInto(read(read(snapshot(), 80, 'newDevice'), 100), archive)
  assert.deepEqual(shown(apply(filled, forgetCoverage(filled, 90))), ['expired 11-20'])
})

test('the restored gap of an archive does not hide why later entries with the same numbers are missing', () => {
  const gaps: Archive['gaps'] = [
    { reason: 'restored', ...range(3, 24) },
    { reason: 'keysLost', ...range(5, 19) },
  ]
  const device = importInto(read(snapshot(), 30, 'newDevice'), { covers: [range(0, 2), range(25, 30)], gaps })
  assert.deepEqual(shown(device), ['keysLost 5-19', 'restored 3-24'])
})

test('two gaps in one update both count, a gap grows until the next message, and only its new part is news', () => {
  const first = apply(snapshot(), noteGaps('expired', range(2, 3)), noteGaps('keysLost', range(4, 4)))
  const grown = read(first, 5, 'keysLost')
  const later = read(read(grown, 6), 7, 'keysLost')
  assert.deepEqual(shown(later), ['expired 2-3', 'keysLost 4-5', 'keysLost 7-7'])
  assert.deepEqual(addedGaps(gapsOf(first), gapsOf(grown)).map(describe), ['keysLost 5-5'])
  assert.ok(first.missed, 'the device reads the notices')
})

test('the oldest of too many gaps become one', () => {
  let current = snapshot()
  for (let seq = 2; seq < 2010; seq += 2) current = read(read(current, seq, 'undecryptable'), seq + 1)
  assert.deepEqual([shown(current).length, shown(current)[0]], [1000, 'undecryptable 2-10'])
})

test('clearing the history hides the gaps so far, but not one that grows afterwards', () => {
  const current = read(read(read(snapshot(), 2, 'expired'), 3), 4, 'expired')
  const cleared = { position: 1, gaps: gapsOf(current).slice(1).map(gapVersion) }
  assert.deepEqual(gapsOf(current, cleared), [])
  assert.deepEqual(gapsOf(read(current, 5, 'expired'), cleared).map(describe), ['expired 4-5'])
})

test('a withheld message is a gap until it or its deletion arrives', () => {
  const from = { did: OTHER, deviceId: 'phone', signatureKey: new Uint8Array(32) }
  const sent = (number: number) => ({ number, epoch: 1, subject: number, parent: 0, expires: 0 })
  const hear = (current: Snapshot, seq: number, number: number, ...earlier: number[]) => {
    const link = { number, earlier: earlier.map(sent) }
    return apply(current, noteHeard(current, { from, backlink: link, seq, epoch: 1, isRepetition: false }, 0))
  }
  const withheld = hear(hear(snapshot(), 2, 1), 4, 3, 1, 2)
  assert.deepEqual(shown(withheld), ['withheld 3-3'])
  assert.deepEqual(shown(hear(withheld, 5, 2, 1)), [])
  const afterDeletion = (by: string) => {
    const current = apply(withheld, addDeletions(withheld, [{ target: 2, by }]))
    return shown(apply(current, reviewHoles(current, 0, 0).patch))
  }
  assert.deepEqual([afterDeletion(OTHER), afterDeletion('did:plc:stranger')], [[], ['withheld 3-3']])
})

test('a gap stands before the first message that follows it, also among imported ones and events', () => {
  const message = (seq: number, position: number, offset?: number): Row => {
    return { kind: 'message', id: String(seq), sender: OTHER, source: { seq, position, offset, at: timeAt(seq) } }
  }
  const event = (second: number): Row => ({ kind: 'joined', id: 'joined', did: OTHER, at: timeAt(second) })
  const rows = [message(10, 0, 0), message(20, 0, 1), event(21), event(25), message(30, 0)].map(row => ({
    rank: 0,
    row,
  }))
  const place = (fields: Partial<Missing>, start = 0, isEnd = true) => {
    const gap = { reason: 'expired' as const, ...range(0, 0), position: 0, at: 0, ...fields }
    const all = withGaps(rows.slice(start), [{ rank: 0, gap }], { previous: rows[start - 1], isEnd })
    return all.map(item => ('gap' in item ? '|' : item.row.id)).join(' ')
  }
  assert.equal(place(range(2, 9)), '| 10 20 joined joined 30')
  assert.equal(place(range(11, 19)), '10 | 20 joined joined 30')
  assert.equal(place({ ...range(22, 24), at: Date.parse(timeAt(22)) }), '10 20 joined | joined 30')
  assert.equal(place({ ...range(31, 32), position: 1 }), '10 20 joined joined 30 |')
  assert.equal(place({ ...range(31, 32), archived: true }), '10 20 joined joined 30 |')
  assert.equal(place({ ...range(31, 32), position: 1 }, 0, false), '10 20 joined joined 30')
  assert.equal(place(range(11, 19), 2), 'joined joined 30')
})
