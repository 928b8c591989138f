// tier: more
// Shared history: what a newcomer gets, and what a device refuses of a share.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { Catbird, newPoll, totalsOf } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { Deferred } from '../src/base/async.js'
import { randomId } from '../src/base/bytes.js'
import { checkThreads, type Receiver } from '../src/catchup/share/check.js'
import { MAX_ENTRIES, openShare, sealShare, type Signed } from '../src/catchup/share/file.js'
import { compose, composeDeletion, composeMessage, composeTimer } from '../src/content/compose.js'
import { Disposition, textPart } from '../src/content/mimi.js'
import type { Signer } from '../src/mls/engine.js'
import { registerMember } from './support/baremembers.js'
import { cluster, identity, joined, methodOf, newDid, open, recordsOf, unreachable, until } from './support/clients.js'
import { assertContent, entryWhere, photo } from './support/files.js'
import { engine } from './support/mls.js'
import { eventually } from './support/pushservice.js'
import { club, has, hasTotals, idOf, pointers, sendShare, signed, spareKey, thread } from './support/shares.js'
import { long } from './support/tier.js'
import { describeEntry, messagesIn, showsMessages, when } from './support/timeline.js'

test('a newcomer gets pins, polls with totals and messages with files, and nothing that may not be shared', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await club(t, {}, false)
  const [fred, carol] = await Promise.all([open(t), open(t)])
  await aliceChat.add(fred.did)
  const fredChat = await joined(fred, id)
  const early = await bobChat.post('before the setting')
  await has(aliceChat, 'before the setting')
  await aliceChat.pin(early)
  await aliceChat.setProfile({ history: true })
  for (const [client, chat] of [
    [bob, bobChat],
    [fred, fredChat],
  ] as const)
    await until(client, 'change', () => chat.info.history)
  const lines = await bobChat.timeline()
  await when(lines, () => lines.entries.some(e => e.kind === 'history' && e.shared && e.did === alice.did))

  const code = await bobChat.post('code 1111')
  await bobChat.edit(code, 'code 2222')
  await has(aliceChat, 'code 2222')
  await aliceChat.pin(code)
  await fredChat.post('from a former member')
  await bobChat.delete(await bobChat.post('regret'))
  await bobChat.post({ text: 'vanishes', expiresIn: 600 })
  const picture = photo()
  await bobChat.post({ text: 'the wall', files: [picture] })
  const poll = await bobChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'], single: true }))
  await entryWhere(aliceChat, entry => entry.id === poll)
  await aliceChat.vote(poll, 0)
  await bobChat.vote(poll, 0)
  await bobChat.vote(poll, 1)
  await aliceChat.remove(fred.did)
  assert.deepEqual(await aliceChat.unsharedPins(), [early])
  assert.equal((await aliceChat.entry(await aliceChat.postAnew(early)))?.forwarded, true)
  assert.deepEqual(await aliceChat.unsharedPins(), [])

  await aliceChat.add(carol.did)
  await pointers(aliceChat, 1)
  await pointers(bobChat, 1)
  assert.deepEqual([await bobChat.newcomers(code), await bobChat.newcomers(early)], [[], [carol.did]])
  await bobChat.edit(code, 'code 3333')
  await bobChat.edit(early, 'not for newcomers')
  let wasLoading = false
  carol.on('change', ({ info }) => (wasLoading ||= info.loading === true))
  const carolChat = await joined(carol, id)
  const shown = ['code 3333 (edited)', 'the wall', 'Day?\n1️⃣ Fri\n2️⃣ Sat 1️⃣1 2️⃣1', 'before the setting']
  const timeline = await showsMessages(carolChat, ...shown)
  assert.deepEqual(new Set(messagesIn(timeline).map(entry => entry.sharedBy)), new Set([alice.did]))
  await when(timeline, () => messagesIn(timeline).some(entry => entry.leftOut))
  assert.deepEqual(
    messagesIn(timeline).map(entry => entry.leftOut),
    [undefined, 'before', undefined, undefined],
  )
  assert.equal(timeline.entries.at(-1)?.kind, 'joined')
  assert.deepEqual([carolChat.info.unread, carolChat.info.gaps], [0, []])
  for (const pin of carolChat.info.pins ?? []) assert.ok(await carolChat.entry(pin))
  await assertContent(carolChat, messagesIn(timeline)[1]?.files[0], picture)
  await hasTotals(carolChat, poll, [1, 1])
  await until(carol, 'change', () => wasLoading && !carolChat.info.loading)
  await carolChat.vote(poll, 1)
  await hasTotals(bobChat, poll, [1, 2])

  // An archive keeps the proofs, so that its device can share them again.
  const recovery = newRecoveryCode()
  const archive = new Uint8Array(await new Response(exportHistory(carol, recovery)).arrayBuffer())
  const tablet = await open(t, { did: carol.did, deviceId: 'tablet' })
  await importHistory(tablet, archive, recovery)
  const { messages } = await tablet.gateway.call('exportMessages', id)
  assert.ok(messages.length >= 7 && messages.every(message => message.proof))
  assert.ok(!messages.some(({ data }) => Buffer.from(data).includes('not for newcomers')))
  assert.equal((await tablet.conversation(id).entry(poll))?.sharedBy, alice.did)
  assert.deepEqual([alice.errors, bob.errors, carol.errors], [[], [], []])
})

