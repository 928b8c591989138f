// Plants a fault for each rule about changed messages, the list of chats and notifications.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DELETED } from './amendments.js'
import { Judge, judgeFrame, type Finding } from './judge.js'
import type { Entry, Message, Row, Screen, ShownNotification } from './screen.js'
import { Truth, type Chat, type Device, type Said } from './truth.js'
import { CANNOT_INVITE } from './unwanted.js'

const truth = new Truth()
const route = '#/chat/1'
const chat: Chat = { name: 'Club', route }
const [alice, bob, carol] = ['alice', 'bob', 'carol'].map((person): Device => ({ person, kind: 'phone' }))
const happen = (...deeds: Parameters<Truth['begin']>) => truth.begin(...deeds)()
function say(by: string, text: string, replyTo?: Said): Said {
  happen({ kind: 'said', chat, by, text, photos: 0, replyTo })
  return truth.message(chat, text)
}

for (const device of [alice!, bob!, carol!]) {
  truth.names.set(`${device.person}.test`, device.person)
  happen({ kind: 'signedIn', device }, { kind: 'subscribed', device })
}
truth.names.set('Alice', 'alice')
happen(...['alice', 'bob', 'carol'].map(who => ({ kind: 'added' as const, chat, by: 'alice', who })))
happen({ kind: 'accepted', chat, who: 'bob' })
const plan = say('alice', 'At six')
say('bob', 'Fine', plan)
happen({ kind: 'reacted', chat, message: plan, emoji: '👍' })
happen({ kind: 'edited', chat, message: plan, text: 'At seven' })
happen({ kind: 'deleted', chat, message: say('alice', 'Oops') })
happen({ kind: 'setTimer', chat, by: 'alice', name: '1 day' })
happen({ kind: 'expired', chat, message: say('alice', 'Old code') })
say('alice', 'New code')
happen({ kind: 'setTimer', chat, by: 'alice' })
say('alice', 'Bye')

const viewer = { truth, device: bob!, since: truth.now }
const kinds = (findings: Finding[]) => [...new Set(findings.map(({ kind }) => kind))]
const line = (text: string): Entry => ({ kind: 'line', text })
const message = (text: string, more: Partial<Message> = {}): Message => {
  return { kind: 'message', sender: 'Alice', text, photos: 0, loaded: 0, sent: true, ...more }
}
const TRUE = {
  plan: message('At seven', { edited: true, reactions: { '👍': 1 } }),
  reply: message('Fine', { sender: 'You', quote: 'At seven' }),
  deleted: message(DELETED),
  on: line('Alice set messages to disappear after 1 day'),
  expired: undefined,
  code: message('New code', { disappears: true }),
  off: line('Alice turned off disappearing messages'),
  bye: message('Bye'),
}
const ROW: Row = { route, title: 'Club', sender: 'Alice', text: 'Bye', unread: 3 }
const NOTHING: Screen = { text: '', banners: [], prompts: [], alerts: [] }
const showing = (entries: Entry[]): Screen => ({
  ...NOTHING,
  chat: { route, title: 'Club', subtitle: '3 members', writable: true, entries },
})
type Changes = Partial<Record<keyof typeof TRUE, Entry>>
const changed = (changes: Changes = {}) => showing(Object.values({ ...TRUE, ...changes }).filter(entry => !!entry))

/** Returns the kinds of faults in a visit whose last frame stays. */
function visit(frames: Screen[], judge = new Judge()): string[] {
  const [own, last] = [{ ...viewer }, frames.at(-1)!]
  for (const frame of frames) judge.see(frame, own)
  if (last.chat) judge.record(own.device, judge.outstanding(last, chat, own))
  return [...new Set(judge.faults.map(fault => fault.split(',')[0]!))]
}

test('a device may show an earlier state while it catches up', () => {
  assert.deepEqual(visit([showing([]), showing([message('At six'), message('Oops')]), changed()]), [])
})

for (const [fault, changes, ...expected] of [
  ['an edit is lost', { plan: { ...TRUE.plan, text: 'At six', edited: false } }, 'stale message'],
  ['an edit is not marked', { plan: { ...TRUE.plan, edited: false } }, 'false line'],
  ['an edit is a second message', { deleted: TRUE.plan }, 'doubled line'],
  ['a reaction is lost', { plan: { ...TRUE.plan, reactions: {} } }, 'stale message'],
  ['a reaction counts twice', { plan: { ...TRUE.plan, reactions: { '👍': 2 } } }, 'false line'],
  ['a quote is lost', { reply: { ...TRUE.reply, quote: undefined } }, 'false line', 'stale message'],
  ['a quote is made up', { bye: message('Bye', { quote: 'Fine' }) }, 'false line'],
  ['a quote misses an edit', { reply: { ...TRUE.reply, quote: 'At six' } }, 'stale message'],
  ['a quote is gone for no reason', { reply: { ...TRUE.reply, quote: 'This message is gone.' } }, 'stale message'],
  ['a deleted message stays', { deleted: message('Oops') }, 'stale message'],
  ['a deletion is made up', { expired: message(DELETED) }, 'false line'],
  ['an expired message stays', { expired: message('Old code', { disappears: true }) }, 'false line', 'stale message'],
  ['a message escapes the timer', { code: message('New code') }, 'stale message'],
  ['a timer outlasts its end', { bye: message('Bye', { disappears: true }) }, 'false line'],
  ['a timer has no line', { off: undefined }, 'missing line'],
  [
    'a timer has another time',
    { on: line('Alice set messages to disappear after 1 hour') },
    'false line',
    'missing line',
  ],
] satisfies [string, Changes, ...Finding['kind'][]][])
  test(fault, () => assert.deepEqual(visit([changed(changes)]), expected))

