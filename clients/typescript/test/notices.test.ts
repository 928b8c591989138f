// tier: long, slow
// A deletion reaches a device that cannot read its message.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { tsMls, type Catbird, type Conversation, type Options } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { Deferred, within } from '../src/base/async.js'
import { toBase64 } from '../src/base/bytes.js'
import { signNotice } from '../src/protection/notice.js'
import { backUp } from './support/backups.js'
import {
  cluster,
  copyableStore,
  deactivated,
  gapsOf,
  joined,
  methodOf,
  next,
  open,
  pair,
  reaches,
  shiftClock,
  texts,
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { limitedStore, Network, photo } from './support/files.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'
import { recordsWith, showsMessages } from './support/timeline.js'
import { isListing } from './support/updates.js'

const ALL = 1_000_000

/** Returns a group of Alice, in which Carol has read two messages of `author` and then gone offline. */
async function withCarolAway(t: TestContext, author: 'alice' | 'bob' = 'bob', protection?: Options['protection']) {
  const store = copyableStore()
  const options = { protection }
  const [alice, bob, carol] = await Promise.all([open(t, options), open(t, options), open(t, { ...options, store })])
  const aliceChat = await alice.create({ members: [bob.did, carol.did] })
  const { id } = aliceChat
  const [bobChat, carolChat] = [await joined(bob, id), await joined(carol, id)]
  const chat = author === 'bob' ? bobChat : aliceChat
  const target = await chat.post('regretted')
  const kept = await chat.post('kept')
  for (const reader of [aliceChat, bobChat, carolChat]) await texts(reader, 'kept')
  await carol.close()
  const returns = async (more: Partial<Options> = {}) => open(t, { ...carol.options, ...more })
  const expectDeleted = async (shown: Conversation) => {
    await showsMessages(shown, '(deleted)', 'kept')
    assert.deepEqual(recordsWith(store, 'regretted'), [])
  }
  return { alice, bob, carol, aliceChat, bobChat, id, target, kept, returns, expectDeleted }
}

/** Deletes an account. It gets a session again once the erasure has finished. */
async function erase(client: Client): Promise<void> {
  await client.deleteAccount()
  const signal = AbortSignal.timeout(60_000)
  while (!(await cluster.call(client.did, 'createSession', {}).catch(() => false)))
    await setTimeout(200, undefined, { signal })
}

test('a deletion outlasts the erasure of its author, who does not wait for it, on a device that nobody has seen', async t => {
  const { bob, id, target, returns, expectDeleted } = await withCarolAway(t)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  const code = newRecoveryCode()
  await importHistory(phone, await new Response(exportHistory(bob, code)).blob(), code)
  chat.delete(target).catch(() => undefined)
  await showsMessages(chat, '(deleted)', 'kept')
  await erase(phone)
  await expectDeleted((await returns()).conversation(id))
})

test("a deletion that waits for its signer's PDS takes effect although a message has also waited for it", async t => {
  const { alice, bob, id, target, returns, expectDeleted } = await withCarolAway(t, 'bob', 'off')
  const phone = await open(t, { did: alice.did, deviceId: 'phone', protection: 'off' })
  const chat = await joined(phone, id)
  const code = newRecoveryCode()
  await importHistory(phone, await new Response(exportHistory(alice, code)).blob(), code)
  await chat.delete(target)
  await Promise.all([alice.close(), phone.close(), bob.close()])
  await cluster.expire(id, ALL)

  unreachable.add(alice.did)
  const asked = new Deferred()
  let reviews = 0
  const carol = await returns({
    async fetch(url, init) {
      const response = await fetch(url, init)
      if (methodOf(url) === 'getNotices' && response.url.includes('kind=deletion') && ++reviews === 3) asked.resolve()
      return response
    },
  })
  await within(60_000, asked.promise) // By now, the next review is due later than the next lookup.
  const sent = carol.conversation(id).setTimer(3600)
  await next(carol, 'error')
  unreachable.delete(alice.did)
  await sent
  await expectDeleted(carol.conversation(id))
})

for (const protection of ['preferred', 'off'] as const) {
  test(`a deletion outlasts the erasure of the admin who made it, with protection ${protection}`, async t => {
    const { alice, aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t, 'bob', protection)
    await aliceChat.delete(target)
    await erase(alice)
    await expectDeleted((await returns()).conversation(id))
  })
}

for (const protection of ['preferred', 'off'] as const) {
  test(`a deletion in a successor outlasts the erasure of its admin, with protection ${protection}`, async t => {
    const { alice, aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t, 'bob', protection)
    await (await aliceChat.replace()).delete(target)
    await erase(alice)
    await expectDeleted((await returns()).conversation(id))
  })
}

test('the deletion of a creator who has left counts after the group has become protected', async t => {
  const { bob, carol, aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t, 'bob', 'off')
  await aliceChat.delete(target)
  await cluster.expire(id, ALL)
  await cluster.age(carol.did, carol.deviceId, 31) // Bob succeeds Alice, and only he can upgrade the group.
  await aliceChat.leave()
  await bob.close()
  const again = await open(t, { ...bob.options, protection: 'preferred' })
  await until(again, 'change', () => again.conversation(id).info.protected)
  await expectDeleted((await returns({ protection: 'preferred' })).conversation(id))
})

test('a deletion from between two memberships counts once the user has approved its admin', async t => {
  const { bob, carol, aliceChat, bobChat, id, target, returns, expectDeleted } = await withCarolAway(t, 'alice')
  await aliceChat.setPolicy({ add: 'admins' })
  await until(bob, 'change', () => bobChat.info.policy?.add === 'admins')
  await bobChat.remove(carol.did) // He cannot add, so her roster stays.
  await aliceChat.appoint(bob.did)
  await until(bob, 'change', () => bobChat.info.admins.includes(bob.did))
  await bobChat.delete(target)
  await bobChat.add(carol.did)

  const reviewed = new Deferred<void>()
  const back = await returns({
    fetch: async (input, init) => {
      const response = await fetch(input, init)
      if (methodOf(input) === 'getNotices' && String(input).includes('deletion')) reviewed.resolve()
      return response
    },
  })
  await until(back, 'change', () => !back.conversation(id).info.accepted)
  const chat = await joined(back, id)
  await until(back, 'change', () => chat.info.status === 'active' && chat.info.unconfirmed?.admins.includes(bob.did))
  await reviewed.promise
  await chat.updateKeys()
  await showsMessages(chat, 'regretted', 'kept')
  await chat.approve()
  await expectDeleted(chat)
})

test('the deletion of a former member reaches a device whose account was removed afterwards', async t => {
  const { bob, carol, aliceChat, bobChat, id, target, returns, expectDeleted } = await withCarolAway(t)
  await aliceChat.remove(bob.did)
  await reaches(bob, id, 'removed')
  await bobChat.delete(target)
  await aliceChat.remove(carol.did)
  await expectDeleted((await returns()).conversation(id))
})

test('a deletion counts if its admin has left since', async t => {
  const { aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t)
  await aliceChat.delete(target)
  await aliceChat.leave()
  await expectDeleted((await returns()).conversation(id))
})

const endings: Record<string, (t: TestContext, bob: Client, aliceChat: Conversation) => Promise<unknown>> = {
  'has signed out': (_, bob) => bob.signOut(),
  'was removed from the group': (_, bob, aliceChat) => aliceChat.remove(bob.did),
  'was banned': (_, bob) => cluster.ban(bob.did),
  'was removed as stolen': async (t, bob) => (await open(t, { did: bob.did, deviceId: 'new' })).removeDevice('laptop'),
}
for (const [name, end] of Object.entries(endings)) {
  test(`a deletion outlasts the retention, from a device that ${name}`, async t => {
    const { bob, aliceChat, bobChat, id, target, returns, expectDeleted } = await withCarolAway(t)
    await bobChat.delete(target)
    await end(t, bob, aliceChat)
    await aliceChat.updateKeys()
    await cluster.expire(id, ALL)
    await expectDeleted((await returns()).conversation(id))
  })
}

test('an expired deletion reaches a device whose account was removed afterwards', async t => {
  const { carol, aliceChat, bobChat, id, target, returns, expectDeleted } = await withCarolAway(t)
  await bobChat.delete(target)
  await aliceChat.remove(carol.did)
  await cluster.expire(id, ALL)
  await expectDeleted((await returns()).conversation(id))
})

test('a deletion from the time between two memberships counts', async t => {
  const { carol, aliceChat, bobChat, id, target, returns, expectDeleted } = await withCarolAway(t)
  await aliceChat.remove(carol.did)
  const back = await returns()
  await reaches(back, id, 'removed')
  await bobChat.delete(target)
  await aliceChat.add(carol.did)
  await expectDeleted(await joined(back, id))
})

test('an expired deletion in a successor reaches the predecessor, although the welcome is gone too', async t => {
  const { aliceChat, target, returns, expectDeleted } = await withCarolAway(t, 'alice')
  const successor = await aliceChat.replace()
  await successor.delete(target)
  await cluster.expire(successor.id, ALL)
  const back = await returns({
    fetch: (url, init) =>
      methodOf(url) === 'getWelcome'
        ? Promise.resolve(Response.json({ error: 'WelcomeNotFound' }, { status: 404 }))
        : fetch(url, init),
  })
  await expectDeleted(await reaches(back, successor.id, 'active'))
})

test('an older backup brings back no deleted message and no reaction that was taken back', async t => {
  const { carol, bobChat, id, target, kept, returns } = await withCarolAway(t)
  await bobChat.react(kept, '👍')
  const laptop = await returns()
  await showsMessages(laptop.conversation(id), 'regretted', 'kept 👍1')
  const code = newRecoveryCode()
  const backup = new Uint8Array(await new Response(exportHistory(laptop, code)).arrayBuffer())
  await laptop.close()
  await bobChat.delete(target)
  await bobChat.unreact(kept, '👍')
  const store = copyableStore()
  const phone = await open(t, { did: carol.did, deviceId: 'phone', store })
  const chat = await joined(phone, id)
  for (let round = 0; round < 2; round++) {
    await importHistory(phone, backup, code)
    await showsMessages(chat, '(deleted)', 'kept')
    assert.deepEqual(recordsWith(store, 'regretted'), [])
    await chat.clearHistory()
  }
})

test('a notice deletes nothing without the right, or with a key that the author never had', async t => {
  const { alice, bob, carol, aliceChat, bobChat, id, target, kept, returns, expectDeleted } = await withCarolAway(
    t,
    'alice',
  )
  const engine = await tsMls()
  for (const { did } of [bob, alice]) {
    const signed = await signNotice(engine, await engine.createSigner(did, 'laptop'), id, {
      kind: 'deletion',
      target: kept,
    })
    await cluster.call(did, 'putNotice', {
      convoId: id,
      kind: 'deletion',
      notice: { $bytes: toBase64(signed ?? new Uint8Array()) },
    })
  }
  await cluster.call(bob.did, 'putNotice', { convoId: id, kind: 'deletion', notice: { $bytes: 'AQID' } })
  await bobChat.leave()
  await aliceChat.delete(target)
  await cluster.expire(id, ALL)
  const chat = (await returns()).conversation(id)
  await expectDeleted(chat)
  await chat.post('last') // It follows the review.
  await showsMessages(chat, '(deleted)', 'kept', 'last')
  assert.equal(chat.info.members.includes(carol.did), true)
})

/** Returns a group in which `by` has erased Bob's first message, and has ended before sending the deletion. */
async function withUnsentDeletion(t: TestContext, by: 'author' | 'admin') {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  await carol.close()
  const aliceChat = await alice.create({ members: [bob.did, carol.did] })
  const { id } = aliceChat
  const bobChat = await joined(bob, id)
  const target = await bobChat.post('regretted')
  await bobChat.post('kept')
  await texts(aliceChat, 'kept')
  const [deleter, network] = [by === 'admin' ? alice : bob, new Network()]
  await deleter.close()
  const ending = await open(t, { ...deleter.options, fetch: network.fetch })
  const sending = network.hold('sendMessage')
  const interrupted = assert.rejects(ending.conversation(id).delete(target), { code: 'Closed' })
  await sending.reached
  await Promise.all([ending.close(), interrupted])
  return { carol, id, target }
}

const asksForDeletions = (url: unknown) => String(url).includes('kind=deletion')

for (const by of ['author', 'admin'] as const) {
  test(`an unsent deletion by the ${by} is no withheld message`, async t => {
    const { carol, id } = await withUnsentDeletion(t, by)
    const asked = new Deferred()
    const back = await open(t, {
      ...carol.options,
      fetch: (url, init) => (asksForDeletions(url) && asked.resolve(), fetch(url, init)),
    })
    const gaps: unknown[] = []
    back.on('gap', (_, gap) => gaps.push(gap))
    const chat = await joined(back, id)
    await asked.promise
    await chat.updateKeys()
    shiftClock(t, 10_000) // A missing message waits for its deletion.
    await chat.updateKeys()
    await chat.updateKeys()
    assert.deepEqual(gaps, [])
  })
}

test('a device that finds an unsent deletion tells the members who have missed nothing', async t => {
  const { bob, aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t)
  const code = newRecoveryCode()
  const backup = await new Response(exportHistory(bob, code)).blob()
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await bob.close()

  const stored = new Deferred<void>()
  const ending = await open(t, {
    ...bob.options,
    fetch: async (input, init) => {
      const response = await fetch(input, init)
      if (methodOf(input) !== 'putNotice') return response
      stored.resolve()
      throw new TypeError('the response is lost')
    },
  })
  const deleting = assert.rejects(ending.conversation(id).delete(target), { code: 'Closed' })
  await stored.promise
  await ending.close()
  await deleting

  await importHistory(phone, backup, code)
  await showsMessages(phoneChat, '(deleted)', 'kept')
  await showsMessages(aliceChat, '(deleted)', 'kept')
  await expectDeleted((await returns()).conversation(id))
})

test('the notice of an unsent deletion takes a gap back, unless its key is not genuine', async t => {
  const { carol, id, target } = await withUnsentDeletion(t, 'author')
  const engine = await tsMls()
  let forges = true
  const forging: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (!forges || !asksForDeletions(url)) return response
    const body = (await response.json()) as { notices: { sender: string; notice: string }[] }
    for (const entry of body.notices) {
      const signer = await engine.createSigner(entry.sender, 'laptop')
      entry.notice = toBase64((await signNotice(engine, signer, id, { kind: 'deletion', target })) ?? new Uint8Array())
    }
    return Response.json(body)
  }
  const back = await open(t, { ...carol.options, fetch: forging })
  back.on('gap', () => (forges = false))
  const reported = next(back, 'gap')
  const chat = await joined(back, id)
  assert.equal((await reported)[1].reason, 'withheld')
  await until(back, 'change', () => gapsOf(chat).length === 0)
})

