// tier: more
import assert from 'node:assert/strict'
import dns from 'node:dns'
import { test } from 'node:test'
import { memoryStore, repositoryIdentity, type Identity, type RepositoryOptions } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { parseAccount } from '../src/atproto/syntax.js'
import { assertTexts, identity, joined, open, reaches } from './support/clients.js'

test('an account is recognized however it is typed', () => {
  const typed = {
    'bob.example.com': [
      ' @Bob.Example.COM\n',
      '\u202a@bob.example.com\u202c',
      '@\u200ebob.example.com.',
      '＠ｂｏｂ.example.com',
      'at://bob.example.com',
      'https://bsky.app/profile/Bob.example.com/?ref=share',
      'bsky.app/profile/@bob.example.com',
    ],
    'xn--bcher-kva.example': ['Bücher.example'],
    'did:plc:abc': ['at://did:plc:abc/', 'https://bsky.app/profile/did:plc:abc', 'bsky.app/profile/did%3Aplc%3Aabc'],
    'did:web:A.example%3A80': ['https://bsky.app/profile/did:web:A.example%3A80'],
  }
  for (const [clean, forms] of Object.entries(typed))
    for (const form of forms) assert.deepEqual(Object.values(parseAccount(form) ?? {}), [clean], form)
  const bad = [
    '',
    '@',
    'bob@example.com',
    'a b.com',
    'a..com',
    '-a.com',
    '10.0.0.1',
    'https://a.com',
    'a.'.repeat(200),
    7,
  ]
  for (const form of bad) assert.equal(parseAccount(form), undefined, String(form))
})

/** Returns an identity whose lookups all get `document`, and the URLs that it has requested. */
function directory(document: object, options: Partial<RepositoryOptions> = {}) {
  const requested: string[] = []
  const fetch = (url: unknown) => {
    requested.push(String(url))
    const value = { signatureKey: { $bytes: 'AQ' } }
    return Promise.resolve(Response.json({ id: 'did:plc:bob', value, ...document }))
  }
  const found = repositoryIdentity({ fetch, putRecord: () => Promise.resolve(), ...options })
  const verify = async (did = 'did:plc:bob') =>
    found.verify({ did, deviceId: 'x', signatureKey: Uint8Array.of(1) }, await memoryStore().open())
  return { identity: found, verify, requested, fetch }
}

const hostedAt = (serviceEndpoint: string) => ({ service: [{ id: '#atproto_pds', serviceEndpoint }] })

test('a handle counts only if it and the document point to each other', async () => {
  const dids: Record<string, string> = {
    'bob.test': 'did:plc:bob',
    'old.test': 'did:plc:bob',
    'eve.test': 'did:plc:eve',
  }
  const handleResolver = (handle: string) => Promise.resolve(dids[handle])
  const claiming = (...alsoKnownAs: string[]) => directory({ alsoKnownAs }, { handleResolver }).identity
  const honest = claiming('https://bob.example', 'at://Bob.test', 'at://old.test')
  assert.equal(await honest.resolve?.('bob.test'), 'did:plc:bob')
  assert.equal(await honest.handleOf?.('did:plc:bob'), 'bob.test')
  assert.equal(await honest.resolve?.('old.test'), undefined)
  assert.equal(await claiming('at://eve.test').handleOf?.('did:plc:bob'), undefined)
})

test('a document cannot point the client at a private address', async t => {
  const local = ['http://localhost:2583', 'https://a.localhost.', 'https://0x7f.1', 'https://[::1]']
  const never = ['10.1.2.3', '172.31.0.1', '192.168.0.1', '[fd00::1]', '[::ffff:10.0.0.1]', '[64:ff9b::a00:1]']
  for (const allowLocalhost of [undefined, true]) {
    for (const url of [
      ...local,
      ...never.map(host => `https://${host}`),
      'http://pds.example',
      'https://pds.example',
    ]) {
      const { verify, requested } = directory(hostedAt(url), { allowLocalhost })
      const permitted = url === 'https://pds.example' || (allowLocalhost === true && local.includes(url))
      assert.deepEqual([await verify(), requested.length], [permitted, permitted ? 2 : 1], url)
    }
  }
  const { verify, requested, fetch } = directory(hostedAt('https://pds.example'))
  assert.deepEqual([await verify('did:web:localhost'), await verify('did:web:10.0.0.1'), requested], [false, false, []])

  t.mock.method(globalThis, 'fetch', fetch)
  t.mock.method(dns.promises, 'lookup', () => Promise.resolve([{ address: '10.0.0.1', family: 4 }]))
  await assert.rejects(
    directory({}, { fetch: undefined }).verify(),
    /pds.example has the private address .* allowPrivate/,
  )
  assert.deepEqual(requested, ['https://plc.directory/did:plc:bob'])
})

