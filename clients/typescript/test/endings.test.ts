// tier: long, slow
// How conversations end and age: blocks, returning accounts, long absences and forgetting.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Catbird, Conversation, Options } from '@catbird/client'
import {
  assertTexts,
  cluster,
  copyableStore,
  gapsOf,
  joined,
  methodOf,
  next,
  open,
  pair,
  reaches,
  storedTexts,
  until,
  type Client,
} from './support/clients.js'
import { failingAfter, KINDS } from './support/crashes.js'
import { Deferred } from '../src/base/async.js'
import { Network } from './support/network.js'
import { LONG, long } from './support/tier.js'
import { showsMessages } from './support/timeline.js'
import { isListing, withoutBundle } from './support/updates.js'

const ids = (chats: Conversation[]) => chats.map(chat => chat.id)
const keysOf = ({ values }: ReturnType<typeof copyableStore>, id: string) =>
  [...values.keys()].filter(key => key.includes(id))

/** Lets all of the account's conversations be listed, and returns a new one that comes after them. */
async function afterListing(client: Catbird, by: Catbird): Promise<string> {
  await until(client, 'online', () => client.online)
  const { id } = await by.create({ members: [client.did] })
  await joined(client, id)
  return id
}

async function group(t: TestContext, size: number, options: Partial<Options> = {}) {
  const clients = await Promise.all(Array.from({ length: size }, () => open(t, options)))
  const chats = [await clients[0]!.create({ name: 'Climbing' })]
  for (const client of clients.slice(1)) {
    await chats[0]!.add(client.did)
    chats.push(await joined(client, chats[0]!.id))
  }
  return { clients, chats, id: chats[0]!.id }
}

async function goAway(client: Client, days: number): Promise<void> {
  await client.close()
  await cluster.age(client.did, client.deviceId, days)
}

test('a block ends the direct conversation on all devices, and no group', async t => {
  const { alice, bob, aliceChat: shared, bobChat } = await pair(t)
  const first = await alice.direct(bob.did)
  await bob.direct(alice.did)
  const direct = await first.replace()
  await bob.direct(alice.did)
  // The blocking device has not listed its conversations yet.
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await phone.block(alice.did)
  assert.deepEqual(
    ids((await cluster.call<{ conversations: Conversation[] }>(bob.did, 'getConvos', {})).conversations),
    [shared.id],
  )
  await reaches(bob, direct.id, 'removed')
  await assert.rejects(direct.post('hello?'), { code: 'TargetNotMember' })
  await assert.rejects(alice.direct(bob.did), { code: 'NoKeyPackages' })
  await assert.rejects(bob.direct(alice.did), { code: 'NotAuthorized' })
  await shared.send('in the group')
  await assertTexts(bobChat, 'in the group')
})

test('a block waits for no message, and sends only the deletions', async t => {
  const network = new Network()
  const [alice, bob] = await Promise.all([open(t, { fetch: network.fetch }), open(t)])
  const chat = await alice.direct(bob.did)
  const bobChat = await joined(bob, chat.id)
  const regretted = await chat.post('regretted')
  network.refuses = method => method === 'createUpload'
  const refused = network.refused.promise
  const photo = assert.rejects(chat.post({ text: 'photo', files: [new Blob(['pixels'])] }), { code: 'NotMember' })
  await refused
  const deleted = chat.delete(regretted)
  await showsMessages(chat, '(deleted)', 'photo (pending)')
  await Promise.all([alice.block(bob.did), photo, deleted])
  await showsMessages(chat, '(deleted)', 'photo (failed)')
  await showsMessages(bobChat, '(deleted)')
})

test('a message that waits on another device does not accept the invitation of a blocked account', long, async t => {
  const network = new Network()
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: network.fetch })
  const { id } = await alice.direct(bob.did)
  await reaches(phone, id, 'active')
  await phone.close()
  network.cut()
  const offline = await open(t, phone.options)
  await bob.block(alice.did)
  const posted = offline.conversation(id).post('who are you?')
  network.mend()
  await assert.rejects(posted, { code: 'NotMember' })
  await reaches(offline, id, 'removed')
})

