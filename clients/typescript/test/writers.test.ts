// tier: more
// Only the accounts of the roster write, and honest members lose nothing by that.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation } from '@catbird/client'
import { readPush } from '@catbird/client/push'
import { importKey, seal, toBase64, toUtf8 } from '../src/base/bytes.js'
import {
  assertTexts,
  cluster,
  gapsOf,
  joined,
  open,
  pair,
  reaches,
  shiftClock,
  storedTexts,
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { enter, Liar, store, write } from './support/liar.js'
import { Network } from './support/network.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'
import { showsMessages } from './support/timeline.js'

const holds = (client: Client, chat: Conversation, count: number) =>
  until(client, 'change', () => chat.info.held === count)

/** Returns the text of the notification for an entry, by default the last one. */
async function notified({ did, options }: Client, convoId: string, seq?: number) {
  const { conversations } = await cluster.call<{ conversations: { lastSeq: number }[] }>(did, 'getConvos', { convoId })
  return (
    await readPush(options, { kind: 'message', did, convoId, seq: seq ?? conversations[0]?.lastSeq ?? 0, unread: 1 })
  )?.text
}

/** Returns what a bot gets, up to the text `last`. */
async function delivered(bot: Client, last: string): Promise<string[]> {
  const all = []
  for await (const { text } of bot.messages({ signal: AbortSignal.timeout(60_000) })) {
    all.push(text)
    if (text === last) break
  }
  return all
}

/** Returns a group of Alice and Carol with an invitation for Bob, whose tablet is closed. */
async function invited(t: TestContext) {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  await tablet.close()
  const aliceChat = await alice.create({ members: [bob.did, carol.did] })
  const { id } = aliceChat
  return { alice, bob, carol, tablet, id, aliceChat, carolChat: await joined(carol, id) }
}

for (const kind of ['direct', 'group'] as const)
  test(`an account of the server that joins, writes and leaves reaches no timeline, bot or notification (${kind})`, async t => {
    const { alice, bob, mallory, aliceChat, bobChat, id } = await Liar.start(t, {}, kind)
    await bobChat.send('one')
    await assertTexts(aliceChat, 'before', 'one')
    await Promise.all([alice.close(), bob.close()])
    const commit = await enter(mallory, bob.did, id)
    await store(bob.did, id, commit)
    const { seq } = await write(bob.did, commit.group, 'send me money')
    await (await open(t, bob.options)).conversation(id).send('two') // This removes the leaf, which is not listed.

    const notifications = [await notified(alice, id, seq), await notified(alice, id)]
    const again = await open(t, alice.options)
    const chat = again.conversation(id)
    assert.deepEqual([notifications, await delivered(again, 'two')], [[undefined, 'two'], ['two']])
    await showsMessages(chat, 'before', 'one', 'two')
    assert.deepEqual([chat.info.held, chat.info.unconfirmed], [1, undefined])

    await again.close()
    shiftClock(t, 31 * 86_400_000)
    const later = await open(t, alice.options)
    await holds(later, later.conversation(id), 0)
    assert.deepEqual(await storedTexts(later.conversation(id)), ['before', 'one', 'two'])
    assert.deepEqual(gapsOf(later.conversation(id)), ['unverified'])
  })

test('a third account does not write in a direct conversation, even if it is approved', async t => {
  const { alice, bob, mallory, bobChat, id } = await Liar.start(t, {}, 'direct')
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit)
  await write(alice.did, commit.group, 'planted')
  await holds(bob, bobChat, 1)
  await bobChat.approve({ members: [mallory.did], admins: [], permissions: [] })
  await bobChat.send('after')
  assert.deepEqual(await storedTexts(bobChat), ['before', 'after'])
})

test('the messages of an unconfirmed account appear when the user approves it', async t => {
  const { alice, bob, mallory, bobChat, id } = await Liar.start(t)
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  await write(mallory.did, (await write(mallory.did, commit.group, 'one')).group, 'two')
  await until(bob, 'change', () => bobChat.info.held === 2 && bobChat.info.unconfirmed)
  assert.deepEqual(await storedTexts(bobChat), ['before'])
  await bobChat.approve()
  await assertTexts(bobChat, 'before', 'one', 'two')
})

test('an approval that crosses the departure of its account shows the messages, and lets nobody back in', async t => {
  const { alice, bob, mallory, aliceChat, bobChat, id } = await Liar.start(t)
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  await write(mallory.did, commit.group, 'one')
  const shown = await until(bob, 'change', () => bobChat.info.held === 1 && bobChat.info.unconfirmed)
  await aliceChat.remove(mallory.did)
  await aliceChat.send('gone')
  await assertTexts(bobChat, 'before', 'gone')
  await bobChat.approve(shown)
  await bobChat.send('approved')
  assert.deepEqual(await storedTexts(bobChat), ['before', 'gone', 'one', 'approved'])

  const back = await enter(mallory, alice.did, id)
  await store(alice.did, id, back, mallory.did)
  await write(mallory.did, back.group, 'two')
  await until(bob, 'change', () => bobChat.info.held === 1 && bobChat.info.unconfirmed)
})

