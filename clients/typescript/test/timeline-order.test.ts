// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toUtf8 } from '../src/base/bytes.js'
import { joined, methodOf, open, pair } from './support/clients.js'
import { describeEntry, messagesIn, shows, showsMessages } from './support/timeline.js'
import { isListing } from './support/updates.js'

test('archives that fill each other’s holes give a timeline in the order of time', async t => {
  const me = await open(t)
  const conversation = { id: 'abcd', name: '', description: '', members: [me.did] }
  const all = Array.from({ length: 12 }, (_, i) => i + 1)
  for (const seqs of [[2, 3, 11, 12], [6, 7], [1, 9], all]) {
    const messages = seqs.map(seq => {
      const createdAt = new Date(1e12 + seq).toISOString()
      return { seq, createdAt, sender: me.did, deviceId: 'old', data: toUtf8(String(seq)) }
    })
    await me.gateway.call('importMessages', conversation, messages)
  }
  const chat = me.conversation(conversation.id)
  const timeline = await chat.timeline({ limit: 1 })
  for (let count = 1; count <= all.length; count++) {
    assert.deepEqual(timeline.entries.map(describeEntry), all.slice(-count).map(String))
    await timeline.loadOlder()
  }
  assert.deepEqual([timeline.hasOlder, chat.info.lastMessage?.text], [false, '12'])
})

for (const hasList of [true, false]) {
  test(`a device that was offline shows who has come and gone, ${hasList ? 'with' : 'without'} the list`, async t => {
    const { bob, aliceChat, bobChat, id } = await pair(t)
    const carol = await open(t)
    await aliceChat.post('before')
    await showsMessages(bobChat, 'before')
    await bob.close()
    await aliceChat.add(carol.did)
    const carolChat = await joined(carol, id)
    await carolChat.post('visit')
    await aliceChat.remove(carol.did)
    await aliceChat.post('after')
    const noList: typeof fetch = (url, init) =>
      isListing(methodOf(url)) ? Promise.reject(new Error('offline')) : fetch(url, init)
    const chat = (await open(t, { ...bob.options, fetch: hasList ? fetch : noList })).conversation(id)
    if (!hasList) await chat.updateKeys() // It reads the log first.
    const timeline = await showsMessages(chat, 'before', 'visit', 'after')
    await shows(timeline, 'before', '[joined]', 'visit', '[left]', 'after')
  })
}

test('after replace(), nobody has joined, and a failed message can be sent to the successor', async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  const offline = await open(t, { ...bob.options, fetch: () => Promise.reject(new Error('offline')) })
  const late = offline.conversation(id).post('late')
  late.catch(() => undefined)
  await showsMessages(offline.conversation(id), 'late (pending)')
  await offline.close()
  const successor = await aliceChat.replace()

  const chat = await joined(await open(t, bob.options), successor.id)
  const timeline = await showsMessages(chat, 'late (failed)')
  await chat.retry(messagesIn(timeline)[0]?.id ?? '')
  for (const shown of [timeline, await successor.timeline()]) await shows(shown, 'late')

  const sent = messagesIn(timeline)[0]?.id ?? ''
  await chat.react(sent, '\ud83d')
  await chat.unreact(sent, '\ud83d')
  assert.deepEqual((await chat.entry(sent))?.reactions, [])
})
