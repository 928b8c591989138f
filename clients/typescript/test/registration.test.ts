// tier: more
// One bad device affects only itself, and input is checked where it enters.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, tsMls, type Engine, type Options } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import {
  assertTexts,
  cluster,
  hasRecord,
  identity,
  joined,
  methodOf,
  newDid,
  next,
  open,
  pair,
  reaches,
  shiftClock,
  until,
} from './support/clients.js'
import { assertLeaves, engine } from './support/mls.js'
import { editing } from './support/updates.js'

const DAY = 86_400_000

/** Returns a fetch, and a promise for its first successful call of `method`. */
function watch(method: string) {
  const called = new Deferred()
  const watching: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (response.ok && methodOf(url) === method) called.resolve()
    return response
  }
  return { fetch: watching, called: called.promise }
}

test('a device with a wrong clock can be invited', async t => {
  shiftClock(t, 2 * DAY)
  const tablet = await open(t)
  shiftClock(t, -2 * DAY)
  const chat = await (await open(t)).create({ members: [tablet.did] })
  await chat.send('hello')
  await assertTexts(await joined(tablet, chat.id), 'hello')
})

test('a faulty key package is named and left out, and its device replaces it', async t => {
  const early: Engine = { ...engine, createKeyPackage: signer => engine.createKeyPackage(signer, Date.now() + 2 * DAY) }
  const [alice, bob] = await Promise.all([open(t), open(t)])
  await assert.rejects(open(t, { did: bob.did, deviceId: 'early', engine: early }), { code: 'InvalidKeyPackage' })
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  await tablet.close()
  const keyPackages = [{ keyPackage: 'AA', cipherSuite: engine.cipherSuite }]
  await cluster.call(bob.did, 'publishKeyPackages', { deviceId: 'tablet', replace: true, keyPackages })
  const messages: string[] = []
  alice.on('error', error => messages.push(`${error.code}: ${error.message}`))
  await assertLeaves((await alice.create({ members: [bob.did] })).id, alice, bob)
  assert.match(messages.join(), new RegExp(`^InvalidKeyPackage: left out ${bob.did}#tablet: `))

  const { fetch, called } = watch('publishKeyPackages')
  const repaired = await open(t, { ...tablet.options, engine, fetch })
  await called
  await repaired.close()
  await assertLeaves((await alice.create({ members: [bob.did] })).id, alice, bob, tablet)
})

test("a device with another one's signature key breaks neither the group nor its replacement", async t => {
  const did = newDid()
  const signer = await engine.createSigner(did, 'a')
  const cloning: Engine = { ...(await tsMls()), createSigner: async (did, deviceId) => ({ ...signer, did, deviceId }) }
  const twins = [
    await open(t, { did, deviceId: 'a', engine: cloning }),
    await open(t, { did, deviceId: 'b', engine: cloning }),
  ]
  const [alice, carol] = await Promise.all([open(t), open(t)])
  const first = await alice.create({ members: [did, carol.did] })
  for (const round of [0, 1]) {
    const chat = round === 0 ? first : await first.replace()
    if (round === 0) await joined(twins[0]!, chat.id)
    await reaches(twins[1]!, chat.id, 'broken')
    await chat.send('hello')
    for (const client of [carol, twins[0]!]) await assertTexts(await joined(client, chat.id), 'hello')
  }
})

test('a device publishes its deleted record again, unless it was removed', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  await bob.close()
  const { id } = await alice.create({ members: [bob.did] })
  await alice.close()
  await identity.unpublish?.(alice)
  await (await open(t, alice.options)).conversation(id).send('heard')
  const back = await open(t, bob.options)
  await assertTexts(await joined(back, id), 'heard')

  await back.close()
  await Catbird.removeDevice(bob.options, bob.deviceId)
  const removed = await open(t, bob.options)
  await new Promise(resolve => removed.on('close', resolve))
  assert(!hasRecord(bob))
})

/** Returns a fetch for which getDevices has `history` in the place of its own status and times. */
const withHistory = (history: object) =>
  editing({
    getDevices: (output: object) =>
      Object.assign(output, { status: undefined, removedAt: undefined, removalsSince: undefined }, history),
  })

test('an unknown device registers again only if its removal would have been recorded', async t => {
  const ago = (ms: number) => new Date(Date.now() - ms).toISOString()
  const device = await open(t, { fetch: withHistory({}) })
  await device.close()
  await Catbird.removeDevice(device.options, device.deviceId)
  const reopen = (removalsSince?: string) =>
    open(t, { ...device.options, fetch: withHistory({ status: 'unknown', removalsSince }) })

  for (const removalsSince of [undefined, ago(-60_000)])
    assert.equal((await next(await reopen(removalsSince), 'close'))[0].code, 'DeviceRemoved')
  const lost = await reopen(ago(3_600_000))
  await lost.loadInbox()
  assert.equal((await Catbird.listDevices(device.options)).length, 1)
})

