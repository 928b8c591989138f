// tier: more
// Messages that a device has stored with release 0.2, while other devices had later releases.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Conversation } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { assertTexts, joined, open, shiftClock, texts, until } from './support/clients.js'
import { Network } from './support/network.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'
import { describeEntry, messagesIn, recordsWith, when } from './support/timeline.js'

async function showsAll(chat: Conversation, ...expected: string[]): Promise<void> {
  const timeline = await chat.timeline({ limit: 100 })
  await when(timeline, () => messagesIn(timeline).map(describeEntry).join() === expected.join())
  timeline.close()
}

async function idOf(chat: Conversation, text: string): Promise<string> {
  const timeline = await chat.timeline({ limit: 100 })
  timeline.close()
  return messagesIn(timeline).find(entry => entry.text === text)?.id ?? ''
}

for (const isMigrated of [true, false]) {
  test(
    `they can be deleted and expire, in stores that release 0.3 has ${isMigrated ? '' : 'not '}migrated`,
    long,
    async t => {
      const scene = isMigrated ? '0.2-messages-migrated' : '0.2-messages'
      const { id, typed, fillers, device, phoneOf } = await replayScene<{
        id: string
        typed: string
        fillers: string[]
      }>(t, scene)
      const [alice, bob, code] = [device('alice'), device('bob'), newRecoveryCode()]
      shiftClock(t, 3000) // The message 'gone: expired' has this timer.
      const newBob = await open(t, bob)
      const [aliceChat, bobChat] = [(await open(t, alice)).conversation(id), newBob.conversation(id)]
      const shown = ['gone: of Bob', 'gone: of Alice', 'gone: typed', 'first (edited) 👍1', '(deleted)', ...fillers]
      for (const chat of [aliceChat, bobChat]) await showsAll(chat, ...shown)
      const backup = new Uint8Array(await new Response(exportHistory(newBob, code)).arrayBuffer())
      await bobChat.delete(await idOf(bobChat, 'gone: of Bob'))
      await aliceChat.delete(await idOf(aliceChat, 'gone: of Alice'))
      await aliceChat.delete(typed)
      const left = ['(deleted)', '(deleted)', '(deleted)', ...shown.slice(3)]
      for (const chat of [aliceChat, bobChat]) await showsAll(chat, ...left)
      assert.deepEqual([recordsWith(alice.store, 'gone: '), recordsWith(bob.store, 'gone: ')], [[], []])

      const phone = await open(t, phoneOf('bob'))
      const phoneChat = await joined(phone, id)
      await importHistory(phone, backup, code)
      await showsAll(phoneChat, ...left.toSpliced(4, 1))
    },
  )
}

/**
 * Alice has stored a message with release 0.2, and so deletes it by another id. Carol is away. The message is Alice's
 * in the scenes 1 to 3, and Bob's in 4 and 5.
 */
async function regretted(t: TestContext, scene: number) {
  const { id, device } = await replayScene(t, `0.2-regret-${String(scene)}`)
  const network = new Network()
  const bob = await open(t, { ...device('bob'), fetch: network.fetch })
  const [alice, phone] = [await open(t, device('alice')), await open(t, device('phone'))]
  const [aliceChat, bobChat, phoneChat] = [alice.conversation(id), bob.conversation(id), phone.conversation(id)]
  await until(alice, 'change', () => aliceChat.info.admins.includes(alice.did))
  for (const chat of [aliceChat, bobChat, phoneChat]) await showsAll(chat, 'regret')
  const [target, oldId] = [await idOf(bobChat, 'regret'), await idOf(aliceChat, 'regret')]

  const gapsAfter = async (sender: Conversation) => {
    const timeline = await sender.timeline({ limit: 200 })
    await when(timeline, () => messagesIn(timeline).map(describeEntry)[0] === '(deleted)')
    timeline.close()
    await sender.send('last')
    const chat = (await open(t, device('carol'))).conversation(id)
    await texts(chat, 'last')
    shiftClock(t, 60_000) // A missing message waits for its deletion.
    for (const text of ['one', 'two']) await chat.send(text)
    return chat.info.gaps
  }
  return { aliceChat, bob, bobChat, phoneChat, network, target, gapsAfter, remove: () => aliceChat.delete(oldId) }
}

