// Shows the judge a true screen, and then each kind of false one.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Judge, judgeFrame } from './judge.js'
import { EARLIER_MESSAGES, ONLY_SHARED } from './lines.js'
import type { Entry, Screen } from './screen.js'
import { Truth, type Chat, type Device } from './truth.js'

const truth = new Truth()
const chat: Chat = { name: 'Club', route: '#/chat/1' }
const phoneOf = (person: string): Device => ({ person, kind: 'phone' })
const [alice, bob, carol, dave] = [phoneOf('alice'), phoneOf('bob'), phoneOf('carol'), phoneOf('dave')]
const laptop: Device = { person: 'bob', kind: 'laptop' }
const happen = (...deeds: Parameters<Truth['begin']>) => truth.begin(...deeds)()
const add = (...people: string[]) => happen(...people.map(who => ({ kind: 'added' as const, chat, by: 'alice', who })))
const say = (by: string, text: string, photos = 0) => happen({ kind: 'said', chat, by, text, photos })

for (const device of [alice, bob, carol, dave]) {
  truth.names.set(`${device.person}.test`, device.person)
  happen({ kind: 'signedIn', device })
}
truth.names.set('Alice Moreno', 'alice')
add('alice', 'bob')
happen({ kind: 'accepted', chat, who: 'bob' })
say('alice', 'one')
add('carol', 'dave')
happen({ kind: 'left', chat, who: 'dave' })
say('bob', '', 2)
happen({ kind: 'renamed', chat, by: 'alice', name: 'Dr. Who' })
happen({ kind: 'signedIn', device: laptop })
const beforeHistory = truth.now
happen({ kind: 'gotHistory', device: laptop, from: bob })
happen({ kind: 'dismissed', device: bob, banner: 'backup' })

const line = (text: string): Entry => ({ kind: 'line', text })
const message = (sender: string, text: string, photos = 0, loaded = photos): Entry => {
  return { kind: 'message', sender, text, photos, loaded, sent: true }
}
const one = message('Alice Moreno @alice.test', 'one')
const changes = line('Alice Moreno added carol.test and dave.test. dave.test left')
const photos = message('You', '', 2)
const renamed = line('alice.test renamed the group to “Dr. Who”')
const TRUE = [line('Messages are end-to-end encrypted.'), one, changes, photos, renamed]

const list = (more: Partial<Screen>): Screen => ({ text: '', banners: [], prompts: [], alerts: [], ...more })
const conversation = (entries: Entry[], more: Partial<Screen> = {}, header = {}) =>
  list({
    chat: { route: '#/chat/1', title: 'Dr. Who', subtitle: '3 members', writable: true, entries, ...header },
    ...more,
  })

const inFrame = (screen: Screen, device = bob, since = truth.now) =>
  judgeFrame(screen, { truth, device, since }).map(({ kind }) => kind)

/** Returns the findings for a screen that stays as it is. */
function atRest(screen: Screen, device = bob) {
  const [judge, viewer] = [new Judge(), { truth, device, since: truth.now }]
  judge.see(screen, viewer)
  return [...inFrame(screen, device), ...judge.outstanding(screen, chat, viewer).map(({ kind }) => kind)]
}

test('a true screen has no finding', () => {
  const members = ['bob.test You', 'Alice Moreno @alice.test Admin', 'carol.test Invited']
  assert.deepEqual(atRest(conversation(TRUE, { members })), [])
  assert.deepEqual(atRest(conversation([...TRUE, line('You have a new device')])), [])
  const vague = line('carol.test and dave.test were added. dave.test is no longer a member')
  assert.deepEqual(atRest(conversation([one, vague, photos, renamed])), [])
})

test('a message that the device should have is missing', () => {
  assert.deepEqual(atRest(conversation([changes, photos, renamed])), ['missing message'])
  assert.deepEqual(atRest(conversation([one, changes, message('You', '', 2, 1), renamed])), ['missing message'])
  assert.deepEqual(atRest(conversation([one]), laptop), ['missing message'])
})