test('an account that returns has one direct conversation, and the old one takes no messages', long, async t => {
  const [erin, bob] = await Promise.all([open(t), open(t)])
  await erin.direct(bob.did)
  const old = await bob.direct(erin.did)
  const mistake = await old.post('mistake')
  await old.post('hello')
  await erin.deleteAccount()
  const signal = AbortSignal.timeout(60_000)
  while (!(await cluster.call(erin.did, 'createSession', {}).catch(() => false))) await setTimeout(200, 0, { signal })

  const anew = await open(t, { did: erin.did, deviceId: 'new' })
  const chat = await anew.direct(bob.did)
  await reaches(bob, chat.id, 'active')
  await assert.rejects(old.post('lost'), { code: 'TargetNotMember' })
  await assert.rejects(old.send('lost'), { code: 'TargetNotMember' })
  await old.delete(mistake)
  assert.deepEqual(ids(bob.inbox()), [chat.id])
  await (await bob.direct(erin.did)).send('welcome back')
  await assertTexts(chat, 'welcome back')
  await chat.leave()
  await until(bob, 'change', () => bob.conversation(chat.id).info.members.length === 1)
  assert.deepEqual(ids(bob.inbox()), [chat.id])
})

for (const protection of ['preferred', 'off'] as const) {
  test(
    `an active member succeeds the admin, and an absent device rejoins, with protection ${protection}`,
    long,
    async t => {
      const { clients, chats, id } = await group(t, 3, { protection })
      const [[, bob, carol], [aliceChat, , carolChat]] = [clients as [Client, Client, Client], chats]
      const dave = await open(t, { protection })
      await aliceChat!.send('before')
      await assertTexts(chats[1]!, 'before')
      await goAway(bob, 366)
      await aliceChat!.leave()
      await until(carol, 'change', () => carolChat!.info.admins.join() === carol.did)
      await carolChat!.add(dave.did)
      const daveChat = await joined(dave, id)
      await carolChat!.send('away')
      assert.deepEqual([await carolChat!.devices(bob.did), carolChat!.info.unreachable], [[], [bob.did]])

      const announced: unknown[] = []
      carol.on('device', device => announced.push(device))
      const back = await open(t, bob.options)
      await until(carol, 'change', () => !carolChat!.info.unreachable)
      const isCopied = protection !== 'off'
      if (isCopied) await assertTexts(back.conversation(id), 'before', 'away')
      await carolChat!.send('welcome')
      await assertTexts(back.conversation(id), 'before', ...(isCopied ? ['away'] : []), 'welcome')
      await back.conversation(id).send('thanks')
      await assertTexts(daveChat, 'away', 'welcome', 'thanks')
      for (const { info } of [back.conversation(id), carolChat!, daveChat])
        assert.deepEqual([info.accepted, info.unconfirmed, info.admins], [true, undefined, [carol.did]])
      assert.deepEqual([gapsOf(back.conversation(id)), announced, back.errors], [isCopied ? [] : ['keysLost'], [], []])
    },
  )
}

test('an admin who leaves appoints an active member if the other admins are absent', long, async t => {
  const { clients, chats } = await group(t, 4)
  const [, bob, , dave] = clients as [Client, Client, Client, Client]
  const [aliceChat, , , daveChat] = chats as [Conversation, Conversation, Conversation, Conversation]
  await aliceChat.appoint(bob.did)
  await daveChat.send('here')
  await assertTexts(aliceChat, 'here')
  await goAway(bob, 366)
  await aliceChat.leave()
  await until(dave, 'change', () => daveChat.info.admins.includes(dave.did))
  await daveChat.setProfile({ name: 'Managed' })
  assert.equal(daveChat.info.unconfirmed, undefined)
})

test('a member removes an admin who is absent, and an active member succeeds', long, async t => {
  const { clients, chats, id } = await group(t, 3)
  const [alice, bob, carol] = clients as [Client, Client, Client]
  const [first, bobChat, carolChat] = chats as [Conversation, Conversation, Conversation]
  await first.setPolicy({ remove: 'admins' })
  await goAway(alice, 364)
  await assert.rejects(carolChat.remove(alice.did), { code: 'NotAuthorized' })
  await goAway(alice, 366)
  await assert.rejects(carolChat.remove(bob.did), { code: 'NotAuthorized' })
  await carolChat.remove(alice.did)
  await until(bob, 'change', () => bobChat.info.admins.join() === bob.did)
  await bobChat.add(alice.did)
  await until(carol, 'change', () => carolChat.info.admins.join() === bob.did)
  await bobChat.remove(carol.did)
  const back = await open(t, alice.options)
  await until(back, 'change', () => !back.conversation(id).info.accepted)
  const aliceChat = await joined(back, id)
  await until(back, 'change', () => aliceChat.info.unconfirmed?.admins.join() === bob.did)
  await aliceChat.approve() // Only the server has said that she was absent.
  await aliceChat.send('back')
  await assertTexts(bobChat, 'back')
  assert.deepEqual([aliceChat.info.admins, bobChat.info.unconfirmed], [[bob.did], undefined])
})

