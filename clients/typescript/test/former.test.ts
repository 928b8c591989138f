// tier: more
// Deletions by those who leave, and on their devices.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation } from '@catbird/client'
import { cluster, copyableStore, gapsOf, joined, open, reaches, unreachable, until } from './support/clients.js'
import { Network } from './support/network.js'
import { long } from './support/tier.js'
import { recordsWith, showsMessages } from './support/timeline.js'

/** Each returns the conversation in which Alice goes on. */
const endings: Record<string, (hers: Conversation, his: Conversation, did: string) => Promise<Conversation>> = {
  'has left': (hers, his) => his.leave().then(() => hers),
  'was removed before a replacement': (hers, _, did) => hers.remove(did).then(() => hers.replace()),
  'was left out of a successor': (hers, _, did) => hers.replace({ without: [did] }),
}
for (const [how, end] of Object.entries(endings)) {
  test(`a deletion reaches a member who ${how}, who learns nothing about later messages`, async t => {
    const store = copyableStore()
    const [alice, bob] = await Promise.all([open(t), open(t, { store })])
    const first = await alice.create({ members: [bob.did] })
    const bobChat = await joined(bob, first.id)
    const regretted = await first.post('regretted')
    await showsMessages(bobChat, 'regretted')
    const chat = await end(first, bobChat, bob.did)
    await chat.post('kept')
    await chat.delete(await chat.post('later'))
    await chat.delete(regretted)
    await showsMessages(bobChat, '(deleted)')
    await showsMessages(chat, '(deleted)', 'kept', '(deleted)')
    const query = { convoId: first.id, kind: 'deletion' }
    const { notices } = await cluster.call<{ notices: unknown[] }>(bob.did, 'getNotices', query)
    assert.deepEqual([recordsWith(store, 'regretted'), notices.length, alice.errors, bob.errors], [[], 1, [], []])
  })
}

test('a deletion reaches somebody who has blocked its author', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const chat = await alice.direct(bob.did)
  const bobChat = await joined(bob, chat.id)
  const ids = [await chat.post('one'), await chat.post('two')]
  await showsMessages(bobChat, 'one', 'two')
  await bob.block(alice.did)
  await bob.close()
  for (const id of ids) await chat.delete(id)
  await showsMessages(await reaches(await open(t, bob.options), chat.id, 'removed'), '(deleted)', '(deleted)')
})

test('a deletion that cannot be sent outlasts its device', { ...long, concurrency: true }, async t => {
  const run = async (end: 'signOut' | 'deleteAccount', obstacle: 'lookup' | 'sendMessage') => {
    const network = new Network()
    const [alice, bob, carol] = await Promise.all([open(t, { fetch: network.fetch }), open(t), open(t)])
    const { id } = await alice.create({ members: [bob.did, carol.did] })
    const [bobChat] = await Promise.all([joined(bob, id), joined(carol, id)])
    const target = await alice.conversation(id).post('regretted')
    await showsMessages(bobChat, 'regretted')
    const { seq = 0 } = (await bobChat.entry(target))!
    await alice.close()
    if (obstacle === 'lookup') {
      await (await joined(await open(t, { did: carol.did, deviceId: 'phone' }), id)).updateKeys()
      unreachable.add(carol.did)
    }
    network.refuses = method => method === obstacle
    const back = await open(t, alice.options)
    const chat = back.conversation(id)
    chat.delete(target).catch(() => undefined)
    await showsMessages(chat, '(deleted)')
    await back[end]()
    await showsMessages(bobChat, '(deleted)')
    const { messages } = await cluster.call<{ messages: { seq: number }[] }>(bob.did, 'getMessages', { convoId: id })
    assert(messages.every(message => message.seq !== seq))
  }
  await Promise.all([
    t.test('a sign-out while a PDS is down', () => run('signOut', 'lookup')),
    t.test('an erasure while a PDS is down', () => run('deleteAccount', 'lookup')),
    t.test('a sign-out after the notice', () => run('signOut', 'sendMessage')),
  ])
})

test('a deletion outlasts a restart and the removal of its author, and leaves only the ciphertext', async t => {
  const [network, store] = [new Network(), copyableStore()]
  const [alice, bob] = await Promise.all([open(t, { store }), open(t, { fetch: network.fetch })])
  const chat = await alice.create({ members: [bob.did] })
  const bobChat = await joined(bob, chat.id)
  const target = await bobChat.post('regretted')
  await showsMessages(chat, 'regretted')
  const { seq } = (await chat.entry(target))!
  network.cut()
  const interrupted = assert.rejects(bobChat.delete(target), { code: 'Closed' })
  await showsMessages(bobChat, '(deleted)')
  await Promise.all([bob.close(), interrupted])
  await chat.remove(bob.did)

  await open(t, { ...bob.options, fetch })
  await showsMessages(chat, '(deleted)')
  await chat.delete(target)
  assert.deepEqual(recordsWith(store, 'regretted'), [])
  const log = await cluster.call<{ messages: { seq: number }[] }>(alice.did, 'getMessages', { convoId: chat.id })
  assert(log.messages.some(message => message.seq === seq))
})

test('a device that was away for a whole membership keeps no edit of an earlier message', async t => {
  const store = copyableStore()
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone', store })
  await phone.close()
  const chat = await alice.create()
  const earlier = await chat.post('door code')
  await chat.add(bob.did)
  await joined(bob, chat.id)
  await chat.edit(earlier, 'door code 1234')
  await chat.edit(await chat.post('helo'), 'hello')
  await chat.remove(bob.did)
  const ended = await reaches(await open(t, phone.options), chat.id, 'removed')
  await ended.accept() // The bookmark has ended with the membership.
  await showsMessages(ended, 'hello (edited)')
  assert.deepEqual(recordsWith(store, 'door code'), [])
})

for (const [reason, texts] of [
  ['keysLost', ['first']],
  ['expired', ['first']],
  ['keysLost', []],
] as const) {
  test(`a restored store with ${texts.length} messages shows a later membership as a gap: ${reason}`, async t => {
    const store = copyableStore()
    const [alice, bob] = await Promise.all([open(t), open(t, { store })])
    const chat = await alice.create({ members: [bob.did] })
    await joined(bob, chat.id)
    for (const text of texts) await chat.post(text)
    await chat.remove(bob.did)
    await reaches(bob, chat.id, 'removed')
    const copy = store.copy()
    await chat.post('while he was out')
    await chat.add(bob.did)
    await (await joined(bob, chat.id)).post('back again')
    await bob.close()
    const { seq = 0 } = (await chat.entry(await chat.post('missed')))!
    await chat.remove(bob.did)
    if (reason === 'expired') await cluster.expire(chat.id, 100)

    const back = await open(t, { ...bob.options, store: copy })
    const his = back.conversation(chat.id)
    await until(back, 'gap', () => his.info.gaps.some(gap => gap.fromSeq <= seq && seq <= gap.toSeq))
    assert.deepEqual(gapsOf(his), [reason])
    assert.equal(his.info.status, 'removed')
    await showsMessages(his, ...texts)
  })
}
