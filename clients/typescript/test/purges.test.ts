// tier: more
// One deletion erases all that a former member has written, whatever the admin's device has of it.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { composePurge } from '../src/content/purge.js'
import { randomId } from '../src/base/bytes.js'
import {
  cluster,
  copyableStore,
  gapsOf,
  joined,
  open,
  pair,
  reaches,
  shiftClock,
  until,
  withEdited,
  type Client,
} from './support/clients.js'
import { Network } from './support/network.js'
import { importClient, releasedUrl } from './support/released.js'
import { long } from './support/tier.js'
import { recordsWith, showsMessages } from './support/timeline.js'

const ALL = 1000

/** Bob has written two messages, an edit and a reaction. Carol has reacted to one, and is closed once she has all. */
async function spammed(t: TestContext) {
  const store = copyableStore()
  const [group, carol] = await Promise.all([pair(t), open(t, { store })])
  const { aliceChat, bobChat, id } = group
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  const own = await carolChat.post('Hello')
  await showsMessages(bobChat, 'Hello')
  await bobChat.react(own, '💩')
  await bobChat.edit(await bobChat.post('Spam one'), 'Spam edited')
  const last = await bobChat.post('Spam two')
  await showsMessages(carolChat, 'Hello 💩1', 'Spam edited (edited)', 'Spam two')
  await carolChat.react(last, '👎')
  await carol.close()
  return { ...group, carol, store }
}

const isPurged = (chat: Conversation, ...later: string[]) =>
  showsMessages(chat, 'Hello', '(deleted)', '(deleted)', ...later)

/** Counts the messages of an account that the server still has. */
async function countAtServer(reader: Client, convoId: string, did: string): Promise<number> {
  type Page = { messages: { sender: string; messageType: string }[] }
  const { messages } = await cluster.call<Page>(reader.did, 'getMessages', { convoId, limit: 100 })
  return messages.filter(({ sender, messageType }) => sender === did && messageType === 'app').length
}

test('a new device of an admin deletes what it has never seen, on every device and at the server', async t => {
  const { alice, bob, carol, aliceChat, store, id } = await spammed(t)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const there = await joined(phone, id)
  assert.deepEqual([await there.messagesOf(bob.did), await countAtServer(alice, id, bob.did)], [[], 4])
  await there.remove(bob.did, { deleteMessages: true })
  assert.equal(await countAtServer(alice, id, bob.did), 0)
  await isPurged(aliceChat)
  const again = await open(t, carol.options)
  await isPurged(again.conversation(id))
  await again.close()
  assert.deepEqual(recordsWith(store, 'Spam '), [])
})

test('the notice reaches a device that cannot read the purge, a former member, and an import', async t => {
  const { alice, bob, carol, aliceChat, id } = await spammed(t)
  const code = newRecoveryCode()
  const archive = await new Response(exportHistory(alice, code)).blob()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const there = await joined(phone, id)
  await aliceChat.remove(bob.did, { deleteMessages: true })
  await cluster.expire(id, ALL)
  await isPurged((await open(t, carol.options)).conversation(id))
  await isPurged(await reaches(bob, id, 'removed'))

  const tablet = await open(t, { did: alice.did, deviceId: 'tablet' })
  for (const [client, chat] of [
    [phone, there],
    [tablet, await joined(tablet, id)],
  ] as const) {
    await importHistory(client, archive, code)
    await isPurged(chat)
  }
})

test('a purge leaves no gap on a device that was away, and spares what is written after a return', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, dave] = await Promise.all([pair(t), open(t)])
  await aliceChat.add(dave.did)
  await joined(dave, id)
  await dave.close()
  const spam = await bobChat.post('Spam')
  await showsMessages(aliceChat, 'Spam')
  await aliceChat.react(spam, '👎')
  await bob.close()
  await aliceChat.remove(bob.did, { deleteMessages: true })
  await aliceChat.add(bob.did)
  // Bob's device does not learn of the purge, and so names the deleted message in its next one.
  const back = await open(t, { ...bob.options, fetch: withEdited('getNotices', () => ({ notices: [] })) })
  await until(back, 'change', () => !back.conversation(id).info.accepted)
  await (await joined(back, id)).post('Sorry')
  await aliceChat.post('Fine')
  await showsMessages(aliceChat, '(deleted)', 'Sorry', 'Fine')
  const chat = (await open(t, dave.options)).conversation(id)
  await showsMessages(chat, 'Sorry', 'Fine')
  shiftClock(t, 10_000) // A gap would be due now.
  await chat.updateKeys()
  assert.deepEqual([gapsOf(chat), alice.errors], [[], []])
})