for (const protection of ['preferred', 'off'] as const) {
  test(
    `an invitee takes over a group that has passed to an absent member, with protection ${protection}`,
    long,
    async t => {
      const { clients, chats, id } = await group(t, 2, { protection })
      const [[, bob], [aliceChat]] = [clients as [Client, Client], chats as [Conversation]]
      // The event overtakes the response, so Carol fetches the members before she uses her welcome.
      const slow: typeof fetch = async (url, init) =>
        setTimeout(methodOf(url) === 'acceptConvo' ? 300 : 0, await fetch(url, init))
      const carol = await open(t, { protection, fetch: slow })
      await aliceChat.add(carol.did)
      await goAway(bob, 366)
      await aliceChat.leave()
      const chat = await joined(carol, id)
      await until(
        carol,
        'change',
        () => chat.info.admins.join() === bob.did && chat.info.unreachable?.includes(bob.did),
      )
      await chat.remove(bob.did)
      await until(carol, 'change', () => chat.info.admins.join() === carol.did)
      const dave = await open(t, { protection })
      await chat.add(dave.did)
      await chat.send('managed')
      await assertTexts(await joined(dave, id), 'managed')
      await chat.remove(dave.did)
      assert.equal(chat.info.unconfirmed, undefined)
    },
  )
}

test('the sender learns that a device is back after a year, and sends again', long, async t => {
  const [before, bob] = await Promise.all([open(t), open(t)])
  const { id } = await before.direct(bob.did)
  await joined(bob, id)
  await Promise.all([goAway(bob, 366), before.close()])
  const alice = await open(t, before.options)
  const chat = alice.conversation(id)
  await chat.post('still there?')
  assert.deepEqual(chat.info.unreachable, [bob.did])
  await assertTexts((await open(t, bob.options)).conversation(id), 'still there?')
  await until(alice, 'change', () => !chat.info.unreachable && !chat.info.toSendAgain)
})

test('a file that arrives after forget() is not stored', async t => {
  const [store, started, released] = [copyableStore(), new Deferred(), new Deferred()]
  const slow: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (new Request(url).url.includes('/xrpc/')) return response
    const bytes = await response.arrayBuffer()
    started.resolve()
    await released.promise
    return new Response(bytes, response)
  }
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { store, fetch: slow })
  await bobChat.post({ files: [new Blob(['late'])] })
  await started.promise
  await aliceChat.leave()
  await aliceChat.forget()
  released.resolve()
  // The device fetches one file at a time.
  const next = await bob.create({ members: [alice.did] })
  await next.post({ files: [new Blob(['next'])] })
  await joined(alice, next.id)
  const signal = AbortSignal.timeout(60_000)
  while ((await alice.fileUsage()).files === 0) await setTimeout(20, 0, { signal })
  assert.deepEqual(
    [...store.values.keys()].filter(key => key.includes(id)),
    [],
  )
})