test('a line about members, a new name or earlier messages is missing', () => {
  assert.deepEqual(atRest(conversation([one, line('dave.test left'), photos])), Array(3).fill('missing line'))
  const added = 'alice.test added you and dave.test. dave.test left'
  const late = [message('bob.test', '', 2), renamed]
  assert.deepEqual(atRest(conversation([line(added), ...late]), carol), ['missing line'])
  assert.deepEqual(atRest(conversation([line(`${added}. ${EARLIER_MESSAGES}`), ...late]), carol), [])
})

test('a line is false', () => {
  for (const text of [
    'carol.test joined',
    'carol.test is no longer a member',
    'You added carol.test',
    'alice.test removed dave.test',
    'carol.test has a new device',
    'alice.test renamed the group to “Club”',
    'alice.test added carol.test. carol.test left',
    'Some messages could not be decrypted.',
    'Some messages from before you signed in here are not on this device.',
    EARLIER_MESSAGES,
  ])
    assert.deepEqual(inFrame(conversation([one, line(text), photos])), ['false line'], text)
  assert.deepEqual(inFrame(conversation([line('dave.test left'), one])), ['false line'])
})

test('a message is made up, misplaced, from somebody else, or not for this account', () => {
  for (const entries of [[message('You', 'two')], [photos, one], [message('carol.test', 'one')]])
    assert.deepEqual(inFrame(conversation(entries)), ['false line'])
  assert.deepEqual(inFrame(conversation([one]), carol), ['false line'])
})

test('a name, a title or a member list may be wrong for a moment, but must not stay so', () => {
  for (const screen of [
    conversation([message('Somebody', 'one'), changes, photos, renamed]),
    conversation(TRUE, {}, { title: 'Club' }),
    conversation(TRUE, {}, { subtitle: '4 members' }),
    conversation(TRUE, { members: ['bob.test', 'alice.test', 'carol.test'] }),
  ])
    assert.deepEqual([inFrame(screen), atRest(screen)], [[], ['false line']])
})

test('a message or a line is doubled, or two lines about members follow each other', () => {
  const [added, left] = [line('carol.test was added'), line('dave.test left')]
  for (const entries of [
    [one, one],
    [renamed, renamed],
    [added, { kind: 'separator' } as const, added],
    [added, left],
  ])
    assert.deepEqual(inFrame(conversation(entries)), ['doubled line'])
})

test('raw ids and errors', () => {
  for (const text of ['Invited by did:plc:ewvi7nxzyoun6zhxrhs64oiz', 'Safari on iPhone (bf78381f)'])
    assert.deepEqual(inFrame(list({ text })), ['raw id'])
  assert.deepEqual(inFrame(list({ alerts: ['Received 2 messages.', 'Not sent.'] })), ['error'])
})

test('there is room for one banner, and for none in a conversation on a phone', () => {
  const banners = ['Keep a backup.', 'Keep a backup.']
  assert.deepEqual(inFrame(list({ banners }), alice), ['banner too many'])
  assert.deepEqual(inFrame(list({ banners: banners.slice(1) }), alice), [])
  assert.deepEqual(inFrame(conversation([], { banners: banners.slice(1) }), alice), ['banner too many'])
  assert.deepEqual(inFrame(conversation([], { banners: banners.slice(1) }), laptop), [])
})

test('a bar leaves no room for a banner, or for another bar', () => {
  const banners = ['Keep a backup.']
  assert.deepEqual(inFrame(conversation([], { banners, bars: ['Timer'] }), laptop), ['banner too many'])
  assert.deepEqual(inFrame(conversation([], { bars: ['Timer', 'No device'] }), laptop), ['banner too many'])
})

