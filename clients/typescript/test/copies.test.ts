// tier: more
// In a group, an author can send messages again for a member's new device.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { newPoll } from '@catbird/client'
import { backUp } from './support/backups.js'
import { copyableStore, joined, open, pair, storedTexts, until } from './support/clients.js'
import { Liar } from './support/liar.js'
import { messagesIn, showsMessages, when } from './support/timeline.js'

async function choir(t: TestContext) {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await aliceChat.post('before Carol')
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const carolChat = await joined(carol, id)
  async function replacePhone() {
    const chat = await joined(await open(t, { did: carol.did, deviceId: 'new' }), id)
    await until(alice, 'change', () => aliceChat.info.mayLack?.join() === carol.did)
    return chat
  }
  return { alice, bob, carol, aliceChat, bobChat, carolChat, id, replacePhone }
}

test('a new phone gets what its account has not answered, and nobody gets it twice', async t => {
  const { alice, carol, aliceChat, bobChat, carolChat, replacePhone } = await choir(t)
  const answered = await aliceChat.post('answered')
  await showsMessages(carolChat, 'answered')
  await carolChat.react(answered, '👍')
  await carol.close()
  const cancelled = await aliceChat.post('cancelled')
  const edited = await aliceChat.post('at 7')
  for (const text of ['at 9', 'at 8']) await aliceChat.edit(edited, text)
  const skipped = await aliceChat.post('skipped')
  await aliceChat.delete(await aliceChat.post('regretted'))
  const timeline = await aliceChat.timeline()
  const marked = () => messagesIn(timeline).flatMap(({ text, mayLack }) => (mayLack ? [text] : []))

  const phone = await replacePhone()
  await when(timeline, () => marked().join() === 'cancelled,at 8,skipped')
  const offer = await aliceChat.offerAgain()
  assert.deepEqual(offer, { ids: [cancelled, edited, skipped], anew: [], mayLack: [carol.did], newcomers: [] })
  assert.equal(aliceChat.info.toSendAgain, undefined, 'a program for direct conversations sends nothing')
  await aliceChat.sendAgain({ ...offer, ids: [cancelled, edited] })
  await when(timeline, () => marked().join() === 'skipped')
  await aliceChat.skipSendAgain([skipped])
  await when(timeline, () => marked().length === 0)
  await until(alice, 'change', () => !aliceChat.info.mayLack)
  await showsMessages(phone, 'cancelled', 'at 8 (edited)')
  assert.deepEqual(await storedTexts(phone), ['cancelled', 'at 7', 'at 8'])
  assert.ok(phone.info.lastMessage?.firstSentAt, 'an app can tell that the last message is a copy')

  await aliceChat.post('end')
  const [copy] = messagesIn(await showsMessages(phone, 'cancelled', 'at 8 (edited)', 'end'))
  assert.deepEqual([copy?.id, copy?.firstSentAt], [cancelled, (await aliceChat.entry(cancelled))?.at])
  await showsMessages(
    bobChat,
    'before Carol',
    'answered 👍1',
    'cancelled',
    'at 8 (edited)',
    'skipped',
    '(deleted)',
    'end',
  )
  assert.equal((await storedTexts(bobChat)).filter(text => text === 'cancelled').length, 1)
  await aliceChat.delete(cancelled)
  await showsMessages(phone, '(deleted)', 'at 8 (edited)', 'end')
})

test('a copy never reaches a new reader', async t => {
  const { alice, carol, aliceChat, bobChat, id, replacePhone } = await choir(t)
  await carol.close()
  const code = await aliceChat.post('door code')
  const poll = await aliceChat.post(newPoll({ question: 'Day?', options: ['Tuesday', 'Friday'] }))
  await replacePhone()
  const early = await aliceChat.offerAgain()
  assert.deepEqual(early.ids, [code, poll], 'nothing from before the membership')
  assert.deepEqual((await bobChat.offerAgain([code])).ids, [], 'only the author sends it again')
  const guest = await open(t)
  await bobChat.add(guest.did)
  const guestChat = await joined(guest, id)
  await assert.rejects(aliceChat.sendAgain(early), { code: 'NotAuthorized', dids: [guest.did] })

  const offer = await aliceChat.offerAgain()
  assert.deepEqual(offer, { ids: [], anew: [code], mayLack: [carol.did], newcomers: [guest.did] })
  await assert.rejects(aliceChat.sendAgain({ ...offer, ids: [code] }), { code: 'NotAuthorized' })
  await aliceChat.skipSendAgain([code])
  await until(alice, 'change', () => !aliceChat.info.mayLack)
  await aliceChat.post('end')
  await showsMessages(guestChat, 'end')
  assert.deepEqual(await storedTexts(guestChat), ['end'])
})

test('a member without a device is no newcomer for a device that has lost its keys', async t => {
  const store = copyableStore()
  const { alice, bob, aliceChat, id } = await pair(t, { store })
  await bob.signOut()
  await until(alice, 'change', () => aliceChat.info.unreachable)
  const code = await aliceChat.post('door code')
  await aliceChat.updateKeys()
  await alice.close()
  const copy = store.copy()
  const [before, guest] = await Promise.all([open(t, alice.options), open(t)])
  await before.conversation(id).updateKeys()
  await before.conversation(id).add(guest.did)
  await before.close()

  const chat = (await open(t, { ...alice.options, store: copy })).conversation(id)
  await chat.post('back')
  assert.deepEqual(await chat.newcomers(code), [guest.did])
})

test('a message has at most ten copies, and the last one has its file and its edit', async t => {
  const { bob, aliceChat, id } = await pair(t)
  const score = await aliceChat.post({ text: 'scroe', files: [new Blob(['notes'])] })
  const offer = await aliceChat.offerAgain([score])
  for (let copies = 0; copies < 9; copies++) await aliceChat.sendAgain(offer)
  await aliceChat.edit(score, 'score')
  const phone = await joined(await open(t, { did: bob.did, deviceId: 'new' }), id)
  await aliceChat.sendAgain(offer)
  assert.deepEqual((await aliceChat.offerAgain([score])).anew, [score])
  const [file] = messagesIn(await showsMessages(phone, 'score (edited)')).flatMap(entry => entry.files)
  assert.equal(file && (await (await phone.download(file)).text()), 'notes')
})

test('the server cannot hide who has joined since a message', async t => {
  const { liar, alice, aliceChat, id } = await Liar.start(t)
  const code = await aliceChat.post('door code')
  const restore = await backUp(alice)
  const [early, late] = await Promise.all([liar.open(t), liar.open(t)])
  await aliceChat.add(early.did)
  const phone = await liar.open(t, { did: alice.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, id)
  await restore(phone)
  assert.deepEqual(await phoneChat.newcomers(code), [early.did], 'only the server knows about an imported message')
  assert.deepEqual((await phoneChat.offerAgain([code])).ids, [])

  await phoneChat.add(late.did)
  await phoneChat.post('end')
  await showsMessages(aliceChat, 'before', 'door code', 'end')
  liar.lies.getMembers = ({ members }: { members: { joinedAt: string }[] }) => {
    for (const member of members) member.joinedAt = new Date(0).toISOString()
  }
  assert.deepEqual((await aliceChat.newcomers(code)).toSorted(), [early.did, late.did].toSorted())
  assert.deepEqual(await phoneChat.newcomers(code), [late.did])
})
