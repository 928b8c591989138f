// tier: more
// An action with several steps is one change of the outbox: all of it happens, once, or nothing.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { newPoll, type Conversation } from '@catbird/client'
import { joined, open, pair, reaches, until, type Client } from './support/clients.js'
import { Network } from './support/network.js'
import { showsMessages } from './support/timeline.js'

const APP = 'https://chat.example.org/'

/** Starts an action without a network, closes the app once the device has tried to act, and opens it again. */
async function interrupted(t: TestContext, client: Client, network: Network, action: () => Promise<unknown>) {
  network.cut()
  const refused = network.refused.promise
  const outcome = assert.rejects(action(), { code: 'Closed' })
  await refused
  await client.close()
  await outcome
  return open(t, { ...client.options, fetch })
}

const pollIn = async (chat: Conversation, id = '') => (await chat.entry(id))?.poll

test('a pinned poll that is posted as new while offline is closed with its count, and replaced once', async t => {
  const network = new Network()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: network.fetch })
  const old = await aliceChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  await aliceChat.pin(old)
  await until(bob, 'change', () => bobChat.info.pins)

  network.cut()
  const first = assert.rejects(aliceChat.postAnew(old), { code: 'Closed' })
  await until(alice, 'change', () => aliceChat.info.unsent)
  await alice.close()
  await first
  await bobChat.vote(old, 1)
  const again = await open(t, alice.options)
  const second = again.conversation(id).postAnew(old)
  await network.refused.promise
  network.mend()
  again.reconnect()
  const anew = await second

  await until(bob, 'change', () => bobChat.info.pins?.join() === anew)
  assert.deepEqual((await pollIn(bobChat, old))?.closed?.totals, [0, 1])
  assert.deepEqual(await bobChat.messagesOf(alice.did), [anew, old])
  assert.equal((await pollIn(bobChat, anew))?.closed, undefined)
})

test('a poll that postAnew() has closed is still shared with newcomers', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.create({ history: true })
  const old = await chat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  const anew = await chat.postAnew(old)
  await chat.add(bob.did)
  const bobChat = await joined(bob, chat.id)
  await until(bob, 'change', () => bobChat.info.lastMessage?.id === anew)
  assert.ok((await pollIn(bobChat, old))?.closed)
})

test('a new message that is deleted before it is sent leaves the old one as it is', async t => {
  const network = new Network()
  const { alice, aliceChat } = await pair(t, { fetch: network.fetch })
  const old = await aliceChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  await aliceChat.pin(old)
  network.cut()
  const posting = aliceChat.postAnew(old)
  await until(alice, 'change', () => aliceChat.info.unsent)
  const timeline = await aliceChat.timeline()
  const pending = timeline.entries.find(entry => entry.kind === 'message' && entry.status === 'pending')
  timeline.close()
  assert.ok(pending?.kind === 'message')
  const deleting = aliceChat.delete(pending.id)
  network.mend()
  alice.reconnect()
  await Promise.all([posting, deleting, aliceChat.updateKeys()])
  assert.deepEqual([aliceChat.info.pins, (await pollIn(aliceChat, old))?.closed], [[old], undefined])
})

test('letIn() goes on after a restart, and leaves out who cannot be added', async t => {
  const network = new Network()
  const [alice, erin, gone] = await Promise.all([open(t, { fetch: network.fetch }), open(t), open(t)])
  const chat = await alice.create()
  const { url } = await chat.link(APP)
  for (const visitor of [gone, erin]) await visitor.askToJoin(url)
  await gone.signOut()
  const again = await interrupted(t, alice, network, () => chat.letIn(gone.did, erin.did))
  await joined(erin, chat.id)
  const there = again.conversation(chat.id)
  await there.updateKeys()
  assert.deepEqual(
    [there.info.members.toSorted(), (await there.requests()).map(({ did }) => did)],
    [[alice.did, erin.did].sort(), [gone.did]],
  )
})

test('decline() with a block goes on after a restart, also between the two', async t => {
  for (const stopsAt of [undefined, 'blockAccount']) {
    const network = new Network()
    const [alice, bob] = await Promise.all([open(t), open(t, { fetch: network.fetch })])
    const chat = await alice.create({ members: [bob.did] })
    const invitation = await reaches(bob, chat.id, 'active')
    const again = await interrupted(t, bob, network, () => {
      if (stopsAt) network.refuses = method => method === stopsAt
      return invitation.decline({ block: true })
    })
    await again.conversation(chat.id).leave()
    assert.deepEqual([await again.blocks(), again.conversation(chat.id).info.status], [[alice.did], 'removed'])
  }
})

test('deleteMessagesOf() for a member goes on after a restart', async t => {
  const network = new Network()
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: network.fetch })
  await bobChat.post('One')
  const last = await bobChat.post('Two')
  await until(alice, 'change', () => aliceChat.info.lastMessage?.id === last)
  const again = await interrupted(t, alice, network, () => aliceChat.deleteMessagesOf(bob.did))
  await again.conversation(id).post('Done')
  await showsMessages(bobChat, '(deleted)', '(deleted)', 'Done')
})

test('signOut() first finishes deleteMessagesOf() for a member', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  await bobChat.post('One')
  const last = await bobChat.post('Two')
  await until(alice, 'change', () => aliceChat.info.lastMessage?.id === last)
  await Promise.all([aliceChat.deleteMessagesOf(bob.did), alice.signOut()])
  await showsMessages(bobChat, '(deleted)', '(deleted)')
})
