import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { Deferred } from '../src/base/async.js'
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
