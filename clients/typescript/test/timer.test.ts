// tier: more
// The timer for disappearing messages is a setting of the conversation.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maySetTimer, tsMls, type Conversation } from '@catbird/client'
import { randomId, toBase64 } from '../src/base/bytes.js'
import { composeTimer } from '../src/content/compose.js'
import { signNotice } from '../src/protection/notice.js'
import {
  ALL_MAY_EDIT,
  cluster,
  copyableStore,
  fitting,
  gapsOf,
  joined,
  methodOf,
  open,
  pair,
  reaches,
  texts,
  until,
  type Client,
} from './support/clients.js'
import { Network, withServerClock } from './support/network.js'
import { recordsWith, showsTimed } from './support/timeline.js'
import { isListing } from './support/updates.js'

const HOUR = 3600

const learns = (client: Client, chat: Conversation, seconds?: number) =>
  until(client, 'change', () => chat.info.timer === seconds)

test('all members follow the timer, with post() and send(), until one turns it off', async t => {
  const { bob, aliceChat, bobChat } = await pair(t, {}, ALL_MAY_EDIT)
  await Promise.all([aliceChat.post('before'), aliceChat.setTimer(HOUR), aliceChat.post('first')])
  await learns(bob, bobChat, HOUR)
  await bobChat.send('bytes')
  await bobChat.post({ text: 'longer', expiresIn: 2 * HOUR })
  await bobChat.post({ text: 'shorter', expiresIn: 600 })
  await bobChat.setTimer(HOUR)
  await Promise.all([bobChat.setTimer(0), bobChat.post('after')])
  for (const chat of [aliceChat, bobChat]) {
    await showsTimed(chat, 'before', '[3600]', 'first 3600', 'bytes 3600', 'longer 3600', 'shorter 600', '[0]', 'after')
    assert.deepEqual([chat.info.timer, gapsOf(chat)], [undefined, []])
  }
  for (const bad of [-1, NaN, '5', 1e10, undefined])
    await assert.rejects(bobChat.setTimer(bad as number), { code: 'InvalidRequest' })
})

test('only who may edit a protected group sets its timer, which then outlasts that right', async t => {
  const network = new Network()
  const [alice, bob] = await Promise.all([open(t), open(t, { fetch: network.fetch })])
  const aliceChat = await alice.create({ members: [bob.did] })
  const { id } = aliceChat
  const bobChat = await joined(bob, id)
  const refusal = { code: 'NotAuthorized' }
  await Promise.all([assert.rejects(bobChat.setTimer(30), refusal), bobChat.post('lasting')])
  const notice = { convoId: id, kind: 'timer', notice: { $bytes: 'AA' } }
  await assert.rejects(cluster.call(bob.did, 'putNotice', notice), /only an admin can set the timer/)

  await aliceChat.appoint(bob.did)
  await until(bob, 'change', () => maySetTimer(bobChat.info, bob.did))
  await bobChat.setTimer(HOUR)
  network.cut()
  const queued = assert.rejects(bobChat.setTimer(30), refusal)
  await learns(bob, bobChat, 30)
  await aliceChat.dismiss(bob.did)
  network.mend()
  await queued
  await bobChat.post('timed')
  for (const chat of [aliceChat, bobChat]) await showsTimed(chat, 'lasting', '[3600]', 'timed 3600')
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await learns(carol, await joined(carol, id), HOUR)

  const direct = await alice.direct(bob.did)
  await (await joined(bob, direct.id)).setTimer(HOUR)
  await learns(alice, direct, HOUR)
})

test('devices ignore the timer that a changed client sends without the right', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await bob.close()
  const program = await open(t)
  const { did } = program
  await aliceChat.add(did)
  await (await joined(program, id)).post('first')
  const { data } = composeTimer({ did, convoId: id }, { order: Date.now(), seconds: 30 })
  await program.gateway.call('post', id, randomId(), { data, typed: { silent: true } }, false)
  await until(alice, 'change', () => aliceChat.info.messageCount === 2)
  await aliceChat.post('announcement')
  await aliceChat.appoint(did)
  await aliceChat.post('last')
  for (const view of [aliceChat, (await open(t, bob.options)).conversation(id)]) {
    await showsTimed(view, 'first', 'announcement', 'last')
    assert.deepEqual([view.info.timer, gapsOf(view)], [undefined, []])
  }
})

test('a message of send() leaves the devices and the server, and causes no gap', async t => {
  const store = copyableStore()
  const { alice, bob, aliceChat, id } = await pair(t, { store })
  await bob.close()
  await aliceChat.setTimer(1)
  await aliceChat.send('fleeting')
  await showsTimed(aliceChat, '[1]')
  await aliceChat.setTimer(0)
  await aliceChat.post('last')
  await until(alice, 'change', () => aliceChat.info.lastMessage?.text === 'last')
  const back = (await open(t, bob.options)).conversation(id)
  await showsTimed(back, '[1]', '[0]', 'last')
  const { deleted } = await cluster.call<{ deleted?: unknown[] }>(bob.did, 'getMessages', {
    convoId: id,
    deleted: true,
  })
  assert.deepEqual([deleted?.length, recordsWith(store, 'fleeting'), gapsOf(back)], [1, [], []])
})

