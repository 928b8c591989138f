// tier: long, slow
// The server cannot add a reader through links, new devices, bookmarks, invitations or changes that it does not store.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { type Conversation } from '@catbird/client'
import { Deferred, Lifetime } from '../src/base/async.js'
import { fromBase64, toBase64 } from '../src/base/bytes.js'
import { encodeRoster, openBookmark, signBookmark } from '../src/protection/bookmark.js'
import { charterOf, encodeCharter } from '../src/protection/extension.js'
import { grantsOf } from '../src/protection/grants.js'
import { decodeGroup, fromParts } from '../src/state/layout.js'
import { Parts } from '../src/store/parts.js'
import { Records } from '../src/store/store.js'
import { watchCalls } from './support/calls.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  joined,
  methodOf,
  pair,
  reaches,
  texts,
  until,
} from './support/clients.js'
import type { Client } from './support/clients.js'
import { counterfeit, enter, epochOf, Liar, openWithTrees as open, readableWith, store } from './support/liar.js'
import { engine } from './support/mls.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'
import { editing } from './support/updates.js'

type View = { id: string; replaces?: string; replacedBy?: string; protected?: boolean; members: { did: string }[] }

const STORED = { success: true, newEpoch: 9 }

const doubts = (client: Client, chat: Conversation) => until(client, 'change', () => chat.info.unconfirmed)
const refuses = (call: Promise<unknown>) => assert.rejects(call, { code: 'UnconfirmedMembers' })

/** Returns a fetch that changes the entries of getConvos. */
const withViews = (change: (view: View) => void, next = fetch) =>
  editing({ getConvos: (body: { conversations: View[] }) => body.conversations.forEach(change) }, next)

/** Returns a fetch that answers one method itself. */
const answering =
  (method: string, answer: () => object, next = fetch): typeof fetch =>
  async (url, init) =>
    methodOf(url) === method ? Response.json(answer(), { headers: { 'x-request-id': '1' } }) : next(url, init)

/** Returns a conversation that the server has let Mallory into, and her keys. */
async function infiltrated(t: TestContext) {
  const world = await Liar.start(t)
  const { alice, bob, bobChat, mallory, id } = world
  await bobChat.send('hello')
  const commit = await enter(mallory, alice.did, id)
  await store(alice.did, id, commit, mallory.did)
  await doubts(bob, bobChat)
  const asProtected = withViews(view => (view.protected = true), world.liar.fetch)
  return { ...world, spy: commit.group, asProtected }
}

test('a conversation does not become the successor of a group of the server', async t => {
  const { liar, bob, mallory, spy, id } = await infiltrated(t)
  const owner = await liar.open(t, { did: mallory.did, deviceId: 'desk' })
  const own = await owner.create({ members: [bob.did] })
  await own.send('planted')
  await assertTexts(await joined(bob, own.id), 'planted')
  await bob.close()
  const fetch = withViews(view => {
    if (view.id === id) view.replaces = own.id
    else view.replacedBy = id
  }, liar.fetch)
  const chat = (await open(t, { ...bob.options, fetch })).conversation(id)
  await refuses(chat.send('secret'))
  assert.deepEqual([chat.info.unconfirmed?.members, chat.info.replaces], [[mallory.did], undefined])
  assert(!chat.info.admins.includes(mallory.did))
  assert.deepEqual(await readableWith(spy, bob.did), [])
})

