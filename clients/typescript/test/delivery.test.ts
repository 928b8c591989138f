// tier: long, slow
// A sender learns who cannot read a message, and a new device learns that it has missed some.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation } from '@catbird/client'
import { backUp } from './support/backups.js'
import {
  cluster,
  gapsOf,
  joined,
  methodOf,
  open,
  pair,
  recordsOf,
  storedTexts,
  texts,
  until,
  type Client,
} from './support/clients.js'
import { replayScene } from './support/scenes.js'
import { messagesIn, shows, showsMessages, when } from './support/timeline.js'
import { isListing } from './support/updates.js'

async function directPair(t: TestContext) {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const aliceChat = await alice.direct(bob.did)
  const bobChat = await joined(bob, aliceChat.id)
  await aliceChat.post('question')
  await showsMessages(bobChat, 'question')
  await bobChat.post('answer')
  await showsMessages(aliceChat, 'question', 'answer')
  return { alice, bob, aliceChat, bobChat, id: aliceChat.id }
}

async function signIn(t: TestContext, { did }: Client, id: string, deviceId = 'phone') {
  const client = await open(t, { did, deviceId })
  return { client, chat: await joined(client, id) }
}

const offers = (client: Client, chat: Conversation, count?: number) =>
  until(client, 'change', () => chat.info.toSendAgain === count)

test('a member without a device is unreachable before anybody writes, also after a restart', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await joined(carol, id)
  await bob.signOut()
  await until(alice, 'change', () => aliceChat.info.unreachable?.join() === bob.did)

  await alice.close()
  await carol.signOut()
  const again = await open(t, alice.options)
  const chat = again.conversation(id)
  assert.deepEqual(chat.info.unreachable, [bob.did])
  await until(again, 'online', () => again.online)
  await chat.timeline()
  await until(again, 'change', () => chat.info.unreachable?.length === 2)
})

test('the sender is told of a device that it cannot add', async t => {
  const { bob, aliceChat } = await pair(t)
  const withoutGroups: typeof fetch = (url, init) =>
    isListing(methodOf(url)) ? Promise.reject(new Error('offline')) : fetch(url, init)
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: withoutGroups })
  await phone.close()
  recordsOf(bob.did).delete('phone')
  await aliceChat.setPolicy({ profile: 'members' }) // It fetches the members' devices.
  const entry = await aliceChat.entry(await aliceChat.post('early'))
  assert.deepEqual([entry?.missedBy, entry?.partlyMissedBy], [undefined, [bob.did]])
})

test('after a sign-out, the new device shows a gap, and the sender can send the messages again', async t => {
  const { alice, bob, aliceChat, id } = await directPair(t)
  const other = await signIn(t, alice, id)
  await bob.signOut()
  await until(alice, 'change', () => aliceChat.info.unreachable)
  const first = await aliceChat.post('frist')
  await aliceChat.edit(first, 'first')
  await aliceChat.delete(await aliceChat.post('regretted'))
  await aliceChat.post({ text: 'fleeting', expiresIn: 1 })
  const timed = await aliceChat.post({ text: 'timed', expiresIn: 3600 })
  await aliceChat.send('raw')
  const elsewhere = await showsMessages(other.chat, 'first (edited)', '(deleted)', 'timed', 'raw')
  assert.deepEqual(messagesIn(elsewhere)[0]?.missedBy, [bob.did], 'every device of the sender is told')
  assert.equal(aliceChat.info.toSendAgain, undefined)

  const { chat } = await signIn(t, bob, id)
  assert.deepEqual(gapsOf(chat), ['newDevice'])
  await chat.post('I am back')
  await showsMessages(other.chat, 'first (edited)', '(deleted)', 'timed', 'raw', 'I am back')
  await Promise.all([offers(alice, aliceChat, 3), offers(other.client, other.chat, 3)])
  await aliceChat.sendAgain()
  await shows(await chat.timeline(), '[missing]', 'I am back', 'first (edited)', 'timed', 'raw')
  assert.deepEqual(await storedTexts(chat), ['I am back', 'frist', 'first', 'timed', 'raw'])
  assert.equal((await chat.entry(timed))?.expiresAt, (await aliceChat.entry(timed))?.expiresAt)
  assert.equal((await aliceChat.entry(first))?.missedBy, undefined)
  await when(elsewhere, () => messagesIn(elsewhere).every(entry => !entry.missedBy))
  await Promise.all([offers(alice, aliceChat), offers(other.client, other.chat)])
  assert.equal(messagesIn(elsewhere).length, 5)

  await aliceChat.delete(first)
  await showsMessages(chat, 'I am back', '(deleted)', 'timed', 'raw')
  type Log = { deleted: unknown[] }
  const log = await cluster.call<Log>(bob.did, 'getMessages', { convoId: id, sinceSeq: 0, deleted: true })
  assert(log.deleted.length >= 5, 'the server deletes both copies of both versions')
})

