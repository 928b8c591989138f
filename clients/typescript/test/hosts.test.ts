// tier: more
// Lookups at hosts with rate limits. test/pds/meeting.test.ts has the real PDS.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { repositoryIdentity } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { toBase64 } from '../src/base/bytes.js'
import { identity, joined, methodOf, newDid, open, shiftClock } from './support/clients.js'
import { NOT_ATTESTING } from './support/mls.js'

const [DIRECTORY, RESOLVER, PDS] = ['https://plc.directory', 'https://resolver.example', 'https://pds.example']
const KEY = new Uint8Array(32)
const STORE = { get: () => Promise.resolve(undefined), set: () => Promise.resolve() }

/** A directory, a resolver and a PDS, at which everybody is bob.test. */
class Internet {
  readonly requests: URL[] = []
  pds = PDS
  /** Replaces a response. */
  intercept?: (url: URL) => Response | undefined | Promise<Response | undefined>
  headers: Record<string, string> = {}

  readonly identity = repositoryIdentity({
    putRecord: () => Promise.resolve(),
    handleResolver: RESOLVER,
    fetch: async input => {
      const url = new URL(input instanceof Request ? input.url : input)
      this.requests.push(url)
      return (await this.intercept?.(url)) ?? this.#answer(url)
    },
  })

  #answer({ origin, pathname }: URL): Response {
    const service = [{ id: '#atproto_pds', serviceEndpoint: this.pds }]
    if (origin === DIRECTORY) return Response.json({ id: pathname.slice(1), alsoKnownAs: ['at://bob.test'], service })
    if (origin === RESOLVER) return Response.json({ did: 'did:plc:bob' })
    const signatureKey = { $bytes: toBase64(origin === PDS ? KEY : new Uint8Array(1)) }
    const value = { signatureKey, displayName: 'Bob', avatar: { ref: { $link: 'one' } } }
    return Response.json({ value }, { headers: this.headers })
  }

  count = (origin: string) => this.requests.filter(url => url.origin === origin).length
  key = (did = 'did:plc:bob') => this.identity.verify({ did, deviceId: 'phone', signatureKey: KEY }, STORE)
  name = async () => this.identity.profileOf?.('did:plc:bob')
  handle = async () => this.identity.handleOf?.('did:plc:bob')
}

const refusal = (headers = {}, status = 429) => Response.json({}, { status, headers })

/** Returns a function that moves the monotonic clock ahead. */
function skipper(t: TestContext): (seconds: number) => void {
  const now = performance.now.bind(performance)
  let skipped = 0
  t.mock.method(performance, 'now', () => now() + skipped)
  return seconds => (skipped += seconds * 1000)
}

test('names share one DID document for a while, and a key never uses it', async t => {
  const net = new Internet()
  await Promise.all([net.handle(), net.handle(), net.name(), net.identity.pictureOf?.('did:plc:bob', 'one')])
  assert.deepEqual([net.count(DIRECTORY), net.count(RESOLVER)], [1, 1])
  assert.equal(await net.key(), true)
  net.pds = 'https://moved.example'
  assert.equal(await net.key(), false)
  assert.deepEqual([await net.handle(), net.count(DIRECTORY)], ['bob.test', 3])
  shiftClock(t, 601_000)
  await net.name()
  assert.equal(net.count(DIRECTORY), 4)
})

for (const [what, headers, status, seconds] of [
  ['Retry-After', { 'retry-after': '600' }, 429, 600],
  ['Retry-After with 503', { 'retry-after': '20' }, 503, 20],
  ['RateLimit-Reset', { 'ratelimit-reset': '99' }, 429, 100],
  ['no header that a browser can read', {}, 429, 5],
] as const)
  test(`each origin gets its own pause, with ${what}`, async t => {
    const advance = skipper(t)
    for (const origin of [DIRECTORY, PDS, RESOLVER]) {
      const net = new Internet()
      const lookUp = async () => (origin === RESOLVER ? net.identity.resolve?.('bob.test') : net.key())
      net.intercept = url => (url.origin === origin ? refusal(headers, status) : undefined)
      await assert.rejects(lookUp, /pause/)
      const sent = net.requests.length
      advance(seconds - 1)
      await assert.rejects(lookUp, /pause/)
      assert.equal(net.requests.length, sent)
      net.pds = 'https://other.example'
      if (origin !== DIRECTORY) assert.equal(await net.key('did:plc:carol'), false)
      Object.assign(net, { pds: PDS, intercept: undefined })
      advance(1)
      assert(await lookUp())
    }
  })