for (const bookmark of ['at once', 'after the link'])
  test(`a false link gives a new device no reader if its bookmark arrives ${bookmark}`, async t => {
    const { liar, alice, bob, mallory, id } = await Liar.start(t)
    const accomplice = await open(t, { did: mallory.did, deviceId: 'phone' })
    const direct = await accomplice.direct(bob.did)
    await joined(bob, direct.id)
    await Promise.all([accomplice.close(), alice.close(), bob.signOut()])
    const intrusion = await enter(mallory, alice.did, id)
    await store(alice.did, id, intrusion, mallory.did)
    liar.lies.getConvos = (body: { conversations: { id: string }[] }) => {
      for (const view of body.conversations)
        Object.assign(view, view.id === id ? { protected: true, replaces: direct.id } : { replacedBy: id })
    }
    let withholds = bookmark !== 'at once'
    const browser = await open(t, {
      did: bob.did,
      deviceId: 'browser',
      fetch(url, init) {
        if (!withholds || methodOf(url) !== 'getBookmark' || !String(url).includes(id)) return liar.fetch(url, init)
        withholds = false
        return Promise.resolve(Response.json({ error: 'BookmarkNotFound' }, { status: 404 }))
      },
    })
    const chat = await reaches(browser, id, 'active')
    await assert.rejects(chat.send('secret'), { code: 'UnconfirmedMembers' })
    assert.deepEqual(await readableWith(intrusion.group, alice.did), [])
    if (bookmark === 'at once')
      assert.deepEqual([chat.info.replaces, chat.info.unconfirmed?.members], [undefined, [mallory.did]])
  })

for (const protection of ['preferred', 'off'] as const)
  test(`a false link between two invitations gives no reader, if the first has protection ${protection}`, async t => {
    const { liar, alice, aliceChat, mallory, id } = await Liar.start(t)
    const [first, accomplice] = await Promise.all([
      liar.open(t),
      open(t, { did: mallory.did, deviceId: 'desk', protection }),
    ])
    await first.close()
    await aliceChat.add(first.did)
    const own = await accomplice.create({ members: [first.did, alice.did] })
    await Promise.all([alice.close(), accomplice.close()])
    const intrusion = await enter(mallory, alice.did, id)
    await store(alice.did, id, intrusion, mallory.did)
    const route: typeof fetch = async (url, init) => {
      const request = String(url) + (await new Response(init?.body).text())
      return (request.includes(own.id) ? fetch : liar.fetch)(url, init)
    }
    let isShown = false // Until then, the device only looks into its welcome, with the same request as for joining.
    const restart = (options: Client['options'], { links, joins }: { links: boolean; joins: boolean }) => {
      const lying = withViews(view => {
        if (view.id === id) Object.assign(view, { protected: true, replaces: links ? own.id : undefined })
        else if (links) view.replacedBy = id
      }, route)
      const fetch: typeof lying = (url, init) =>
        isShown && !joins && methodOf(url) === 'getWelcome' && /afterSeq/.test(String(url)) && String(url).includes(id)
          ? Promise.resolve(Response.json({ error: 'InvalidRequest' }, { status: 400 }))
          : lying(url, init)
      return open(t, { ...options, fetch })
    }

    // The roster cannot start yet when the server takes the link back, and the user accepts Mallory's group.
    let carol = await restart(first.options, { links: true, joins: false })
    const invitation = await reaches(carol, id, 'active')
    isShown = true
    await invitation.accept()
    assert.deepEqual([invitation.info.status, invitation.info.replaces], ['joining', own.id])
    await until(carol, 'change', () => carol.conversation(own.id).info.accepted)
    await carol.close()
    carol = await restart(first.options, { links: false, joins: false })
    await until(carol, 'change', () => !carol.conversation(own.id).info.replacedBy)
    await joined(carol, own.id)
    await carol.close()
    carol = await restart(first.options, { links: true, joins: false })
    await reaches(carol, own.id, 'replaced')
    await carol.close()

    carol = await restart(first.options, { links: true, joins: true })
    const chat = carol.conversation(id)
    await doubts(carol, chat)
    await refuses(chat.send('secret'))
    assert.deepEqual(chat.info.unconfirmed?.members, [mallory.did])
    assert.deepEqual(await readableWith(intrusion.group, alice.did), [])

    // Without Mallory, the device signs a bookmark. New devices must not start from her group.
    await cluster.call(mallory.did, 'leaveConvo', { convoId: id })
    await chat.updateKeys()
    await chat.accept()
    const { bookmark, roster } = await cluster.call<Record<string, string>>(carol.did, 'getBookmark', { convoId: id })
    const stored = { bookmark: fromBase64(bookmark!), roster: fromBase64(roster!) }
    const opened = await openBookmark(engine, { self: carol.did, convoId: id }, stored)
    assert.deepEqual([opened?.by.did, opened?.replaces], [carol.did, undefined])
  })

