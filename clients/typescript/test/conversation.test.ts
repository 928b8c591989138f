import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Deferred } from '../src/base/async.js'
import { assertTexts, cluster, joined, newDid, next, open, pair, texts, until } from './support/clients.js'
import { assertLeaves } from './support/mls.js'
import { long } from './support/tier.js'

test('members can be invited, send messages, be removed, rejoin and leave', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.send('one')
  const carol = await open(t)
  const invited = next(carol, 'conversation')
  await bobChat.add(carol.did)
  const [carolChat] = await invited
  assert.deepEqual([carolChat.info.name, carolChat.info.accepted], ['Climbing', false])
  await carolChat.send('two')

  const removed = next(carol, 'removed')
  await aliceChat.remove(carol.did)
  await assertLeaves(id, alice, bob)
  await aliceChat.send('three')
  await removed
  assert.deepEqual(await texts(carolChat), ['two'])
  await assert.rejects(carolChat.send('refused'), { code: 'NotMember' })

  await aliceChat.add(carol.did)
  await joined(carol, id)
  await bobChat.leave()
  await until(alice, 'change', () => !aliceChat.info.members.includes(bob.did))
  await aliceChat.send('four')
  await assertLeaves(id, alice, carol)
  await assertTexts(aliceChat, 'one', 'two', 'three', 'four')
  await assertTexts(carolChat, 'two', 'four')
  assert.deepEqual(await texts(bobChat), ['one', 'two', 'three'])
  assert.deepEqual([...alice.errors, ...bob.errors], [])
})

test('an account without a device cannot be added', async t => {
  const alice = await open(t)
  await assert.rejects(alice.create({ members: [newDid()] }), { code: 'NoKeyPackages' })
  assert.deepEqual(alice.conversations(), [])
})

test('typing and read events arrive, and add nothing to the log', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  for (const client of [alice, bob]) await until(client, 'online', () => client.online)
  await bobChat.send('one')
  await assertTexts(aliceChat, 'one')
  const keystrokes = setInterval(() => bobChat.typing(), 50) // A single indicator may be lost.
  t.after(() => clearInterval(keystrokes))
  assert.equal((await next(alice, 'typing'))[1], bob.did)
  const read = next(alice, 'read')
  await aliceChat.markRead()
  assert.equal((await read)[1], 2)
  assert.equal((await cluster.call<{ lastSeq: number }>(bob.did, 'getMessages', { convoId: id })).lastSeq, 2)
})

test('a device opens offline, and later catches up and sends what it has queued', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.send('before')
  await bob.close()
  let current: typeof fetch = () => Promise.reject(new Error('offline'))
  const chat = (await open(t, { ...bob.options, fetch: (...args) => current(...args) })).conversation(id)
  await assertTexts(chat, 'before')
  const sent = chat.send('queued')
  await aliceChat.updateKeys()
  await aliceChat.send('missed')
  current = fetch
  await sent
  for (const c of [chat, aliceChat]) await assertTexts(c, 'before', 'missed', 'queued')
})

test('the outbox is bounded, and a device catches up over several pages', long, async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  const all = Array.from({ length: 100 }, (_, i) => `${i}`)
  const sent = all.map(text => aliceChat.send(text))
  await assert.rejects(aliceChat.send('too many'), { code: 'QueueFull' })
  await Promise.all(sent)
  await aliceChat.send('last')
  await assertTexts((await open(t, bob.options)).conversation(id), ...all, 'last')
})

test('a device that was removed and added while offline joins again', async t => {
  // The first welcome stays unconfirmed. Its late confirmation must not discard the second one.
  const neverConfirm: typeof fetch = (url, init) =>
    String(url).endsWith('confirmWelcome') ? Promise.reject(new Error('offline')) : fetch(url, init)
  const [alice, bob] = await Promise.all([open(t), open(t, { fetch: neverConfirm })])
  const aliceChat = await alice.create({ members: [bob.did] })
  const { id } = await joined(bob, aliceChat.id)
  await bob.close()
  await aliceChat.remove(bob.did)
  await aliceChat.send('secret')
  await aliceChat.add(bob.did)
  await aliceChat.send('again')
  await assertTexts(await joined(await open(t, { ...bob.options, fetch }), id), 'again')
})

test('messages arrive exactly once despite lost responses, a deleted session, junk and a large message', async t => {
  const seen = new Set<unknown>([undefined])
  const loseFirstResponse: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (seen.has(init?.body)) return response
    seen.add(init?.body)
    throw new Error('connection reset')
  }
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: loseFirstResponse })
  await aliceChat.send('one')
  const sendRaw = (bytes: Buffer) =>
    cluster.call(alice.did, 'sendMessage', { convoId: id, epoch: 1, ciphertext: { $bytes: bytes.toString('base64') } })
  await assert.rejects(sendRaw(Buffer.from('junk')), /this conversation is protected/)
  // A PrivateMessage of the group and its epoch, with junk as its sender data and its ciphertext.
  await sendRaw(Buffer.from(`0001000210${id}00000000000000010100046a756e6b046a756e6b`, 'hex'))
  await cluster.call(bob.did, 'deleteSession', {})
  await aliceChat.updateKeys()
  const large = 'x'.repeat(70_000) // Its event has no ciphertext.
  await aliceChat.send(large)
  for (const chat of [aliceChat, bobChat]) await assertTexts(chat, 'one', large)
  assert.deepEqual(bob.errors, ['InvalidMessage'])
})

test('the last-resort key package is used when others run out, and they are refilled', long, async t => {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  const supply = async () =>
    (await cluster.call<{ keyPackages: unknown[] }>(bob.did, 'listKeyPackages', { deviceId: bob.deviceId })).keyPackages
      .length
  await bob.close()
  const chats = []
  for (let i = 0; i < 12; i++) chats.push(await (i % 2 ? alice : carol).create({ members: [bob.did] }))
  await Promise.all(chats.map(chat => chat.send('hello')))
  assert.equal(await supply(), 1)

  const published = new Deferred()
  const back = await open(t, {
    ...bob.options,
    async fetch(url, init) {
      const response = await fetch(url, init)
      if (response.ok && String(url).endsWith('publishKeyPackages')) published.resolve()
      return response
    },
  })
  for (const { id } of chats) await assertTexts(await joined(back, id), 'hello')
  await published.promise
  assert.equal(await supply(), 11)
})