test('a device whose store was evicted leaves messages unanswered, which are offered again', async t => {
  const { alice, bob, aliceChat, id } = await directPair(t)
  await bob.close()
  await aliceChat.post('into the void')
  const phone = await signIn(t, bob, id)
  assert.deepEqual(gapsOf(phone.chat), ['newDevice'])
  await offers(alice, aliceChat, 1)
  await aliceChat.sendAgain()
  await showsMessages(phone.chat, 'into the void')

  const laptop = (await open(t, bob.options)).conversation(id)
  await aliceChat.post('end')
  assert.deepEqual(await texts(laptop, 'end'), ['question', 'answer', 'into the void', 'end'])

  await signIn(t, bob, id, 'tablet')
  await offers(alice, aliceChat, 2)
  await aliceChat.skipSendAgain()
  await offers(alice, aliceChat)
})

test('nothing is sent again in a group without an offer, or from before the other account was invited again', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await directPair(t)
  await aliceChat.post('before leaving')
  const phone = await signIn(t, bob, id)
  await offers(alice, aliceChat, 1)
  await bobChat.leave()
  await offers(alice, aliceChat)
  await alice.direct(bob.did)
  await until(phone.client, 'change', () => !phone.chat.info.accepted && phone.chat.info.status === 'active')
  await phone.chat.accept()
  await aliceChat.sendAgain()
  await aliceChat.post('welcome back')
  assert.deepEqual(await texts(phone.chat, 'welcome back'), ['welcome back'])

  const group = await alice.create({ members: [bob.did] })
  await assert.rejects(group.sendAgain(), { code: 'InvalidRequest' })
})

test('a new device shows a gap also if the messages have left the server, and none if there were none', async t => {
  const { bob, aliceChat, id } = await pair(t)
  assert.deepEqual(gapsOf((await signIn(t, bob, id)).chat), [])
  const sent = await aliceChat.entry(await aliceChat.post('old'))
  await cluster.expire(id, sent?.seq ?? 0)
  assert.deepEqual(gapsOf((await signIn(t, bob, id, 'tablet')).chat), ['newDevice'])
})

for (const deviceId of ['laptop', 'phone']) {
  test(`the sender is told when an invitee has signed out, and in again as ${deviceId}`, async t => {
    const [alice, bob] = await Promise.all([open(t), open(t)])
    const { id } = await alice.direct(bob.did)
    await alice.conversation(id).post('first')
    await alice.close()
    await bob.signOut()
    const again = await open(t, { did: bob.did, deviceId })
    const back = await open(t, alice.options)
    const chat = back.conversation(id)
    assert.deepEqual((await chat.entry(await chat.post('second')))?.missedBy, [bob.did])
    const bobChat = await joined(again, id)
    await offers(back, chat, 2)
    await chat.sendAgain()
    await showsMessages(bobChat, 'first', 'second')
  })
}