test('a correct screen is followed by an empty one', () => {
  assert.deepEqual(visit([changed(), showing([]), changed()]), ['vanished'])
  assert.deepEqual(visit([changed(), changed({ reply: undefined }), changed()]), ['vanished'])
  assert.deepEqual(visit([changed(), { ...NOTHING, blank: true }]), ['vanished'])
  assert.deepEqual(visit([[ROW], []].map(rows => ({ ...NOTHING, rows }))), ['vanished'])
  const judge = new Judge()
  assert.deepEqual([visit([changed()], judge), visit([showing([])], judge)], [[], ['missing message']])
})

test('a notification is missing or false', () => {
  const right: ShownNotification = { route, title: 'Alice in Club', body: '(3 new) Bye' }
  const found = (notifications: ShownNotification[], device = bob!) =>
    kinds(new Judge().ofNotifications(notifications, { ...viewer, device }))
  assert.deepEqual(found([right]), [])
  for (const notifications of [[], [{ ...right, body: 'At six' }]])
    assert.deepEqual(found(notifications), ['missing notification'])
  for (const change of [
    { body: 'New message' },
    { body: 'New code' },
    { body: 'New invitation' },
    { title: 'carol.test in Club' },
    { title: 'Alice in Choir' },
    { title: 'bob.test in Club', body: 'Fine' },
  ])
    assert.deepEqual(found([right, { ...right, ...change }]), ['false notification'])
  assert.deepEqual(found([{ ...right, title: 'alice.test (Alice) in Club' }]), ['handle for a name'])
  assert.deepEqual(found([{ route, title: 'Catbird', body: 'New invitation' }], carol), ['no text for an invitee'])
})

test('a known shortcoming is counted, and fails nothing', () => {
  const judge = new Judge()
  assert.deepEqual(visit([changed({ bye: message('Bye', { sender: '…' }) }), changed()], judge), [])
  assert.match(judge.report().join('\n'), /^late name +1 /m)
})

test('the list or an unread count is wrong', () => {
  const judge = new Judge()
  const found = (...rows: Row[]) => kinds(judge.ofList(rows, viewer))
  assert.deepEqual(found(ROW), [])
  for (const rows of [[], [ROW, ROW], [ROW, { ...ROW, route: '#/chat/2' }]])
    assert.deepEqual(found(...rows), ['wrong list'])
  for (const change of [{ title: 'Choir' }, { sender: 'You' }, { text: 'At seven' }, { text: 'Oops' }])
    assert.deepEqual(found({ ...ROW, ...change }), ['wrong list'])
  for (const unread of [2, 4]) assert.deepEqual(found({ ...ROW, unread }), ['wrong unread count'])
  judge.see(changed(), viewer)
  happen({ kind: 'read', chat, device: bob! })
  assert.deepEqual([found({ ...ROW, unread: 0 }), found({ ...ROW, unread: 1 })], [[], ['wrong unread count']])
})

test('a message has reached only a lost phone, and its author was not told', () => {
  happen({ kind: 'lost', device: bob! })
  const said = say('alice', 'Cancelled')
  happen({ kind: 'signedIn', device: { person: 'bob', kind: 'new phone' } })
  function faultsAfter(offer?: string) {
    const judge = new Judge()
    const entries: Entry[] = [
      { kind: 'message', sender: 'You', text: said.text, photos: 0, loaded: 0, sent: true, offer },
    ]
    const shown = { route, title: 'Club', subtitle: '', entries, writable: true }
    judge.see({ text: '', banners: [], prompts: [], alerts: [], chat: shown }, { truth, device: alice!, since: 0 })
    judge.checkReach(truth)
    return judge.faults.map(fault => fault.split(',')[0])
  }
  assert.deepEqual(faultsAfter(), ['member not reached'])
  assert.deepEqual(faultsAfter('carol.test may not have this.'), ['false line', 'member not reached'])
  assert.deepEqual(faultsAfter('bob.test may not have this.'), [])
  happen({ kind: 'sentAgain', chat, message: said })
  assert.deepEqual(faultsAfter(), [])
})

test('a removed member’s messages, request and invitation', () => {
  happen(
    { kind: 'removed', chat, by: 'alice', who: 'carol' },
    { kind: 'asked', chat, who: 'carol' },
    { kind: 'blocked', by: 'bob', who: 'carol' },
  )
  const inFrame = (screen: Screen) => kinds(judgeFrame(screen, viewer))
  assert.deepEqual(inFrame(showing([message('2 messages were deleted.')])), ['false line'])
  happen({ kind: 'deleted', chat, message: say('carol', 'Spam') })
  assert.deepEqual(inFrame(showing([message('2 messages were deleted.')])), [])

  const asking = (row: string) => ({ ...showing([]), requests: [`carol.test ${row}`] })
  for (const row of ['was a member before', 'Refuse Let in', 'was removed by an admin Refuse Add again'])
    assert.deepEqual(inFrame(asking(row)), ['false line'], row)
  const lacksLabel = (row: string) =>
    new Judge().outstanding(asking(row), chat, viewer).some(({ detail }) => detail.startsWith('carol.test'))
  assert.deepEqual([lacksLabel('Refuse'), lacksLabel('was removed by an admin Refuse')], [true, false])

  const refusal = { ...NOTHING, alerts: [CANNOT_INVITE] }
  assert.deepEqual([inFrame(refusal), judgeFrame(refusal, { ...viewer, device: carol! })], [['error'], []])
})
