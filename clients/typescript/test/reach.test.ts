// tier: more
// A message reaches the members whose apps stay closed: those who have asked, and those who have lost their leaves.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { type Conversation, type Options } from '@catbird/client'
import { readPush } from '@catbird/client/push'
import { Deferred } from '../src/base/async.js'
import {
  cluster,
  copyableStore,
  methodOf,
  joined,
  next,
  open,
  pair,
  reaches,
  unreachable,
  until,
  type Client,
} from './support/clients.js'
import { recordLookups } from './support/lookups.js'
import { Network } from './support/network.js'
import { shows, showsMessages, when } from './support/timeline.js'
import { isListing } from './support/updates.js'

const APP = 'https://chat.example.org/'
const ACCEPTING = { acceptSubgroups: true }

const accepts = (client: Client, id: string) =>
  until(client, 'change', () => client.conversations().find(chat => chat.id === id && chat.info.accepted))

/** Reads the push for the latest entry of a conversation. */
async function pushed({ did, options }: Client, { id: convoId }: Conversation, kind: 'message' | 'invitation') {
  const { conversations } = await cluster.call<{ conversations: { lastSeq: number }[] }>(did, 'getConvos', { convoId })
  return readPush(options, { kind, did, convoId, seq: conversations[0]!.lastSeq, unread: 1 })
}

async function asking(t: TestContext, chat: Conversation, options: Partial<Options> = ACCEPTING) {
  const visitor = await open(t, options)
  await visitor.askToJoin((await chat.link(APP)).url)
  return visitor
}

/** Returns a closed device of the account that is listed, but has no leaf. */
async function leafless(t: TestContext, { did }: Client, sender: Conversation) {
  const network = new Network()
  network.refuses = isListing
  const phone = await open(t, { did, deviceId: 'phone', fetch: network.fetch })
  await phone.close()
  network.mend()
  await sender.add(did) // It only fetches the members' devices.
  return phone
}

test('asking is accepting, also for a closed app, and so is a subgroup of that group', async t => {
  const { bob, aliceChat, id } = await pair(t)
  const erin = await asking(t, aliceChat)
  await erin.close()
  await aliceChat.letIn(erin.did)
  const first = await pushed(erin, aliceChat, 'invitation')
  assert.deepEqual([first?.joined, first?.name, await aliceChat.invitees()], [true, 'Climbing', []])
  await aliceChat.post('cancelled')
  assert.equal((await pushed(erin, aliceChat, 'message'))?.text, 'cancelled')
  const altos = await bob.create({ name: 'Altos', members: [erin.did] })
  await altos.post('urgent')
  assert.equal((await pushed(erin, altos, 'invitation'))?.text, 'urgent')

  const app = await open(t, erin.options)
  const asked: string[] = []
  app.on('change', ({ info }) => info.accepted || asked.push(info.name))
  await showsMessages(await accepts(app, id), 'cancelled')
  await showsMessages(await accepts(app, altos.id), 'urgent')
  assert.deepEqual(
    [id, altos.id].map(id => app.conversation(id).info.acceptedFrom),
    [undefined, bob.did],
  )
  assert.deepEqual([asked, await app.ownJoinRequests({ ended: true })], [[], []])
})

for (const last of ['getWelcome', 'acceptConvo'])
  test(`an app that is closed after its first ${last} asks nothing when it opens again`, async t => {
    const { aliceChat, id } = await pair(t)
    const store = copyableStore()
    const erin = await asking(t, aliceChat, { ...ACCEPTING, store })
    await erin.close()
    await aliceChat.letIn(erin.did)
    const closed = new Deferred<typeof store>()
    const glance = await open(t, {
      ...erin.options,
      async fetch(url, init) {
        const response = await fetch(url, init)
        if (methodOf(url) !== last) return response
        closed.resolve(store.copy())
        throw new TypeError('closed')
      },
    })
    const stored = await closed.promise
    await glance.close()

    const app = await open(t, {
      ...erin.options,
      store: stored,
      // The list is slow, so that any other request overtakes it.
      fetch: (url, init) => delay(isListing(methodOf(url)) ? 300 : 0).then(() => fetch(url, init)),
    })
    const asked: string[] = []
    app.on('change', ({ info }) => info.accepted || asked.push(info.status))
    await accepts(app, id)
    assert.deepEqual(asked, [])
  })

test('a subgroup needs no answer although all its members have joined since the app was open', async t => {
  const { alice, bobChat, id } = await pair(t, ACCEPTING)
  await alice.close()
  const erin = await asking(t, bobChat)
  await bobChat.letIn(erin.did)
  await accepts(erin, id)
  const altos = await erin.create({ name: 'Altos', members: [alice.did] })
  await altos.post('urgent')
  assert.equal((await pushed(alice, altos, 'invitation'))?.text, 'urgent')
})

test('a phone that was offline when it was let in shows the latest message', async t => {
  const { alice, aliceChat, id: convoId } = await pair(t)
  const erin = await asking(t, aliceChat)
  await erin.close()
  await aliceChat.letIn(erin.did)
  for (const text of ['welcome', 'cancelled']) await aliceChat.post(text)
  const { lastSeq: seq } = await cluster.call<{ lastSeq: number }>(alice.did, 'getMessages', { convoId })
  await aliceChat.setTimer(3600)
  for (const pushedSeq of [seq - 2, seq - 1]) {
    const shown = await readPush(erin.options, {
      kind: 'invitation',
      did: erin.did,
      convoId,
      seq: pushedSeq,
      unread: 1,
    })
    assert.deepEqual([shown?.text, shown?.latest], ['cancelled', { seq, unread: 2 }])
  }
})

