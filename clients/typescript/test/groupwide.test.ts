// tier: more
// What a group decides about its history, its pins and its polls holds, whichever device has made the decision.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { newPoll, totalsOf, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { composeMessage } from '../src/content/compose.js'
import { backUp } from './support/backups.js'
import { cluster, identity, joined, methodOf, newDid, open, pair, until } from './support/clients.js'
import { entryWhere } from './support/files.js'
import { Network } from './support/network.js'
import { eventually } from './support/pushservice.js'
import { importClient, releasedUrl } from './support/released.js'
import { club, has, hasTotals, pointers } from './support/shares.js'
import { showsMessages } from './support/timeline.js'

const DAYS = newPoll({ question: 'Day?', options: ['Fri', 'Sat'], single: true })

const pollOf = async (chat: Conversation, id: string) => (await chat.entry(id))?.poll ?? assert.fail('no poll')

async function openReleased(t: TestContext) {
  const { Catbird, memoryStore } = await importClient(releasedUrl())
  const [did, store] = [newDid(), memoryStore()]
  const options = { service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did), identity, store }
  const old = await Catbird.open(options)
  t.after(() => old.close())
  return { old, options }
}

for (const history of [true, false])
  test(`a new device knows that the history is ${history ? '' : 'not '}shared while nobody else is online`, async t => {
    const [{ alice, bob, aliceChat, id }, carol] = await Promise.all([club(t, {}, !history), open(t)])
    await Promise.all([bob.close(), aliceChat.setProfile({ history })])
    await alice.close()
    const phone = await open(t, { did: bob.did, deviceId: 'phone' })
    const chat = await joined(phone, id)
    await chat.post('from a new phone')
    assert.deepEqual([chat.info.profileMissing, chat.info.history === true], [true, history])
    await phone.close()
    const back = (await open(t, alice.options)).conversation(id)
    await back.setProfile({ history: true })
    await back.post('last')
    await back.add(carol.did)
    await showsMessages(await joined(carol, id), ...(history ? ['from a new phone'] : []), 'last')
  })

test("an admin's device makes the setting known in a group that release 0.7 has set up", async t => {
  const [{ old, options }, bob] = await Promise.all([openReleased(t), open(t)])
  const { id } = await old.create({ name: 'Club', members: [bob.did], history: true })
  await joined(bob, id)
  await Promise.all([old.close(), bob.close()])
  const updated = await open(t, options)
  for (const text of ['updated', 'after all that was queued']) await updated.conversation(id).post(text)
  await updated.close()
  const { info } = await joined(await open(t, { did: bob.did, deviceId: 'phone' }), id)
  assert.deepEqual([info.profileMissing, info.history], [true, true])
})

test('a pinned message that is deleted or expires leaves no pin, even while the admin is away', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, carol] = await Promise.all([club(t), open(t)])
  const [kept, deleted] = [await bobChat.post('kept'), await bobChat.post('deleted')]
  await has(aliceChat, 'deleted')
  for (const pin of [kept, deleted]) await aliceChat.pin(pin)
  await aliceChat.pin(await aliceChat.post({ text: 'brief', expiresIn: 4 }))
  await alice.close()
  await bobChat.delete(deleted)
  await bobChat.add(carol.did)
  const chat = await joined(carol, id)
  await has(chat, 'kept')
  await bob.close()
  await eventually(async () => {
    assert.deepEqual(await chat.activePins(), [kept])
  })
  assert.ok(chat.info.pins?.includes(deleted))
  await open(t, alice.options)
  await until(carol, 'change', () => chat.info.pins?.join() === kept)
})