for (const protection of ['preferred', 'off'] as const) {
  test(`new members and devices follow it while all others are away, with protection ${protection}`, async t => {
    const { alice, bob, aliceChat, bobChat, id } = await pair(
      t,
      { protection },
      protection === 'off' ? undefined : ALL_MAY_EDIT,
    )
    await bobChat.setTimer(HOUR)
    await bob.signOut()
    const first = await open(t, fitting(protection))
    await first.close()
    await aliceChat.add(first.did)
    await alice.signOut()
    await cluster.expire(id, 1000)
    for (const options of [first.options, { did: alice.did, deviceId: 'phone', protection }]) {
      const client = await open(t, options)
      const chat = await joined(client, id)
      await chat.post('hello')
      await showsTimed(chat, '[3600]', 'hello 3600')
      assert.equal(chat.info.timer, HOUR)
    }
  })
}

test('of two settings at once, the same wins everywhere, also for a message from the outbox', async t => {
  const network = new Network()
  // Devices know the time only to within a response's delay, so Alice's setting is dated a minute before Bob's.
  const server = { aheadMs: -60_000 }
  const options = { fetch: withServerClock(server, network.fetch) }
  const { alice, bob, aliceChat: first, bobChat, id } = await pair(t, options, ALL_MAY_EDIT)
  network.cut()
  first.setTimer(2 * HOUR).catch(() => undefined)
  await learns(alice, first, 2 * HOUR)
  first.post('written offline').catch(() => undefined)
  await showsTimed(first, 'written offline')
  await alice.close()
  await bobChat.setTimer(HOUR)
  server.aheadMs = 0
  network.mend()
  const back = await open(t, alice.options)
  for (const [client, chat] of [
    [back, back.conversation(id)],
    [bob, bobChat],
  ] as const) {
    await showsTimed(chat, '[3600]', 'written offline 3600')
    await learns(client, chat, HOUR)
  }
})

test('a device that has missed the end of the timer keeps the later messages', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.setTimer(1)
  await learns(bob, bobChat, 1)
  await bob.close()
  await aliceChat.setTimer(0)
  await cluster.expire(id, 1000)
  await aliceChat.post('lasting')
  await aliceChat.setTimer(HOUR)
  await aliceChat.post('last')
  await showsTimed((await open(t, bob.options)).conversation(id), '[1]', 'lasting', '[3600]', 'last 3600')
})

test('a timer without proof counts on a new device, which never signs it', async t => {
  const { alice, bobChat, id } = await pair(t)
  await bobChat.post('before')
  const engine = await tsMls()
  const setting = { kind: 'timer', order: Date.now(), seconds: HOUR } as const
  const signed = await signNotice(engine, await engine.createSigner(alice.did, 'laptop'), id, setting)
  const timerAt = new Date().toISOString()
  const notices = [{ sender: alice.did, notice: toBase64(signed ?? new Uint8Array()), createdAt: timerAt }]
  const server = { lies: true, called: [] as unknown[] }
  const lying: typeof fetch = async (url, init) => {
    const method = methodOf(url)
    server.called.push(method)
    const response = await fetch(url, init)
    if (!server.lies || (!isListing(method) && method !== 'getNotices')) return response
    const { conversations, ...rest } = (await response.json()) as { conversations?: object[] }
    return Response.json(
      conversations ? { ...rest, conversations: conversations.map(view => ({ ...view, timerAt })) } : { notices },
    )
  }
  const phone = await open(t, { did: alice.did, deviceId: 'phone', fetch: lying })
  await showsTimed(await joined(phone, id), '[3600]')
  await phone.close()
  server.lies = false
  const back = await open(t, phone.options)
  await until(back, 'online', () => back.online)
  for (const text of ['first', 'last']) await back.conversation(id).post(text)
  await texts(bobChat, 'last')
  assert.deepEqual([server.called.includes('putNotice'), bobChat.info.timer], [false, undefined])
})

test('a timer from a device that was stolen since holds for those who were away, as unverified', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.post('before')
  await bob.close()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (await joined(phone, id)).setTimer(HOUR)
  await learns(alice, aliceChat, HOUR)
  await phone.close()
  await alice.removeDevice('phone')
  const back = await open(t, bob.options)
  const chat = back.conversation(id)
  await learns(back, chat, HOUR)
  await chat.post('after')
  const marks = []
  for (const view of [aliceChat, chat]) {
    await showsTimed(view, 'before', '[3600]', 'after 3600')
    const timeline = await view.timeline()
    timeline.close()
    marks.push(timeline.entries.find(entry => entry.kind === 'timer')?.unverified)
  }
  assert.deepEqual(marks, [undefined, true])
})

test('a successor keeps the timer, also for those who join it later', async t => {
  const { bob, aliceChat } = await pair(t, {}, ALL_MAY_EDIT)
  await aliceChat.setTimer(HOUR)
  const successor = await aliceChat.replace()
  await successor.post('first')
  const bobChat = await reaches(bob, successor.id, 'active')
  await showsTimed(bobChat, '[3600]', 'first 3600')
  const carol = await open(t)
  await successor.add(carol.did)
  await learns(carol, await joined(carol, successor.id), HOUR)
  await bobChat.setTimer(0)
  await showsTimed(successor, '[3600]', 'first 3600', '[0]')
})

test('after a restore has undone a replacement, each of the two conversations has its own timer', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, {}, ALL_MAY_EDIT)
  const backup = await cluster.backup()
  const successor = await aliceChat.replace()
  const bobSuccessor = await reaches(bob, successor.id, 'active')
  await reaches(bob, id, 'replaced')
  await bobSuccessor.updateKeys() // A device that has read only its welcome may get a gap instead of the message.
  await cluster.restore(backup)
  for (const client of [alice, bob]) await reaches(client, id, 'active')
  await bobChat.setTimer(HOUR)
  await learns(alice, aliceChat, HOUR)
  await successor.post('lasting')
  for (const chat of [successor, bobSuccessor]) await showsTimed(chat, 'lasting')
})