test('an outage of the inviter’s PDS only delays the acceptance', async t => {
  const { alice, aliceChat, id } = await pair(t)
  const erin = await asking(t, aliceChat)
  unreachable.add(alice.did)
  await aliceChat.letIn(erin.did)
  assert.equal((await reaches(erin, id, 'active')).info.accepted, false)
  unreachable.delete(alice.did)
  await accepts(erin, id)
})

test('a group with a stranger, a direct chat and a group that was left stay invitations', async t => {
  const { identity, lookups } = recordLookups()
  const { alice, bob } = await pair(t, { ...ACCEPTING, identity })
  const stranger = await open(t)
  const left = await bob.create({ members: [alice.did] })
  await (await accepts(alice, left.id)).leave()
  await left.add(alice.did)
  const chats = [left, await bob.create({ members: [alice.did, stranger.did] }), await bob.direct(alice.did)]
  for (const { id } of chats) await reaches(alice, id, 'active')
  await alice.close()
  for (const chat of chats) assert.equal((await pushed(alice, chat, 'invitation'))?.invitation, true)
  assert.ok(!lookups.some(({ did }) => did === stranger.did))
})

test('a second browser needs the link, or a tap if it is newer than the welcome', async t => {
  const { alice, aliceChat, id } = await pair(t)
  const { url } = await aliceChat.link(APP)
  const erin = await asking(t, aliceChat)
  await erin.close()
  const early = await open(t, { ...ACCEPTING, did: erin.did, deviceId: 'early' })
  await aliceChat.letIn(erin.did)
  const late = await open(t, { ...ACCEPTING, did: erin.did, deviceId: 'late' })
  await late.askToJoin(url)
  for (const device of [early, late]) assert.equal((await reaches(device, id, 'active')).info.accepted, false)
  assert.deepEqual(await late.conversation(id).claims(), { inviter: alice.did, name: 'Climbing' })
  await early.askToJoin(url)
  for (const device of [early, late]) await accepts(device, id)
})

test('any admin answers a link, but only if its program asks for that', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const timeline = await bobChat.timeline()
  await aliceChat.appoint(bob.did)
  const { url } = await aliceChat.link(APP)
  await aliceChat.setProfile({ description: 'Tuesdays' })
  await when(timeline, () => timeline.entries.length === 2)
  assert.deepEqual(
    timeline.entries.map(entry => [entry.kind, 'did' in entry && entry.did]),
    [
      ['role', bob.did],
      ['described', alice.did],
    ],
  )
  const [erin, frank, grace] = [await asking(t, aliceChat), await asking(t, aliceChat), await asking(t, aliceChat)]
  await alice.close()
  assert.deepEqual((await erin.ownJoinRequests())[0]?.admins, [bob.did])
  await bobChat.letIn(erin.did)
  assert.deepEqual([await bobChat.requests(), bobChat.info.members.length], [[], 2])

  await bobChat.refuse(frank.did)
  await bobChat.letIn({ all: true }, erin.did, frank.did)
  await accepts(erin, id)
  const waiting = await bobChat.requests({ all: true })
  assert.deepEqual(
    waiting.map(({ did, creator }) => [did, creator]),
    [[grace.did, alice.did]],
  )
  await bobChat.turnOffLinks({ all: true })
  await assert.rejects(grace.askToJoin(url), { code: 'LinkNotFound' })
  const [ended] = await grace.ownJoinRequests({ ended: true })
  assert.deepEqual([ended?.name, ended?.ended, await grace.ownJoinRequests()], ['Climbing', true, []])
})

test('an admin answers the requests from before its appointment, without the device that has made the link', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const erin = await asking(t, aliceChat)
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const there = await joined(phone, id)
  await alice.close()
  const told = next(bob, 'requests')
  await there.appoint(bob.did)
  await Promise.all([phone.close(), told])
  assert.deepEqual(
    (await bobChat.requests({ all: true })).map(({ did }) => did),
    [erin.did],
  )
  assert.equal((await bobChat.letIn({ all: true }, erin.did)).size, 0)
  assert.equal((await joined(erin, id)).info.invitedBy, bob.did)
})

test('any sender adds a device that lacks a leaf, whose closed app then reads the message', async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.setPolicy({ add: 'admins' })
  await bobChat.post('earlier')
  const phone = await leafless(t, alice, bobChat)
  const entry = await bobChat.entry(await bobChat.post('cancelled'))
  assert.equal(entry?.partlyMissedBy, undefined)
  assert.equal((await pushed(phone, bobChat, 'message'))?.text, 'cancelled')
  await shows(await (await accepts(await open(t, phone.options), id)).timeline(), '[missing]', 'cancelled')
})

for (const [error, status] of [
  ['RateLimitExceeded', 429],
  ['KeyPackageNotFound', 404],
  ['InvalidRequest', 400],
] as const)
  test(`a message goes out although adding a device fails with ${error}`, async t => {
    let attempts = 0
    const refusing: typeof fetch = async (url, init) =>
      methodOf(url) === 'addMembers' && ++attempts ? Response.json({ error }, { status }) : fetch(url, init)
    const { bob, aliceChat } = await pair(t, { fetch: refusing })
    await leafless(t, bob, aliceChat)
    const entry = await aliceChat.entry(await aliceChat.post('cancelled'))
    assert.deepEqual([entry?.partlyMissedBy, attempts], [[bob.did], 1])
  })
