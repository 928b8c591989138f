// tier: more
// Temporary failures are never final, and every wait ends.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import type { Identity } from '@catbird/client'
import { REFUSALS } from '../src/api/http.js'
import {
  assertTexts,
  cluster,
  deactivated,
  gapsOf,
  fitting,
  identity,
  joined,
  methodOf,
  newDid,
  next,
  open,
  pair,
  reaches,
  shiftClock,
  texts,
  unreachable,
  until,
} from './support/clients.js'
import { assertLeaves } from './support/mls.js'
import { long } from './support/tier.js'

const never = () => new Promise<never>(() => {})

test('the client knows every refusal of the API', () => {
  const documented = [...readFileSync('../../docs/api.md', 'utf8').matchAll(/^\| (4\d\d) `(\w+)` \|/gm)]
    .filter(([, status, name]) => status !== '401' && name !== 'RateLimitExceeded')
    .map(([, status, name]) => `${status} ${name}`)
  const known = Object.entries(REFUSALS).flatMap(([status, names = []]) => names.map(name => `${status} ${name}`))
  assert.deepEqual(known.sort(), documented.sort())
})

test('no response of a proxy rejects or swallows a message', async t => {
  const responses = [
    new Response('<html>Not Found</html>', { status: 404 }),
    Response.json({ error: 'Forbidden', message: 'blocked' }, { status: 403 }),
    new Response('<html>Too large</html>', { status: 413 }),
    new Response('<html>Sign in to the hotel</html>'),
    Response.json({ status: 'maintenance' }),
  ]
  let fail = false
  const proxy: typeof fetch = async (url, init) =>
    (methodOf(url) === 'sendMessage' && (fail = !fail) && responses.shift()) || fetch(url, init)
  const { aliceChat, bobChat } = await pair(t, { fetch: proxy })
  const all = responses.map((_, i) => `${i}`)
  await Promise.all(all.map(text => aliceChat.send(text)))
  await assertTexts(bobChat, ...all)
  assert.deepEqual(responses, [])
})

test('a call that reaches a node without its method is repeated', async t => {
  const missing = new Set(['getBlocks', 'putNotice', 'deleteMessages'])
  const rollout: typeof fetch = async (url, init) =>
    missing.delete(methodOf(url) ?? '') ? Response.json({ error: 'MethodNotFound' }, { status: 404 }) : fetch(url, init)
  const { alice, aliceChat, id } = await pair(t, { fetch: rollout })
  await aliceChat.delete(await aliceChat.post('gone'))
  assert.deepEqual([await alice.blocks(), [...missing]], [[], []])
  const log = await cluster.call<{ messages: { seq: number }[] }>(alice.did, 'getMessages', {
    convoId: id,
    sinceSeq: 0,
  })
  assert.deepEqual(
    log.messages.map(({ seq }) => seq),
    [1, 3],
  )
})

test("a message that exceeds a proxy's limit is rejected in the end, and does not block the others", async t => {
  let refusals = 0
  const proxy: typeof fetch = async (url, init) => {
    if (String(init?.body).length < 50_000) return fetch(url, init)
    if (++refusals === 2) shiftClock(t, 31_000)
    return new Response('<html>Too large</html>', { status: 413 })
  }
  const { aliceChat, bobChat } = await pair(t, { fetch: proxy })
  const [large, small] = [aliceChat.send('x'.repeat(50_000)), aliceChat.send('small')]
  await assert.rejects(large, { code: 'MessageTooLarge' })
  await small
  await assertTexts(bobChat, 'small')
})

/** Returns a conversation in which Alice has written, and which Bob has not read yet. */
async function unread(t: TestContext, bobIdentity: Identity = identity, protection?: 'off') {
  const [alice, bob, carol] = await Promise.all([
    open(t, { protection }),
    open(t, { ...fitting(protection), identity: bobIdentity }),
    open(t, fitting(protection)),
  ])
  await bob.close()
  const aliceChat = await alice.create({ members: [bob.did, carol.did] })
  const carolChat = await joined(carol, aliceChat.id)
  await aliceChat.send('alice 1')
  await aliceChat.send('alice 2')
  await carolChat.send('carol')
  return { alice, bob, carol, aliceChat, id: aliceChat.id }
}

test('the messages of a deactivated account are held, across a restart, and block nobody else', async t => {
  const { alice, bob, id } = await unread(t)
  deactivated.add(alice.did)
  const first = await open(t, bob.options)
  await assertTexts(await joined(first, id), 'carol')
  assert.equal(first.conversation(id).info.held, 2)
  await first.close()
  const second = await open(t, bob.options)
  await next(second, 'error')
  deactivated.delete(alice.did)
  await assertTexts(second.conversation(id), 'carol', 'alice 1', 'alice 2')
  assert.deepEqual([second.conversation(id).info.held, gapsOf(second.conversation(id))], [0, []])
})

test('messages() of a removed account ends only after the held messages', async t => {
  const { alice, bob, aliceChat, id } = await unread(t)
  await aliceChat.remove(bob.did)
  deactivated.add(alice.did)
  const chat = await reaches(await open(t, bob.options), id, 'removed')
  assert.deepEqual(await texts(chat), [])
  await chat.accept()
  const all = texts(chat)
  deactivated.delete(alice.did)
  assert.deepEqual(await all, ['carol', 'alice 1', 'alice 2'])
})

