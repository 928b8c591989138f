import assert from 'node:assert/strict'
import { test } from 'node:test'
import { copyableStore, joined, open, pair, storedTexts, until } from './support/clients.js'
import { messagesIn, recordsWith, shows, showsMessages, when } from './support/timeline.js'

test('a timeline shows replies, edits, reactions, receipts and deletions, and the inbox counts only messages', async t => {
  const store = copyableStore()
  const { alice, bob, aliceChat, bobChat } = await pair(t, { store, readReceipts: true })
  const [mine, theirs] = [await aliceChat.timeline(), await bobChat.timeline()]
  await bobChat.send('plain')
  const id = await bobChat.post('first riddle', { id: 'once' })
  assert.equal(await bobChat.post('first riddle', { id: 'once' }), id)
  await shows(mine, 'plain', 'first riddle')
  const [plain] = messagesIn(mine)
  assert(plain)
  const reply = await aliceChat.post({ text: 'answer', replyTo: id })
  await Promise.all([aliceChat.react(id, '👍'), aliceChat.react(id, ' 👍 '), bobChat.react(id, '👍')])
  await bobChat.edit(id, 'second riddle')
  for (const timeline of [mine, theirs]) await shows(timeline, 'plain', 'second riddle (edited) 👍2', 'answer')
  assert.equal(mine.entries[0], plain)
  assert.deepEqual((await aliceChat.entry(reply))?.replyTo, { id, sender: bob.did, text: 'second riddle' })
  assert.deepEqual([bobChat.info.unread, bobChat.info.lastMessage?.text], [1, 'answer'])
  assert.equal(bobChat.info.activeAt, bobChat.info.lastMessage?.at)

  await assert.rejects(aliceChat.edit(id, 'forged'), { code: 'NotAuthorized' })
  await assert.rejects(bobChat.delete(reply), { code: 'NotAuthorized' })
  await assert.rejects(bobChat.react('0'.repeat(64), '👍'), { code: 'MessageNotFound' })
  for (const bad of ['', {}, { text: 'x', expiresIn: 0 }, { text: 'x', replyTo: 'no' }])
    await assert.rejects(bobChat.post(bad), { code: 'InvalidRequest' })

  await bobChat.markRead()
  await aliceChat.markRead()
  await when(theirs, () => messagesIn(theirs)[1]?.readBy[0] === alice.did)
  await aliceChat.unreact(id, '👍')
  await shows(theirs, 'plain', 'second riddle (edited) 👍1', 'answer')
  assert.deepEqual([aliceChat.info.unread, bobChat.info.unread, (await aliceChat.entry(reply))?.readBy], [0, 0, []])

  assert.notDeepEqual(recordsWith(store, 'riddle'), [])
  await bobChat.delete(id)
  await aliceChat.delete(plain.id) // She is the admin.
  await aliceChat.delete(reply)
  for (const timeline of [mine, theirs]) await shows(timeline, '(deleted)', '(deleted)', '(deleted)')
  await assert.rejects(bobChat.edit(id, 'again'), { code: 'MessageNotFound' })
  for (const text of ['riddle', 'answer', '👍']) assert.deepEqual(recordsWith(store, text), [])
  assert.equal((await storedTexts(bobChat)).join(''), '')
  assert.deepEqual([bobChat.info.lastMessage, alice.errors, bob.errors], [undefined, [], []])
})

test('pending and failed messages survive a restart, and joins and departures are entries', async t => {
  const { alice, bob, aliceChat, id } = await pair(t)
  const timeline = await aliceChat.timeline()
  await bob.close()
  const offline = await open(t, { ...bob.options, fetch: () => Promise.reject(new Error('offline')) })
  for (const text of ['kept', 'dropped'])
    offline
      .conversation(id)
      .post(text)
      .catch(() => undefined)
  await showsMessages(offline.conversation(id), 'kept (pending)', 'dropped (pending)')
  await offline.close()
  await aliceChat.remove(bob.did)

  const removed = await open(t, bob.options)
  await showsMessages(removed.conversation(id), 'kept (failed)', 'dropped (failed)')
  await removed.close()
  await aliceChat.add(bob.did)
  const chat = await joined(await open(t, bob.options), id)
  const [kept, dropped] = messagesIn(await chat.timeline())
  assert(kept && dropped)
  assert.equal(kept.error?.code, 'NotMember')
  await chat.discard(dropped.id)
  await chat.retry(kept.id)
  await showsMessages(chat, 'kept')
  await shows(timeline, '[left]', '[joined]', 'kept')
  assert.equal(timeline.entries[2]?.key, kept.key)

  await joined(await open(t, { did: bob.did, deviceId: 'phone' }), id)
  await shows(timeline, '[left]', '[joined]', 'kept', '[device]')
  await alice.close()
  const again = await open(t, alice.options)
  await until(again, 'change', () => again.conversation(id).info.unread === 1)
  await shows(await again.conversation(id).timeline(), '[left]', '[joined]', 'kept', '[device]')
})