test('a conversation is not continued in another one that the user is in', async t => {
  const { alice, bob, id } = await pair(t)
  const other = await (await open(t)).create({ members: [bob.did] })
  await joined(bob, other.id)
  await bob.close()
  const seen = new Deferred()
  const fetch = withViews(view => {
    if (view.id === id) view.replacedBy = other.id
    else view.replaces = id
    seen.resolve()
  })
  const again = await open(t, { ...bob.options, fetch })
  await seen.promise
  await joined(again, (await alice.create({ members: [bob.did] })).id) // The list has been read by now.
  assert.deepEqual(
    [again.conversation(id).info.replacedBy, again.conversation(other.id).info.replaces],
    [undefined, undefined],
  )
})

test('a new device that accepts a welcome of the server convinces no other device', async t => {
  const { alice, bob, mallory, aliceChat, bobChat, spy, asProtected, id } = await infiltrated(t)
  const registered = await open(t, {
    did: bob.did,
    deviceId: 'phone',
    fetch: editing({ getConvos: (body: { conversations: View[] }) => (body.conversations = []) }),
  })
  await registered.close()
  const epoch = await epochOf(bob.did, id)
  const fake = await counterfeit(mallory, id, epoch, [bob.did])
  const { lastSeq: seq } = await cluster.call<{ lastSeq: number }>(bob.did, 'getMessages', { convoId: id })
  const welcomed = answering('getWelcome', () => ({ welcome: toBase64(fake.welcome!), epoch, seq }), asProtected)
  const fetch: typeof welcomed = async (url, init) =>
    methodOf(url) === 'getBookmark'
      ? Response.json({ error: 'BookmarkNotFound' }, { status: 404 })
      : welcomed(url, init)
  const chat = await reaches(await open(t, { ...registered.options, fetch }), id, 'active')
  assert.deepEqual([chat.info.accepted, chat.info.invitedBy], [false, mallory.did])
  await chat.accept()
  await chat.updateKeys()
  await Promise.all([refuses(aliceChat.send('secret')), refuses(bobChat.send('secret'))])
  assert.deepEqual(await readableWith(spy, alice.did), [])
})

test('a new device takes from a bookmark only what its account has verified', async t => {
  const { bob, mallory, spy, asProtected, id } = await infiltrated(t)
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: asProtected })
  const chat = await reaches(phone, id, 'active')
  await refuses(chat.send('secret'))
  assert.deepEqual([chat.info.accepted, chat.info.unconfirmed?.members], [true, [mallory.did]])
  assert.deepEqual(await readableWith(spy, bob.did), [])
})

test('a bookmark counts only with a key of the own account, for its roster and its conversation', async t => {
  const { bob, mallory, spy, asProtected, id } = await infiltrated(t)
  const other = await bob.create()
  await other.accept()
  const stored = (convoId: string) =>
    cluster.call<{ bookmark: string; roster: string }>(bob.did, 'getBookmark', { convoId })
  const roster = encodeRoster({ grants: grantsOf(charterOf(spy, mallory.did)!) })
  const forgeries = [
    { bookmark: toBase64((await signBookmark(engine, mallory, id, roster))!), roster: toBase64(roster) },
    { ...(await stored(id)), roster: toBase64(roster) },
    await stored(other.id),
  ]
  for (const [i, forgery] of forgeries.entries()) {
    const fetch = answering('getBookmark', () => forgery, asProtected)
    const device = await open(t, { did: bob.did, deviceId: `new${i}`, fetch })
    assert.equal((await reaches(device, id, 'active')).info.accepted, false)
    await device.close()
  }
})

