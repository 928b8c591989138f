// tier: more
// What one getUpdates brings a device that opens.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Options } from '@catbird/client'
import { isQuery, type Method } from '../src/api/http.js'
import { VERBS } from '../src/api/methods.gen.js'
import { Deferred } from '../src/base/async.js'
import {
  ALL_MAY_EDIT,
  assertTexts,
  cluster,
  methodOf,
  open,
  pair,
  reaches,
  shiftClock,
  texts,
  until,
  type Client,
} from './support/clients.js'
import { long } from './support/tier.js'
import { editing } from './support/updates.js'

/** Opens a device again. `listed` has the ids that getUpdates has returned. */
async function reopen(t: TestContext, { options }: Client, inner = fetch, more: Partial<Options> = {}) {
  const [calls, listed] = [[] as (string | undefined)[], [] as string[]]
  const note = (page: { conversations: { id: string }[] }) => listed.push(...page.conversations.map(({ id }) => id))
  const counting: typeof fetch = (url, init) => (calls.push(methodOf(url)), inner(url, init))
  const me = await open(t, { ...options, ...more, fetch: editing({ getUpdates: note }, counting) })
  await me.catchUp()
  return { me, calls, listed }
}

/** Alice's device is closed, and has the state of a device that is used every day. */
async function away(t: TestContext) {
  const world = await pair(t, { staySignedIn: true }, ALL_MAY_EDIT)
  await world.bobChat.updateKeys()
  await world.bobChat.post('first')
  await texts(world.aliceChat, 'first')
  await world.aliceChat.markRead()
  await world.alice.close()
  await (await reopen(t, world.alice)).me.close()
  return world
}

test('updates: one request brings what a device has missed, and nothing else', async t => {
  const { alice, bobChat, id } = await away(t)
  const visit = async () => {
    const { me, calls, listed } = await reopen(t, alice)
    return { me, chat: me.conversation(id), seen: { calls: calls.filter(call => call !== 'putBookmark'), listed } }
  }
  const quiet = await visit()
  assert.deepEqual(quiet.seen, { calls: ['getUpdates'], listed: [] })
  await quiet.me.close()

  await bobChat.post('second')
  await bobChat.updateKeys()
  const seq = (await bobChat.entry(await bobChat.post('third')))?.seq
  const news = await visit()
  await until(news.me, 'change', () => news.chat.info.unread === 2)
  await assertTexts(news.chat, 'first', 'second', 'third')
  assert.deepEqual(news.seen, { calls: ['getUpdates'], listed: [id] })
  await news.me.close()

  // Another device of the account changes one thing at a time, and none of them is in the log.
  for (const [method, input, holds] of [
    ['updateRead', { seq }, ({ unread }) => unread === 0],
    ['muteConvo', {}, ({ muted }) => muted],
    ['unmuteConvo', {}, ({ muted }) => !muted],
    ['archiveConvo', {}, ({ archivedAt }) => archivedAt],
    ['leaveConvo', {}, ({ status }) => status === 'removed'],
  ] satisfies [string, object, (info: typeof bobChat.info) => unknown][]) {
    await cluster.call(alice.did, method, { convoId: id, ...input })
    const { me, chat } = await visit()
    await until(me, 'change', () => Boolean(holds(chat.info)))
    await me.close()
  }
})

test('updates: an open invitation costs no request, until its inviter is in a shared group', async t => {
  const { alice, bobChat, id } = await away(t)
  const stranger = await open(t)
  const party = await stranger.create({ name: 'Party', members: [alice.did] })
  const visit = () => reopen(t, alice, fetch, { acceptSubgroups: true })
  const first = await visit()
  await reaches(first.me, party.id, 'active')
  await first.me.close()
  const { me, calls } = await visit()
  assert.deepEqual([calls, me.conversation(party.id).info.accepted], [['getUpdates'], false])

  await bobChat.add(stranger.did)
  await until(me, 'change', () => me.conversation(id).info.members.includes(stranger.did))
  await me.catchUp()
  await me.close()
  assert.equal((await visit()).me.conversation(party.id).info.acceptedFrom, stranger.did)
})

test('updates: a message that arrives during the request is not lost', async t => {
  const { alice, bobChat, id } = await away(t)
  await bobChat.post('second')
  const [answered, sent] = [new Deferred(), new Deferred()]
  const late: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) === 'getUpdates') answered.resolve()
    if (methodOf(url) === 'getUpdates') await sent.promise
    return response
  }
  const me = await open(t, { ...alice.options, fetch: late })
  await answered.promise
  await bobChat.post('third')
  sent.resolve()
  await assertTexts(me.conversation(id), 'first', 'second', 'third')
})

test('updates: a device repeats a refused request', async t => {
  const { alice, bobChat, id } = await away(t)
  let refusals = 1
  const refusing: typeof fetch = async (url, init) =>
    methodOf(url) === 'getUpdates' && refusals-- > 0
      ? Response.json({ error: 'Overloaded' }, { status: 503 })
      : fetch(url, init)
  await bobChat.post('second')
  const busy = await reopen(t, alice, refusing)
  await assertTexts(busy.me.conversation(id), 'first', 'second')
  assert.equal(busy.calls.includes('getMessages'), false)
})

test('updates: a full page and a large message are continued', long, async t => {
  const { alice, bob, bobChat, id } = await away(t)
  const { me } = await reopen(t, alice)
  const other = await me.create({ members: [bob.did] })
  await reaches(bob, other.id, 'active')
  await me.close()
  // Each conversation has more than a page takes, so the second one is on the next page.
  const medium = Array.from({ length: 72 }, (_, i) => `${String(i)} ${'x'.repeat(15_000)}`)
  const large = 'y'.repeat(20_000)
  await Promise.all(
    [bobChat, bob.conversation(other.id)].map(async chat => {
      for (const text of [...medium, large, 'last']) await chat.send(text)
    }),
  )
  const back = await reopen(t, alice)
  await assertTexts(back.me.conversation(id), 'first', ...medium, large, 'last')
  await assertTexts(back.me.conversation(other.id), ...medium, large, 'last')
  assert(back.calls.filter(call => call === 'getUpdates').length >= 2)
})

test('updates: a kept session is replaced when it is old or refused, and ends with its device', async t => {
  const { alice } = await away(t)
  const sessions = async (more?: Partial<Options>) => {
    const { me, calls } = await reopen(t, alice, fetch, more)
    await until(me, 'online', () => me.online)
    await me.close()
    return calls.filter(call => call === 'createSession').length
  }
  assert.equal(await sessions(), 0)
  assert.equal(await sessions({ service: `${cluster.url}/` }), 1, 'a token is only for the address that has issued it')
  assert.deepEqual([await sessions(), await sessions()], [1, 0])
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await phone.removeDevice('never-registered') // It ends all sessions of the account.
  assert.deepEqual([await sessions(), await sessions()], [1, 0])
  await t.test('after an hour', async t => {
    shiftClock(t, 3_600_000)
    assert((await sessions()) > 0)
  })
  await sessions()
  await phone.removeDevice(alice.deviceId)
  const removed = await open(t, alice.options)
  await until(removed, 'deviceRemoved', () => removed.deviceRemoved)
})

test('updates: getUpdates is the only procedure with the name of a query', () => {
  for (const [method, verb] of Object.entries(VERBS)) assert.equal(isQuery(method as Method), verb === 'GET', method)
})
