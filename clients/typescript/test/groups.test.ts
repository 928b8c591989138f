import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Catbird, memoryStore, type Identity, type Signer } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { fromBase64, toBase64, toUtf8 } from '../src/base/bytes.js'
import {
  assertTexts,
  cluster,
  fitting,
  identity,
  joined,
  methodOf,
  next,
  open,
  pair,
  reaches,
  texts,
  unreachable,
  until,
} from './support/clients.js'
import { damaged } from './support/liar.js'
import { engine, joinFromServer, NOT_ATTESTING } from './support/mls.js'
import { long } from './support/tier.js'
import { withoutBundle } from './support/updates.js'

const PICTURE = { type: 'image/png', data: new Uint8Array(64 << 10).fill(7) }

test('admins are appointed and dismissed, set the policy, and always have a successor', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const [carol, dave] = await Promise.all([open(t), open(t)])
  assert.deepEqual([bobChat.info.protected, bobChat.info.admins], [true, [alice.did]])
  await aliceChat.setPolicy({ add: 'admins' })
  await until(bob, 'change', () => bobChat.info.policy?.add === 'admins')
  const forbidden = [
    bobChat.add(carol.did),
    bobChat.remove(alice.did),
    bobChat.appoint(bob.did),
    bobChat.setProfile({ name: 'x' }),
  ]
  await Promise.all(forbidden.map(change => assert.rejects(change, { code: 'NotAuthorized' })))
  await assert.rejects(aliceChat.dismiss(alice.did), { code: 'InvalidRequest' })
  await assert.rejects(aliceChat.appoint(carol.did), { code: 'TargetNotMember' })
  await assert.rejects(aliceChat.setPolicy({ ad: 'admins' } as never), { code: 'InvalidRequest' })

  await aliceChat.add(dave.did)
  await assert.rejects(aliceChat.appoint(dave.did)) // He has not accepted.
  await aliceChat.appoint(bob.did)
  await bobChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await bobChat.dismiss(alice.did)
  await until(carol, 'change', () => carolChat.info.admins.join() === bob.did)
  await aliceChat.leave()
  await bobChat.leave()
  await until(carol, 'change', () => carolChat.info.admins.join() === carol.did) // not Dave, who was added first
  await carolChat.remove(dave.did)
  assert.deepEqual(carolChat.info.members, [carol.did])
})

test('the profile reaches invitees, members and new devices, and never the server', async t => {
  const bodies: string[] = []
  const record: typeof fetch = async (url, init) => {
    bodies.push(init?.body ? await new Response(init.body).text() : '')
    return fetch(url, init)
  }
  const [alice, bob] = await Promise.all([open(t, { fetch: record }), open(t)])
  const invited = next(bob, 'conversation')
  const aliceChat = await alice.create({ name: 'Secret name', picture: PICTURE, members: [bob.did] })
  const [bobChat] = await invited
  assert.deepEqual([bobChat.info.name, bobChat.info.picture], ['Secret name', PICTURE])
  await bobChat.accept()
  await aliceChat.setProfile({ description: 'Secret text 🧗' })
  await until(bob, 'change', () => bobChat.info.description === 'Secret text 🧗')
  await bob.close()
  const restarted = (await open(t, bob.options)).conversation(bobChat.id)
  assert.deepEqual([restarted.info.name, restarted.info.picture], ['Secret name', PICTURE])

  await aliceChat.setProfile({ picture: null })
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const { info } = await until(phone, 'change', () => phone.conversations().find(c => c.info.name))
  assert.deepEqual([info.name, info.description, info.picture], ['Secret name', 'Secret text 🧗', undefined])
  const decoded = bodies.flatMap(body => [
    body,
    ...(body.match(/[\w+/]{40,}/g) ?? []).map(b => Buffer.from(b, 'base64').toString()),
  ])
  assert(!decoded.some(text => text.includes('Secret')))
  await assert.rejects(aliceChat.setProfile({ picture: { ...PICTURE, type: 'image/svg+xml' } }), {
    code: 'InvalidRequest',
  })
})

test('a plain conversation becomes protected when it can, and by default gets no message before', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { protection: 'off' })
  await aliceChat.send('plain')
  assert.deepEqual([aliceChat.info.protected, aliceChat.info.admins], [false, [alice.did]])
  await assert.rejects(aliceChat.setProfile({ name: 'x' }), { code: 'NotProtected' })
  await Promise.all([assertTexts(bobChat, 'plain'), alice.close()])
  await bob.close()
  const careful = await open(t, { ...bob.options, protection: undefined })
  const chat = careful.conversation(id)
  await assert.rejects(chat.send('refused'), { code: 'NotProtected', message: /protection: 'preferred'/ })

  const upgraded = (await open(t, { ...alice.options, protection: undefined })).conversation(id)
  await until(careful, 'change', () => chat.info.protected)
  await chat.send('protected')
  await assertTexts(upgraded, 'plain', 'protected')
  assert.deepEqual([chat.info.name, chat.info.admins], ['Climbing', [alice.did]])
})