test('an unconfirmed account is shown as typing only after the user has approved it', async t => {
  const { alice, bob, mallory, bobChat, id } = await Liar.start(t)
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  await write(mallory.did, commit.group, 'one')
  await until(bob, 'change', () => bobChat.info.held === 1 && bobChat.info.unconfirmed)
  const key = await importKey(await commit.group.exportSecret('blue.catbird.mls.ephemeral'))
  const typing: string[] = []
  bob.on('typing', (_, did) => typing.push(did))
  async function type(did: string) {
    const payload = { $bytes: toBase64(await seal(key, did, toUtf8('typing'))) }
    await cluster.call(did, 'sendEphemeral', { convoId: id, payload })
  }
  await type(mallory.did)
  await type(alice.did)
  await until(bob, 'typing', () => typing.includes(alice.did))
  assert.deepEqual(typing, [alice.did])
  await bobChat.approve()
  await type(mallory.did)
  await until(bob, 'typing', () => typing.includes(mallory.did))
})

test('a removed member whom the server lets in again does not write', async t => {
  const { alice, bob, mallory, aliceChat, bobChat, id } = await Liar.start(t)
  const first = await enter(mallory, alice.did, id)
  await store(alice.did, id, first, mallory.did)
  await until(bob, 'change', () => bobChat.info.unconfirmed)
  await bobChat.approve()
  await write(mallory.did, first.group, 'as a member')
  await aliceChat.remove(mallory.did)
  const second = await enter(mallory, alice.did, id)
  await store(alice.did, id, second)
  await write(alice.did, second.group, 'afterwards')
  await aliceChat.send('after')
  await assertTexts(bobChat, 'before', 'as a member', 'after')
})

test('a new device without a bookmark notifies of nothing until its user accepts', async t => {
  const { liar, alice, bob, mallory, id } = await Liar.start(t)
  liar.lies.getConvos = (body: { conversations: object[] }) => {
    for (const view of body.conversations) Object.assign(view, { protected: true })
  }
  liar.lies.getBookmark = (body: { roster: string }) => void (body.roster = '')
  const browser = await liar.open(t, { did: bob.did, deviceId: 'browser' })
  const chat = await reaches(browser, id, 'active')
  await Promise.all([alice.close(), bob.close(), browser.close()])
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  await write(mallory.did, commit.group, 'planted')
  assert.equal(await notified(browser, id), undefined)
  await cluster.call(bob.did, 'leaveConvo', { convoId: id })
  const ended = await reaches(await open(t, browser.options), chat.id, 'removed')
  assert.deepEqual([ended.info.messageCount, ended.info.held], [0, 1])
})

test('an invitation that the server calls accepted notifies of nothing', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  await tablet.close() // It never shows the invitation.
  const { id } = await alice.create({ members: [bob.did] })
  await reaches(bob, id, 'active')
  await bob.close()
  await alice.conversation(id).send('unasked')
  await cluster.call(bob.did, 'acceptConvo', { convoId: id })
  assert.deepEqual([await notified(bob, id), await notified(tablet, id)], [undefined, undefined])
  const back = await open(t, bob.options)
  await joined(back, id)
  await back.close()
  await alice.conversation(id).send('wanted')
  assert.equal(await notified(bob, id), 'wanted')
})

test('a device that was away shows a member who has come, written and left, in order and without holding', async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await carolChat.send('hello')
  assert.equal(await notified(bob, id), 'hello')
  await aliceChat.send('welcome')
  await carolChat.send('goodbye')
  await carolChat.leave() // The server's list lacks her before any commit does.
  const again = await open(t, bob.options)
  let held = 0
  again.on('change', chat => (held += chat.info.held))
  await assertTexts(again.conversation(id), 'hello', 'welcome', 'goodbye')
  assert.equal(held, 0)
})

test('a late lookup counts for a member who has left again', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await bob.close()
  const [carol, browser] = await Promise.all([open(t), open(t, { did: alice.did, deviceId: 'browser' })])
  await (await reaches(browser, id, 'active')).add(carol.did)
  await (await joined(carol, id)).send('hello')
  await aliceChat.remove(carol.did)
  await aliceChat.send('after')
  unreachable.add(alice.did)
  t.after(() => unreachable.delete(alice.did))
  const again = await open(t, bob.options)
  const chat = again.conversation(id)
  await assertTexts(chat, 'after')
  assert.deepEqual([chat.info.held, chat.info.unconfirmed], [1, undefined])
  unreachable.delete(alice.did)
  await assertTexts(chat, 'after', 'hello')
})

test('a removal that waits for the network hides nothing that the member has written before it', async t => {
  const network = new Network()
  const { alice, bob, bobChat, id } = await pair(t)
  await alice.close()
  await bobChat.updateKeys()
  await bobChat.send('last words')
  network.cut()
  const chat = (await open(t, { ...alice.options, fetch: network.fetch })).conversation(id)
  const removed = chat.remove(bob.did)
  await network.refused.promise
  network.mend()
  await removed
  assert.deepEqual([await storedTexts(chat), chat.info.held], [['last words'], 0])
})