test("an admin gives a member's new phone the history, which can then close its poll and delete", async t => {
  const { alice, bob, aliceChat, bobChat, id } = await club(t)
  const poll = await bobChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  const remark = await bobChat.post('remark')
  await has(aliceChat, 'remark')
  await aliceChat.vote(poll, 1)
  await aliceChat.post('unanswered')
  await assert.rejects(bobChat.shareHistory([alice.did]), { code: 'NotAuthorized' })
  await assert.rejects(aliceChat.shareHistory([newDid()]), { code: 'TargetNotMember' })
  await bob.close()
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await until(alice, 'change', () => aliceChat.info.toShareWith?.join() === bob.did && aliceChat.info.mayLack)
  await aliceChat.shareHistory()
  await until(alice, 'change', () => !aliceChat.info.toShareWith && !aliceChat.info.mayLack)
  await hasTotals(phoneChat, poll, [0, 1])
  await phoneChat.closePoll(poll)
  const closed = await entryWhere(aliceChat, entry => entry.poll?.closed)
  assert.deepEqual(closed.poll?.closed, { totals: [0, 1], late: [] })
  await phoneChat.delete(remark)
  await entryWhere(aliceChat, entry => entry.id === remark && entry.deleted)
})

/** Makes a device read the server's clock as `ms` later. */
const aheadBy =
  (ms: number): typeof fetch =>
  async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) !== 'createSession' || !response.ok) return response
    const serverTime = new Date(Date.now() + ms).toISOString()
    return Response.json({ ...((await response.json()) as object), serverTime })
  }

test('a share updates what a restored phone and a returning member have', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, carol] = await Promise.all([club(t), open(t)])
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  const [code, regret] = [await aliceChat.post('code 1111'), await aliceChat.post('regret')]
  const lunch = await aliceChat.post(newPoll({ question: 'Lunch?', options: ['Soup', 'Salad'] }))
  const shirts = await bobChat.post(newPoll({ question: 'Shirts?', options: ['S', 'M', 'L'], single: true }))
  await entryWhere(aliceChat, entry => entry.id === shirts)
  await bobChat.vote(shirts, 0)
  await aliceChat.vote(shirts, 1)
  await Promise.all([bobChat, carolChat].map(chat => entryWhere(chat, entry => entry.reactions.length === 2)))
  const recovery = newRecoveryCode()
  const archive = new Uint8Array(await new Response(exportHistory(bob, recovery)).arrayBuffer())
  await Promise.all([bob.close(), carolChat.leave()])
  await until(alice, 'change', () => !aliceChat.info.members.includes(carol.did))

  await aliceChat.edit(code, 'code 2222')
  await aliceChat.delete(regret)
  await aliceChat.vote(lunch, 0)
  await aliceChat.closePoll(lunch)
  await aliceChat.vote(shirts, 2)
  await aliceChat.add(carol.did)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await importHistory(phone, archive, recovery)
  await until(alice, 'change', () => aliceChat.info.toShareWith?.includes(bob.did))
  await aliceChat.shareHistory([bob.did])
  for (const chat of [phoneChat, await joined(carol, id)]) {
    await has(chat, 'code 2222')
    await entryWhere(chat, entry => entry.id === regret && entry.deleted)
    await entryWhere(chat, entry => entry.poll?.closed?.totals?.join() === '1,0' && entry.reactions.length === 1)
    await hasTotals(chat, shirts, [1, 0, 1])
  }
  await phoneChat.closePoll(shirts)
  await entryWhere(aliceChat, entry => entry.poll?.closed?.totals?.join() === '1,0,1')
  assert.deepEqual([alice.errors, phone.errors, carol.errors], [[], [], []])
})