test('forget() leaves nothing of a conversation, until the account is added again', async t => {
  const store = copyableStore()
  const [alice, bob] = await Promise.all([open(t), open(t, { store })])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const first = await alice.create({ name: 'Climbing', members: [bob.did] })
  await (await joined(bob, first.id)).post({ text: 'one', files: [new Blob([new Uint8Array(100_000)])] })
  const aliceChat = await first.replace()
  const [chat, onPhone] = [await joined(bob, aliceChat.id), await joined(phone, aliceChat.id)]
  for (let i = 0; i < (LONG ? 70 : 2); i++) await aliceChat.send(`old ${String(i)}`)
  await assert.rejects(chat.forget(), { code: 'InvalidRequest' })
  await chat.leave()
  const forgotten = next(bob, 'forgotten')
  await Promise.all([chat.forget(), chat.forget()])
  assert.deepEqual([(await forgotten)[0].id, bob.conversations()], [first.id, []])
  await assert.rejects(chat.post('gone'), { code: 'ConvoNotFound' })
  await bob.close()

  const again = await open(t, bob.options)
  const later = await afterListing(again, alice)
  assert.deepEqual(ids(again.conversations()), [later])
  const traces = [...store.values].filter(([key, value]) =>
    [first.id, chat.id].some(id => key.includes(id) || Buffer.from(value).includes(id)),
  )
  assert.deepEqual(
    traces.map(([key]) => key),
    [],
  )
  assert.ok([...store.values.values()].every(value => value.length < 100_000))
  await reaches(phone, chat.id, 'removed')
  const kept = await storedTexts(onPhone)
  assert.equal(kept[0], 'old 0')

  await aliceChat.add(bob.did)
  assert.equal((await reaches(again, chat.id, 'active')).info.accepted, false)
  const revived = await joined(again, chat.id)
  await aliceChat.send('new')
  await assertTexts(revived, 'new')
  await revived.send('back')
  await assertTexts(onPhone, ...kept, 'new', 'back')
  assert.deepEqual([gapsOf(revived), revived.info.unconfirmed, again.errors, phone.errors], [[], undefined, [], []])
})

test('a predecessor that the device lists later does not bring a forgotten conversation back', async t => {
  const store = copyableStore()
  const [alice, before] = await Promise.all([open(t), open(t, { store })])
  await before.close()
  const first = await alice.create({ members: [before.did] })
  const { id } = await first.replace()
  const withoutFirst: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (!isListing(methodOf(url))) return response
    const page = (await response.json()) as { conversations: { id: string }[] }
    return Response.json({ ...page, conversations: page.conversations.filter(view => view.id !== first.id) })
  }
  const bob = await open(t, { ...before.options, fetch: withoutFirst })
  const chat = await joined(bob, id)
  await chat.leave()
  await chat.forget()
  await bob.close()

  const again = await open(t, before.options)
  await reaches(again, first.id, 'replaced')
  await afterListing(again, alice)
  assert.deepEqual([keysOf(store, id), again.errors], [[], []])
})

for (const protection of ['preferred', 'off'] as const) {
  test(`accepting a successor shows the messages of its invitation, with protection ${protection}`, async t => {
    const store = copyableStore()
    const [alice, bob] = await Promise.all([open(t, { protection }), open(t, { protection, store })])
    const phone = await open(t, { protection, did: bob.did, deviceId: 'phone' })
    const tablet = await open(t, { protection, did: bob.did, deviceId: 'tablet' })
    await tablet.close()
    const first = await alice.create({ members: [bob.did] })
    await first.post('one')
    await reaches(bob, first.id, 'active')
    const second = await first.replace()
    await second.post('two')
    const third = await second.replace()
    await third.post('three')
    await reaches(bob, second.id, 'replaced')
    await reaches(bob, third.id, 'active')
    assert.deepEqual([ids(bob.inbox()), bob.conversations().filter(({ info }) => info.accepted)], [[third.id], []])

    const chat = await joined(bob, third.id)
    for (const device of [bob, phone, await open(t, tablet.options)]) {
      const shown = await reaches(device, third.id, 'active')
      await showsMessages(shown, 'one', 'two', 'three')
      await reaches(device, first.id, 'replaced')
      assert.deepEqual([ids(device.inbox()), shown.info.unconfirmed, device.errors], [[third.id], undefined, []])
    }

    await chat.leave()
    await chat.forget()
    await bob.close()
    await afterListing(await open(t, bob.options), alice)
    assert.deepEqual(
      [first, second, third].flatMap(({ id }) => keysOf(store, id)),
      [],
    )
  })
}