test('only an admin can purge, and never what is written later', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const send = async (by: Client, did: string, until: number) => {
    const { data } = composePurge({ did: by.did, convoId: id }, did, until)
    await by.gateway.call('change', id, { kind: 'send', id: randomId(), data, typed: { silent: true } })
  }
  await aliceChat.post('Stays')
  await send(bob, alice.did, Date.now() + 60_000)
  await send(alice, bob.did, Date.now() + 60_000)
  await aliceChat.updateKeys()
  await bobChat.post('Later')
  for (const chat of [aliceChat, bobChat]) await showsMessages(chat, 'Stays', 'Later')
})

test('a purge covers the predecessor', async t => {
  const { alice, bob, carol, aliceChat, id } = await spammed(t)
  const successor = await aliceChat.replace({ without: [bob.did] })
  await successor.deleteMessagesOf(bob.did)
  await isPurged(successor)
  assert.equal(await countAtServer(alice, id, bob.did), 0)
  await isPurged(await reaches(await open(t, carol.options), successor.id, 'active'))
})

test('a purge that a restore has lost is repeated', long, async t => {
  const { alice, bob, carol, aliceChat, id } = await spammed(t)
  await bob.close()
  const backup = await cluster.backup()
  await aliceChat.remove(bob.did, { deleteMessages: true })
  await cluster.restore(backup)
  await aliceChat.post('Done')
  assert.equal(await countAtServer(alice, id, bob.did), 0)
  await isPurged((await open(t, carol.options)).conversation(id), 'Done')
})

test('release 0.7 keeps the messages until it is updated, and its unfinished removals then go on', long, async t => {
  const released = await importClient(releasedUrl())
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const [carol, erin, frank] = await Promise.all([open(t), open(t), open(t)])
  await carol.close()
  const network = new Network()
  const options = { ...carol.options, deviceId: 'old', store: released.memoryStore() }
  const old = (await released.Catbird.open({ ...options, fetch: network.fetch })) as Client
  t.after(() => old.close())
  await aliceChat.add(carol.did, erin.did, frank.did)
  const [oldChat, erinChat] = [await joined(old, id), await joined(erin, id)]
  const frankChat = await joined(frank, id)
  await aliceChat.appoint(carol.did)
  await bobChat.post('Spam')
  await erinChat.post('More spam')
  await aliceChat.remove(bob.did, { deleteMessages: true })
  const done = await aliceChat.post('Done')
  await showsMessages(frankChat, '(deleted)', 'More spam', 'Done')
  await frankChat.react(done, '💩')
  await frankChat.post('Last spam')
  await showsMessages(oldChat, 'Spam', 'More spam', 'Done 💩1', 'Last spam')
  assert.deepEqual(gapsOf(oldChat), [])

  // Frank's removal is done and its deletions are not. Erin's removal is still queued.
  const removals: Promise<void>[] = []
  for (const [{ did }, refused] of [
    [frank, 'sendMessage'],
    [erin, undefined],
  ] as const) {
    network.refuses = method => refused === undefined || method === refused
    const failed = network.refused.promise
    removals.push(assert.rejects(oldChat.remove(did, { deleteMessages: true }), { code: 'Closed' }))
    await failed
  }
  await old.close()
  await Promise.all(removals)
  const updated = await open(t, options)
  for (const chat of [updated.conversation(id), aliceChat])
    await showsMessages(chat, '(deleted)', '(deleted)', 'Done', '(deleted)')
  assert.deepEqual(aliceChat.info.members.toSorted(), [alice.did, carol.did].sort())
})
