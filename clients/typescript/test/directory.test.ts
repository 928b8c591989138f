// tier: more
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test, type TestContext } from 'node:test'
import type { Conversation, NewDevice } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { safetyNumber } from '../src/trust/safety.js'
import {
  assertTexts,
  cluster,
  gapsOf,
  identity,
  joined,
  open,
  pair,
  shiftClock,
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { recordLookups } from './support/lookups.js'
import { assertLeaves } from './support/mls.js'
import { long } from './support/tier.js'

const DAY_MS = 86_400_000

function announcements(client: Client): NewDevice[] {
  const devices: NewDevice[] = []
  client.on('device', device => devices.push(device))
  return devices
}

const namesOf = (devices: NewDevice[]) => devices.map(({ did, deviceId }) => `${did}#${deviceId}`)

/** Lookups in the background cause no event. */
async function eventually(condition: () => Promise<boolean> | boolean): Promise<void> {
  for (const deadline = performance.now() + 20_000; !(await condition()); await new Promise(r => setTimeout(r, 20)))
    assert(performance.now() < deadline, `timed out waiting for ${String(condition)}`)
}

const hasRejected = async (chat: Conversation, did: string) => (await chat.devices(did)).some(d => !d.verified)

/** Alice has verified Bob's laptop and phone in two conversations. */
async function twoConversations(t: TestContext) {
  const recorded = recordLookups()
  const [alice, bob] = await Promise.all([open(t, { identity: recorded.identity }), open(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const announced = announcements(alice)
  const [chat, other] = [await alice.create({ members: [bob.did] }), await alice.create({ members: [bob.did] })]
  for (const each of [chat, other]) {
    await each.send('before')
    await Promise.all([joined(bob, each.id), joined(phone, each.id)])
  }
  const lookupsOfPhone = () => recorded.lookups.filter(key => key.deviceId === 'phone').length
  return { alice, bob, phone, chat, other, announced, lookupsOfPhone }
}

test('a withdrawn key is noticed after a day and a restart, with one lookup for all conversations', async t => {
  const { alice, bob, phone, chat, other, lookupsOfPhone } = await twoConversations(t)
  await Promise.all([alice.close(), bob.close()]) // Bob's next rotation would remove the phone before it sends.
  await phone.conversation(chat.id).send('early')
  await identity.unpublish?.(phone)
  const before = lookupsOfPhone()
  shiftClock(t, DAY_MS)
  // The PDS answers before the server does, so the key is rejected while 'early' is still unread.
  const rejected = new Deferred()
  const back = await open(t, { ...alice.options, fetch: (url, init) => rejected.promise.then(() => fetch(url, init)) })
  await eventually(() => hasRejected(back.conversation(other.id), bob.did))
  assert.equal(lookupsOfPhone(), before + 1)
  rejected.resolve()

  await assertTexts(back.conversation(chat.id), 'before', 'early')
  await back.conversation(chat.id).accept() // This resolves after the log has been read to its end.
  await phone.conversation(chat.id).send('late')
  await until(back, 'change', () => gapsOf(back.conversation(chat.id)).includes('untrusted'))
  await phone.close()
  await back.conversation(other.id).send('secret')
  await assertLeaves(other.id, alice, bob)
})

test('a new device is announced once, and has the other keys of its account verified again', async t => {
  const { alice, bob, phone, chat, other, announced } = await twoConversations(t)
  await phone.close()
  await identity.unpublish?.(phone)
  const tablet = await open(t, {
    did: bob.did,
    deviceId: 'tablet',
    identity: { ...identity, verify: async () => true },
  })
  for (const each of [chat, other]) {
    await (await joined(tablet, each.id)).send('tablet')
    await assertTexts(each, 'before', 'tablet')
    await each.send('secret')
    await assertLeaves(each.id, alice, bob, tablet)
  }
  assert.deepEqual(namesOf(announced), [`${bob.did}#tablet`])
  assert.deepEqual(announced[0]?.signatureKey, (await chat.devices(bob.did))[1]?.signatureKey)
})

test('a key stays verified if its PDS is down at the next lookup', async t => {
  const { alice, bob, phone, chat, lookupsOfPhone } = await twoConversations(t)
  const before = lookupsOfPhone()
  unreachable.add(bob.did)
  shiftClock(t, DAY_MS)
  await chat.send('first')
  await eventually(() => lookupsOfPhone() > before)
  await chat.send('second')
  await phone.conversation(chat.id).send('third')
  await assertTexts(chat, 'before', 'first', 'second', 'third')
  await assertLeaves(chat.id, alice, bob, phone)
})

test('new devices and keys of the own account are announced without a conversation, also after a pause', async t => {
  const { did } = await open(t, { deviceId: 'old' })
  const laptop = await open(t, { did })
  const live = announcements(laptop)
  await until(laptop, 'online', () => laptop.online)
  await (await open(t, { did, deviceId: 'phone' })).close()
  await until(laptop, 'device', () => live.length === 1)
  await (await open(t, { did, deviceId: 'phone' })).close() // with another key
  await until(laptop, 'device', () => live.length === 2)
  await laptop.close()
  assert.deepEqual(namesOf(live), [`${did}#phone`, `${did}#phone`])

  await cluster.call(did, 'publishKeyPackages', { deviceId: 'silent', keyPackages: [] })
  const back = await open(t, laptop.options)
  const later = announcements(back)
  await until(back, 'device', () => later.some(device => device.deviceId === 'silent' && !device.signatureKey))
  assert(!later.some(device => device.deviceId === 'old'))
})

test('a removed device can register again at once, and the others keep working', long, async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  await (await open(t, { did: alice.did, deviceId: 'phone' })).close()
  await alice.removeDevice('phone')
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await joined(phone, id)
  await aliceChat.send('hello')
  await assertLeaves(id, alice, bob, phone)
  assert.equal(alice.signedOut, false)
})

test('the safety number is the same on both sides, and changes with a device', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const before = await aliceChat.safetyNumber(bob.did)
  assert.equal(await bobChat.safetyNumber(alice.did), before)
  await (await joined(await open(t, { did: bob.did, deviceId: 'phone' }), id)).send('phone')
  for (const chat of [aliceChat, bobChat]) await assertTexts(chat, 'phone')
  assert.notEqual(await aliceChat.safetyNumber(bob.did), before)
  assert.equal(await aliceChat.safetyNumber(bob.did), await bobChat.safetyNumber(alice.did))
  assert.deepEqual(
    (await bobChat.devices(bob.did)).map(d => [d.deviceId, d.verified]),
    [
      ['laptop', true],
      ['phone', true],
    ],
  )
  await assert.rejects(aliceChat.safetyNumber('did:plc:stranger'), { code: 'NotMember' })
})

test('the safety number matches the example in docs/protocol.md', async () => {
  const leaf = (did: string, deviceId: string, byte: number) => ({
    did,
    deviceId,
    signatureKey: new Uint8Array(32).fill(byte),
  })
  const leaves = [
    leaf('did:plc:alice', 'laptop', 1),
    leaf('did:plc:bob', 'phone', 3),
    leaf('did:plc:alice', 'phone', 2),
  ]
  const [example] = /^(\d{5} ){11}\d{5}$/m.exec(readFileSync('../../docs/protocol.md', 'utf8')) ?? []
  assert.equal(await safetyNumber('did:plc:bob', 'did:plc:alice', leaves), example)
})