for (const protection of ['preferred', 'off'] as const) {
  test(`with protection ${protection}, an invitee contacts nobody and commits nothing before it accepts`, async t => {
    const looked: string[] = []
    const called = new Set<string | undefined>()
    const watched: Identity = {
      ...identity,
      verify: (device, store) => (looked.push(device.did), identity.verify(device, store)),
    }
    const watch: typeof fetch = (url, init) => (called.add(methodOf(url)), fetch(url, init))
    const [alice, bob] = await Promise.all([
      open(t, { protection }),
      open(t, { ...fitting(protection), identity: watched, fetch: watch }),
    ])
    const [declined, aliceChat] = [
      await alice.create({ members: [bob.did] }),
      await alice.create({ members: [bob.did] }),
    ]
    for (const chat of [declined, aliceChat]) await chat.send('hello')
    // This device has no welcome, and would have to join by a commit.
    const phone = await open(t, { ...bob.options, deviceId: 'phone', store: memoryStore() })
    const chat = await reaches(phone, aliceChat.id, 'active')
    await (await reaches(bob, declined.id, 'active')).decline()
    if (protection !== 'off') await assert.rejects(chat.updateKeys(), { code: 'NotAccepted' })
    assert.deepEqual([looked.filter(did => did !== bob.did), called.has('commit')], [[], false])

    await assertTexts(await joined(bob, aliceChat.id), 'hello')
    await chat.send('from the phone')
    await assertTexts(aliceChat, 'hello', 'from the phone')
  })
}

test('an invitee publishes no key package before it accepts', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  await bob.close()
  const { id } = await alice.create({ members: [bob.did] })
  const [listed, published] = [new Deferred(), new Deferred()]
  let accepted = false
  const watch: typeof fetch = async (url, init) => {
    const response = await withoutBundle(url, init)
    if (methodOf(url) === 'listKeyPackages') listed.resolve()
    if (methodOf(url) === 'publishKeyPackages') published[accepted ? 'resolve' : 'reject'](undefined)
    return response
  }
  const back = await open(t, { ...bob.options, fetch: watch })
  const [chat] = await Promise.all([reaches(back, id, 'active'), listed.promise])
  await back.create()
  accepted = true
  await chat.accept()
  await published.promise
})

test('an invitee whose PDS is down holds up messages only for seconds', long, async t => {
  const { bob, aliceChat, id } = await pair(t, NOT_ATTESTING)
  const mallory = await open(t)
  await bob.close()
  await aliceChat.add(mallory.did)
  unreachable.add(mallory.did)
  await (await open(t, bob.options)).conversation(id).send('through')
  await assertTexts(aliceChat, 'through')
  assert(aliceChat.info.members.includes(mallory.did))
})

/** Bob learns of the invitee Carol, whose key nobody attests. He cannot look it up while `isDown` says so. */
async function withUnverifiedInvitee(t: TestContext, isDown: (asksForOwnKey: boolean) => boolean) {
  const [{ bob, aliceChat, id }, carol] = await Promise.all([pair(t, NOT_ATTESTING), open(t)])
  await bob.close()
  await aliceChat.add(carol.did)
  const real = bob.options.identity
  const verify: Identity['verify'] = (key, store) =>
    isDown(key.did === bob.did) && key.did === carol.did
      ? Promise.reject(new TypeError('down'))
      : real.verify(key, store)
  const back = await open(t, { ...bob.options, identity: { ...real, verify } })
  const chat = back.conversation(id)
  await chat.updateKeys()
  return { carol, chat }
}

test('a device stays in the group if its PDS has come back since the last lookup', long, async t => {
  let isSending = false
  let isBack = false
  // A sender looks up its own key just before it gives up on another.
  const { carol, chat } = await withUnverifiedInvitee(t, own => !(isBack ||= own && isSending))
  isSending = true
  await chat.send('hello')
  assert.equal(chat.info.unreachable, undefined)
  await assertTexts(await joined(carol, chat.id), 'hello')
})

test('an invitee who has just accepted is awaited as long as any member', long, async t => {
  let backAt = Infinity
  const { carol, chat } = await withUnverifiedInvitee(t, () => performance.now() < backAt)
  await cluster.call(carol.did, 'acceptConvo', { convoId: chat.id })
  backAt = performance.now() + 6000
  await chat.send('hello')
  assert(performance.now() >= backAt, 'the message has not waited')
  await assertTexts(await joined(carol, chat.id), 'hello')
})

test('an invitation from a device that turns out to be stolen takes nobody', long, async t => {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  const { id } = await alice.create({ members: [bob.did, carol.did] })
  await alice.close()
  await Catbird.removeDevice(alice.options, alice.deviceId)
  const chat = await joined(bob, id)
  assert((await until(bob, 'change', () => chat.info.unconfirmed)).members.includes(carol.did))
  await chat.approve()
  await chat.send('hello')
  const carolChat = await joined(carol, id)
  await until(carol, 'change', () => carolChat.info.held === 1 && carolChat.info.unconfirmed)
  await carolChat.approve()
  await assertTexts(carolChat, 'hello')
})

