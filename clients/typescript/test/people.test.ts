// tier: more
// Names and pictures of accounts, links that start a chat, and the names of devices.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import {
  accountInLink,
  browserName,
  readBrowserName,
  Catbird,
  chatLink,
  repositoryIdentity,
  type Options,
  type Person,
} from '@catbird/client'
import { readPerson } from '@catbird/client/push'
import { PeopleCache } from '../src/account/peoplecache.js'
import { toPortrait } from '../src/account/portrait.js'
import { Deferred, Lifetime } from '../src/base/async.js'
import { toDisplayName } from '../src/model/person.js'
import { Records } from '../src/store/store.js'
import {
  cluster,
  copyableStore,
  identity,
  joined,
  methodOf,
  newDid,
  open,
  reaches,
  recordsOf,
  shiftClock,
  until,
} from './support/clients.js'

const HOUR_MS = 3_600_000
const PNG = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=='

function png(side = 1): Uint8Array {
  const bytes = new Uint8Array(Buffer.from(PNG, 'base64'))
  new DataView(bytes.buffer).setUint32(16, side)
  return bytes
}

/** A directory and a PDS, at which every account has the same profile. */
class Hosts {
  readonly requests: { url: URL; init?: RequestInit }[] = []
  pds = 'https://pds.example'
  profile?: object = { displayName: 'Alice\u202e Moreno', avatar: { ref: { $link: 'one' }, size: 70 } }
  blob: () => Response = () => new Response(png().slice())
  gate?: Promise<void>

  readonly #repository = repositoryIdentity({
    putRecord: () => Promise.resolve(),
    fetch: async (input, init) => {
      const url = new URL(input instanceof Request ? input.url : input)
      if (url.origin === 'https://plc.directory')
        return Response.json({
          id: url.pathname.slice(1),
          service: [{ id: '#atproto_pds', serviceEndpoint: this.pds }],
        })
      this.requests.push({ url, init })
      await this.gate
      if (methodOf(url) === 'getBlob') return this.blob()
      return this.profile
        ? Response.json({ value: this.profile })
        : Response.json({ error: 'RecordNotFound' }, { status: 400 })
    },
  })
  readonly identity = {
    ...identity,
    profileOf: this.#repository.profileOf?.bind(undefined),
    pictureOf: this.#repository.pictureOf?.bind(undefined),
    handleOf: () => Promise.resolve('alice.test'),
  }
}

/** Starts a lookup, and returns the first result that meets the condition. */
async function lookUp(client: Catbird, did: string, condition: (person: Person) => unknown): Promise<Person> {
  let latest: Person | undefined
  const off = client.on('person', person => (latest = person.did === did ? person : latest))
  await client.person(did)
  return until(client, 'person', () => latest && Boolean(condition(latest)) && latest).finally(off)
}

async function invited(t: TestContext, options: Partial<Options> = {}) {
  const hosts = new Hosts()
  const [alice, bob] = await Promise.all([open(t), open(t, { identity: hosts.identity, ...options })])
  const chat = await reaches(bob, (await alice.direct(bob.did)).id, 'active')
  return { hosts, alice, bob, chat }
}

test('a profile is fetched only after the invitation is accepted, and kept under the key of the store', async t => {
  const store = copyableStore()
  const { hosts, alice, bob, chat } = await invited(t, { store, storeKey: new Uint8Array(32) })
  assert.deepEqual(await bob.person(alice.did), { did: alice.did })
  await lookUp(bob, bob.did, person => person.picture) // A lookup of Alice would have started earlier.
  assert.deepEqual(
    hosts.requests.filter(({ url }) => [...url.searchParams.values()].includes(alice.did)),
    [],
  )

  await chat.accept()
  const picture = { type: 'image/png', data: png() }
  const expected = { did: alice.did, handle: 'alice.test', displayName: 'Alice Moreno', picture }
  assert.deepEqual(await lookUp(bob, alice.did, person => person.picture), expected)
  assert.ok(hosts.requests.every(({ init }) => init?.redirect && init.redirect !== 'follow' && init.signal))
  await bob.close()
  const stored = [...store.values].filter(([key]) => key.startsWith('people/'))
  assert.doesNotMatch(stored.map(([key, value]) => key + Buffer.from(value).toString()).join(), /Moreno|did:plc/)
  assert.deepEqual(await readPerson(bob.options, alice.did), expected)

  const down = () => Promise.reject(new Error('offline'))
  const offline = await open(t, { ...bob.options, fetch: down, identity: { verify: down, profileOf: down } })
  assert.deepEqual(await offline.person(alice.did), expected)
  await offline.close()

  shiftClock(t, HOUR_MS + 60_000)
  hosts.profile = undefined
  const later = await open(t, bob.options)
  const cleared = await lookUp(later, alice.did, person => !person.picture)
  assert.deepEqual(cleared, { did: alice.did, handle: 'alice.test' })
  await later.conversation(chat.id).leave()
  await later.conversation(chat.id).forget()
  assert.deepEqual(await later.person(alice.did), { did: alice.did })
})

