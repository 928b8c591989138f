import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { Api } from '../src/api/api.js'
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
      if (!hanging || methodOf(url) !== 'getDevices') return fetch(url, init)
      hanging.resolve()
      hanging = undefined
      return new Promise(() => {})
    },
  })
  await until(alice, 'online', () => alice.online)
  silence()
  await bobChat.send('Are you there?')

  const before = subscriptions.length
  const { promise } = (hanging = new Deferred())
  const start = performance.now()
  alice.reconnect()
  await promise
  assert.equal(alice.online, false)
  alice.reconnect()
  alice.reconnect()
  await until(alice, 'online', () => alice.online)
  assert.ok(performance.now() - start < 40_000, 'the client has waited for a timeout')
  await assertTexts(aliceChat, 'Are you there?')
  assert.equal(subscriptions.length, before + 1)
  assert.deepEqual(alice.errors, [])

  await alice.close()
  alice.reconnect()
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
  await within(20_000, sending) // The request alone gives up after a minute.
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
