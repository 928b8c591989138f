// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mayPost, newPoll } from '@catbird/client'
import { decodeCbor, encodeCbor } from '../src/content/cbor.js'
import { changeExtras, decodeExtras } from '../src/protection/extras.js'
import { joined, open, pair, texts, until } from './support/clients.js'
import { entryWhere } from './support/files.js'

test('the map of a profile keeps unknown keys and five pins, and a malformed one is empty', () => {
  const ids = Array.from('123456', digit => digit.repeat(64))
  const bytes = ids.reduce((map, pin) => changeExtras(map, { pin }), encodeCbor({ later: 1, announce: true }))
  assert.deepEqual(decodeExtras(bytes), { pins: ids.slice(1), announce: true, history: undefined })
  assert.deepEqual(decodeCbor(changeExtras(bytes, { unpin: ids, announce: false })), new Map([['later', 1]]))
  const odd = [[], { pins: [1, 'a'], announce: 1 }, { announce: true, long: 'x'.repeat(1024) }].map(encodeCbor)
  for (const bad of [bytes.subarray(0, 9), ...odd])
    assert.deepEqual(decodeExtras(bad), { pins: undefined, announce: undefined, history: undefined })
})

test('simultaneous pins both hold, and reach newcomers and a successor', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const [address, date] = [await aliceChat.post('address'), await aliceChat.post('date')]
  await texts(bobChat, 'date')
  await assert.rejects(bobChat.pin(date), { code: 'NotAuthorized' })
  await assert.rejects(aliceChat.pin('0'.repeat(64)), { code: 'MessageNotFound' })
  await aliceChat.setProfile({ announce: true })
  assert.deepEqual([mayPost(aliceChat.info, alice.did), mayPost(aliceChat.info, bob.did)], [true, false])
  await aliceChat.setPolicy({ profile: 'members' })
  await until(bob, 'change', () => bobChat.info.policy?.profile === 'members')
  assert.ok(mayPost(bobChat.info, bob.did))

  await Promise.all([aliceChat.pin(address), bobChat.pin(date)])
  await until(alice, 'change', () => aliceChat.info.pins?.length === 2)
  await aliceChat.delete(date)
  assert.deepEqual(await aliceChat.activePins(), [address])
  await aliceChat.setProfile({ name: 'Club' })
  const carol = await open(t)
  await aliceChat.add(carol.did)
  const { info } = await joined(carol, aliceChat.id)
  assert.deepEqual([info.name, info.pins, info.announce], ['Club', [address], true])

  const successor = await aliceChat.replace()
  assert.deepEqual([successor.info.pins, (await successor.entry(address))?.text], [[address], 'address'])
  await successor.unpin(address)
  assert.equal(successor.info.pins, undefined)

  const direct = await alice.direct(bob.did)
  await direct.pin(await direct.post('key'))
  assert.equal(direct.info.pins?.length, 1)
})

test('posting a poll anew never leaves two open ones', async t => {
  const { aliceChat, bobChat } = await pair(t)
  const draft = newPoll({ question: 'Day?', options: ['Fri', 'Sat'] })
  const [own, other] = [await aliceChat.post(draft), await bobChat.post(draft)]
  await entryWhere(aliceChat, entry => entry.id === other)
  for (const id of [own, other]) await aliceChat.pin(id)
  await assert.rejects(aliceChat.postAnew(other), { code: 'NotAuthorized' })
  await aliceChat.vote(own, 1)
  const anew = await aliceChat.postAnew(own)
  const pollOf = async (id: string) => (await aliceChat.entry(id))?.poll
  assert.deepEqual(
    [(await pollOf(own))?.closed?.totals, aliceChat.info.pins],
    [
      [0, 1],
      [other, anew],
    ],
  )
  assert.equal((await pollOf(anew))?.question, 'Day?')
  const result = await aliceChat.entry(await aliceChat.postAnew(own))
  assert.deepEqual([result?.custom, result?.text], [undefined, `${draft.text}\n\n1 × Sat\n0 × Fri`])
})

test('a pin that is posted anew gives a late joiner only its present text', async t => {
  const { bob, aliceChat, bobChat } = await pair(t)
  const address = await aliceChat.post({ text: 'Old Street', expiresIn: 3600 })
  await aliceChat.edit(address, 'New Street')
  await aliceChat.pin(address)
  const carol = await open(t)
  await aliceChat.add(carol.did)
  assert.deepEqual(await aliceChat.joinedWithout(address), [carol.did])
  const anew = await aliceChat.postAnew(address)
  const chat = await joined(carol, aliceChat.id)
  await texts(chat, 'New Street')
  for (const me of [bob, carol]) await until(me, 'change', () => me.conversation(chat.id).info.pins?.join() === anew)
  await assert.rejects(bobChat.postAnew(anew), { code: 'NotAuthorized' })
  assert.ok((await chat.entry(anew))?.expiresAt && !(await chat.entry(address)))
  for (const known of [aliceChat, bobChat]) assert.deepEqual(await known.joinedWithout(anew), [])
})