test('at most four profiles are fetched at once, and a slow PDS does not delay the handle', async t => {
  const hosts = new Hosts()
  const gate = new Deferred()
  hosts.gate = gate.promise
  const [bob, ...others] = await Promise.all([
    open(t, { identity: hosts.identity }),
    open(t),
    open(t),
    open(t),
    open(t),
  ])
  const { info } = await bob.create({ members: others.map(({ did }) => did) })
  const named: Person[] = []
  bob.on('person', person => named.push(person))
  for (const did of [...info.members, ...info.members]) await bob.person(did)
  await until(bob, 'person', () => named.length >= 4)
  await bob.devices()
  assert.deepEqual([named.length, hosts.requests.length], [4, 4])
  gate.resolve()
  await until(bob, 'person', () => named.filter(person => person.picture).length === 5)
  assert.equal(hosts.requests.length, 10)
})

test('a profile is not read from a private address, or beyond its size', async () => {
  const hosts = new Hosts()
  const { identity } = hosts
  const did = 'did:plc:alice'
  hosts.blob = () =>
    new Response(
      new ReadableStream({
        pull: stream => {
          stream.enqueue(new Uint8Array(65_536))
        },
      }),
    )
  await assert.rejects(async () => identity.pictureOf?.(did, 'one'), /too large/)
  for (const avatar of [{ ref: { $link: 'one' }, size: 1_000_001 }, { ref: { $link: '../x' } }, 'text', null]) {
    hosts.profile = { displayName: 7, avatar }
    assert.deepEqual(await identity.profileOf?.(did), { pictureId: undefined })
  }
  hosts.requests.length = 0
  for (hosts.pds of ['https://127.0.0.1', 'https://localhost', 'http://pds.example']) {
    const other = newDid() // The first account's document is cached.
    assert.deepEqual(await identity.profileOf?.(other), {})
    assert.equal(await identity.pictureOf?.(other, 'one'), undefined)
  }
  assert.deepEqual(hosts.requests, [])
})

test('a picture follows one redirect, to a public address', async () => {
  const hosts = new Hosts()
  const pictureAfter = async (...targets: string[]) => {
    hosts.requests.length = 0
    hosts.blob = () => (targets.length > 0 ? Response.redirect(targets.shift()!, 307) : new Response(png().slice()))
    return hosts.identity.pictureOf?.('did:plc:alice', 'one')
  }
  const path = '/xrpc/com.atproto.sync.getBlob'
  const bucket = `https://bucket.example${path}`
  assert.deepEqual(await pictureAfter(bucket), png())
  assert.deepEqual([hosts.requests[1]?.url.href, hosts.requests[1]?.init?.redirect], [bucket, 'error'])
  await assert.rejects(pictureAfter(bucket, bucket), /307/)
  for (const origin of ['https://127.0.0.1', 'https://localhost', 'http://bucket.example']) {
    await assert.rejects(pictureAfter(origin + path), /forbidden address/)
    assert.equal(hosts.requests.length, 1)
  }
})

test('only a raster image of a bounded size is a picture', async () => {
  const jpeg = (side: number) =>
    Buffer.from(`ffd8ffe000040000ffc0001108${side.toString(16).padStart(4, '0').repeat(2)}03`, 'hex')
  assert.equal((await toPortrait(jpeg(2000)))?.type, 'image/jpeg')
  const svg = Buffer.from('<svg xmlns="http://www.w3.org/2000/svg"/>')
  const padded = Buffer.concat([png(), new Uint8Array(1_000_000)])
  for (const data of [svg, png(20_000), png(0), jpeg(20_000), png().subarray(0, 20), padded, new Uint8Array()])
    assert.equal(await toPortrait(data), undefined)
})

test('a display name cannot pass for a handle or for the user', () => {
  for (const name of [
    'Alice Moreno',
    'J.R.R. Tolkien',
    'Young',
    'Yoüssef',
    '约翰·史密斯',
    'علی\u200cرضا',
    '👩\u200d🚀',
    'Al @ home',
    ...[
      'Lee You-jin',
      'You Chen',
      'Kim, You Na',
      'Thank you',
      'Dr.Smith',
      'Mary St.John',
      'J.R.R.Tolkien',
      'Anna @home',
    ],
    ...['А.С.Пушкин', '田中。太郎', 'محمد.علي', 'Bob 2.10', 'What I did: nothing'],
  ])
    assert.equal(toDisplayName(name), name)
  assert.equal(toDisplayName(' \u2067Alice\u0000\n\tMo\u200breno\u202e '), 'Alice Moreno')
  assert.equal(toDisplayName(`e${'\u0301'.repeat(50)}`), `e${'\u0301'.repeat(3)}`)
  assert.equal(toDisplayName('x'.repeat(5000))?.length, 64)
  const handles = [
    'bob.test',
    '@bob',
    'Bob (bob.test)',
    'ｂｏｂ．ｔｅｓｔ',
    'bob\u200d.\u200dtest',
    'bоb。test',
    'did:plc:bob',
    ...['Bob.Bsky.Social', 'BOB.COM', 'Bob.example.club', 'Anna @bob.test', '@Dr.Smith', 'bob.0rg', 'ꓐꓳꓐ.ꓚꓳꓟ'],
  ]
  const users = [
    'You',
    ' y o u ',
    'Yоu',
    'Y0U',
    '𝐘𝐨𝐮',
    'Yo\u200du',
    'You: hello',
    'Bob (you)',
    'Only you',
    'You 🙂',
    'Bob - you',
    'You and Bob',
    'You added Bob',
  ]
  for (const name of [...handles, ...users, '', '\u3164\u2800', '\u200d', '...', 7])
    assert.equal(toDisplayName(name), undefined, String(name))
})