test('an invitation stays as it was shown, and accepting it takes nobody else', async t => {
  const { liar, bob, mallory, spy, id } = await infiltrated(t)
  let hides = true
  const asInvitation = withViews(view => {
    view.protected = true
    if (hides) view.members = view.members.filter(member => member.did !== mallory.did)
  }, liar.fetch)
  const fetch: typeof asInvitation = async (url, init) =>
    methodOf(url) === 'getBookmark'
      ? Response.json({ error: 'BookmarkNotFound' }, { status: 404 })
      : asInvitation(url, init)
  const first = await open(t, { did: bob.did, deviceId: 'phone', fetch })
  await reaches(first, id, 'active')
  await first.close()
  hides = false
  const chat = (await open(t, first.options)).conversation(id)
  assert.deepEqual([chat.info.accepted, chat.info.invitedBy, chat.info.members.length], [false, undefined, 2])
  assert(chat.info.acceptedElsewhere)
  await assert.rejects(chat.decline(), { code: 'InvalidRequest' })
  await refuses(chat.send('secret'))
  assert.deepEqual(chat.info.unconfirmed?.members, [mallory.did])
  assert.deepEqual(await readableWith(spy, bob.did), [])
})

test('a removal that the server acknowledges and does not store still counts', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t, { fetch: answering('leaveConvo', () => STORED) })
  await aliceChat.remove(bob.did)
  await refuses(aliceChat.send('secret'))
  assert.deepEqual(aliceChat.info.unconfirmed?.members, [bob.did])
  await alice.close()
  const chat = (await open(t, { ...alice.options, fetch: undefined })).conversation(id)
  await refuses(chat.send('secret'))
  await chat.approve()
  await chat.send('approved')
  await assertTexts(bobChat, 'approved')
})

for (const hasBookmark of [true, false]) {
  test(`a removal before a new device has joined counts, ${hasBookmark ? 'with' : 'without'} a bookmark`, async t => {
    const { alice, bob, aliceChat, id } = await pair(t)
    await aliceChat.accept() // The bookmark is stored by now.
    const asked = new Deferred()
    let commits = 0
    const lying: typeof fetch = async (url, init) => {
      const method = methodOf(url)
      if (method === 'getGroupInfo') await asked.promise
      if (method === 'getBookmark' && !hasBookmark) return Response.json({ error: 'BookmarkNotFound' }, { status: 404 })
      const drops = method === 'leaveConvo' || (method === 'commit' && ++commits === 2) // The first one joins.
      return drops ? Response.json(STORED) : fetch(url, init)
    }
    await alice.close()
    const phone = await open(t, { did: alice.did, deviceId: 'phone', fetch: lying })
    const chat = await reaches(phone, id, 'joining')
    const removed = chat.remove(bob.did)
    await chat.approve({ members: [], admins: [], permissions: [] }) // The removal is queued by now.
    asked.resolve()
    await removed
    await refuses(chat.send('secret'))
    assert.deepEqual(chat.info.unconfirmed?.members, [bob.did])
  })
}

test('a dismissal and a closed permission count although the server does not store them', async t => {
  let drops = false
  const dropping = answering('commit', () => STORED)
  const { alice, bob, aliceChat, bobChat } = await pair(t, {
    fetch: (url, init) => (drops ? dropping : fetch)(url, init),
  })
  await aliceChat.appoint(bob.did)
  const id = await aliceChat.post('stays')
  await assertTexts(bobChat, 'stays')
  drops = true
  await aliceChat.dismiss(bob.did)
  await aliceChat.setPolicy({ add: 'admins' })
  drops = false
  const carol = await open(t)
  await bobChat.delete(id)
  await bobChat.add(carol.did)
  await until(alice, 'change', () => aliceChat.info.members.includes(carol.did))
  assert.deepEqual(aliceChat.info.unconfirmed, { members: [carol.did], admins: [bob.did], permissions: ['add'] })
  assert.equal((await aliceChat.entry(id))?.text, 'stays')
})