test('a device of the adder or of an admin asks its user if it has more than the adder has shared', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, carol, dave] = await Promise.all([club(t), open(t), open(t)])
  await aliceChat.setPolicy({ add: 'members' })
  await aliceChat.post('earlier')
  await has(bobChat, 'earlier')
  const [alicePhone, bobPhone] = await Promise.all(
    [alice, bob].map(async ({ did }) => {
      const phone = await open(t, { did, deviceId: 'phone' })
      const chat = await joined(phone, id)
      return until(phone, 'change', () => chat.info.history && chat)
    }),
  )
  await until(alice, 'change', () => aliceChat.info.toShareWith?.join() === bob.did)
  await aliceChat.skipShareHistory()
  assert.equal(await alicePhone!.shareHistory([bob.did]), false)

  // Bob's laptop can help out, although he is no admin. It asks first, because his PDS could have added the phone.
  await bobPhone!.post('recent')
  await bobPhone!.add(carol.did)
  await until(bob, 'change', () => bobChat.info.toShareWith?.join() === carol.did)
  assert.deepEqual(await pointers(bobChat, 1), [[carol.did]])
  await assert.rejects(bobChat.shareHistory([carol.did, alice.did]), { code: 'NotAuthorized' })
  assert.equal(await bobChat.shareHistory(), true)
  assert.equal((await has(await joined(carol, id), 'earlier')).sharedBy, bob.did)
  await bob.close()
  await bobPhone!.add(dave.did)
  const daveChat = await joined(dave, id)
  await until(alice, 'change', () => aliceChat.info.toShareWith?.join() === dave.did)
  assert.equal(await aliceChat.shareHistory(), true)
  await showsMessages(daveChat, 'earlier', 'recent')
  assert.equal(aliceChat.info.toShareWith, undefined)
})

test('an admin is asked if the adder stays away, and the adder if the share of an invitee has expired', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, carol] = await Promise.all([club(t), open(t)])
  await aliceChat.setPolicy({ add: 'members' })
  await aliceChat.post('earlier')
  await has(bobChat, 'earlier')
  await bobChat.add(carol.did)
  await Promise.all([bob.close(), alice.close()])
  const later = await open(t, { ...alice.options, fetch: aheadBy(60_000) })
  const laterChat = later.conversation(id)
  await until(later, 'change', () => laterChat.info.toShareWith?.join() === carol.did)
  const back = await open(t, bob.options)
  await until(later, 'change', () => !laterChat.info.toShareWith)
  await pointers(back.conversation(id), 1)
  await back.close()
  const last = await open(t, { ...bob.options, fetch: aheadBy(15 * 86_400_000) })
  await until(last, 'change', () => last.conversation(id).info.toShareWith?.join() === carol.did)
  await last.conversation(id).shareHistory()
  assert.deepEqual(await pointers(laterChat, 2), [[carol.did], [carol.did]])
})

test('a pin whose key was deleted counts as unshared, and one whose key was retired does not', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await club(t)
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  const tabletChat = await joined(tablet, id)
  await until(bob, 'change', () => bobChat.info.history)
  await until(tablet, 'change', () => tabletChat.info.history)
  const pins = [await bobChat.post('stolen'), await tabletChat.post('lost')]
  await has(aliceChat, 'lost')
  for (const pin of pins) await aliceChat.pin(pin)
  assert.deepEqual(await aliceChat.unsharedPins(), [])
  await Promise.all([bob.close(), tablet.close()])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await phone.removeDevice('laptop')
  await phone.removeDevice('tablet', { retire: true })
  await (await joined(phone, id)).post('new phone')
  await has(aliceChat, 'new phone')
  // A sender notes in the background that the keys have left the group. No event says when.
  await aliceChat.post('welcome back')
  await eventually(async () => assert.deepEqual(await aliceChat.unsharedPins(), pins.slice(0, 1)))
  assert.deepEqual(alice.errors, [])
})