test('an admin closes a poll whose author has left, and nobody else can', async t => {
  const [{ alice, aliceChat, bobChat, id }, carol] = await Promise.all([pair(t), open(t)])
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  const poll = await bobChat.post(DAYS)
  for (const chat of [aliceChat, carolChat]) await entryWhere(chat, entry => entry.id === poll)
  const restore = await backUp(carol)
  await carolChat.vote(poll, 1)
  await assert.rejects(aliceChat.closePoll(poll), { code: 'NotAuthorized' })
  await bobChat.leave()
  await until(alice, 'change', () => aliceChat.info.members.length === 2)
  await assert.rejects(carolChat.closePoll(poll), { code: 'NotAuthorized' })
  const phone = await open(t, { did: carol.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await restore(phone)

  const forged = { text: `${DAYS.text}\n\n9 × Fri\n0 × Sat`, custom: DAYS.custom }
  const edit = composeMessage({ did: carol.did, convoId: id }, forged, { replaces: poll, order: 1 })
  await carol.gateway.call('post', id, 'forged', edit, false)
  await aliceChat.closePoll(poll, 'Result:')
  for (const chat of [aliceChat, carolChat, phoneChat]) {
    const entry = await entryWhere(chat, found => found.poll?.closed)
    assert.deepEqual(entry.poll?.closed, { totals: [0, 1], late: [], by: alice.did })
    assert.deepEqual([entry.text, entry.edited], [DAYS.text, false], "the admin's words are not the author's")
    await assert.rejects(chat.vote(poll, 0), { code: 'InvalidRequest' })
  }
  assert.deepEqual(totalsOf(await pollOf(phoneChat, poll), await phoneChat.hasAllVotes(poll))?.totals, [0, 1])
})

test('a share that cannot be downloaded is tried again, and holds up no share of that device', async t => {
  const [{ alice, aliceChat, id }, dave] = await Promise.all([club(t), open(t)])
  let isDown = true
  const refused = new Deferred()
  const failing: typeof fetch = (url, init) => {
    if (!isDown || methodOf(url) !== 'getDownload') return fetch(url, init)
    refused.resolve()
    return Promise.resolve(Response.json({ error: 'Unavailable' }, { status: 503 }))
  }
  const carol = await open(t, { fetch: failing })
  await aliceChat.post('earlier')
  await aliceChat.add(carol.did)
  await pointers(aliceChat, 1)
  await alice.close()
  const chat = await joined(carol, id)
  await refused.promise
  await chat.post('own')
  await chat.add(dave.did)
  const daveChat = await joined(dave, id)
  await showsMessages(daveChat, 'own')
  await until(carol, 'change', () => !chat.info.loading)
  isDown = false
  await showsMessages(chat, 'earlier', 'own')
  await until(carol, 'change', () => chat.info.toShareWith?.join() === dave.did)
  await chat.shareHistory()
  await showsMessages(daveChat, 'earlier', 'own')
})

test('a gap of plain messages hides no totals, and an admin can mend one that may hide a vote', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await club(t)
  const poll = await bobChat.post(DAYS)
  await bobChat.vote(poll, 0)
  const restore = await backUp(bob)
  await bob.close()
  const restored = async (deviceId: string) => {
    const client = await open(t, { did: bob.did, deviceId })
    const chat = await joined(client, id)
    await restore(client)
    assert.equal(chat.info.gaps.length, 1)
    return chat
  }
  await aliceChat.post('plain')
  const phone = await restored('phone')
  assert.equal(await phone.hasAllVotes(poll), true)

  await aliceChat.vote(poll, 1)
  await aliceChat.post('another')
  const tablet = await restored('tablet')
  assert.deepEqual([await tablet.hasAllVotes(poll), await tablet.sharersOf(poll)], [false, [alice.did]])
  await aliceChat.shareHistory([bob.did])
  await hasTotals(tablet, poll, [1, 1])

  await phone.closePoll(poll)
  assert.deepEqual((await entryWhere(aliceChat, entry => entry.poll?.closed)).poll?.closed?.totals, [1, 1])
  const later = await aliceChat.post(DAYS)
  await aliceChat.setProfile({ history: false })
  await aliceChat.setProfile({ history: true })
  assert.deepEqual(await aliceChat.sharersOf(later), [], 'a vote from while the setting was off cannot be shared')
})

test('a device of release 0.7 in the same group shows nothing that nobody has said', async t => {
  const [{ alice, aliceChat, bobChat, id }, { old }] = await Promise.all([club(t), openReleased(t)])
  const [hut, regret] = [await aliceChat.post('the key safe is 4711'), await aliceChat.post('regret')]
  await aliceChat.edit(hut, 'Meet at the hut')
  await aliceChat.post('unedited')
  await aliceChat.pin(regret)
  await aliceChat.delete(regret)
  await aliceChat.add(old.did)
  const oldChat = await joined(old, id)
  await showsMessages(oldChat, 'unedited')
  await until(old, 'change', () => oldChat.info.history && !oldChat.info.pins)

  const poll = await bobChat.post(DAYS)
  await entryWhere(aliceChat, entry => entry.id === poll)
  await aliceChat.vote(poll, 0)
  await aliceChat.vote(poll, 1)
  await bobChat.leave()
  await until(alice, 'change', () => aliceChat.info.members.length === 2)
  await aliceChat.closePoll(poll, 'Result:')
  await aliceChat.post('end')
  await showsMessages(oldChat, 'unedited', `${DAYS.text} 2️⃣1`, 'end')
  assert.deepEqual(oldChat.info.gaps, [])
})

test('a device of release 0.7 shows what was edited in the outbox, and counts a vote that is cast again', async t => {
  const network = new Network()
  const [{ alice, aliceChat, id }, { old }] = await Promise.all([club(t, { fetch: network.fetch }), openReleased(t)])
  await aliceChat.add(old.did)
  const oldChat = await joined(old, id)
  const poll = await aliceChat.post(DAYS)
  for (const option of [0, 1, 1]) await aliceChat.vote(poll, option)
  await alice.close()
  network.cut()
  const chat = (await open(t, alice.options)).conversation(id)
  const calls: Promise<unknown>[] = [chat.post('the key safe is 4711')]
  const { id: hut } = await has(chat, 'the key safe is 4711')
  calls.push(chat.edit(hut, 'Meet'), chat.edit(hut, 'Meet at the hut'), chat.post({ text: 'end', replyTo: hut }))
  await has(chat, 'end')
  network.mend()
  await Promise.all(calls)
  await showsMessages(oldChat, `${DAYS.text} 2️⃣1`, 'Meet at the hut (edited)', 'end')
  assert.deepEqual([(await has(oldChat, 'end')).replyTo?.text, oldChat.info.gaps], ['Meet at the hut', []])
})