test('a device that gets an event before the list does not take a replaced invitation for plain', async t => {
  const [alice, tablet] = await Promise.all([open(t), open(t, { deviceId: 'tablet' })])
  await tablet.close()
  const [listing, accepted] = [new Deferred(), new Deferred()]
  const bob = await open(t, {
    did: tablet.did,
    async fetch(url, init) {
      const accepts = methodOf(url) === 'acceptConvo' && (await new Response(init?.body).text()).includes(first.id)
      if (!accepts) return fetch(url, init)
      await listing.promise
      return fetch(url, init).finally(accepted.resolve)
    },
  })
  const first = await alice.create({ members: [bob.did] })
  await first.post('one')
  const second = await first.replace()
  await second.post('two')
  const third = await second.replace()
  await third.post('three')
  await joined(bob, third.id)

  // The tablet learns that Bob accepts the first conversation while it is still listing that.
  const back = await open(t, {
    ...tablet.options,
    async fetch(url, init) {
      if (methodOf(url) === 'getConvos' && String(url).includes(first.id)) {
        listing.resolve()
        await accepted.promise
      }
      return fetch(url, init)
    },
  })
  await showsMessages(await reaches(back, third.id, 'active'), 'one', 'two', 'three')
})

test('a successor shows an invitation that has become protected, with its later edits', async t => {
  const [alice, bob] = await Promise.all([open(t, { protection: 'off' }), open(t)])
  await bob.close()
  const first = await alice.create({ members: [bob.did] })
  const [edited, deleted] = [await first.post('one'), await first.post('regretted')]
  await alice.close()
  const upgraded = await open(t, { ...alice.options, protection: 'preferred' })
  await until(upgraded, 'change', () => upgraded.conversation(first.id).info.protected)
  const second = await upgraded.conversation(first.id).replace()
  await second.edit(edited, 'one more')
  await second.delete(deleted)
  await second.post('two')
  const back = await open(t, bob.options)
  const chat = await joined(back, second.id)
  await showsMessages(chat, 'one more (edited)', 'two')
  assert.deepEqual([ids(back.inbox()), chat.info.unconfirmed, back.errors], [[second.id], undefined, []])
})

test('replace() starts over if the group has become protected in the meantime', async t => {
  const [started, released] = [new Deferred(), new Deferred()]
  const slow: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'replaceConvo') {
      started.resolve()
      await released.promise
    }
    return fetch(url, init)
  }
  const { alice, bob, aliceChat, id } = await pair(t, { protection: 'off', fetch: slow })
  await bob.close()
  const replacing = aliceChat.replace()
  await started.promise
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await until(phone, 'change', () => phone.conversations().find(chat => chat.id === id)?.info.protected)
  released.resolve()
  const successor = await replacing
  assert.deepEqual([successor.info.protected, ids(alice.inbox()), alice.errors], [true, [successor.id], []])
  await successor.post('moved')
  await showsMessages(await reaches(await open(t, bob.options), successor.id, 'active'), 'moved')
})

test('a forgotten conversation stays away after a declined invitation and after a restore', long, async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const declined = await reaches(bob, (await alice.create({ members: [bob.did] })).id, 'active')
  await aliceChat.send('old')
  const backup = await cluster.backup()
  for (const chat of [bobChat, declined]) await chat.leave().then(() => chat.forget())
  await bob.close()
  await cluster.restore(backup)
  const calls: unknown[] = []
  const again = await open(t, {
    ...bob.options,
    fetch: (url, init) => (calls.push(methodOf(url)), withoutBundle(url, init)),
  })
  const later = await afterListing(again, alice)
  assert.deepEqual(ids(again.conversations()), [later])
  await until(alice, 'change', () => aliceChat.info.members.length === 1)
  assert.ok(calls.includes('getWelcomes'))
})

for (const kind of KINDS)
  test(`the next start finishes forgetting, wherever it was interrupted, with ${kind}`, long, async t => {
    const store = copyableStore()
    const { alice, aliceChat, id } = await pair(t, { store })
    await aliceChat.post('one')
    await aliceChat.leave()
    await alice.close()
    const offline = { ...alice.options, fetch: () => Promise.reject(new Error('offline')) }
    for (let allowed = 0, done = false; !done; allowed += 1 + (allowed >> 2)) {
      const copy = store.copy()
      const budget = { left: Infinity }
      const client = await open(t, { ...offline, store: failingAfter(kind, copy.values, budget) })
      budget.left = allowed
      done = await client
        .conversation(id)
        .forget()
        .then(
          () => true,
          () => false,
        )
      await client.close()
      const [chat] = (await open(t, { ...offline, store: copy })).conversations()
      if (chat) assert.deepEqual([done, chat.info.lastMessage?.text], [false, 'one'])
      else
        assert.deepEqual(
          [...copy.values.keys()].filter(key => key.includes(id)),
          [],
        )
    }
  })
