// tier: more
// staySignedIn, in a cluster of three nodes.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { CatbirdError, memoryStore, type Options } from '@catbird/client'
import { exportHistory, newRecoveryCode } from '@catbird/client/archive'
import { readNotification } from '@catbird/client/push'
import { Deferred } from '../src/base/async.js'
import {
  assertTexts,
  cluster,
  hasRecord,
  identity,
  joined,
  methodOf,
  newDid,
  open,
  recordsOf,
  shiftClock,
  storedTexts,
  until,
  type Client,
} from './support/clients.js'

const DAY_MS = 86_400_000

/** Returns the options of a device whose PDS session the test can end and start. */
function deviceOf(did: string, deviceId: string) {
  const pds = { signedIn: true }
  const signedIn = <T>(work: () => Promise<T> | undefined) =>
    pds.signedIn ? Promise.resolve(work()) : Promise.reject(new CatbirdError('SignedOut', 'the session has expired'))
  const options: Partial<Options> = {
    did,
    deviceId,
    staySignedIn: true,
    store: memoryStore(),
    token: async () => (await signedIn(() => cluster.token(did))) ?? '',
    identity: {
      ...identity,
      publish: device => signedIn(() => identity.publish?.(device)),
      unpublish: device => signedIn(() => identity.unpublish?.(device)),
    },
  }
  return { pds, options }
}

const online = (client: Client) => until(client, 'online', () => client.online)

/** Returns a phone in a chat with Bob, whose PDS session has ended. */
async function signedInPhone(t: TestContext, more: Partial<Options> = {}) {
  const { pds, options } = deviceOf(newDid(), 'phone')
  const [phone, bob] = await Promise.all([open(t, { ...options, ...more }), open(t)])
  pds.signedIn = false
  const bobChat = await bob.create({ members: [phone.did] })
  const chat = await joined(phone, bobChat.id)
  await bobChat.send('Hello')
  await assertTexts(chat, 'Hello')
  return { pds, options, phone, bob, bobChat, id: bobChat.id }
}

/** Keeps the server from storing the device's key, so that each session takes a service token. */
const withoutKey: typeof fetch = (url, init) =>
  methodOf(url) === 'createSession'
    ? fetch(url, { ...init, body: JSON.stringify({ ...JSON.parse(init?.body as string), signatureKey: undefined }) })
    : fetch(url, init)

for (const days of [15, 700])
  test(`a device chats and reads notifications on day ${String(days)}, without its PDS session`, async t => {
    const { options, phone, bob, bobChat, id } = await signedInPhone(t)
    await phone.close()
    await bobChat.send('Still there?')
    const { lastSeq: seq } = await cluster.call<{ lastSeq: number }>(bob.did, 'getMessages', { convoId: id })
    assert.equal((await readNotification(phone.options, { convoId: id, seq }))?.text, 'Still there?')
    await cluster.age(phone.did, 'phone', days)
    const later = await open(t, options)
    await assertTexts(later.conversation(id), 'Hello', 'Still there?')
    await later.conversation(id).send('Yes')
    await assertTexts(bobChat, 'Hello', 'Still there?', 'Yes')
    assert.deepEqual([later.signedOut, later.errors], [false, []])
  })

test('a device with a wrong clock signs its token with the time of the server', async t => {
  const { options, phone } = await signedInPhone(t)
  await phone.close()
  shiftClock(t, 3 * DAY_MS)
  await online(await open(t, options))
})

test('only a PDS session removes another device, exports and erases, and the chats go on', async t => {
  const { pds, phone, bobChat, id } = await signedInPhone(t)
  const laptop = await open(t, { did: phone.did })
  for (const call of [() => phone.removeDevice('laptop'), () => phone.exportAccount(), () => phone.deleteAccount()])
    await assert.rejects(call, { code: 'SignedOut' })
  assert.equal(phone.signedOut, false)
  pds.signedIn = true
  await phone.removeDevice('laptop')
  pds.signedIn = false
  assert.deepEqual([await phone.devices(), hasRecord(laptop)], [['phone'], false])
  await phone.conversation(id).send('Done')
  await assertTexts(bobChat, 'Hello', 'Done')
})

test('a removed device is told so, keeps its messages, and needs a sign-in to return', async t => {
  const { options, phone, id } = await signedInPhone(t)
  const laptop = await open(t, { did: phone.did })
  await laptop.removeDevice('phone')
  await until(phone, 'deviceRemoved', () => phone.deviceRemoved)
  await phone.close()

  const found = await open(t, options)
  await until(found, 'deviceRemoved', () => found.deviceRemoved)
  assert.deepEqual(await storedTexts(found.conversation(id)), ['Hello'])
  assert.ok((await new Response(exportHistory(found, newRecoveryCode())).arrayBuffer()).byteLength > 0)
  await assert.rejects(found.listDevices(), { code: 'DeviceRemoved' })
  await found.signOut()
  await assert.rejects(open(t, { ...options, deviceId: 'again' }), { code: 'SignedOut' })
  assert.deepEqual(await laptop.devices(), ['laptop'])
})