test('an ordinary member may meet five different bars and warnings, on all devices together', () => {
  const judge = new Judge()
  const tooMuch = (device: Device, ...screens: Partial<Screen>[]) => {
    for (const screen of screens) judge.see(list(screen), { truth, device, since: truth.now })
    judge.checkCalm(truth)
    return judge.faults.filter(fault => fault.startsWith('too much'))
  }
  const texts = ['A.', '… and … wrote. Really.', '… wrote.', '1 chat.', '2 chats.', 'Get history.', 'Answer.']
  const five = texts.map(text => ({ wordings: [text] }))
  const sixth = { warnings: ['carol.test may not have this.'] }
  assert.deepEqual([tooMuch(alice, ...five, sixth), tooMuch(bob, ...five)], [[], []])
  assert.deepEqual(tooMuch(laptop, sixth), [
    'too much to meet, bob’s phone: 6: A. | … wrote. | # chat. | Get history. | Answer. | … may not have …',
  ])
})

test('a question needs a reason, and ends with its answer', () => {
  const [isItYours, invitation] = [
    list({ banners: ['Is it yours, and do you still have it?'] }),
    ['alice.test invited you to this group.'],
  ]
  assert.deepEqual(inFrame(isItYours, bob, beforeHistory), [])
  assert.deepEqual(inFrame(conversation([], { prompts: invitation }), carol), [])
  for (const screen of [
    isItYours,
    list({ banners: ['Keep a backup.'] }),
    list({ banners: ['You are offline.'] }),
    conversation([], { prompts: invitation }),
    conversation([], { prompts: ['You are no longer a member of this conversation.'] }),
  ])
    assert.deepEqual(inFrame(screen), ['needless question'])
})

test('a fault that flashes counts once, and a question about members is a fault', () => {
  const [judge, viewer] = [new Judge(), { truth, device: bob, since: truth.now }]
  judge.see(
    conversation([], { prompts: ['This conversation is new on this device. Is it yours, with Alice?'] }),
    viewer,
  )
  for (const text of ['did:plc:a', 'alice.test', 'did:plc:a', 'alice.test']) judge.see(list({ text }), viewer)
  assert.deepEqual(judge.faults.slice(1), ['raw id, bob’s phone: did:plc:a'])
  assert.match(judge.faults[0]!, /^question about members, bob’s phone/)
  assert.match(judge.report().join('\n'), /^raw id +1 on 1 of the devices$[^]*^question about members +1 /m)
})

test('a new device is news to a former member, but not to somebody who never knew the account without it', () => {
  const screen = conversation([line('bob.test has a new device')])
  assert.deepEqual(inFrame(screen, dave), [])
  assert.deepEqual(inFrame(screen, phoneOf('erin')), ['false line'])
})

test('only the other side of a new device is asked to send again', () => {
  const bar = 'bob.test has a new device, which did not get 1 unanswered message of yours. Do not send Send again'
  assert.deepEqual(inFrame(conversation([], { prompts: [bar] }), alice), [])
  assert.deepEqual(inFrame(conversation([], { prompts: [bar] }), bob), ['needless question'])
})

test('in a group that shares its history, a newcomer must have the earlier messages, with their sharer', t => {
  const lines = [line(`Alice Moreno added you. ${ONLY_SHARED}`), line('dave.test left')]
  const hasOne = (entry: Entry) => inFrame(conversation([entry]), carol)
  const shared = (sharedBy: string) => ({ ...one, sharedBy })
  assert.deepEqual(hasOne(shared('Alice Moreno')), ['false line'])
  chat.shares = true
  t.after(() => delete chat.shares)
  assert.deepEqual([shared('Alice Moreno'), shared('bob.test'), one].map(hasOne), [[], ['false line'], ['false line']])
  const lacks = (...entries: Entry[]) =>
    atRest(conversation([...entries, ...lines, message('bob.test', '', 2)]), carol).includes('missing message')
  assert.deepEqual([lacks(), lacks(shared('Alice Moreno'))], [true, false])
})