test('a member who joins later keeps nothing of an edit, and the author can ask who that is', async t => {
  const { bob, aliceChat, bobChat, id, kept } = await withCarolAway(t)
  assert.deepEqual(await bobChat.newcomers(kept), [])
  const store = copyableStore()
  const dave = await open(t, { store })
  await aliceChat.add(dave.did)
  await bobChat.edit(kept, 'private, while invited')
  const daveChat = await joined(dave, id)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  const code = newRecoveryCode()
  const backup = new Uint8Array(await new Response(exportHistory(bob, code)).arrayBuffer())
  const reading = texts(daveChat, 'last')
  await bobChat.edit(kept, 'private')
  assert.deepEqual(await bobChat.newcomers(await bobChat.post('last')), [])
  assert.deepEqual((await reading).filter(Boolean), ['last'])
  assert.deepEqual([recordsWith(store, 'private,'), await bobChat.newcomers(kept)], [[], [dave.did]])

  // A new device of an earlier member needs the edit.
  await texts(phoneChat, 'last')
  await importHistory(phone, backup, code)
  await showsMessages(phoneChat, 'regretted', 'private (edited)', 'last')
})

const offline = () => Promise.reject(new TypeError('offline'))

/** Leaves the deletion of the first message in the outbox of a closed client. */
async function queueDeletion(client: Catbird, id: string, target: string, ...others: string[]): Promise<void> {
  client
    .conversation(id)
    .delete(target)
    .catch(() => undefined)
  await showsMessages(client.conversation(id), '(deleted)', ...others)
  await client.close()
}

