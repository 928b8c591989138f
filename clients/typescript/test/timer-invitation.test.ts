// tier: more
// A timer from before an invitation applies to the messages that the device has read until its user accepts.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Deferred } from '../src/base/async.js'
import { ALL_MAY_EDIT, copyableStore, joined, methodOf, open, pair, reaches } from './support/clients.js'
import { Network } from './support/files.js'
import { showsTimed } from './support/timeline.js'

const HOUR = 3600

/** Returns a store, and a promise for its first held message. */
function holdingStore() {
  const held = new Deferred()
  class Values extends Map<string, Uint8Array> {
    override set(key: string, value: Uint8Array) {
      if (key.startsWith('held/')) held.resolve()
      return super.set(key, value)
    }
  }
  return { store: copyableStore(new Values()), held: held.promise }
}

for (const answer of ['accept', 'post']) {
  test(`an earlier timer applies to the messages of a plain invitation, after ${answer}()`, async t => {
    const { aliceChat, bobChat, id } = await pair(t, { protection: 'off' })
    const { store, held } = holdingStore()
    const away = await open(t, { store, protection: 'preferred' })
    await away.close()
    await bobChat.setTimer(HOUR)
    await bobChat.leave()
    await aliceChat.add(away.did)
    await aliceChat.send('hello')
    const chat = await reaches(await open(t, away.options), id, 'active')
    await held
    if (answer === 'accept') await chat.accept()
    await chat.post('hi')
    await showsTimed(chat, '[3600]', 'hello 3600', 'hi 3600')
  })
}

test('an earlier timer applies to the messages that a new device has read without a bookmark', async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t, {}, ALL_MAY_EDIT)
  await bobChat.setTimer(HOUR)
  await bobChat.leave()
  const noBookmark: typeof fetch = async (url, init) =>
    methodOf(url) === 'getBookmark' ? Response.json({ error: 'BookmarkNotFound' }, { status: 404 }) : fetch(url, init)
  const { store, held } = holdingStore()
  const phone = await open(t, { did: alice.did, deviceId: 'phone', store, fetch: noBookmark })
  const chat = await reaches(phone, id, 'active')
  await aliceChat.send('hello')
  await held
  assert.equal(chat.info.acceptedElsewhere, true)
  await chat.accept()
  await showsTimed(chat, '[3600]', 'hello 3600')
})

test('an earlier timer of somebody who has left applies to a member that returns', async t => {
  const { aliceChat, bobChat, id } = await pair(t, { protection: 'off' })
  const network = new Network()
  const carol = await open(t, { fetch: network.fetch, protection: 'preferred' })
  await aliceChat.add(carol.did)
  const chat = await joined(carol, id)
  await chat.post('lasting')
  await chat.leave()
  await bobChat.setTimer(HOUR)
  await bobChat.leave()
  const reviewed = new Deferred()
  network.calls.length = 0
  network.before = method => method === 'getNotices' && network.count('confirmWelcome') > 0 && reviewed.resolve()
  await aliceChat.add(carol.did)
  await reaches(carol, id, 'active')
  await reviewed.promise
  await chat.accept()
  await aliceChat.send('hello')
  await showsTimed(chat, 'lasting', '[3600]', 'hello 3600')
})

test('an earlier timer applies to an invitation that is accepted after a restart, before it is listed', async t => {
  const { aliceChat, bobChat, id } = await pair(t, {}, ALL_MAY_EDIT)
  const carol = await open(t)
  await bobChat.setTimer(HOUR)
  await aliceChat.add(carol.did)
  await aliceChat.send('hello')
  await reaches(carol, id, 'active')
  await carol.close()
  const network = new Network()
  t.after(network.hold('getUpdates').release)
  const chat = (await open(t, { ...carol.options, fetch: network.fetch })).conversation(id)
  await chat.post('hi')
  await showsTimed(chat, '[3600]', 'hello 3600', 'hi 3600')
})

test('an earlier timer applies to a plain invitation from a known account', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t, { protection: 'off' })
  await aliceChat.send('known')
  await showsTimed(bobChat, 'known')
  await bob.close()
  const group = await alice.create({ members: [] })
  await group.setTimer(HOUR)
  await group.add(bob.did)
  await group.send('hello')
  const [network, read] = [new Network(), new Deferred()]
  network.before = (method, { body }) =>
    method === 'confirmWelcome' && String(body).includes(group.id) && read.resolve()
  const chat = await reaches(await open(t, { ...bob.options, fetch: network.fetch }), group.id, 'active')
  await read.promise
  await chat.accept()
  await showsTimed(chat, '[3600]', 'hello 3600')
})

for (const protection of ['off', 'preferred'] as const) {
  test(`an earlier timer applies to a membership that a device has slept through, with protection ${protection}`, async t => {
    const [alice, bob] = [await open(t, { protection }), await open(t)]
    const phone = await open(t, { did: bob.did, deviceId: 'phone' })
    await phone.close()
    const group = await alice.create({ members: [] })
    await group.setTimer(HOUR)
    await group.add(bob.did)
    await joined(bob, group.id)
    await group.send('hello')
    await group.remove(bob.did)
    const ended = await reaches(await open(t, phone.options), group.id, 'removed')
    if (ended.info.protected) await ended.accept() // The bookmark has ended with the membership.
    await showsTimed(ended, '[3600]', 'hello 3600')
  })
}
