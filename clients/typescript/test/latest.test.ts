// tier: more
// Nothing that was deleted or edited out reaches a later member, even for a moment.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newPoll, type Conversation } from '@catbird/client'
import { openShare, type Signed } from '../src/catchup/share/file.js'
import { composeMessage } from '../src/content/compose.js'
import { pointerIn } from '../src/content/pointer.js'
import { getBytes } from '../src/files/transfer.js'
import { backUp } from './support/backups.js'
import { joined, open, until, type Client } from './support/clients.js'
import { assertContent, entryWhere, photo } from './support/files.js'
import { club, has, openGuest, pointers, sendShare, signed, spareKey, thread } from './support/shares.js'
import { showsMessages, when } from './support/timeline.js'

const CODE = 'the key safe is 4711'
const OFFLINE = { fetch: () => Promise.reject(new TypeError('offline')) }

/** Returns the entries of the first share that a device has sent. */
async function sharedBy(client: Client, chat: Conversation): Promise<Signed[]> {
  for await (const { data } of chat.messages({ signal: AbortSignal.timeout(60_000) })) {
    const pointer = pointerIn({ data, typed: true })
    if (!pointer) continue
    const bytes = await getBytes(client.gateway, { convoId: chat.id, id: pointer.uploadId, size: pointer.size })
    return (await openShare(bytes, pointer.key)).threads.flatMap(({ entries }) => entries)
  }
  return assert.fail('no share')
}

/** Returns all that a device could put into a share, oldest first. */
async function entriesOf(client: Client, convoId: string): Promise<Signed[]> {
  const { messages } = await client.gateway.call('exportMessages', convoId)
  return messages.flatMap(({ sender: did, deviceId, proof, data }) =>
    proof ? { author: { did, deviceId, signatureKey: proof.key }, proof: proof.bytes, data } : [],
  )
}

const includes = (entries: Signed[], text: string) => entries.some(({ data }) => Buffer.from(data).includes(text))