test('with the setting off, nothing has a proof, nothing is shared, and an earlier edit stays hidden', async t => {
  const { alice, aliceChat, bob, id } = await club(t)
  const unedited = await aliceChat.post('never edited')
  const shareable = await aliceChat.post('while it was on')
  await aliceChat.setProfile({ history: false })
  await aliceChat.post('while it is off')
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await assert.rejects(aliceChat.shareHistory([carol.did]), { code: 'NotAuthorized' })
  await assert.rejects(sendShare(alice, id, [carol.did], []), { code: 'NotAuthorized' })
  await aliceChat.edit(shareable, 'changed')
  await aliceChat.post('hello')
  await showsMessages(carolChat, 'hello')
  assert.equal((await carol.gateway.call('exportMessages', id)).messages.length, 1)
  const { messages } = await alice.gateway.call('exportMessages', id)
  assert.deepEqual(
    messages.map(message => message.proof !== undefined),
    [true, true, false, false, false],
  )

  // The first share is the one for the next newcomer. It lacks the message whose latest edit has no proof.
  await aliceChat.setProfile({ history: true })
  await aliceChat.post('on again')
  assert.deepEqual(await aliceChat.newcomers(unedited), [carol.did], 'she has joined while it was off')
  const dave = await open(t)
  await aliceChat.add(dave.did)
  assert.deepEqual(await pointers(aliceChat, 1), [[dave.did]])
  await showsMessages(await joined(dave, id), 'never edited', 'on again')
  await assert.rejects((await alice.direct(bob.did)).setProfile({ history: true }), { code: 'NotAuthorized' })
})

test('letIn() does not wait for the share, and sixty who are let in together cause one', long, async t => {
  const uploads = new Deferred()
  let created = 0
  const slow: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'createUpload' && ++created) await uploads.promise
    return fetch(url, init)
  }
  const alice = await open(t, { fetch: slow })
  const chat = await alice.create({ name: 'Club', history: true })
  await chat.post('welcome')
  const { url } = await chat.link('https://chat.example.org/')
  const dids = Array.from({ length: 60 }, newDid)
  for (const did of dids) {
    await identity.publish!((await registerMember(cluster, did)).signer)
    await Catbird.askToJoin({ service: cluster.url, did, token: () => cluster.token(did) }, url)
  }
  assert.equal((await chat.letIn(...dids)).size, 0)
  await chat.post('no message waits for the share')
  uploads.resolve()
  assert.deepEqual((await pointers(chat, 1))[0]?.toSorted(), dids.toSorted())
  assert.equal(created, 1)
})

test('a device fetches only a share that names it, from its inviter or an admin, and keeps what it has read', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await club(t)
  await aliceChat.setPolicy({ add: 'members' })
  await until(bob, 'change', () => bobChat.info.policy?.add === 'members')
  const fetched: string[] = []
  const watching: typeof fetch = (url, init) => {
    if (methodOf(url) === 'getDownload') fetched.push(new URL(String(url)).searchParams.get('id') ?? '')
    return fetch(url, init)
  }
  const [carol, mallory] = await Promise.all([open(t, { fetch: watching }), open(t)])
  await aliceChat.add(mallory.did)
  await joined(mallory, id)
  const regret = await bobChat.post('regret')
  const { messages } = await bob.gateway.call('exportMessages', id)
  const { sender: did, deviceId, proof, data } = messages.at(-1)!
  const deleted = { author: { did, deviceId, signatureKey: proof!.key }, proof: proof!.bytes, data }
  await bobChat.delete(regret)
  await bobChat.post('earlier')
  const before = Date.now()
  await bobChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await has(carolChat, 'earlier')
  fetched.length = 0
  const spare = await spareKey(bob.did)
  const author = { did: bob.did, convoId: id }
  const text = (words: string, edit?: { replaces: string; order: number }) =>
    signed(spare, id, composeMessage(author, { text: words }, edit), before - 1000)
  const live = await bobChat.post('live')
  await has(carolChat, 'live')
  const read = (await bob.gateway.call('exportMessages', id)).messages.at(-1)!

  await sendShare(mallory, id, [carol.did], [thread(await text('from another member'))])
  await sendShare(alice, id, [mallory.did], [thread(await text('for somebody else'))])
  const tampered = thread(await signed(spare, id, read, before), await text('changed', { replaces: live, order: 1 }))
  const wanted = [
    await sendShare(bob, id, [carol.did], [tampered, thread(deleted), thread(await text('from her inviter'))]),
    await sendShare(alice, id, [carol.did], [thread(await text('from an admin'))]),
  ]
  const timeline = await carolChat.timeline()
  const shown = () => messagesIn(timeline).map(describeEntry).sort().join()
  await when(timeline, () => shown() === 'earlier,from an admin,from her inviter,live')
  assert.deepEqual(fetched, wanted)
})

