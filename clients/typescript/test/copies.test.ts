// tier: more
// In a group, an author can send messages again for a member's new device.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { joined, open, pair, storedTexts, until } from './support/clients.js'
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
  await aliceChat.edit(edited, 'at 8')
  await aliceChat.delete(await aliceChat.post('regretted'))
  const timeline = await aliceChat.timeline()
  const marked = () => messagesIn(timeline).flatMap(({ text, mayLack }) => (mayLack ? [text] : []))

  const phone = await replacePhone()
  await when(timeline, () => marked().join() === 'cancelled,at 8')
  const offer = await aliceChat.offerAgain()
  assert.deepEqual(offer, { ids: [cancelled], anew: [edited], mayLack: [carol.did], newcomers: [] })
  assert.equal(aliceChat.info.toSendAgain, undefined, 'a program for direct conversations sends nothing')
  await aliceChat.sendAgain({ ...offer, ids: [cancelled, edited] })
  await when(timeline, () => marked().join() === 'at 8')
  await aliceChat.skipSendAgain([edited])
  await when(timeline, () => marked().length === 0)
  await until(alice, 'change', () => !aliceChat.info.mayLack)
  await showsMessages(phone, 'cancelled')
  assert.equal(phone.info.lastMessage?.firstSentAt, (await aliceChat.entry(cancelled))?.at)

  await aliceChat.post('end')
  const [copy] = messagesIn(await showsMessages(phone, 'cancelled', 'end'))
  assert.deepEqual([copy?.id, copy?.firstSentAt], [cancelled, (await aliceChat.entry(cancelled))?.at])
  await showsMessages(bobChat, 'before Carol', 'answered 👍1', 'cancelled', 'at 8 (edited)', '(deleted)', 'end')
  assert.equal((await storedTexts(bobChat)).filter(text => text === 'cancelled').length, 1)
  await aliceChat.delete(cancelled)
  await showsMessages(phone, '(deleted)', 'end')
})

test('a copy reaches only the newcomers whom its offer has named', async t => {
  const { carol, aliceChat, bobChat, id, replacePhone } = await choir(t)
  await carol.close()
  const score = await aliceChat.post({ text: 'score', files: [new Blob(['notes'])] })
  await replacePhone()
  const early = await aliceChat.offerAgain()
  assert.deepEqual(early.ids, [score], 'nothing from before the membership')
  const dave = await open(t)
  await aliceChat.add(dave.did)
  const daveChat = await joined(dave, id)
  await assert.rejects(aliceChat.sendAgain(early), { code: 'NotAuthorized', dids: [dave.did] })

  const offer = await aliceChat.offerAgain()
  assert.deepEqual(offer.newcomers, [dave.did])
  assert.deepEqual((await bobChat.offerAgain([score])).ids, [], 'only the author sends it again')
  for (let copies = 0; copies < 10; copies++) await aliceChat.sendAgain(offer)
  assert.deepEqual((await aliceChat.offerAgain([score])).anew, [score])
  const [file] = messagesIn(await showsMessages(daveChat, 'score')).flatMap(entry => entry.files)
  assert.equal(file && (await (await daveChat.download(file)).text()), 'notes')
})