test('a PDS that never responds blocks nobody else, and its messages are given up after 30 days', long, async t => {
  let silent = ''
  const { alice, bob, id } = await unread(t, {
    ...identity,
    verify: (device, store) => (device.did === silent ? never() : identity.verify(device, store)),
  })
  silent = alice.did
  const back = await open(t, bob.options)
  await assertTexts(await joined(back, id), 'carol')
  await back.close()
  silent = ''
  unreachable.add(alice.did)
  shiftClock(t, 31 * 86_400_000)
  const later = await open(t, bob.options)
  await until(later, 'change', () => later.conversation(id).info.held === 0)
  assert.deepEqual(later.conversation(id).info.gaps, [{ reason: 'unverified', fromSeq: 2, toSeq: 3, position: 1 }])
})

test(
  'a message of a plain conversation waits five minutes for a device that cannot be verified, which then learns of it',
  long,
  async t => {
    const { alice, bob, carol, aliceChat, id } = await unread(t, identity, 'off')
    await alice.close()
    deactivated.add(alice.did)
    const back = await open(t, bob.options)
    const sent = (await joined(back, id)).send('bob')
    for (let i = 0; i < 3; i++) await next(back, 'error')
    await assertLeaves(id, alice, bob, carol)
    shiftClock(t, 301_000)
    await sent
    await assertLeaves(id, bob, carol)
    deactivated.delete(alice.did)
    const again = await open(t, alice.options)
    await until(again, 'change', () => gapsOf(again.conversation(aliceChat.id)).includes('keysLost'))
  },
)

test('the messages of a rejected device are reported as missing', async t => {
  const { alice, bob, id } = await unread(t)
  await alice.close()
  await identity.unpublish?.(alice)
  const back = await open(t, bob.options)
  const chat = await joined(back, id)
  // The rejected device has signed the welcome, so nothing proves that Carol is a member.
  await until(back, 'change', () => chat.info.held === 1 && chat.info.unconfirmed)
  await chat.approve()
  await assertTexts(chat, 'carol')
  assert.deepEqual(chat.info.gaps, [{ reason: 'untrusted', fromSeq: 2, toSeq: 3, position: 0 }])
})

test('a signed-out user is told apart from a network fault, and the queue continues after signing in', async t => {
  const { alice, bobChat, id } = await pair(t)
  await alice.close()
  let failure: Error | undefined = new TypeError('fetch failed')
  const token = (lxm: string) => (failure ? Promise.reject(failure) : alice.options.token(lxm))
  const back = await open(t, { ...alice.options, token })
  const sent = back.conversation(id).send('queued')
  assert.deepEqual([(await next(back, 'error'))[0].code, back.signedOut], ['TokenUnavailable', false])
  failure = Object.assign(new Error('Token has expired'), { status: 400, error: 'ExpiredToken' })
  await until(back, 'error', () => back.signedOut && back.errors.includes('SignedOut'))
  await assert.rejects(open(t, { did: newDid(), token }), { code: 'SignedOut' })
  failure = undefined
  await sent
  assert.equal(back.signedOut, false)
  await assertTexts(bobChat, 'queued')
})

test(
  'a token() or fetch() that never returns causes an error, and is called again',
  { ...long, concurrency: true },
  async t => {
    const hanging = (name: 'token' | 'fetch') => async (t: TestContext) => {
      const alice = await open(t)
      await alice.close()
      const working = { token: alice.options.token, fetch }[name] as (...args: unknown[]) => unknown
      let calls = 0
      const back = await open(t, {
        ...alice.options,
        [name]: (...args: unknown[]) => (calls++ === 0 ? never() : working(...args)),
      })
      if (name === 'token') assert.equal((await next(back, 'error'))[0].code, 'TokenUnavailable')
      assert.deepEqual(await next(back, 'online'), [true])
    }
    await Promise.all([
      t.test('token', { timeout: 120_000 }, hanging('token')),
      t.test('fetch', { timeout: 120_000 }, hanging('fetch')),
    ])
  },
)

test('online stays true on an idle connection, and ends when the connection goes silent', long, async t => {
  const sockets: Socket[] = []
  const proxy = createServer(client => {
    const server = connect(Number(new URL(cluster.url).port), '127.0.0.1')
    for (const socket of [client, server]) sockets.push(socket.on('error', () => {}))
    client.pipe(server).pipe(client)
  }).listen(0, '127.0.0.1')
  t.after(() => [proxy.close(), ...sockets.map(socket => socket.destroy())])
  await once(proxy, 'listening')
  const alice = await open(t, { service: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` })
  await until(alice, 'online', () => alice.online)
  const dropped = next(alice, 'online')
  // Three heartbeats take longer than the silence that the client tolerates.
  await new Promise(resolve => {
    let heartbeats = 0
    for (const socket of sockets)
      socket.on('data', data => data.includes('#heartbeat') && ++heartbeats === 3 && resolve(0))
  })
  assert(alice.online)
  const silentSince = performance.now()
  for (const socket of sockets) socket.unpipe()
  assert.deepEqual(await dropped, [false])
  assert(performance.now() - silentSince < 15_000)
})
