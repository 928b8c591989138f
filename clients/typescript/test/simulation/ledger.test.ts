// tier: more
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { Excuses, OF_A_MONTH, reviewExcuses, type Excuse } from './excuses.js'
import { Ledger, type Cause, type Gap, type View } from './ledger.js'

/** Alice sends a, b and c at seq 1, 2 and 3. Returns the problems if Bob shows `texts`. */
function check(
  texts: string,
  gaps: Gap[] = [],
  causes: Cause[] = [],
  edit?: (ledger: Ledger, bob: View) => void,
  ledger = new Ledger(),
): string {
  const convo = 'chat'
  ledger.causes.push(...causes)
  for (const account of ['alice', 'bob'])
    ledger.periods.push({ convo, account, member: true, from: 0, to: Infinity, devices: new Map([[account, 0]]) })
  for (const [i, text] of [...'abc'].entries()) {
    const [from, to, seqs] = [10 * i + 10, 10 * i + 11, new Set([i + 1])]
    ledger.sent.set(text, { text, convo, device: 'alice', account: 'alice', from, to, seqs, outcome: 'resolved' })
  }
  const view = (name: string, texts: string, gaps: Gap[]): View => {
    const messages = [...texts].map(text => ({ text, seq: 'abc'.indexOf(text) + 1 }))
    return { device: name, account: name, convo, installedAt: 0, known: true, member: true, messages, gaps }
  }
  const bob = view('bob', texts, gaps)
  edit?.(ledger, bob)
  return ledger.check([view('alice', 'abc', []), bob]).join('\n')
}

const ALWAYS = { from: 0, to: Infinity }
const gap = (reason: string, fromSeq: number, toSeq: number) => [{ reason, fromSeq, toSeq }]
const expiry = (upToSeq: number): Cause[] => [{ kind: 'expiry', convo: 'chat', upToSeq }]