test('a removal that misses the return of its member holds what that member has written since', async t => {
  const network = new Network()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await aliceChat.send('before')
  await alice.close()
  await carolChat.leave()
  await bobChat.add(carol.did)
  await reaches(carol, id, 'active')
  await (await joined(carol, id)).send('back')
  network.cut()
  const chat = (await open(t, { ...alice.options, fetch: network.fetch })).conversation(id)
  const removed = chat.remove(carol.did)
  await network.refused.promise
  network.mend()
  await removed
  await chat.send('after')
  assert.deepEqual([await storedTexts(chat), chat.info.held], [['before', 'after'], 1])
  await until(bob, 'change', () => !bobChat.info.members.includes(carol.did))
  await bobChat.add(carol.did)
  await assertTexts(chat, 'before', 'after', 'back')
})

test("the user's own removal ends a question, and the unconfirmed member's messages become a gap", async t => {
  const { alice, bob, mallory, aliceChat, bobChat, id } = await Liar.start(t)
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  await write(mallory.did, commit.group, 'one')
  await until(bob, 'change', () => bobChat.info.held === 1 && bobChat.info.unconfirmed)
  await aliceChat.remove(bob.did)
  await reaches(bob, id, 'removed')
  assert.deepEqual([bobChat.info.held, bobChat.info.unconfirmed], [1, undefined])
  await bob.close()
  shiftClock(t, 31 * 86_400_000)
  const later = await open(t, bob.options)
  await holds(later, later.conversation(id), 0)
  assert.deepEqual(gapsOf(later.conversation(id)), ['unverified'])
})

test('a second device shows a member who has left before the newest bookmark', async t => {
  const { bob, tablet, id, aliceChat, carolChat } = await invited(t)
  const bobChat = await joined(bob, id)
  await carolChat.send('goodbye')
  await carolChat.leave()
  await aliceChat.send('she has left')
  await assertTexts(bobChat, 'goodbye', 'she has left')
  await bob.signOut() // This stores the bookmark.
  assert.equal(await notified(tablet, id), 'she has left')
  await assertTexts(await reaches(await open(t, tablet.options), id, 'active'), 'goodbye', 'she has left')
})

test('a second device shows an inviter who has left, and her guest, even if a later device signs the bookmark', async t => {
  const { bob, tablet, id, aliceChat, carolChat } = await invited(t)
  const [bobChat, guest] = await Promise.all([joined(bob, id), open(t)])
  await aliceChat.add(guest.did)
  await (await joined(guest, id)).send('hello')
  await aliceChat.remove(guest.did)
  await aliceChat.send('goodbye')
  await aliceChat.leave()
  await carolChat.send('she has left')
  await assertTexts(bobChat, 'hello', 'goodbye', 'she has left')
  await bob.signOut() // This stores the bookmark.
  const browser = await open(t, { did: bob.did, deviceId: 'browser' })
  await (await reaches(browser, id, 'active')).send('from the browser')
  await browser.signOut()

  const chat = await reaches(await open(t, tablet.options), id, 'active')
  await assertTexts(chat, 'hello', 'goodbye', 'she has left', 'from the browser')
  assert.equal(chat.info.held, 0)
})

test('a device that has missed a whole membership shows it once its user accepts', async t => {
  const { bob, tablet, id, aliceChat, carolChat } = await invited(t)
  await joined(bob, id)
  await aliceChat.send('one')
  await carolChat.send('two')
  await aliceChat.remove(bob.did)
  const chat = await reaches(await open(t, tablet.options), id, 'removed')
  assert.deepEqual([chat.info.messageCount, chat.info.held], [0, 2])
  await chat.accept()
  await assertTexts(chat, 'one', 'two')
})

test('an invitation that was replaced shows the members of its successor', async t => {
  const { bob, id, aliceChat, carolChat } = await invited(t)
  await aliceChat.send('one')
  await carolChat.send('two')
  const successor = await aliceChat.replace()
  await successor.send('three')
  await showsMessages(await joined(bob, successor.id), 'one', 'two', 'three')
  assert.equal(bob.conversation(id).info.held, 0)
})

test('a notification starts the roster of a successor from its predecessor', async t => {
  const { bob, aliceChat } = await pair(t)
  await bob.close()
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await joined(carol, aliceChat.id)
  const { id } = await aliceChat.replace()
  await (await reaches(carol, id, 'active')).send('moved')
  assert.equal(await notified(bob, id), 'moved')
})

for (const release of ['0.3', '0.4', '0.5', '0.6'])
  test(`a message that release ${release} has held appears, although its sender has left`, long, async t => {
    const { id, device } = await replayScene(t, `${release}-held`)
    await assertTexts((await open(t, device('bob'))).conversation(id), 'after', 'held')
  })