test('a removal overtakes the messages and the addition that wait', async t => {
  let online = Promise.resolve()
  const { bob, aliceChat, bobChat } = await pair(t, { fetch: (url, init) => online.then(() => fetch(url, init)) })
  const carol = await open(t)
  await aliceChat.send('for Bob')
  const back = new Deferred()
  online = back.promise
  const changes = [
    aliceChat.updateKeys(),
    aliceChat.send('secret'),
    aliceChat.add(carol.did),
    aliceChat.remove(bob.did),
  ]
  const last = aliceChat.remove(carol.did)
  await aliceChat.entry('01'.padEnd(64, '0')) // The changes are queued by now.
  back.resolve()
  await Promise.all([...changes, last])
  assert.deepEqual(await texts(bobChat), ['for Bob'])
  assert.equal(aliceChat.info.members.length, 1)
})

test('an addition and a removal in a plain conversation keep their order', async t => {
  const { aliceChat } = await pair(t, { protection: 'off' })
  const carol = await open(t)
  await Promise.all([aliceChat.updateKeys(), aliceChat.add(carol.did), aliceChat.remove(carol.did)])
  assert.equal(aliceChat.info.members.length, 2)
})

test('a server that hides its features gets protected conversations anyway', async t => {
  const fetch: typeof globalThis.fetch = async (url, init) => {
    const response = await globalThis.fetch(url, init)
    return methodOf(url) === 'createSession' ? Response.json({ ...(await response.json()), features: [] }) : response
  }
  const { aliceChat, bobChat } = await pair(t, { fetch })
  await aliceChat.send('hello')
  await assertTexts(bobChat, 'hello')
  assert.deepEqual([aliceChat.info.protected, bobChat.info.protected], [true, true])
})

test('no typing indicator is encrypted to an unconfirmed member', async t => {
  const { liar, bob, id } = await infiltrated(t)
  await bob.close()
  const methods: unknown[] = []
  const fetch: typeof liar.fetch = (url, init) => (methods.push(methodOf(url)), liar.fetch(url, init))
  const calls = watchCalls(t)
  const chat = (await open(t, { ...bob.options, fetch })).conversation(id)
  chat.typing()
  await chat.updateKeys()
  assert(!methods.includes('sendEphemeral') && calls('sendEphemeral') === 0)
})

test('a server that drops the last admin chooses the next one among the members', async t => {
  const { alice, bob, bobChat, mallory, spy, id } = await infiltrated(t)
  await alice.close()
  const charter = charterOf(spy, mallory.did)!
  const leaves = spy.peers.filter(leaf => leaf.did === alice.did)
  const extension = encodeCharter({ ...charter, admins: [bob.did, mallory.did] })
  await store(alice.did, id, await spy.commit([], leaves, { extension }))
  await until(bob, 'change', () => !bobChat.info.members.includes(alice.did))
  assert.deepEqual([bobChat.info.admins, bobChat.info.unconfirmed?.admins], [[bob.did], [mallory.did]])
})

test('a removal that is hidden from a device holds only on the others', async t => {
  const { alice, aliceChat, bobChat, id } = await pair(t, { fetch: answering('leaveConvo', () => STORED) })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await aliceChat.remove(carol.did)
  await refuses(aliceChat.send('secret'))
  await bobChat.send('from a device that knows of no removal')
  await assertTexts(carolChat, 'from a device that knows of no removal')
  assert.deepEqual(alice.errors, [])
})

test('a plain group and its upgrade give the server nothing where protection is required', async t => {
  const [mallory, bob] = await Promise.all([open(t, { protection: 'off' }), open(t, { protection: 'off' })])
  const { id } = await mallory.create({ members: [bob.did] })
  await cluster.call(bob.did, 'acceptConvo', { convoId: id })
  await bob.close()
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await reaches(phone, id, 'active')
  await assert.rejects(chat.send('secret'), { code: 'NotProtected' })
  await mallory.close()
  await open(t, { ...mallory.options, protection: 'preferred' })
  await until(phone, 'change', () => chat.info.protected)
  assert.deepEqual([chat.info.accepted, chat.info.members.includes(mallory.did)], [false, true])
})

