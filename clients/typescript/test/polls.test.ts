// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newPoll, readPoll, type Conversation, type NewPoll } from '@catbird/client'
import { backUp } from './support/backups.js'
import { joined, open, pair, texts, until } from './support/clients.js'

const DAYS = { question: 'Which day?', options: ['Tuesday', 'Friday'] }
const voters = async (chat: Conversation, id: string) => readPoll((await chat.entry(id))!)?.options.map(o => o.voters)

async function settle(from: Conversation, ...others: Conversation[]) {
  const text = crypto.randomUUID()
  await from.post(text)
  for (const chat of others) await texts(chat, text)
}

test('a poll is checked when it is written, and malformed content is no poll', () => {
  const { text, custom } = newPoll({ question: ' Which\nday? ', options: ['Tuesday\r\n', ' ', '\u00a0Friday'] })
  assert.equal(text, 'Which day?\n1️⃣ Tuesday\n2️⃣ Friday')
  for (const options of [['a'], ['a', 'a '], ['a', 1], ['a', 'b'.repeat(301)], Array.from('abcdefghijk'), 'ab'])
    assert.throws(() => newPoll({ ...DAYS, options } as NewPoll), { code: 'InvalidRequest' })
  const ten = newPoll({ ...DAYS, options: Array.from('abcdefghij') })
  assert.equal(readPoll(ten)?.options.length, 10)
  for (const bad of ['Day?\n1️⃣ a', 'Day?\n2️⃣ a\n1️⃣ b', '\n1️⃣ a\n2️⃣ b', `${text}\nhidden`, `${ten.text}\n x`])
    assert.equal(readPoll({ text: bad, custom }), undefined)
  for (const value of [null, {}, { single: 1 }])
    assert.equal(readPoll({ text, custom: { ...custom, value } }), undefined)
  assert.equal(readPoll({ text, custom, edited: true }), undefined)
})

test('votes replace each other, survive a backup, and are counted when the poll closes', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const id = await aliceChat.post(newPoll({ ...DAYS, single: true }))
  await until(bob, 'change', () => bobChat.info.lastMessage?.poll === true)
  await Promise.all([bobChat.vote(id, 0), bobChat.vote(id, 1)])
  await assert.rejects(bobChat.vote(id, 2), { code: 'InvalidRequest' })
  await settle(bobChat, aliceChat)
  assert.deepEqual([await voters(aliceChat, id), aliceChat.info.unread], [[[], [bob.did]], 1])

  const stale = await backUp(bob)
  await aliceChat.vote(id, 1)
  await settle(aliceChat, bobChat)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const phoneChat = await joined(phone, bobChat.id)
  await settle(phoneChat, bobChat)
  await stale(phone)
  assert.deepEqual([await voters(phoneChat, id), await phoneChat.hasAllVotes(id)], [[[], [bob.did]], false])
  const fresh = await backUp(bob)
  await fresh(phone)
  assert.equal(await phoneChat.hasAllVotes(id), true)
  await phoneChat.vote(id, 1, false)
  await settle(phoneChat, aliceChat)
  assert.deepEqual(await voters(aliceChat, id), [[], [alice.did]])

  await assert.rejects(bobChat.closePoll(id), { code: 'NotAuthorized' })
  await aliceChat.closePoll(id, 'Result:')
  await settle(aliceChat, bobChat)
  assert.match((await bobChat.entry(id))!.text, /Friday\n\nResult:\n1 × Friday\n0 × Tuesday$/)
  await assert.rejects(bobChat.vote(id, 0), { code: 'InvalidRequest' })
})

test('a member who was away cannot count a poll', async t => {
  const { bob, aliceChat, bobChat } = await pair(t)
  const id = await bobChat.post(newPoll(DAYS))
  await settle(bobChat, aliceChat)
  await aliceChat.remove(bob.did)
  await until(bob, 'change', () => bobChat.info.status === 'removed')
  await aliceChat.vote(id, 0)
  await aliceChat.add(bob.did)
  await until(bob, 'change', () => bobChat.info.status === 'active')
  await settle(await joined(bob, bobChat.id), aliceChat)
  assert.equal(await bobChat.hasAllVotes(id), false)
  assert.equal(await bobChat.hasAllVotes(await bobChat.post(newPoll(DAYS))), true)
})

test('a vote that a new device has missed counts as missing, even if nobody has written since', async t => {
  const { bob, aliceChat, bobChat } = await pair(t)
  const id = await aliceChat.post(newPoll(DAYS))
  await settle(aliceChat, bobChat)
  const restore = await backUp(bob)
  await aliceChat.vote(id, 0)
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  const chat = await joined(phone, bobChat.id)
  await restore(phone)
  assert.deepEqual([await voters(chat, id), await chat.hasAllVotes(id)], [[[], []], false])
})