test("a share is tried again while an author's host is down, and a poll with an unproven vote has no totals", async t => {
  const { alice, bob, aliceChat, bobChat, id } = await club(t, {}, false)
  await aliceChat.setProfile({ history: true })
  const poll = await aliceChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  await entryWhere(bobChat, entry => entry.id === poll)
  await bobChat.post('from a slow host')
  await aliceChat.setProfile({ history: false })
  await until(bob, 'change', () => !bobChat.info.history)
  await bobChat.vote(poll, 0)
  await aliceChat.setProfile({ history: true })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  await pointers(aliceChat, 1)
  unreachable.add(bob.did)
  t.after(() => unreachable.delete(bob.did))
  const carolChat = await joined(carol, id)
  await showsMessages(carolChat, 'Day?\n1️⃣ Fri\n2️⃣ Sat')
  unreachable.delete(bob.did)
  assert.equal((await has(carolChat, 'from a slow host')).sharedBy, alice.did)
  assert.equal(await carolChat.hasAllVotes(poll), false)
})

test('a device does not show what a deleted key has signed, and asks no host of a stranger', async t => {
  const { alice, bob, aliceChat, id } = await club(t)
  const asked = new Set<string>()
  const verify: typeof identity.verify = (key, store) => (asked.add(key.did), identity.verify(key, store))
  const carol = await open(t, { identity: { ...identity, verify } })
  const before = Date.now() - 1000
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  const keys = await Promise.all([newDid(), bob.did, alice.did].map(spareKey))
  recordsOf(bob.did).delete('spare')
  const by = (key: Signer, time = before) =>
    signed(key, id, composeMessage({ did: key.did, convoId: id }, { text: key.did }), time)
  const entries = [...(await Promise.all(keys.map(key => by(key)))), await by(keys[2]!, Date.now() + 1000)]
  await sendShare(
    alice,
    id,
    [carol.did],
    entries.map(entry => thread(entry)),
  )
  await showsMessages(carolChat, alice.did)
  assert.deepEqual([asked.has(keys[0]!.did), carol.errors], [false, []])
})

test('a newcomer gets a vote and an edit from a clock that is ahead, and counts the vote after the closing', async t => {
  const [{ bob, aliceChat, bobChat, id }, carol] = await Promise.all([club(t), open(t)])
  const poll = await aliceChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  const note = await bobChat.post('at six')
  await bob.close()
  const hasty = (await open(t, { ...bob.options, fetch: aheadBy(60_000) })).conversation(id)
  await hasty.edit(note, 'at seven')
  await hasty.vote(poll, 1)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await entryWhere(carolChat, entry => entry.id === note)
  assert.equal((await carolChat.entry(note))?.text, 'at seven')
  await hasTotals(carolChat, poll, [0, 1])
  await aliceChat.closePoll(poll)
  const closed = await entryWhere(carolChat, entry => entry.poll?.closed !== undefined)
  assert.deepEqual([totalsOf(closed.poll!, true)?.totals, closed.poll?.closed?.late], [[0, 1], []])
})