test('an invitation stays usable if its sender changes to a new device first', long, async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t)
  const dan = await open(t)
  await aliceChat.add(dan.did)
  await alice.close()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await reaches(phone, id, 'active')
  await phone.removeDevice(alice.deviceId, { retire: true })
  await (await joined(dan, id)).send('hello')
  await assertTexts(bobChat, 'hello')
})

test('declining can block the inviter', async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const { id } = await alice.create({ members: [bob.did] })
  await (await reaches(bob, id, 'active')).decline({ block: true })
  assert.deepEqual([await bob.blocks(), bob.conversation(id).info.status], [[alice.did], 'removed'])
  await assert.rejects(alice.create({ members: [bob.did] }), { code: 'NoKeyPackages' })
})

/** Stores a commit that passes the server's checks, but that no device can process. */
async function sabotage(signer: Signer, convoId: string) {
  const commit = await joinFromServer(signer, signer.did, convoId)
  const { message, groupInfo } = damaged(await commit.group.commit([], []))
  await cluster.call(signer.did, 'commit', {
    convoId,
    commit: toBase64(commit.message),
    groupInfo: toBase64(commit.groupInfo),
  })
  await cluster.call(signer.did, 'commit', { convoId, commit: toBase64(message), groupInfo: toBase64(groupInfo) })
}

test('the others go on after a commit that nobody can process, and an admin removes its sender while it keeps trying', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const mallory = await open(t)
  await aliceChat.add(mallory.did)
  await joined(mallory, id)
  await mallory.close()
  const signer = await engine.createSigner(mallory.did, mallory.deviceId)
  const filler = toBase64((await joinFromServer(signer, mallory.did, id)).message.slice(0, 40))
  await assert.rejects(cluster.call(mallory.did, 'commit', { convoId: id, commit: filler }), /InvalidCommit/)

  await sabotage(signer, id)
  await Promise.all([aliceChat.updateKeys(), bobChat.updateKeys()])
  await bobChat.send('healed')
  await assertTexts(aliceChat, 'healed')

  let attempts = 0
  const attack = (async () => {
    for (; ; attempts++) if (/NotMember/.test(String(await sabotage(signer, id).catch(String)))) return
  })()
  await next(alice, 'error')
  await aliceChat.remove(mallory.did)
  await attack
  await bobChat.updateKeys()
  await aliceChat.send('alone')
  assert.equal((await texts(bobChat, 'alone')).at(-1), 'alone')
  assert.deepEqual([attempts > 0, aliceChat.info.members.sort()], [true, [alice.did, bob.did].sort()])
})

test('messages that nobody can decrypt do not keep the others from sending', long, async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.send('one')
  type Page = { messages: { ciphertext: { $bytes: string } }[] }
  const junk = fromBase64(
    (await cluster.call<Page>(bob.did, 'getMessages', { convoId: id })).messages.at(-1)!.ciphertext.$bytes,
  )
  let done = false
  const attack = (async () => {
    while (!done) {
      const { currentEpoch: epoch } = await cluster.call<{ currentEpoch: number }>(bob.did, 'getEpoch', { convoId: id })
      junk[28] = epoch
      junk.set(toUtf8(crypto.randomUUID().slice(0, 16)), 33)
      await cluster
        .call(bob.did, 'sendMessage', { convoId: id, epoch, ciphertext: { $bytes: toBase64(junk) } })
        .catch(String)
    }
  })()
  try {
    await until(alice, 'change', () => aliceChat.info.gaps.some(gap => gap.reason === 'undecryptable'))
    for (const text of ['two', 'three', 'four']) await aliceChat.send(text)
  } finally {
    done = true
    await attack
  }
})

test('in a broken plain conversation, removal works and a replacement can leave accounts out', async t => {
  const { alice, bob, aliceChat, id } = await pair(t, { protection: 'off' })
  const [mallory, trudy] = await Promise.all([open(t), open(t)])
  await aliceChat.add(mallory.did, trudy.did)
  const { message } = await joinFromServer(await engine.createSigner(mallory.did, 'x'), mallory.did, id)
  await cluster.call(mallory.did, 'commit', { convoId: id, commit: toBase64(message.slice(0, 40)) })
  await reaches(alice, id, 'broken')
  await aliceChat.remove(mallory.did)
  await reaches(mallory, id, 'removed')
  const successor = await aliceChat.replace({ without: [` ${trudy.did} `] })
  assert.deepEqual(successor.info.members.sort(), [alice.did, bob.did].sort())
  await successor.send('again')
  await assertTexts(await reaches(bob, successor.id, 'active'), 'again')
})