test('a message that is sent again keeps its file, its later edit, and the time at which it disappears', async t => {
  const { alice, bob, aliceChat, id } = await directPair(t)
  await bob.signOut()
  await aliceChat.setTimer(3600)
  await aliceChat.send('raw')
  const photo = await aliceChat.post({ text: 'phto', files: [await aliceChat.upload(Buffer.from('pixels'))] })
  const { chat } = await signIn(t, bob, id)
  await offers(alice, aliceChat, 2)
  await aliceChat.edit(photo, 'photo')
  await aliceChat.sendAgain()
  const received = messagesIn(await showsMessages(chat, 'raw', 'photo (edited)'))
  for (const { id, expiresAt } of received) assert.equal(expiresAt, (await aliceChat.entry(id))?.expiresAt ?? 'set')
  const [file] = received.flatMap(entry => entry.files)
  assert.equal(file && (await (await chat.download(file)).text()), 'pixels')
})

test('a message from before the timer lasts when it is sent again, and a backup says who has missed it', async t => {
  const { alice, bob, aliceChat, id } = await directPair(t)
  await bob.signOut()
  await until(alice, 'change', () => aliceChat.info.unreachable)
  const lasting = await aliceChat.post('lasting')
  await aliceChat.setTimer(3600)
  const other = await signIn(t, alice, id)
  const restore = await backUp(alice)
  await restore(other.client)
  assert.deepEqual((await other.chat.entry(lasting))?.missedBy, [bob.did])

  const { chat } = await signIn(t, bob, id)
  await offers(alice, aliceChat, 1)
  await aliceChat.sendAgain()
  const [received] = messagesIn(await showsMessages(chat, 'lasting'))
  assert.deepEqual([chat.info.timer, received?.expiresAt], [3600, undefined])
})

test('messages that release 0.3 has stored are offered again after the upgrade', async t => {
  const { id, device, phoneOf } = await replayScene(t, '0.3-unreachable')
  const alice = await open(t, device('alice'))
  const chat = await joined(await open(t, phoneOf('bob')), id)
  await offers(alice, alice.conversation(id), 2)
  await alice.conversation(id).sendAgain()
  await showsMessages(chat, 'one', 'two')
})

test('an edit that nobody can read has no tick, and is sent again with its message', async t => {
  const { alice, bob, aliceChat, id } = await directPair(t)
  const question = messagesIn(await aliceChat.timeline())[0]?.id ?? ''
  await bob.signOut()
  await until(alice, 'change', () => aliceChat.info.unreachable)
  await aliceChat.edit(question, 'better question')
  assert.deepEqual((await aliceChat.entry(question))?.missedBy, [bob.did])
  const { chat } = await signIn(t, bob, id)
  await offers(alice, aliceChat, 1)
  await aliceChat.sendAgain()
  await showsMessages(chat, 'better question (edited)')
  assert.equal((await aliceChat.entry(question))?.missedBy, undefined)
  await offers(alice, aliceChat)
})

test('neither imported messages nor those of a predecessor are offered', async t => {
  const { alice, bob, aliceChat, id } = await directPair(t)
  await bob.close()
  const unanswered = await aliceChat.post('unanswered')
  const other = await signIn(t, alice, id)
  const restore = await backUp(alice)
  await restore(other.client)
  const own = await other.chat.post('own')
  await signIn(t, bob, id)
  await Promise.all([offers(other.client, other.chat, 1), offers(alice, aliceChat, 2)])
  assert.deepEqual((await other.chat.offerAgain()).ids, [own])
  const successor = await aliceChat.replace()
  assert.deepEqual((await successor.offerAgain([unanswered])).ids, [])
  assert.equal(successor.info.toSendAgain, undefined)
})

for (const isQueued of [false, true])
  test(`what release 0.6 has ${isQueued ? 'queued' : 'offered'} to send again is sent after the upgrade`, async t => {
    const { id, device, phoneOf } = await replayScene(t, isQueued ? '0.6-queued-again' : '0.6-offered-again')
    const alice = await open(t, device('alice'))
    const chat = (await open(t, device('phone'))).conversation(id)
    if (!isQueued) {
      await offers(alice, alice.conversation(id), 2)
      await alice.conversation(id).sendAgain()
    }
    await showsMessages(chat, 'one (edited)', 'two')
    const tablet = await joined(await open(t, { ...phoneOf('bob'), deviceId: 'tablet' }), id)
    await offers(alice, alice.conversation(id), 2)
    await alice.conversation(id).sendAgain()
    await showsMessages(tablet, 'one (edited)', 'two')
  })