test('a deletion by the id of release 0.2 leaves no gap for a reaction', long, async t => {
  const { bobChat, target, remove, gapsAfter } = await regretted(t, 1)
  await bobChat.react(target, '👍')
  await bobChat.send('next')
  await remove()
  assert.deepEqual(await gapsAfter(bobChat), [])
})

test('a deletion by the id of release 0.2 leaves no gap for a reaction that comes after it', long, async t => {
  const { bobChat, network, target, remove, gapsAfter } = await regretted(t, 2)
  network.cut()
  const queued = Promise.all([bobChat.react(target, '👍'), bobChat.send('next')])
  await remove()
  network.mend()
  await queued
  assert.deepEqual(await gapsAfter(bobChat), [])
})

test(
  'a deletion by the id of release 0.2 leaves no gap for a reaction of a device with a full outbox',
  long,
  async t => {
    const { bobChat, network, target, remove, gapsAfter } = await regretted(t, 3)
    await bobChat.react(target, '👍')
    network.cut()
    const queued = Promise.all(Array.from({ length: 100 }, (_, i) => bobChat.send(String(i))))
    await remove()
    network.mend()
    await queued
    assert.deepEqual(await gapsAfter(bobChat), [])
  },
)

test('a deletion by the id of release 0.2 leaves no gap if the author has left', long, async t => {
  const { aliceChat, bobChat, remove, gapsAfter } = await regretted(t, 4)
  await bobChat.send('next')
  await bobChat.leave()
  await remove()
  assert.deepEqual(await gapsAfter(aliceChat), [])
})

test('a deletion by the id of release 0.2 leaves no gap for an edit on another device', long, async t => {
  const { bob, phoneChat, target, remove, gapsAfter } = await regretted(t, 5)
  await bob.close()
  await phoneChat.edit(target, 'worse')
  await phoneChat.send('next')
  await remove()
  assert.deepEqual(await gapsAfter(phoneChat), [])
})

test('a device reports a deletion for which its outbox has no room', long, async t => {
  const { id, device } = await replayScene(t, '0.2-many')
  const [alice, network] = [await open(t, device('alice')), new Network()]
  const aliceChat = alice.conversation(id)
  await until(alice, 'change', () => aliceChat.info.admins.includes(alice.did))
  const timeline = await aliceChat.timeline({ limit: 600 })
  await when(timeline, () => messagesIn(timeline).length > 500)
  timeline.close()
  for (const { id } of messagesIn(timeline)) await aliceChat.delete(id)
  network.refuses = method => method === 'sendMessage'
  const back = await open(t, { ...device('bob'), fetch: network.fetch })
  await until(back, 'error', () => back.errors.includes('QueueFull'))
})

test('a store of release 0.2 notices that a restore has lost its messages, and shows nothing twice', long, async t => {
  const { id, device } = await replayScene(t, '0.2-lost-messages')
  const chat = (await open(t, device('alice'))).conversation(id)
  for (const text of ['3', '4']) await chat.send(text)
  await assertTexts((await open(t, device('old'))).conversation(id), '1', '2', '3', '4')
})

test('a device of release 0.2 that a restore has lost registers again once it is updated', long, async t => {
  const { id, device } = await replayScene(t, '0.2-lost-device')
  const chat = (await open(t, { ...device('alice'), protection: 'off' })).conversation(id)
  const updated = await open(t, device('old'))
  await updated.conversation(id).send('after')
  for (const each of [chat, updated.conversation(id)]) await assertTexts(each, 'before', 'after')
  assert.deepEqual(await updated.devices(), ['laptop', 'old'])
})