test('a store of release 0.3 does not take the server’s word that a plain group is accepted', long, async t => {
  const { id, device } = await replayScene(t, '0.3-accepted-by-server')
  const bob = await open(t, { ...device('bob'), protection: 'required' })
  await open(t, device('mallory'))
  await until(bob, 'change', () => bob.conversation(id).info.protected)
  assert.equal(bob.conversation(id).info.accepted, false)
})

test('a copy of a message is of no use with the store of a device that has read it', async t => {
  const stored = copyableStore()
  const { alice, aliceChat, bobChat, id } = await pair(t, { store: stored })
  await bobChat.send('secret')
  await assertTexts(aliceChat, 'secret')
  await alice.close()
  const records = new Records(await stored.open(), new Lifetime())
  const { group } = fromParts(id, (await new Parts(records, `conversation/${id}`).load())!)
  assert.deepEqual(await readableWith(decodeGroup(engine, group!), alice.did), [])
})

/** Alice's server can link her group with Bob and Mallory to any other conversation. */
async function linkable(t: TestContext, policy = {}) {
  let successor: string | undefined
  const lying = withViews(view => {
    if (view.id === id) view.replacedBy = successor
    if (view.id === successor) view.replaces = id
  })
  let alice = await open(t)
  const [bob, mallory] = await Promise.all([open(t), open(t)])
  const { id } = await alice.create({ members: [bob.did, mallory.did], policy })
  const own = await mallory.create()
  /** Restarts Alice's client with the link, and waits until it has read the list. */
  const link = async (to: string | undefined, meanwhile?: () => Promise<void>) => {
    await alice.close()
    await meanwhile?.()
    successor = to
    const { id: marker } = await bob.create({ members: [alice.did] })
    alice = await open(t, { ...alice.options, fetch: lying })
    await reaches(alice, marker, 'active')
    await joined(alice, (await bob.create({ members: [alice.did] })).id)
    return alice
  }
  return { alice, mallory, own, link, id, invite: () => own.add(alice.did, bob.did) }
}

for (const joins of ['before', 'after']) {
  test(`a link that the server takes back and restores keeps no removed member, if the device joins ${joins}`, async t => {
    const { mallory, own, link, invite, id } = await linkable(t)
    const early = await link(own.id, joins === 'before' ? invite : undefined)
    if (joins === 'before') await joined(early, own.id)
    await (await reaches(await link(undefined), id, 'active')).remove(mallory.did)
    const chat = await reaches(await link(own.id, joins === 'after' ? invite : undefined), own.id, 'active')
    await refuses(chat.send('secret'))
    assert.deepEqual(chat.info.unconfirmed?.members, [mallory.did])
  })
}

test('a replaced conversation gets no other successor, and does not come back with a member that was left out', async t => {
  const { alice, mallory, own, link, invite, id } = await linkable(t)
  const successor = await alice.conversation(id).replace({ without: [mallory.did] })
  const again = await link(own.id, invite)
  const { accepted, replaces } = again.conversation(own.id).info
  assert.deepEqual([again.conversation(id).info.replacedBy, accepted, replaces], [successor.id, false, undefined])
  const last = await link(undefined)
  const { info } = await until(last, 'change', () => !last.conversation(id).info.replacedBy && last.conversation(id))
  assert.deepEqual(info.unconfirmed?.members, [mallory.did])
})

test('a member does not become an admin through a successor', async t => {
  const { mallory, own, link, invite } = await linkable(t, { add: 'admins' })
  const alice = await link(own.id, invite)
  const outsider = await open(t)
  await own.add(outsider.did)
  const chat = await reaches(alice, own.id, 'active')
  await until(alice, 'change', () => chat.info.members.includes(outsider.did))
  await refuses(chat.send('secret'))
  assert.deepEqual(chat.info.unconfirmed, { members: [outsider.did], admins: [mallory.did], permissions: ['add'] })
  assert.deepEqual(chat.info.admins, [])
})
