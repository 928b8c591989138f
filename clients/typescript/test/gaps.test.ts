// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tsMls, type Engine, type Group } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  gapsOf,
  joined,
  methodOf,
  next,
  open,
  pair,
  reaches,
  storedTexts,
  texts,
  until,
} from './support/clients.js'
import { withoutAddBack } from './support/network.js'
import { LONG, long } from './support/tier.js'
import { isListing } from './support/updates.js'

test('expired messages are reported once, with their place, and the report is stored', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.send('one')
  await bob.close()
  for (const text of ['two', 'three', 'four']) await aliceChat.send(text)
  await cluster.expire(id, 4)
  const back = await open(t, bob.options)
  const expected = { reason: 'expired', fromSeq: 3, toSeq: 4, position: 1 }
  assert.deepEqual((await next(back, 'gap'))[1], expected)
  await assertTexts(back.conversation(id), 'one', 'four')
  await back.close()
  assert.deepEqual((await open(t, bob.options)).conversation(id).info.gaps, [expected])
})

/** Returns an engine whose next message uses up `waste.keys` keys first. */
async function wastefulEngine(waste: { keys: number }): Promise<Engine> {
  const engine = await tsMls()
  const wrap = (group: Group): Group =>
    new Proxy(group, {
      get(_, name: keyof Group) {
        if (name !== 'encrypt') return typeof group[name] === 'function' ? group[name].bind(group) : group[name]
        return async (...args: Parameters<Group['encrypt']>) => {
          let state = group
          for (; waste.keys > 0; waste.keys--) state = (await state.encrypt(new Uint8Array())).group
          return state.encrypt(...args)
        }
      },
    })
  return { ...engine, decode: bytes => wrap(engine.decode(bytes)) }
}

test('a sender whose ratchet is out of reach becomes readable again', long, async t => {
  const waste = { keys: 0 }
  const { bob, aliceChat, bobChat, id } = await pair(t, { engine: await wastefulEngine(waste) })
  // Bob's first rotation would otherwise end the epoch while Alice encrypts.
  for (const chat of [bobChat, aliceChat]) await chat.updateKeys()
  waste.keys = 10_001
  await aliceChat.send('unreadable')
  await until(bob, 'change', () => gapsOf(bobChat).includes('undecryptable'))
  await bobChat.send('rejoined')
  await aliceChat.send('readable')
  await assertTexts(bob.conversation(id), 'rejoined', 'readable')
})

test('a sender stays readable after 10,001 of its messages have expired', long, async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  for (let i = 0; i < 10_001; i++) await aliceChat.send('expires')
  await cluster.expire(id, 20_000)
  await aliceChat.send('kept')
  const bobChat = (await open(t, bob.options)).conversation(id)
  await assertTexts(bobChat, 'kept')
  assert.deepEqual(gapsOf(bobChat), ['expired'])
})

test('a device reads every period of a membership that began and ended while it was offline', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await bob.close()
  const brief = await alice.create({ members: [bob.did] })
  for (const chat of [aliceChat, brief]) {
    for (const period of ['first', 'second']) {
      if (period === 'second') await chat.add(bob.did)
      await chat.send(period)
      await chat.remove(bob.did)
      await chat.send('secret')
    }
  }
  await aliceChat.add(bob.did)
  await aliceChat.send('third')
  const back = await open(t, bob.options)
  await until(back, 'change', () => !back.conversation(id).info.accepted) // accept() takes only what was shown.
  await assertTexts(await joined(back, id), 'first', 'second', 'third')
  const ended = await reaches(back, brief.id, 'removed')
  await ended.accept()
  assert.deepEqual(await storedTexts(ended), ['first', 'second'])
  assert.deepEqual([back.conversations().flatMap(gapsOf), back.errors], [[], []])
})

const noJoin: typeof fetch = (url, init) =>
  methodOf(url) === 'commit' ? Promise.reject(new Error('offline')) : fetch(url, init)

test('a new device reports what was sent between its registration and its joining apart from what is older', async t => {
  const { bob, aliceChat, id } = await pair(t, { fetch: withoutAddBack })
  await aliceChat.send('older')
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: noJoin })
  await phone.close()
  await aliceChat.send('missed')
  const chat = await joined(await open(t, { ...phone.options, fetch }), id)
  assert.deepEqual(
    chat.info.gaps.map(({ reason, fromSeq, toSeq, position }) => [reason, fromSeq, toSeq, position]),
    [
      ['newDevice', 2, 2, 0],
      ['keysLost', 3, 3, 0],
    ],
  )
})