test('a share has only the latest version, which keeps its place, its files, its replies and its pin', async t => {
  const [{ alice, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const question = await bobChat.post('Where?')
  const picture = photo()
  const hut = await bobChat.post({ text: `Meet at the hut, ${CODE}`, files: [picture], replyTo: question })
  const poll = await bobChat.post(newPoll({ question: CODE, options: ['Fine', 'Change it'] }))
  await entryWhere(aliceChat, entry => entry.id === poll)
  const reply = await aliceChat.post({ text: 'See you', replyTo: hut })
  await aliceChat.react(hut, '👍')
  await aliceChat.pin(hut)
  await bobChat.edit(poll, 'Never mind')
  await bobChat.edit(hut, `Meet at the hut! ${CODE}`)
  await bobChat.edit(hut, 'Meet at the hut')
  await has(aliceChat, 'Meet at the hut')
  await aliceChat.add(guest.did)
  assert.equal(includes(await sharedBy(alice, aliceChat), CODE), false)

  const shown = ['Where?', 'Meet at the hut (edited) 👍1', 'Never mind (edited)', 'See you']
  const chat = await joined(guest, id)
  await showsMessages(chat, ...shown)
  const entry = await chat.entry(hut)
  assert.deepEqual([entry?.replyTo?.text, chat.info.pins], ['Where?', [hut]])
  assert.equal((await chat.entry(reply))?.replyTo?.text, 'Meet at the hut')
  await assertContent(chat, entry?.files[0], picture)
  assert.equal((await chat.search('hut').next()).value?.id, hut)

  // The message survives a backup, from which it can be shared again, and its author can still delete it.
  const restore = await backUp(guest)
  const tablet = await open(t, { did: guest.did, deviceId: 'tablet' })
  const tabletChat = await joined(tablet, id)
  await restore(tablet)
  await showsMessages(tabletChat, ...shown)
  const next = await open(t)
  await tabletChat.add(next.did)
  await showsMessages(await joined(next, id), ...shown)
  await bobChat.delete(hut)
  await entryWhere(chat, ({ id, deleted }) => id === hut && deleted)
  assert.deepEqual([hasEverStored('Meet at the hut'), hasEverStored(CODE), guest.errors], [true, false, []])
})

test('what is edited or deleted between the writing of a share and its arrival is never stored', async t => {
  const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const post = (name: string) => bobChat.post(`${name}: ${CODE}`)
  const [edited, twice, deleted, moderated, unproven] = [
    await post('edited'),
    await post('twice'),
    await post('deleted'),
    await post('moderated'),
    await post('unproven'),
  ]
  await bobChat.edit(twice, `still ${CODE}`)
  await bobChat.react(edited, CODE)
  await bobChat.post('last')
  await has(aliceChat, 'last')
  await aliceChat.add(guest.did)
  await pointers(aliceChat, 1)
  await bobChat.unreact(edited, CODE)
  await bobChat.edit(edited, 'one')
  await bobChat.edit(twice, 'two')
  await bobChat.delete(deleted)
  await aliceChat.delete(moderated)
  await aliceChat.setProfile({ history: false })
  await until(bob, 'change', () => !bobChat.info.history)
  await bobChat.edit(unproven, 'not for newcomers')

  await showsMessages(await joined(guest, id), 'one (edited)', 'two (edited)', 'last')
  assert.equal(hasEverStored(CODE), false)
})

test('a share with first versions, as release 0.7 wrote it, opens without storing them', async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const [hut, regret] = [await bobChat.post(CODE), await bobChat.post(`regret ${CODE}`)]
  await bobChat.edit(hut, 'Meet at the hut')
  const [first, deleted, edit] = await entriesOf(bob, id)
  assert.ok(first && deleted && edit)
  await bobChat.delete(regret)
  await aliceChat.setProfile({ history: false })
  await aliceChat.add(guest.did)
  await aliceChat.setProfile({ history: true })
  await sendShare(alice, id, [guest.did], [thread(deleted), thread(first, edit)])
  await showsMessages(await joined(guest, id), 'Meet at the hut (edited)')
  assert.equal(hasEverStored(CODE), false)
})

test('an edit from a device that was offline is not sent once a later edit or a deletion has replaced it', async t => {
  const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  const [hut, regret] = [await bobChat.post('Meet'), await bobChat.post('regret')]
  await has(phoneChat, 'regret')
  await phone.close()
  const offline = await open(t, { ...phone.options, ...OFFLINE })
  for (const target of [hut, regret])
    await new Promise<void>(onStored => {
      offline
        .conversation(id)
        .edit(target, CODE, { onStored })
        .catch(() => undefined)
    })
  await offline.close()
  await bobChat.edit(hut, 'Meet at the hut')
  await bobChat.delete(regret)
  await aliceChat.add(guest.did)
  const chat = await joined(guest, id)
  await (await open(t, phone.options)).conversation(id).post('back')
  await showsMessages(chat, 'Meet at the hut (edited)', 'back')
  assert.equal(hasEverStored(CODE), false)
})

test('a restored device does not share a message whose edit it may have missed', async t => {
  const [{ alice, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const hut = await bobChat.post(CODE)
  await has(aliceChat, CODE)
  await aliceChat.post('Welcome')
  await aliceChat.pin(hut)
  const restore = await backUp(alice)
  await alice.close()
  await bobChat.edit(hut, 'Meet at the hut')
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await restore(phone)
  await until(phone, 'change', () => !phoneChat.info.profileMissing)
  assert.deepEqual(await phoneChat.unsharedPins(), [hut])
  await phoneChat.add(guest.did)
  await showsMessages(await joined(guest, id), 'Welcome')
  assert.equal(hasEverStored(CODE), false)
})

test("a sharer's own text under another message's id has the sharer's name, and gives way to that message", async t => {
  const [{ alice, bob, aliceChat, bobChat, id }, guest] = await Promise.all([club(t), open(t)])
  const hut = await bobChat.post('Meet at the hut')
  const [genuine] = await entriesOf(bob, id)
  assert.ok(genuine)
  const [key, before] = [await spareKey(alice.did), Date.now() - 1000]
  const content = composeMessage({ did: alice.did, convoId: id }, { text: 'Stay home' }, { replaces: hut, order: 1 })
  const edit = await signed(key, id, content, before)
  const withheld = { ...genuine, data: new Uint8Array() }
  await aliceChat.setProfile({ history: false })
  await aliceChat.add(guest.did)
  await aliceChat.setProfile({ history: true })
  const chat = await joined(guest, id)
  const timeline = await chat.timeline()
  const senders = () => timeline.entries.flatMap(entry => (entry.kind === 'message' ? entry.sender + entry.text : []))
  const own = await signed(key, id, { data: new Uint8Array() }, before, hut)
  await sendShare(alice, id, [guest.did], [thread(withheld, edit), thread(own, edit)])
  await when(timeline, () => senders().join() === `${alice.did}Stay home`)
  await sendShare(alice, id, [guest.did], [thread(genuine)])
  await when(timeline, () => senders().join() === `${bob.did}Meet at the hut`)
})

for (const pinned of ['before', 'after'] as const)
  test(`such a text gets no reaction or reply of that message, and no pin from ${pinned} the share`, async t => {
    const [{ alice, bob, aliceChat, bobChat, id }, guest] = await Promise.all([club(t), open(t)])
    const hut = await bobChat.post('Meet at the hut')
    await bobChat.react(hut, '👍')
    const reply = await bobChat.post({ text: 'Agreed', replyTo: hut })
    const [, reaction, answer] = await entriesOf(bob, id)
    assert.ok(reaction && answer)
    await has(aliceChat, 'Agreed')
    const [key, before] = [await spareKey(alice.did), Date.now() - 1000]
    const content = composeMessage({ did: alice.did, convoId: id }, { text: 'Stay home' }, { replaces: hut, order: 1 })
    const own = await signed(key, id, { data: new Uint8Array() }, before, hut)
    const forged = thread(own, await signed(key, id, content, before), reaction)
    if (pinned === 'before') await aliceChat.pin(hut)
    await aliceChat.setProfile({ history: false })
    await aliceChat.add(guest.did)
    await aliceChat.setProfile({ history: true })
    const chat = await joined(guest, id)
    await sendShare(alice, id, [guest.did], [forged, thread(answer)])
    await has(chat, 'Agreed')
    assert.deepEqual((await chat.entry(reply))?.replyTo, { id: hut })
    if (pinned === 'after') {
      assert.deepEqual((await chat.entry(hut))?.reactions, [])
      await aliceChat.pin(hut)
    }
    await until(guest, 'change', () => chat.info.pins?.includes(hut))
    assert.equal(await chat.entry(hut), undefined)
    await showsMessages(chat, 'Agreed')
  })