test('deleting the account waits for slow deletions, which do not wait for an upload', async t => {
  const network = new Network()
  const { alice, aliceChat, bobChat } = await pair(t, { fetch: network.fetch })
  const targets = [await aliceChat.post('one'), await aliceChat.post('two')]
  await texts(bobChat, 'two')
  const delays: Record<string, () => Promise<unknown>> = {
    PUT: () => new Promise(() => undefined),
    putNotice: () => setTimeout(3000),
  }
  network.before = method => delays[method]?.()
  const calls = Promise.allSettled([aliceChat.post({ files: [photo()] }), ...targets.map(id => aliceChat.delete(id))])
  await alice.deleteAccount()
  await calls
  await showsMessages(bobChat, '(deleted)', '(deleted)')
})

test('a queued deletion follows its conversation to the successor', async t => {
  const { bob, aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t)
  await bob.close()
  await queueDeletion(await open(t, { ...bob.options, fetch: offline }), id, target, 'kept')
  const successor = await aliceChat.replace()
  await open(t, bob.options)
  await expectDeleted(await reaches(await returns(), successor.id, 'active'))
  const page = await cluster.call<{ deleted?: unknown[] }>(bob.did, 'getMessages', { convoId: id, deleted: true })
  assert.equal(page.deleted?.length, 1)
})

