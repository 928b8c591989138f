// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore, repositoryIdentity, trustOnFirstUse } from '@catbird/client'
import { toBase64, toUtf8 } from '../src/base/bytes.js'
import { assertTexts, cluster, joined, open, pair, unreachable, until } from './support/clients.js'
import { assertLeaves, engine, forgeJoin } from './support/mls.js'
import { withoutAddBack } from './support/network.js'
import { long } from './support/tier.js'

/** Trusts every device and publishes no key. */
const careless = { verify: async () => true }

test('a forged external join can neither send nor read', async t => {
  const { alice, bob, aliceChat, id } = await pair(t, { fetch: withoutAddBack })
  await bob.close()
  const forged = await forgeJoin(bob.did, id, bob.did, bob.deviceId)
  await cluster.call(bob.did, 'commit', {
    convoId: id,
    commit: toBase64(forged.message),
    groupInfo: toBase64(forged.groupInfo),
  })
  const { message } = await forged.group.encrypt(toUtf8('forged'))
  await cluster.call(bob.did, 'sendMessage', { convoId: id, epoch: 2, ciphertext: { $bytes: toBase64(message) } })
  await aliceChat.send('secret')
  await assertLeaves(id, alice)
  const log = await cluster.call<{ messages: { messageType: string }[] }>(alice.did, 'getMessages', {
    convoId: id,
    sinceSeq: 3,
  })
  assert.deepEqual(
    log.messages.map(m => m.messageType),
    ['commit', 'app'],
  )
  assert(alice.errors.includes('UntrustedDevice'))

  await (await open(t, bob.options)).conversation(id).send('genuine')
  await assertTexts(aliceChat, 'secret', 'genuine')
})

test('an untrusted key is refused in a key package, in a commit and in a welcome', async t => {
  const [alice, impostor] = await Promise.all([open(t), open(t, { identity: careless })])
  await impostor.close()
  await assert.rejects(alice.create({ members: [impostor.did] }), { code: 'NoKeyPackages' })

  const bob = await open(t, { identity: { ...alice.options.identity, ...careless } })
  const byWelcome = await bob.create({ members: [alice.did, impostor.did] })
  const byCommit = await bob.create({ members: [alice.did] })
  await byCommit.add(impostor.did)
  for (const { id } of [byWelcome, byCommit]) {
    await assertLeaves(id, bob, alice, impostor)
    await (await joined(alice, id)).send('secret')
    await assertLeaves(id, alice, bob)
  }
})

for (const end of ['its PDS is back', 'it is removed']) {
  test(`messages from and to an account that cannot be verified wait until ${end}`, async t => {
    const { alice, bob, aliceChat, id } = await pair(t)
    unreachable.add(bob.did)
    const phone = await open(t, { did: bob.did, deviceId: 'phone', identity: { ...bob.options.identity, ...careless } })
    await (await joined(phone, id)).send('waiting')
    await until(alice, 'change', () => aliceChat.info.held === 1)
    const sent = aliceChat.send('after')
    if (end === 'it is removed') await aliceChat.remove(bob.did)
    else unreachable.delete(bob.did)
    await sent
    unreachable.delete(bob.did)
    await until(alice, 'change', () => aliceChat.info.messageCount === 2)
    const stored = aliceChat.messages()
    assert.deepEqual([(await stored.next()).value?.text, (await stored.next()).value?.text].sort(), [
      'after',
      'waiting',
    ])
    await assertLeaves(id, alice, ...(end === 'it is removed' ? [] : [bob, phone]))
  })
}

test('a replacement includes a member that cannot be verified', long, async t => {
  const { bob, aliceChat } = await pair(t)
  unreachable.add(bob.did)
  await joined(bob, (await aliceChat.replace()).id)
})

test('trust on first use warns, and accepts only the first key', async t => {
  const warn = t.mock.method(console, 'warn', () => {})
  const { verify } = trustOnFirstUse()
  const store = await memoryStore().open()
  const [first, second] = await Promise.all([
    engine.createSigner('did:plc:a', 'x'),
    engine.createSigner('did:plc:a', 'x'),
  ])
  assert.deepEqual(await Promise.all([first, second, first].map(key => verify(key, store))), [true, false, true])
  assert.match(warn.mock.calls[0]?.arguments[0], /development only/)
})

test('a did:web document must name the account and a PDS with HTTPS', async () => {
  const device = await engine.createSigner('did:web:a.example', 'x')
  const store = await memoryStore().open()
  const verify = (id: string, serviceEndpoint: string) => {
    const document = { id, service: [{ id: '#atproto_pds', serviceEndpoint }] }
    const record = { value: { signatureKey: { $bytes: toBase64(device.signatureKey) } } }
    const fetch = async (url: unknown) =>
      Response.json(url === 'https://a.example/.well-known/did.json' ? document : record)
    return repositoryIdentity({ fetch, putRecord: async () => {} }).verify(device, store)
  }
  assert.equal(await verify(device.did, 'https://pds.example'), true)
  assert.equal(await verify(device.did, 'http://pds.example'), false)
  assert.equal(await verify('did:web:b.example', 'https://pds.example'), false)
  await assert.rejects(verify(device.did, 'x'.repeat(100_000)), /too large/)
})