describe('the checks of an entry', async () => {
  const [convoId, joinedAt] = [randomId(), 1_800_000_000_000]
  const [bob, eve, stolen, stranger, down] = await Promise.all([
    engine.createSigner('did:plc:bob', 'phone'),
    engine.createSigner('did:plc:eve', 'phone'),
    engine.createSigner('did:plc:bob', 'stolen'),
    engine.createSigner('did:plc:stranger', 'phone'),
    engine.createSigner('did:plc:down', 'phone'),
  ])
  const receiver: Receiver = {
    ...{ engine, convoId, joinedAt, sharedAt: joinedAt + 1000, sharedBy: 'did:plc:alice' },
    isInRoster: did => did !== stranger.did,
    holds: () => false,
    isGenuine: async ({ did, deviceId }) => (did === down.did ? undefined : deviceId !== stolen.deviceId),
  }
  const by = ({ did }: Signer) => ({ did, convoId })
  const sign = (signer: Signer, content: { data: Uint8Array }, time = joinedAt - 1) =>
    signed(signer, convoId, content, time)
  const text = (signer: Signer, time?: number) => sign(signer, composeMessage(by(signer), { text: 'text' }), time)
  const message = await text(bob)
  const target = idOf(message, convoId)
  const edit = (signer: Signer, replaces = target, time?: number) =>
    sign(signer, composeMessage(by(signer), { text: 'new' }, { replaces, order: 1 }), time)
  const vote = (signer: Signer, inReplyTo = target) =>
    sign(signer, compose(by(signer), { inReplyTo, part: textPart('1️⃣', Disposition.reaction) }, {}))
  const check = async (...entries: Signed[]) => (await checkThreads(receiver, [{ entries, hasAllVotes: true }])).kept
  const outcome = async (...entries: Signed[]) =>
    (await check(...entries)).map(kept => [kept.items.length, kept.hasAllVotes])

  test('keep a message with its edit and its vote, and take every field from what is signed', async () => {
    const [kept] = await check(message, await edit(bob), await vote(eve))
    assert.deepEqual([kept?.items.length, kept?.hasAllVotes], [3, true])
    assert.deepEqual(kept?.items[0], {
      ...{ sender: bob.did, deviceId: 'phone', data: message.data, typed: true, seq: 0, sharedBy: 'did:plc:alice' },
      ...{ createdAt: new Date(joinedAt - 1).toISOString(), proof: { key: bob.signatureKey, bytes: message.proof } },
    })
  })

  const refused: Record<string, Signed> = {
    'an author outside the roster': await text(stranger),
    'a key that is not verified': await text(stolen),
    'another text': { ...message, data: (await text(bob)).data },
    'another time': { ...message, proof: message.proof.map((byte, i) => (i === 7 ? byte ^ 1 : byte)) },
    'a proof that is cut off': { ...message, proof: message.proof.subarray(0, 5) },
    'content that names another author': await sign(bob, composeMessage(by(eve), { text: 'text' })),
    'content that names another room': await sign(bob, composeMessage({ ...by(bob), convoId: 'aa' }, { text: 'text' })),
    'content that is malformed': await sign(bob, { data: Uint8Array.of(1, 2, 3) }),
    'a message that disappears': await sign(bob, composeMessage(by(bob), { text: 'text', expiresIn: 1e8 })),
    'a message from after the device has joined': await text(bob, joinedAt + 1),
    'a timer': await sign(bob, composeTimer(by(bob), { order: 1, seconds: 1 })),
    'an edit without its message': await edit(bob),
    'a reaction without its message': await vote(bob),
  }
  for (const [name, entry] of Object.entries(refused))
    test(`refuse ${name}`, async () => assert.deepEqual(await check(entry), []))

  test('refuse a deletion, and a reaction to another message', async () => {
    assert.deepEqual(await outcome(message, await sign(bob, composeDeletion(by(bob), { replaces: target }))), [
      [1, false],
    ])
    assert.deepEqual(await outcome(message, await vote(eve, '01'.repeat(32))), [[1, false]])
  })

  test('refuse a message whose edit fails', async () => {
    assert.deepEqual(await outcome(message, await edit(stolen)), [])
    assert.deepEqual(await outcome(message, await edit(bob, '01'.repeat(32))), [])
  })

  test('keep a message of which only the proof is left, but only with an edit of its author', async () => {
    const leftOut = { ...message, data: new Uint8Array() }
    assert.equal((await check(leftOut, await edit(bob)))[0]?.id, target)
    assert.deepEqual(await outcome(leftOut), [])
    assert.deepEqual(await outcome(leftOut, await edit(eve)), [])
    assert.deepEqual(await outcome(leftOut, await edit(bob, '01'.repeat(32))), [])
    assert.deepEqual(await outcome(leftOut, { ...(await edit(bob)), data: (await edit(bob)).data }), [])
  })

  test('wait for the held messages of an author, among which may be an edit', async () => {
    const checked = await checkThreads({ ...receiver, holds: did => did === bob.did }, [thread(message)])
    assert.deepEqual(checked, { kept: [], isDecided: false })
  })

  test('keep an edit from after the device has joined, but not with a time after the share', async () => {
    const timeOf = async (time: number) => (await check(message, await edit(bob, target, time)))[0]?.items[1]?.createdAt
    assert.equal(await timeOf(joinedAt + 1), new Date(joinedAt + 1).toISOString())
    assert.equal(await timeOf(joinedAt + 5000), new Date(receiver.sharedAt).toISOString())
  })

  test('take back the totals for a vote that fails or has to wait, but not for that of a former member', async () => {
    assert.deepEqual(await outcome(message, await vote(stolen)), [[1, false]])
    assert.deepEqual(await outcome(message, await vote(down)), [[1, false]])
    assert.deepEqual(await outcome(message, await vote(stranger)), [[1, true]])
    assert.equal((await checkThreads(receiver, [thread(message, await vote(down))])).isDecided, false)
  })

  test('refuse a file that is damaged, or has too many entries', async () => {
    const share = { seq: 7, threads: [{ ...thread(message, await vote(eve)), leftOut: 'before' as const }] }
    const { bytes, key } = await sealShare(share)
    assert.deepEqual(await openShare(bytes, key), share)
    await assert.rejects(openShare(bytes.subarray(1), key), { code: 'FileDamaged' })
    const large = await sealShare({ seq: 7, threads: Array.from({ length: MAX_ENTRIES + 1 }, () => thread(message)) })
    await assert.rejects(openShare(large.bytes, large.key), { code: 'FileDamaged' })
  })
})