test('a queued edit and a queued timer follow their conversation to the successor', async t => {
  const network = new Network()
  const [alice, bob] = await Promise.all([open(t), open(t, { fetch: network.fetch })])
  const aliceChat = await alice.create({ members: [bob.did], policy: { profile: 'members' } })
  const chat = await joined(bob, aliceChat.id)
  const target = await chat.post('first')
  const sending = network.hold('sendMessage')
  const calls = Promise.all([chat.edit(target, 'second'), chat.setTimer(3600)])
  await sending.reached
  const successor = await aliceChat.replace()
  sending.release()
  await calls
  await showsMessages(successor, 'second (edited)')
  await until(alice, 'change', () => successor.info.timer === 3600)
})

test('the deletion of an imported message reaches the server after a restart', async t => {
  const { bob, id, target } = await withCarolAway(t)
  const restore = await backUp(bob)
  await bob.signOut()
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await joined(phone, id)
  await restore(phone)
  await phone.close()
  await queueDeletion(await open(t, { ...phone.options, fetch: offline }), id, target, 'kept')
  await (await open(t, phone.options)).conversation(id).post('last')
  const page = await cluster.call<{ deleted?: unknown[] }>(bob.did, 'getMessages', { convoId: id, deleted: true })
  assert.equal(page.deleted?.length, 1)
})