describe('the ledger of the simulation', () => {
  test('notices a dropped, duplicated, reordered or invented message', () => {
    assert.equal(check('abc'), '')
    assert.match(check('ac'), /^bob in chat: lacks b/)
    assert.match(check('abbc'), /shows b twice/)
    assert.match(check('acb'), /shows b out of order/)
    assert.match(check('acb', [], [{ kind: 'outage', account: 'alice', ...ALWAYS }]), /shows b out of order/)
    assert.match(check('abcx'), /shows x, which nobody sent/)
  })

  test('lets a message come late as a copy only to a device that could have been dropped', () => {
    const copied = (_: Ledger, bob: View) => Object.assign(bob.messages.at(-1) ?? {}, { seq: 4 })
    const outage = (account: string, from = 0): Cause[] => [{ kind: 'outage', account, from, to: Infinity }]
    assert.equal(check('acb', [], outage('bob'), copied), '')
    assert.match(check('acb', [], outage('bob')), /shows b out of order/)
    for (const causes of [outage('carol'), outage('bob', 25)])
      assert.match(check('acb', [], causes, copied), /shows b out of order/)
  })

  test('lets a message be overtaken only while that device could not look up its sender', () => {
    const failed = (device: string, account: string, from: number, to: number) => (l: Ledger) => {
      Object.assign(l.sent.get('b') ?? {}, { device: 'laptop', readers: [{ device: 'bob', account: 'bob', at: 40 }] })
      l.failedLookups.push({ device, account, from, to })
    }
    const outage: Cause[] = [{ kind: 'outage', account: 'alice', ...ALWAYS }]
    assert.equal(check('acb', [], outage, failed('bob', 'alice', 15, 35)), '')
    const [early, late] = [failed('bob', 'alice', 5, 15), failed('bob', 'alice', 45, 55)]
    for (const other of [early, late, failed('carol', 'alice', 15, 35), failed('bob', 'carol', 15, 35)])
      assert.match(check('acb', [], outage, other), /shows b out of order/)
    assert.equal(check('acb', [], [{ kind: 'restore', from: 25, to: 35 }], early), '')
    assert.match(check('acb', [], [{ kind: 'restore', from: 1, to: 5 }], early), /shows b out of order/)
  })

  test('lets only the own account overtake a message that is read after an upgrade', () => {
    const upgraded = (at: number, account: string) => (l: Ledger) => {
      Object.assign(l.sent.get('b') ?? {}, { readers: [{ device: 'bob', account: 'bob', at: 40 }] })
      Object.assign(l.sent.get('c') ?? {}, { device: 'laptop', account })
      l.breakable.add('chat')
      l.protectedAt.set('chat', at)
    }
    assert.equal(check('acb', [], [], upgraded(35, 'bob')), '')
    for (const other of [upgraded(15, 'bob'), upgraded(45, 'bob'), upgraded(35, 'alice')])
      assert.match(check('acb', [], [], other), /shows b out of order/)
  })

  test('lets a deleted message be late only on its own device, and if its send was unfinished', () => {
    const deleted = (device: string, deletedAt: number) => (l: Ledger) =>
      Object.assign(l.sent.get('b') ?? {}, { device, deletedAt, to: 40 })
    assert.equal(check('acb', [], [], deleted('bob', 35)), '')
    for (const other of [deleted('bob', 45), deleted('laptop', 35)])
      assert.match(check('acb', [], [], other), /shows b out of order/)
  })

  test('lets a message stay held only in a documented case, and if the device says so', () => {
    const left = (from: number, held: number) => (l: Ledger, bob: View) => {
      l.removals.push({ device: 'alice', convo: 'chat', removed: 'alice', from })
      l.breakable.add('chat')
      l.protectedAt.set('chat', 50)
      bob.held = held
    }
    assert.equal(check('a', [], [], left(40, 2)), '')
    for (const other of [left(40, 1), left(60, 2)]) assert.match(check('a', [], [], other), /lacks c/)
    const doubts = (name: string) => (_: Ledger, bob: View) => Object.assign(bob, { held: 1, unconfirmed: [name] })
    const replaced: Cause[] = [{ kind: 'replace', convo: 'chat' }]
    assert.equal(check('ab', [], replaced, doubts('alice')), '')
    assert.match(check('ab', [], replaced, doubts('carol')), /lacks c/)
    assert.match(check('ab', [], [], doubts('alice')), /lacks c/)
    const removed = (from: number) => (l: Ledger, bob: View) => {
      l.removals.push({ device: 'alice', convo: 'chat', removed: 'bob', from })
      doubts('alice')(l, bob)
    }
    assert.equal(check('ab', [], [], removed(40)), '')
    assert.match(check('ab', [], [], removed(25)), /lacks c/)
    const leftUnconfirmed = (answeredAt: number, name: string) => (l: Ledger, bob: View) => {
      l.removals.push({ device: 'carol', convo: 'chat', removed: 'alice', from: 40 })
      l.doubts.push({ device: 'bob', convo: 'chat', from: 25, to: answeredAt })
      doubts(name)(l, bob)
    }
    assert.equal(check('ab', [], [], leftUnconfirmed(45, 'alice')), '')
    for (const other of [leftUnconfirmed(35, 'alice'), leftUnconfirmed(45, 'carol')])
      assert.match(check('ab', [], [], other), /lacks c/)
  })

  test("lets a message wait only on a device that has removed its sender without reading the sender's return", () => {
    const returned =
      ({ leftAt = 12, remover = 'bob', readAt = 50 }) =>
      (l: Ledger) => {
        Object.assign(l.sent.get('b') ?? {}, { device: 'laptop' })
        Object.assign(l.sent.get('c') ?? {}, { readers: [{ device: 'bob', account: 'bob', at: readAt }] })
        l.grants.push({ device: 'carol', convo: 'chat', added: ['alice'], at: 15 })
        l.removals.push({ device: 'alice', convo: 'chat', removed: 'alice', from: leftAt })
        l.removals.push({ device: remover, convo: 'chat', removed: 'alice', from: 40 })
      }
    assert.equal(check('acb', [], [], returned({})), '')
    for (const other of [{ leftAt: 35 }, { remover: 'carol' }, { readAt: 35 }])
      assert.match(check('acb', [], [], returned(other)), /shows b out of order/)
  })

  test('counts an excuse only in a check that has passed, and objects to too many', () => {
    let ledger = new Ledger()
    const excused = (hasPassed: boolean) => {
      check('ac', gap('expired', 2, 2), expiry(2), used => (ledger = used))
      ledger.excuses.endRound(hasPassed)
      return ledger.excuses.applied
    }
    assert.deepEqual([excused(false), excused(true)], [[], ['expired']])
    assert.deepEqual(reviewExcuses([['expired']]).exceeded, [])
    assert.match(reviewExcuses([Array<Excuse>(1000).fill('expired')]).exceeded.join(), /1000 of \d+ +expired/)
  })

  test('lets a restore explain lost keys only until the device reads a later message', () => {
    const restore = (to: number): Cause[] => [{ kind: 'restore', from: to - 1, to }]
    const lost = gap('keysLost', 2, 2)
    assert.equal(check('ac', lost, restore(15)), '')
    assert.match(check('ac', lost, restore(5)), /nothing explains the gap/)
    assert.match(check('ac', lost, restore(35)), /lacks b/)
    assert.match(
      check('ac', lost, restore(15), (_, bob) => (bob.installedAt = 16)),
      /nothing explains the gap/,
    )
  })

  test('lets any other fault explain lost keys only from its start until the device reads a later message', () => {
    const lost = gap('keysLost', 2, 2)
    for (const kind of ['outage', 'absence', 'badKeyPackages', 'deletedRecord', 'rollback'] as const) {
      const during = (from: number, to: number) => [{ kind, device: 'bob', account: 'bob', at: from, from, to }]
      assert.equal(check('ac', lost, during(12, 15)), '')
      assert.match(check('ac', lost, during(1, 5)), /nothing explains the gap/)
      assert.match(check('ac', lost, during(25, 35)), /lacks b/)
    }
  })

  test("lets a sender's fault explain no message that was sent after it", () => {
    const faults = { untrusted: 'deletedRecord', unverified: 'outage', undecryptable: 'rollback' } as const
    for (const [reason, kind] of Object.entries(faults)) {
      const until = (to: number) => [{ kind, device: 'alice', account: 'alice', at: 1, from: 1, to }]
      assert.equal(check('ac', gap(reason, 2, 2), until(25)), '')
      assert.match(check('ac', gap(reason, 2, 2), until(15)), /lacks b/)
    }
  })

  test('lets no device miss a message of an ordinary month', () => {
    const inMonth = (texts: string, gaps: Gap[], causes: Cause[]) =>
      check(texts, gaps, causes, undefined, new Ledger(new Excuses(OF_A_MONTH)))
    const outage: Cause[] = [{ kind: 'outage', account: 'bob', ...ALWAYS }]
    assert.equal(check('ac', gap('keysLost', 2, 2), outage), '')
    assert.match(inMonth('ac', gap('keysLost', 2, 2), outage), /lacks b/)
    assert.match(inMonth('bc', gap('keysLost', 1, 1), outage), /lacks a/)
    assert.match(inMonth('bc', gap('keysLost', 1, 1), []), /lacks a/)
    assert.match(inMonth('bc', gap('expired', 1, 1), expiry(1)), /lacks a/)
  })

  test('lets a gap excuse only the messages that it and its cause cover', () => {
    assert.equal(check('c', gap('expired', 1, 2), expiry(2)), '')
    assert.match(check('c', [], expiry(2)), /lacks a/)
    assert.match(check('c', gap('expired', 1, 1), expiry(2)), /^bob in chat: lacks b/)
    assert.match(check('c', gap('expired', 1, 2), expiry(1)), /^bob in chat: lacks b/)
    assert.match(
      check('ac', gap('untrusted', 2, 2), [{ kind: 'deletedRecord', device: 'carol', ...ALWAYS }]),
      /lacks b/,
    )
    const restore: Cause[] = [{ kind: 'restore', from: 25, to: 35 }]
    assert.equal(check('ab', gap('restored', 3, 3), restore), '')
    assert.match(check('a', gap('restored', 2, 3), restore), /^bob in chat: lacks b[^\n]*$/)
  })

  test('lets a repeated message come late if an archive has closed its gap', () => {
    const restore: Cause[] = [{ kind: 'restore', from: 15, to: 35 }]
    const archived = (text: string) => (_: Ledger, bob: View) => (bob.archived = [text])
    assert.equal(check('acb', [], restore, archived('b')), '')
    assert.match(check('acb', [], restore, archived('c')), /shows b out of order/)
    assert.match(check('bca', [], restore, archived('a')), /shows a out of order/)
  })

  test('lets a lost message come late only if a second restore came between it and the one that was read first', () => {
    const restores: Cause[] = [
      { kind: 'restore', from: 15, to: 25 },
      { kind: 'restore', from: 27, to: 50 },
    ]
    const read = (c: number, b: number) => (l: Ledger) => {
      for (const [text, at] of Object.entries({ b, c }))
        Object.assign(l.sent.get(text) ?? {}, { readers: [{ device: 'bob', account: 'bob', at }] })
    }
    assert.equal(check('acb', gap('restored', 2, 2), restores, read(40, 60)), '')
    for (const other of [read(40, 45), read(55, 60)])
      assert.match(check('acb', gap('restored', 2, 2), restores, other), /shows b out of order/)
    assert.match(check('acb', [], restores, read(40, 60)), /shows b out of order/)
  })

  test('rejects a withheld message, whatever has happened', () => {
    const causes: Cause[] = [
      ...expiry(3),
      { kind: 'restore', from: 0, to: 100 },
      { kind: 'rollback', device: 'bob', at: 1, ...ALWAYS },
    ]
    assert.match(check('abc', gap('withheld', 2, 2), causes), /nothing explains the gap/)
  })

  test('rejects a gap without a cause, and any gap in place of a fresh message', () => {
    for (const reason of ['expired', 'keysLost', 'undecryptable', 'untrusted', 'unverified', 'restored'])
      assert.match(check('abc', gap(reason, 2, 2)), /nothing explains the gap/)
    assert.match(
      check('ab', gap('expired', 3, 3), expiry(3), l => (l.sent.get('c')!.fresh = true)),
      /lacks c/,
    )
  })

  test('lets a member go without a message only if the sender was told', () => {
    const outage: Cause[] = [{ kind: 'outage', account: 'bob', ...ALWAYS }]
    const told = (missedBy: string[], deviceless?: string[]) => (l: Ledger) =>
      Object.assign(l.sent.get('b')!, { missedBy, deviceless })
    assert.equal(check('ac', gap('keysLost', 2, 2), outage, told(['bob'])), '')
    assert.match(check('ac', gap('keysLost', 2, 2), outage, told([])), /lacks b/)
    assert.equal(check('abc', [], [], told(['bob'], ['bob'])), '')
    assert.match(check('abc', [], [], told([], ['bob'])), /was not told that bob does not get b/)
  })

  test('lets a send fail for unconfirmed members only while its device shows them', () => {
    const doubted = (from: number, to: number) => (l: Ledger) => {
      l.sent.get('c')!.outcome = 'UnconfirmedMembers'
      l.doubts.push({ device: 'alice', convo: 'chat', from, to })
    }
    assert.doesNotMatch(check('ab', [], [], doubted(25, 35)), /outcome of c/)
    assert.match(check('ab', [], [], doubted(15, 25)), /outcome of c is UnconfirmedMembers/)
  })

  test('notices a stuck or wrongly rejected send, and a reader who was no member', () => {
    assert.match(
      check('abc', [], [], l => (l.sent.get('c')!.outcome = 'pending')),
      /outcome of c is pending/,
    )
    assert.match(
      check('abc', [], [], l => (l.sent.get('c')!.outcome = 'NotMember')),
      /outcome of c is NotMember/,
    )
    assert.match(
      check('a', [], [], l => (l.periods[1]!.member = false)),
      /shows a, sent while it was no member/,
    )
  })
})