test('a removed device with a PDS session does not register again', async t => {
  const { options } = deviceOf(newDid(), 'phone')
  const phone = await open(t, { ...options, fetch: withoutKey })
  const laptop = await open(t, { did: phone.did })
  await laptop.removeDevice('phone')
  await until(phone, 'deviceRemoved', () => phone.deviceRemoved)
  await assert.rejects(phone.listDevices(), { code: 'DeviceRemoved' })
  assert.deepEqual([await laptop.devices(), hasRecord(phone)], [['laptop'], false])
})

test('the devices of a deleted account are told so, and those of its next life are not', async t => {
  const { phone, id } = await signedInPhone(t)
  const { did } = phone
  const keyless = await open(t, { ...deviceOf(did, 'keyless').options, fetch: withoutKey })
  await (await open(t, { did })).deleteAccount()
  for (const device of [phone, keyless]) await until(device, 'deviceRemoved', () => device.accountDeleted)
  assert.deepEqual([phone.deviceRemoved, await storedTexts(phone.conversation(id))], [true, ['Hello']])

  const later = await open(t, deviceOf(did, 'later').options)
  await (await open(t, { did, deviceId: 'last' })).removeDevice('later')
  await until(later, 'deviceRemoved', () => later.deviceRemoved)
  assert.equal(later.accountDeleted, false)
})

test('a false report of a removal passes', async t => {
  const { options, phone } = await signedInPhone(t)
  await phone.close()
  let lies = true
  const removed = () => Promise.resolve(Response.json({ error: 'DeviceRemoved' }, { status: 401 }))
  const later = await open(t, { ...options, fetch: (url, init) => (lies ? removed() : fetch(url, init)) })
  await until(later, 'deviceRemoved', () => later.deviceRemoved)
  lies = false
  await online(later)
  assert.equal(later.deviceRemoved, false)
})

test('signing out needs only the key, and the next sign-in retires the record', async t => {
  const { phone } = await signedInPhone(t)
  const records = recordsOf(phone.did)
  await identity.publish?.({ did: phone.did, deviceId: 'elsewhere', signatureKey: new Uint8Array(32) })
  await phone.signOut()
  assert.ok(hasRecord(phone))
  const retired = new Deferred()
  const unpublish: typeof identity.unpublish = async device => {
    await identity.unpublish?.(device)
    if (device.deviceId === 'phone') retired.resolve()
  }
  const tablet = await open(t, { ...deviceOf(phone.did, 'tablet').options, identity: { ...identity, unpublish } })
  assert.deepEqual(await tablet.devices(), ['tablet'])
  await retired.promise
  assert.deepEqual([hasRecord(phone), records.get('phone')?.retiredKeys?.length], [false, 1])
  assert.ok(hasRecord({ did: phone.did, deviceId: 'elsewhere' }), 'a device of another service')
})

test('after all sessions were ended, one sign-in lasts again', async t => {
  const { pds, options, phone } = await signedInPhone(t)
  await cluster.call(phone.did, 'deleteSession', {})
  await until(phone, 'signedOut', () => phone.signedOut)
  pds.signedIn = true
  phone.reconnect()
  await until(phone, 'online', () => phone.online && !phone.signedOut)
  await phone.close()
  pds.signedIn = false
  await online(await open(t, options))
})

test('a device stores its key after an outage, and outlasts two refusals of it', async t => {
  const { pds, options } = deviceOf(newDid(), 'phone')
  await (await open(t, { ...options, staySignedIn: false })).close()
  let outages = 1
  const stored = new Deferred()
  const failing: typeof fetch = async (url, init) => {
    if (methodOf(url) !== 'createSession' || !(init?.body as string).includes('signatureKey')) return fetch(url, init)
    return outages-- > 0 ? Promise.reject(new TypeError('offline')) : fetch(url, init).finally(stored.resolve)
  }
  const phone = await open(t, { ...options, fetch: failing })
  await stored.promise
  await phone.removeDevice('unknown') // By now, it has stored the outcome.
  await phone.close()

  pds.signedIn = false
  let refusals = 4 // Each attempt is repeated with the server's time.
  const refusing: typeof fetch = async (url, init) =>
    methodOf(url) === 'createSession' && refusals-- > 0
      ? Response.json({ error: 'InvalidToken' }, { status: 401 })
      : fetch(url, init)
  const later = await open(t, { ...options, fetch: refusing })
  const changes: boolean[] = []
  later.on('signedOut', signedOut => changes.push(signedOut))
  await online(later)
  assert.deepEqual([changes, later.errors], [[], []])
})