test('a deletion that release 0.3 has queued reaches a device that has missed it', async t => {
  const { id, device } = await replayScene(t, '0.3-queued-deletion')
  const chat = (await open(t, device('alice'))).conversation(id)
  await chat.post('expired')
  await cluster.expire(id, ALL)
  await chat.post('last')
  await showsMessages((await open(t, device('bob'))).conversation(id), '(deleted)', 'last')
})

test('a deletion reaches a device that has missed it on release 0.3', async t => {
  const { id, expired, device } = await replayScene<{ id: string; expired: number }>(t, '0.3-missed-deletion')
  await cluster.expire(id, expired)
  await showsMessages((await open(t, device('bob'))).conversation(id), '(deleted)', 'last')
})

test('a deletion counts if its author is deactivated, from a device that nobody has seen', async t => {
  const { bob, id, target, returns, expectDeleted } = await withCarolAway(t)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await (
    await backUp(bob)
  )(phone)
  await chat.delete(target)
  deactivated.add(bob.did)
  await expectDeleted((await returns()).conversation(id))
})

for (const order of ['before', 'after']) {
  test(`a backup brings back nothing that a successor has deleted, ${order} the list has arrived`, async t => {
    const { bob, aliceChat, id, target } = await withCarolAway(t, 'alice')
    const successor = await aliceChat.replace()
    const bobNext = await joined(bob, successor.id)
    const restore = await backUp(bob)
    await successor.delete(target)
    await bobNext.leave()
    await bob.signOut()
    const restored = new Deferred()
    const holdList: typeof fetch = async (url, init) => {
      if (order === 'before' && isListing(methodOf(url))) await restored.promise
      return fetch(url, init)
    }
    const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: holdList })
    if (order === 'after') await phone.loadInbox()
    await restore(phone)
    restored.resolve()
    await showsMessages(phone.conversation(id), '(deleted)', 'kept')
  })
}

for (const protection of ['preferred', 'off'] as const) {
  test(`a device that was away for a removal, a deletion and an invitation deletes, with protection ${protection}`, async t => {
    const { carol, aliceChat, bobChat, id, target, returns, expectDeleted } = await withCarolAway(t, 'bob', protection)
    await aliceChat.remove(carol.did)
    await bobChat.delete(target)
    await aliceChat.add(carol.did)
    await expectDeleted(await joined(await returns(), id))
  })
}