test('the cache drops those who were used least recently', async () => {
  const store = copyableStore()
  const cache = new PeopleCache(new Records(await store.open(), new Lifetime()))
  const picture = { type: 'image/png', data: new Uint8Array(1 << 20) }
  for (let n = 0; n < 34; n++) {
    await cache.set({ did: String(n), picture })
    assert.ok((await cache.get('0')).picture)
  }
  assert.deepEqual([await cache.get('1'), store.values.size], [{ did: '1' }, 33])
  for (let n = 0; n < 1010; n++) await cache.set({ did: `name ${String(n)}` })
  assert.equal(store.values.size, 1001)
})

test('a link names one account, and direct() takes it', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const link = chatLink('https://chat.example/app/?x=1#/settings', bob.did)
  assert.equal(link, `https://chat.example/app/?x=1#/with/${bob.did}`)
  for (const end of ['', '.', ')', '/', ').', '?utm_source=x', '&fbclid=1', '%22', '。', '%E3%80%82'])
    for (const text of [link, link.replace('#', '%23'), link.replace(bob.did, encodeURIComponent)])
      assert.equal(accountInLink(text + end), bob.did, text + end)
  assert.equal(accountInLink('#/with/%40Bob.Test'), 'bob.test')
  for (const other of ['', '#/with/', '#/with/did:', '#/with/a%20b', '#/with/a/b', '#/chat/1', 'bob.test'])
    assert.equal(accountInLink(other), undefined, other)
  assert.throws(() => chatLink('javascript:alert(1)', bob.did), { code: 'InvalidRequest' })
  assert.throws(() => chatLink('https://chat.example', 'a b'), { code: 'InvalidRequest' })
  assert.equal((await alice.direct(link)).info.directWith, bob.did)
})

test('only its own account sees the name of a device', async t => {
  let responses = ''
  const recording: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    responses += await response.clone().text()
    return response
  }
  const [alice, bob] = await Promise.all([
    open(t, { deviceName: 'Firefox\u202e on Linux' }),
    open(t, { fetch: recording }),
  ])
  const chat = await joined(bob, (await alice.direct(bob.did)).id)
  await chat.send('hello')
  assert.deepEqual(
    (await alice.listDevices()).map(({ name }) => name),
    ['Firefox on Linux'],
  )
  assert.match(await (await alice.exportAccount()).text(), /Firefox on Linux/)
  assert.match(responses, /laptop/)
  assert.doesNotMatch(responses + JSON.stringify([...recordsOf(alice.did)]), /Firefox/)

  await bob.close()
  const named = new Deferred()
  const noting: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) === 'publishKeyPackages') named.resolve()
    return response
  }
  await open(t, { ...bob.options, deviceName: 'Safari on iPhone', fetch: noting })
  await named.promise
  const account = { service: cluster.url, did: bob.did, token: () => cluster.token(bob.did) }
  assert.equal((await Catbird.listDevices(account))[0]?.name, 'Safari on iPhone')
  await assert.rejects(open(t, { deviceName: 'x'.repeat(65) }), { code: 'InvalidRequest' })
})

test('browserName() names the browser and the system', () => {
  const webkit = 'AppleWebKit/537.36 (KHTML, like Gecko)'
  const agents = {
    'Firefox on Linux': 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0',
    'Chrome on Android': `Mozilla/5.0 (Linux; Android 10; K) ${webkit} Chrome/140.0.0.0 Mobile Safari/537.36`,
    'Edge on Windows': `Mozilla/5.0 (Windows NT 10.0) ${webkit} Chrome/140.0.0.0 Safari/537.36 Edg/140.0.0.0`,
    'Safari on iPhone': `Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) ${webkit} Mobile/15E148`,
  }
  assert.deepEqual(
    Object.values(agents).map(agent => browserName(agent)),
    Object.keys(agents),
  )
  assert.equal(browserName(), undefined)
  assert.deepEqual(readBrowserName('Samsung Internet on Android'), { browser: 'Samsung Internet', system: 'Android' })
  assert.equal(readBrowserName('Bot on Linux'), undefined)
})