test('a newcomer verifies the leaves of its welcome only once', async t => {
  const join = t.mock.fn(engine.join.bind(engine))
  const [alice, carol] = await Promise.all([open(t), open(t, { engine: { ...engine, join } })])
  const aliceChat = await alice.create({ name: 'Club', members: [carol.did] })
  const carolChat = await joined(carol, aliceChat.id)
  await aliceChat.post('Welcome')
  await has(carolChat, 'Welcome')
  assert.equal(join.mock.callCount(), 1)
})

test('a share has the pins and open polls of a long history, and no more than its limit', long, async t => {
  const { aliceChat, id } = await club(t)
  const pin = await aliceChat.post('pinned')
  await aliceChat.pin(pin)
  const poll = await aliceChat.post(newPoll({ question: 'Day?', options: ['Fri', 'Sat'] }))
  await aliceChat.vote(poll, 1)
  for (let i = 0; i < MAX_ENTRIES; i += 50)
    await Promise.all(Array.from({ length: 50 }, (_, n) => aliceChat.post(String(i + n))))
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  await has(carolChat, '999')
  await hasTotals(carolChat, poll, [0, 1])
  const timeline = await carolChat.timeline({ limit: 2000, max: 2000 })
  await when(timeline, () => messagesIn(timeline).length >= MAX_ENTRIES - 1)
  const texts = messagesIn(timeline).map(({ text }) => text.split('\n')[0])
  assert.deepEqual(texts, ['pinned', 'Day?', ...Array.from({ length: 997 }, (_, i) => String(i + 3))])
})

test('a laptop gets the phone’s order after a restore and copies, with the deleted messages and who deleted them', async t => {
  const { bob, aliceChat, bobChat, id } = await club(t)
  const archiveOf = async (client: Catbird, code: string) =>
    new Uint8Array(await new Response(exportHistory(client, code)).arrayBuffer())
  await bobChat.delete(await bobChat.post('regret'))
  const rude = await bobChat.post('rude')
  await has(aliceChat, 'rude')
  await aliceChat.delete(rude)
  for (const text of ['one', 'two']) await aliceChat.post(text)
  await has(bobChat, 'two')
  const code = newRecoveryCode()
  const backup = await archiveOf(bob, code)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await importHistory(phone, backup, code)
  await aliceChat.post('three')
  await eventually(async () => assert.equal((await aliceChat.offerAgain()).ids.length, 2))
  await aliceChat.sendAgain(await aliceChat.offerAgain())
  await aliceChat.post('four')
  await has(phoneChat, 'four')
  const laptop = await open(t, { did: bob.did, deviceId: 'laptop' })
  await importHistory(laptop, await archiveOf(phone, code), code)
  for (const chat of [bobChat, phoneChat, laptop.conversation(id)]) {
    await has(chat, 'four')
    assert.deepEqual(
      messagesIn(await chat.timeline()).map(entry => entry.text || [entry.sender, entry.deletedByAdmin]),
      [[bob.did, undefined], [bob.did, true], 'one', 'two', 'three', 'four'],
    )
  }
})