test('an expired deletion erases the edit of a message that the device lacks', async t => {
  const { bob, aliceChat, id, target } = await withCarolAway(t, 'alice')
  const store = limitedStore()
  const phone = await open(t, { did: bob.did, deviceId: 'phone', store })
  const chat = await joined(phone, id)
  await aliceChat.edit(target, 'second thought')
  await texts(chat, 'second thought')
  await phone.close()
  await aliceChat.delete(target)
  await cluster.expire(id, ALL)
  await open(t, phone.options)
  await store.until(() => recordsWith(store, 'second thought').length === 0)
})

test('a member who returns keeps no edit of a message from in between', async t => {
  const { bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.remove(bob.did)
  await reaches(bob, id, 'removed')
  const between = await aliceChat.post('about Bob')
  await aliceChat.add(bob.did)
  await joined(bob, id)
  await aliceChat.edit(between, 'private')
  await aliceChat.post('last')
  assert.deepEqual((await texts(bobChat, 'last')).filter(Boolean), ['last'])
})

const exclusions: Record<string, (chat: Conversation, did: string) => Promise<unknown>> = {
  removed: (chat, did) => chat.remove(did),
  'left out of a successor': (chat, did) => chat.replace({ without: [did] }),
}
for (const [how, exclude] of Object.entries(exclusions)) {
  const options = how === 'removed' ? {} : long // The author first waits to be added.
  test(`a queued deletion reaches everybody although its author was ${how}`, options, async t => {
    const { bob, aliceChat, id, target, returns, expectDeleted } = await withCarolAway(t)
    await bob.close()
    await queueDeletion(await open(t, { ...bob.options, fetch: offline }), id, target, 'kept')
    await exclude(aliceChat, bob.did)
    const chat = (await open(t, bob.options)).conversation(id)
    await chat.post('behind the deletion').catch(() => undefined)
    await showsMessages(aliceChat, '(deleted)', 'kept')
    await showsMessages(chat, '(deleted)', 'kept', 'behind the deletion (failed)')
    await expectDeleted((await returns()).conversation(id))
  })
}

test('a deletion that was queued while its account left reaches the former members, online or not', async t => {
  const { alice, bob, aliceChat, bobChat, id, returns } = await withCarolAway(t)
  const install = (deviceId: string) => open(t, { did: bob.did, deviceId })
  const [phone, tablet] = [await install('phone'), await install('tablet')]
  const chats = [await joined(phone, id), await joined(tablet, id)]
  const target = await bobChat.post('late')
  for (const chat of chats) await showsMessages(chat, 'late')
  await bob.close()
  const cutOff = await open(t, { ...bob.options, fetch: offline })
  cutOff
    .conversation(id)
    .delete(target)
    .catch(() => undefined)
  await showsMessages(cutOff.conversation(id), 'regretted', 'kept', '(deleted)')
  await cutOff.close()

  const carol = await returns()
  await phone.conversation(id).leave()
  await aliceChat.remove(carol.did)
  for (const device of [tablet, carol]) await reaches(device, id, 'removed')
  await tablet.close()
  await open(t, bob.options)
  for (const device of [alice, carol]) await showsMessages(device.conversation(id), 'regretted', 'kept', '(deleted)')
  for (const device of [phone, await open(t, tablet.options)]) await showsMessages(device.conversation(id), '(deleted)')
})

test('an admin who has left deletes only her own messages', async t => {
  const { aliceChat, bobChat, target } = await withCarolAway(t)
  const own = await aliceChat.post('mine')
  const calls = [aliceChat.leave(), assert.rejects(aliceChat.delete(target), /member|admin/), aliceChat.delete(own)]
  await Promise.all(calls)
  await showsMessages(bobChat, 'regretted', 'kept', '(deleted)')
})

test('an author who has left deletes a message with a file, which has two ids', async t => {
  const { aliceChat, bobChat } = await pair(t)
  const own = await aliceChat.post({ text: 'mine', files: [{ data: Uint8Array.of(1) }] })
  await Promise.all([aliceChat.leave(), aliceChat.delete(own)])
  await showsMessages(bobChat, '(deleted)')
})