test('the eleventh device leaves no record, and can make room without being open', async t => {
  const first = await open(t, { deviceId: 'first' })
  const { did } = first
  const keyPackages = [{ keyPackage: 'AA', cipherSuite: engine.cipherSuite }]
  for (let i = 1; i < 10; i++) await cluster.call(did, 'publishKeyPackages', { deviceId: `old-${i}`, keyPackages })
  const eleventh = { did, deviceId: 'new' }
  await assert.rejects(open(t, eleventh), { code: 'TooManyDevices', message: /Catbird\.removeDevice/ })
  assert(!hasRecord(eleventh))

  const devices = await Catbird.listDevices(first.options)
  assert.deepEqual(
    devices.map(device => device.deviceId),
    await first.devices(),
  )
  assert(devices.every(device => Math.abs(Date.parse(device.lastSeenAt!) - Date.now()) < 600_000))
  await Catbird.removeDevice(first.options, 'first')
  assert(!hasRecord(first))
  assert.equal((await (await open(t, eleventh)).listDevices()).length, 10)
})

test('invalid arguments are refused and change nothing, and pasted ones work', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const wrong = (value: unknown) => value as never
  const invalidOptions: Partial<Options>[] = [
    { did: 'alice.example.com' },
    { did: `${newDid()}#phone` },
    { deviceId: wrong(undefined) },
    { service: 'chat.example.com' },
    { storeKey: new Uint8Array(5) },
    { identity: wrong(undefined) },
  ]
  const calls = [
    ...invalidOptions.map(options => () => open(t, options)),
    ...['', ' ', undefined, '@bob.example.com'].map(did => () => aliceChat.remove(wrong(did))),
    ...[undefined, 5, {}].map(content => () => aliceChat.send(wrong(content))),
    () => aliceChat.send('text', { id: '' }),
    () => aliceChat.add(''),
    () => aliceChat.markRead(-1),
    () => aliceChat.messages({ from: -1 }).next(),
    () => alice.create({ members: wrong(bob.did) }),
    () => alice.create({ name: 'x'.repeat(129) }),
    () => alice.removeDevice(wrong(undefined)),
  ]
  for (const call of calls) await assert.rejects(call(), { code: 'InvalidRequest' }, String(call))
  await assert.rejects(aliceChat.send(new Uint8Array(10 << 20)), { code: 'MessageTooLarge' })
  // @ts-expect-error JavaScript lets this mistake through.
  await assert.rejects(aliceChat.add([newDid()]), { code: 'InvalidRequest', message: /separate arguments/ })
  await assert.rejects(aliceChat.add(...Array.from({ length: 51 }, newDid)), { code: 'TooManyDids' })

  const did = newDid()
  const carol = await open(t, { did: `${did} `, token: () => cluster.token(did) })
  await aliceChat.add(`\u200b${did}\r\n`)
  await (await joined(carol, id)).send('hello')
  await assertTexts(bobChat, 'hello')
  await assertLeaves(id, alice, bob, { did, deviceId: 'laptop' })
})

test('options may be frozen, and the token of another account counts as a sign-out', async t => {
  const { alice, bob, bobChat, id } = await pair(t)
  await alice.close()
  await assert.rejects(open(t, { token: bob.options.token }), { code: 'SignedOut' })
  await assert.rejects(open(t, { did: 'did:key:z6Mk' }), { code: 'InvalidRequest' })
  let account = bob.did
  const back = await Catbird.open(Object.freeze({ ...alice.options, token: () => cluster.token(account) }))
  t.after(() => back.close())
  const sent = back.conversation(id).send('kept')
  await until(back, 'signedOut', () => back.signedOut)
  account = alice.did
  await sent
  await assertTexts(bobChat, 'kept')
})

test("a captive portal's JSON does not count as the removal of a device", async t => {
  let intercepted = 0
  const portal: typeof fetch = async (url, init) =>
    methodOf(url) === 'removeDevice' && intercepted++ === 0 ? Response.json({ status: 'ok' }) : fetch(url, init)
  const alice = await open(t, { fetch: portal })
  await open(t, { did: alice.did, deviceId: 'phone' })
  await alice.removeDevice('phone')
  assert.deepEqual(await alice.devices(), ['laptop'])
})
