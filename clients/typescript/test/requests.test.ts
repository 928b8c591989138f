// tier: more
// How many requests a start and a notification take.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test, type TestContext } from 'node:test'
import { memoryStore, type Options } from '@catbird/client'
import { findOutdated, readPush, type Push } from '@catbird/client/push'
import {
  cluster,
  copyableStore,
  identity,
  joined,
  methodOf,
  open,
  shiftClock,
  texts,
  until,
} from './support/clients.js'
import { eventually, startPushService } from './support/pushservice.js'

/** Returns a fetch that records its methods, and a function that takes them. */
function record() {
  const calls: string[] = []
  const recording: typeof fetch = async (url, init) => {
    calls.push(methodOf(url) ?? '')
    return fetch(url, init)
  }
  return { fetch: recording, calls, take: () => calls.splice(0).sort() }
}

/** Bob's app is closed, and has seen a message from Alice. */
async function away(t: TestContext) {
  const pushStore = copyableStore()
  const own = { staySignedIn: true, storeKey: randomBytes(32) }
  const [alice, bob] = await Promise.all([open(t), open(t, own)])
  const chat = await alice.create({ name: 'Climbing', members: [bob.did] })
  const bobChat = await joined(bob, chat.id)
  await chat.post('first')
  await texts(bobChat, 'first')
  await bob.close()
  const seq = (await chat.entry(await chat.post('news')))?.seq ?? 0
  const push: Push = { kind: 'message', did: bob.did, convoId: chat.id, seq, unread: 1 }
  const wire = record()
  const counted: Options['identity'] = {
    verify: (...args) => (wire.calls.push('verify'), identity.verify(...args)),
    handleOf: () => (wire.calls.push('handleOf'), Promise.resolve('alice.example.com')),
  }
  const options: Options = { ...bob.options, pushStore, identity: counted, fetch: wire.fetch }
  const read = async (changes?: Partial<Options>) => {
    const content = await readPush({ ...options, ...changes }, push)
    assert.deepEqual([content?.text, content?.handle], ['news', 'alice.example.com'])
    return wire.take()
  }
  return { bob, options, push, pushStore, read, wire }
}

test('requests: pushes share a session, until the tenth or for an hour', async t => {
  const { options, push, pushStore, read, wire } = await away(t)
  const left = { convoId: 'abcd', seq: 1 }
  const [, outdated] = await Promise.all([readPush(options, push), findOutdated(options, [push, left])])
  assert.deepEqual(outdated, [left])
  assert.deepEqual(wire.take(), ['createSession', 'getMessages', 'getOutdated', 'handleOf'])
  for (let n = 2; n <= 10; n++) assert.deepEqual(await read(), ['getMessages'])
  assert.deepEqual(await read(), ['createSession', 'getMessages'])
  assert.doesNotMatch(Buffer.concat([...pushStore.values.values()]).toString('latin1'), /accessToken|alice/)
  shiftClock(t, 3_600_000)
  assert((await read()).includes('createSession'))
})

test('requests: a kept session is renewed when it is refused, and ends with its device', async t => {
  const { bob, options, push, read } = await away(t)
  await read()
  const laptop = await open(t, { did: bob.did, deviceId: 'other' })
  await laptop.removeDevice('never-registered') // It ends all sessions of the account.
  assert.deepEqual(await read(), ['createSession', 'getMessages', 'getMessages'])
  assert.deepEqual(await read(), ['getMessages'])
  await laptop.removeDevice(bob.deviceId)
  await assert.rejects(readPush(options, push), { code: 'DeviceRemoved' })
})

test('requests: a pushStore that fails costs only requests, and signing out erases it', async t => {
  const { bob, pushStore: damaged, read } = await away(t)
  const broken = { open: () => Promise.reject(new Error('the disk is full')) }
  assert.deepEqual(await read({ pushStore: broken }), ['createSession', 'deleteSession', 'getMessages', 'handleOf'])
  damaged.values.set('session', randomBytes(50))
  assert.deepEqual(await read(), ['createSession', 'getMessages', 'handleOf'])
  await assert.rejects(read({ pushStore: bob.options.store }), { code: 'InvalidRequest' })

  const pushStore = memoryStore()
  const session = async () => (await pushStore.openReadOnly?.())?.get('session')
  await read({ pushStore })
  assert(await session())
  await (await open(t, { ...bob.options, pushStore })).signOut()
  assert.equal(await session(), undefined)
})

test('requests: one request answers the lists of a start until something changes', async t => {
  const service = await startPushService()
  t.after(service.close)
  const { subscription } = service.subscribe()
  const first = await open(t, { staySignedIn: true, renewPush: () => Promise.resolve(subscription) })
  await first.subscribePush(subscription, { serverKey: await first.pushKey() })
  await first.block('did:example:carol')
  await first.close()
  await open(t, { did: first.did, deviceId: 'second' })
  const start = async () => {
    const wire = record()
    const me = await open(t, { ...first.options, fetch: wire.fetch })
    assert.equal((await me.listDevices()).length, 2)
    await until(me, 'online', () => me.online)
    assert.deepEqual([await me.blocks(), await me.joinRequests()], [['did:example:carol'], []])
    return { me, wire }
  }

  await (await start()).me.close() // It stores a session.
  const usual = await start()
  assert.equal(await usual.me.testPush(), 'sent')
  assert.deepEqual(usual.wire.take(), ['getUpdates', 'testPush'])
  await usual.me.close()

  await cluster.call(first.did, 'deletePushSubscription', { deviceId: first.deviceId })
  const lost = await start()
  await eventually(() => Promise.resolve(lost.wire.calls.includes('putPushSubscription') || assert.fail('not yet')))
  assert.deepEqual(await lost.me.unblock('did:example:carol').then(() => lost.me.blocks()), [])
  await lost.me.block('did:example:carol')
  await lost.me.close()

  const { me } = await start()
  const announced: string[] = []
  me.on('device', ({ deviceId }) => announced.push(deviceId))
  await open(t, { did: first.did, deviceId: 'third' })
  await until(me, 'device', () => announced.includes('third'))
})