for (const lost of [['older', 'missed'], ['missed']]) {
  test(`a new device shows a gap if ${lost.join(' and ')} messages expire before it joins`, async t => {
    const { alice, bobChat, id } = await pair(t)
    if (lost.includes('older')) await bobChat.send('older')
    const phone = await open(t, { did: alice.did, deviceId: 'phone', fetch: noJoin })
    await reaches(phone, id, 'joining')
    await phone.close()
    await bobChat.send('missed')
    await cluster.expire(id, 100)
    await bobChat.updateKeys()
    assert.deepEqual(gapsOf(await joined(await open(t, { ...phone.options, fetch }), id)), ['expired'])
  })
}

test('a new device shows a gap for a message behind many commits, also if it joins before it gets the list', async t => {
  const { alice, bobChat, id } = await pair(t)
  await bobChat.send('older')
  for (let i = 0; i < 10; i++) await bobChat.updateKeys()
  const phone = await open(t, { did: alice.did, deviceId: 'phone', fetch: noJoin })
  await until(phone, 'change', () => phone.conversations()[0]?.info.accepted)
  await phone.close()
  const noList: typeof fetch = (url, init) =>
    isListing(methodOf(url)) ? Promise.reject(new Error('offline')) : fetch(url, init)
  const chat = (await open(t, { ...phone.options, fetch: noList })).conversation(id)
  await chat.send('joined')
  assert.deepEqual(gapsOf(chat), ['newDevice'])
})

test('a message whose response was lost is not sent again after it has expired', async t => {
  let reachable = true
  const loseResponse: typeof fetch = async (url, init) => {
    if (!reachable) throw new Error('offline')
    const response = await fetch(url, init)
    if (methodOf(url) !== 'sendMessage') return response
    reachable = false
    throw new Error('connection reset')
  }
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: loseResponse })
  aliceChat.send('once', { id: 'once' }).catch(() => {})
  await assertTexts(bobChat, 'once')
  await alice.close()
  await cluster.expire(id, 100)
  await bobChat.updateKeys()
  const chat = (await open(t, { ...alice.options, fetch })).conversation(id)
  await assert.rejects(chat.send('once', { id: 'once' }), { code: 'OutcomeUnknown' })
  await chat.send('end')
  await assertTexts(bob.conversation(id), 'once', 'end')
})

test('a device that stops after each step does not take the time between two periods for a restore', long, async t => {
  const { bob, aliceChat, id } = await pair(t)
  await bob.close()
  await aliceChat.remove(bob.did)
  await aliceChat.send('secret')
  await aliceChat.add(bob.did)
  const store = await copyableStore().open()
  for (let active = false; !active;) {
    let steps = 1
    const set: typeof store.set = (key, value) =>
      key === `conversation/${id}` && steps-- <= 0 ? Promise.reject(new Error('full')) : store.set(key, value)
    // Connecting counts as an interruption, after which the device would start at its anchor again.
    const online = new Deferred<unknown>()
    let commits = 0
    const afterConnecting: typeof fetch = async (url, init) => {
      if (methodOf(url) !== 'commit' || commits++ > 0) return fetch(url, init)
      await online.promise
      throw new Error('try again')
    }
    const options = { did: bob.did, deviceId: 'phone', fetch: afterConnecting }
    const phone = await open(t, { ...options, store: { open: async () => ({ ...store, set }) } })
    phone.on('online', online.resolve)
    active = await Promise.race([next(phone, 'close').then(() => false), reaches(phone, id, 'active').then(() => true)])
    assert.deepEqual(phone.conversations().flatMap(gapsOf), [])
    await phone.close()
  }
})

test('a device whose store was full reads an invitation that another device accepted before the removal', async t => {
  for (const writes of LONG ? [0, 1, 2, 3, 4, 5, 6, 7] : [2]) {
    const store = copyableStore()
    const opened = await store.open()
    const set = opened.set
    let left = Infinity
    opened.set = (key, value) => (left-- > 0 ? set(key, value) : Promise.reject(new Error('the disk is full')))
    const [alice, laptop] = await Promise.all([open(t), open(t)])
    const phone = await open(t, { did: laptop.did, deviceId: 'phone', store })
    left = writes
    const chat = await alice.create({ members: [laptop.did] })
    await chat.send('first')
    await (await joined(laptop, chat.id)).send('second')
    await phone.close()
    await chat.remove(laptop.did)
    await chat.send('secret')
    left = Infinity
    const back = await reaches(await open(t, phone.options), chat.id, 'removed')
    await back.accept() // The bookmark has ended with the membership.
    assert.deepEqual([writes, await texts(back)], [writes, ['first', 'second']])
  }
})