test('repositoryIdentity reaches a private PDS only with allowPrivate, and only over HTTPS', async () => {
  assert.equal(await directory(hostedAt('https://10.1.2.3')).verify(), false)
  assert.equal(await directory(hostedAt('https://10.1.2.3'), { allowPrivate: true }).verify(), true)
  assert.equal(await directory(hostedAt('http://localhost:2583'), { allowPrivate: true }).verify(), false)
})

test('methods take handles, and keep their order', async t => {
  const [bob, carol] = await Promise.all([open(t), open(t)])
  const dids: Record<string, string> = { 'bob.test': bob.did, 'carol.test': carol.did }
  let gate = Promise.resolve()
  const resolve: Identity['resolve'] = handle =>
    handle === 'down.test' ? Promise.reject(new Error('offline')) : gate.then(() => dids[handle])
  const alice = await open(t, { identity: { ...identity, resolve } })

  const chat = await alice.create({ members: ['@Bob.test', bob.did] })
  await joined(bob, chat.id)
  await chat.appoint('bob.test')
  assert(chat.info.admins.includes(bob.did))
  await chat.dismiss('at://bob.test')
  assert.deepEqual(chat.info.admins, [alice.did])
  assert.deepEqual(await chat.devices('bob.test'), await chat.devices(bob.did))
  assert.equal(await chat.safetyNumber('bob.test'), await chat.safetyNumber(bob.did))
  assert.deepEqual(await alice.canMessage(['@Bob.test', 'nobody.test', ` ${bob.did}`]), {
    '@Bob.test': true,
    'nobody.test': false,
    [bob.did]: true,
  })
  await assert.rejects(alice.resolve('bob'), { code: 'InvalidRequest' })
  await assert.rejects(alice.direct('down.test'), { code: 'IdentityUnavailable', temporary: true })

  const slow = new Deferred()
  gate = slow.promise
  const calls = [
    chat.remove('bob.test'),
    assert.rejects(chat.add('nobody.test'), { code: 'HandleNotFound' }),
    chat.add('carol.test'),
    chat.send('not for Bob'),
    alice.block('bob.test'),
    alice.unblock(bob.did),
  ]
  const timeline = await chat.timeline() // Reading does not wait.
  timeline.close()
  slow.resolve()
  await Promise.all(calls)
  await assertTexts(await joined(carol, chat.id), 'not for Bob')
  assert.equal((await reaches(bob, chat.id, 'removed')).info.messageCount, 0)
  assert.deepEqual(await alice.blocks(), [])
})

test('letIn(), refuse() and departures() take handles', async t => {
  const [bob, carol] = await Promise.all([open(t), open(t)])
  const dids: Record<string, string> = { 'bob.test': bob.did, 'carol.test': carol.did }
  const alice = await open(t, { identity: { ...identity, resolve: async handle => dids[handle] } })
  const chat = await alice.create()
  const { url } = await chat.link('https://chat.example.org/')
  for (const visitor of [bob, carol]) await visitor.askToJoin(url)
  await chat.refuse('carol.test')
  assert.equal((await chat.letIn('@bob.test', 'carol.test')).size, 0)
  assert.deepEqual([chat.info.members.toSorted(), await chat.requests()], [[alice.did, bob.did].sort(), []])
  await chat.remove(bob.did)
  assert.deepEqual(await chat.departures(['bob.test', 'carol.test']), [{ did: bob.did, by: alice.did }])
})

test('handleOf is cached, and contacts the host of an inviter only after accept()', async t => {
  const asked: string[] = []
  const handleOf = (did: string) => Promise.resolve(`name${String(asked.push(did))}.test`)
  const trusting = { verify: () => Promise.resolve(true), handleOf }
  const did = 'did:web:inviter.example'
  const [inviter, bob] = await Promise.all([open(t, { did, identity: trusting }), open(t, { identity: trusting })])
  const invitation = await reaches(bob, (await inviter.create({ members: [bob.did] })).id, 'active')
  assert.equal(await bob.handleOf(did), undefined)
  await invitation.accept()
  assert.deepEqual(await Promise.all([bob.handleOf(did), bob.handleOf(did)]), ['name1.test', 'name1.test'])
  assert.deepEqual(asked, [did])
})
