// tier: more
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { WebSocketServer } from 'ws'
import type { WorkerContext } from '../src/account/context.js'
import { Subscription } from '../src/account/subscription.js'
import { Api } from '../src/api/api.js'
import { Http } from '../src/api/http.js'
import { RESPONSE_TIMEOUT_MS } from '../src/api/probe.js'
import { Deferred, Lifetime, within } from '../src/base/async.js'
import { CatbirdError } from '../src/base/errors.js'
import { Records, STORE_TIMEOUT_MS, type OpenStore } from '../src/store/store.js'
import { startBlackHole } from './support/blackhole.js'
import { assertTexts, cluster, methodOf, pair, until } from './support/clients.js'

/** Starts a proxy whose WebSockets can go silent without closing, like those of a phone that has slept. */
async function startProxy(t: TestContext) {
  const sockets: Socket[] = []
  const subscriptions: Socket[] = []
  const server = createServer(client => {
    const { hostname, port } = new URL(cluster.url)
    const upstream = connect(Number(port), hostname)
    sockets.push(client, upstream)
    for (const socket of [client, upstream]) socket.on('error', () => [client, upstream].map(s => s.destroy()))
    client.on('data', data => data.includes('subscribeEvents') && subscriptions.push(upstream))
    client.pipe(upstream).pipe(client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  const silence = () => subscriptions.forEach(socket => socket.unpipe())
  return { service: `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`, subscriptions, silence }
}

test('reconnect() replaces a silent connection, and does not wait for a request that hangs', async t => {
  const { service, subscriptions, silence } = await startProxy(t)
  let hanging: Deferred | undefined
  const { alice, aliceChat, bobChat } = await pair(t, {
    service,
    fetch(url, init) {
      if (!hanging || methodOf(url) !== 'getUpdates') return fetch(url, init)
      hanging.resolve()
      hanging = undefined
      return new Promise(() => {})
    },
  })
  await alice.loadInbox()
  silence()
  await bobChat.send('Are you there?')

  const before = subscriptions.length
  const { promise } = (hanging = new Deferred())
  const start = performance.now()
  alice.reconnect()
  await promise
  alice.reconnect()
  alice.reconnect()
  await assertTexts(aliceChat, 'Are you there?')
  assert.ok(performance.now() - start < RESPONSE_TIMEOUT_MS, 'the client has waited for a timeout')
  await until(alice, 'online', () => alice.online)
  assert.equal(subscriptions.length, before + 2)
  assert.deepEqual(alice.errors, [])

  await alice.close()
  alice.reconnect()
})

test('the client leaves the connections to a lost machine within 15 seconds', async t => {
  const hole = await startBlackHole(cluster.url)
  t.after(hole.close)
  const { alice, aliceChat, bobChat } = await pair(t, { service: hole.url })
  await until(alice, 'online', () => alice.online)
  await Promise.all(Array.from({ length: 4 }, () => alice.listDevices()))
  hole.swallow()
  await within(15_000, Promise.all([until(alice, 'online', () => !alice.online), alice.listDevices()]))
  await bobChat.send('Still there?')
  await assertTexts(aliceChat, 'Still there?')
})

test('reconnect() gets past dead HTTP connections, both idle ones and one with a request', async t => {
  const hole = await startBlackHole(cluster.url)
  t.after(hole.close)
  const sent = new Deferred()
  let isDead = false
  const { alice, aliceChat, bobChat } = await pair(t, {
    service: hole.url,
    fetch(url, init) {
      if (isDead && methodOf(url) === 'sendMessage') sent.resolve()
      return fetch(url, init)
    },
  })
  await until(alice, 'online', () => alice.online)
  await aliceChat.send('Before')
  await Promise.all(Array.from({ length: 4 }, () => alice.listDevices()))
  hole.swallow()
  isDead = true
  await bobChat.send('While you were away')
  const sending = aliceChat.send('Back again')
  await sent.promise

  alice.reconnect()
  await within(RESPONSE_TIMEOUT_MS - 1000, sending) // before the request gives up by itself
  for (const chat of [aliceChat, bobChat]) await assertTexts(chat, 'Before', 'While you were away', 'Back again')
})

test('reconnect() ends the pause before a retry', async t => {
  const lifetime = new Lifetime()
  const token = () => Promise.resolve('')
  const fetch = () => Promise.resolve(new Response())
  const api = new Api({ service: cluster.url, did: 'did:example:alice', token, fetch }, lifetime)
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const pause = api.pause(new CatbirdError('NetworkError', 'offline', { temporary: true }), 8)
  api.reconnect()
  assert.equal(await Promise.race([pause.then(() => 'ended'), setImmediate('waiting')]), 'ended')
})

/** Returns the pauses of a client whose server sends these events, and then closes the connection. */
async function pausesAfter(t: TestContext, ...events: object[]): Promise<number[]> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 })
  t.after(() => server.close())
  server.on('connection', socket => {
    for (const payload of events) socket.send(JSON.stringify({ payload }))
    socket.close()
  })
  await once(server, 'listening')
  const service = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`
  const lifetime = new Lifetime()
  const api = new Api({ service, did: 'did:example:alice', token: () => Promise.resolve('') }, lifetime)
  t.mock.method(api.session, 'accessToken', () => Promise.resolve('token'))
  const pauses: number[] = []
  t.mock.method(lifetime, 'sleep', (ms: number) => {
    if (pauses.push(ms) === 40) lifetime.end(new Error('enough'))
    return Promise.resolve()
  })
  const registration = { check: () => Promise.resolve() }
  const context = { api, lifetime, registration, directory: { refreshOwn: { wake() {} } }, report: assert.ifError }
  await new Subscription(context as unknown as WorkerContext).run(() => {})
  return pauses
}

test('the clients of a failed node return over the time that it has announced', async t => {
  const ready = { $type: '#ready', spreadMs: 10_000 }
  const spread = await pausesAfter(t, ready)
  assert.ok(Math.min(...spread) < 4000 && Math.max(...spread) > 6400 && Math.max(...spread) <= 10_400, String(spread))
  assert.ok(Math.max(...(await pausesAfter(t, { ...ready, spreadMs: 1e12 }))) <= 30_400)
  assert.ok(Math.max(...(await pausesAfter(t, { $type: '#ready' }))) <= 400)
  assert.ok(Math.max(...(await pausesAfter(t, ready, { $type: '#reconnect', afterMs: 0 }))) <= 400)
})

test('a write survives a suspension that is longer than the time limit of the store', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const written = new Deferred()
  const records = new Records({ set: () => written.promise } as unknown as OpenStore, new Lifetime())
  const writing = records.set('key', 1)
  await setImmediate()
  t.mock.timers.tick(10 * STORE_TIMEOUT_MS) // Overdue timers run before the store can report its result.
  await setImmediate()
  written.resolve()
  await assert.doesNotReject(writing)
})

test('a request gets more time once its method has been slow for a minute', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  let now = 0
  t.mock.method(performance, 'now', () => now)
  let responseMs = 20_000
  const fetch = () =>
    new Promise<Response>(resolve => setTimeout(() => resolve(Response.json({ blocks: [] })), responseMs))
  const http = new Http({ service: 'http://127.0.0.1:1', fetch }, new Lifetime())
  async function succeeds(): Promise<boolean> {
    const outcome = http.request('getBlocks', {}, '').then(Boolean, () => false)
    for (; ; now += 1000, t.mock.timers.tick(1000)) {
      // No I/O may run meanwhile: a closing socket could not clear its real timer.
      const result = await Promise.race([outcome, new Promise<void>(resolve => process.nextTick(resolve))])
      if (result !== undefined) return result
    }
  }
  while (!(await succeeds())) assert.ok(now < 90_000, 'the request never gets enough time')
  assert.ok(now > 60_000)
  assert.equal(await succeeds(), true)
  responseMs = 1000
  assert.equal(await succeeds(), true)
  responseMs = 20_000
  assert.equal(await succeeds(), false)
})