test('a pause without a time grows with each refusal', async t => {
  const [net, advance] = [new Internet(), skipper(t)]
  net.intercept = url => (url.origin === PDS ? refusal() : undefined)
  for (let second = 0; second < 300; second++, advance(1)) await assert.rejects(net.key)
  assert.equal(net.count(PDS), 8)
})

test('names leave half of a limit to keys, and keys a tenth to sign-ins', async t => {
  const [net, advance] = [new Internet(), skipper(t)]
  const leave = (remaining: number) => {
    const reset = String(Math.floor(Date.now() / 1000) + 200)
    net.headers = { 'ratelimit-limit': '3000', 'ratelimit-remaining': String(remaining), 'ratelimit-reset': reset }
  }
  leave(1500)
  await net.name()
  leave(1499)
  await net.name()
  await assert.rejects(net.name, /pause/)
  await net.key()
  leave(299)
  await net.key()
  await assert.rejects(net.key, /pause/)
  leave(2999)
  advance(202)
  await net.key()
  await assert.rejects(net.name, /pause/)
  advance(30)
  await net.name()
})

test('a name waits for the keys that are being fetched, and its refusal stops no key', async () => {
  const [net, asked, answer] = [new Internet(), new Deferred(), new Deferred<undefined>()]
  net.intercept = url => {
    if (url.searchParams.get('rkey') === 'self') return refusal()
    if (url.origin === PDS) asked.resolve()
    return url.origin === PDS ? answer.promise : undefined
  }
  const key = net.key()
  await asked.promise
  const name = assert.rejects(net.name, /429/)
  await net.handle()
  assert.equal(net.count(PDS), 1)
  answer.resolve(undefined)
  await name
  assert.deepEqual([await key, await net.key()], [true, true])
})

test('a picture that fails is fetched less and less often, and nothing else with it', async t => {
  const net = new Internet()
  net.intercept = url => (methodOf(url) === 'getBlob' ? new Response('', { status: 500 }) : undefined)
  const [pictureOf, profileOf] = [net.identity.pictureOf?.bind(undefined), net.identity.profileOf?.bind(undefined)]
  let running: Promise<unknown> | undefined
  const me = await open(t, {
    identity: {
      ...identity,
      profileOf,
      pictureOf: (...call) => (running = pictureOf?.(...call)) as Promise<undefined>,
    },
  })
  await me.loadInbox()
  const now = performance.now.bind(performance)
  let minutes = 0
  t.mock.method(performance, 'now', () => now() + minutes * 61_000)
  for (; minutes < 12; minutes++) {
    await me.person(me.did)
    await me.devices() // The lookup needs only the store, and so gets to the picture meanwhile.
    await running?.catch(() => undefined)
  }
  const methods = net.requests.filter(url => url.origin === PDS).map(methodOf)
  assert.deepEqual(methods, ['getRecord', 'getBlob', 'getBlob', 'getBlob'])
})

for (const [accounts, isSlow, name] of [
  [5, false, 'the rate limit of a shared PDS removes nobody'],
  [5, true, 'a shared PDS that is slow for one account removes nobody'],
  [1, false, 'the rate limit of one member’s PDS does not hold up the group'],
] as const)
  test(name, async t => {
    const [net, recovered] = [new Internet(), new Deferred<undefined>()]
    const hosted = Array.from({ length: accounts }, newDid)
    net.intercept = url => {
      if (isSlow) return url.searchParams.get('repo') === hosted[0] ? recovered.promise : undefined
      return url.origin === PDS ? refusal({ 'retry-after': '1' }) : undefined
    }
    const verify: typeof identity.verify = async (device, store) => {
      if (hosted.includes(device.did)) await net.identity.verify(device, store)
      return identity.verify(device, store)
    }
    const [alice, guest] = await Promise.all([open(t, NOT_ATTESTING), open(t, { identity: { ...identity, verify } })])
    await Promise.all(hosted.map(did => open(t, { did }).then(invitee => invitee.close())))
    const chat = await alice.create({ members: [guest.did, ...hosted] })
    const guestChat = await joined(guest, chat.id)
    const sent = guestChat.post('Hello')
    if (accounts > 1) {
      await delay(7000) // An invitee's lookups may otherwise take three seconds, and a last attempt three more.
      recovered.resolve(undefined)
      net.intercept = undefined
    }
    const entry = await guestChat.entry(await sent)
    assert(entry)
    assert.deepEqual(entry.missedBy ?? [], accounts > 1 ? [] : hosted)
  })
