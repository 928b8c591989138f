// A crash between two operations of the store leaves no text that the device can no longer erase.
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileStore } from '@catbird/client/node'
import { Lifetime } from '../src/base/async.js'
import { Parts } from '../src/store/parts.js'
import { Records } from '../src/store/store.js'
import { cluster, copyableStore, joined, newDirectory, open, pair, reaches, until } from './support/clients.js'
import { recordsWith, showsMessages } from './support/timeline.js'

/** Returns a store, and its copies after each write. */
async function crashing() {
  const inner = copyableStore()
  const opened = await inner.open()
  const crashes: (typeof inner)[] = []
  const set: typeof opened.set = (key, value) => opened.set(key, value).then(() => void crashes.push(inner.copy()))
  return { crashes, store: { open: async () => ({ ...opened, set }) } }
}

test('after a crash, the parts are those of one save, and no others are left', async () => {
  const { crashes, store } = await crashing()
  const partsIn = async (from: typeof store) => new Parts(new Records(await from.open(), new Lifetime()), 'head')
  const [large, other, half] = ['a'.repeat(3000), 'b'.repeat(3000), 'c'.repeat(1500)]
  const states = [{}, { a: large }, { a: other, b: half }, { a: other, b: half, c: half }, { a: large }, { d: large }]
  const parts = await partsIn(store)
  for (const state of states) await parts.save(state)
  for (const crashed of crashes) {
    const reopened = await partsIn(crashed)
    const loaded = Object.entries((await reopened.load())!).sort()
    assert.ok(states.some(state => String(Object.entries(state)) === String(loaded)))
    await reopened.save({})
    assert.deepEqual([...crashed.values.keys()], ['head'])
  }
})

test('after a crash, a forgotten conversation leaves no message that was being sent', async t => {
  const { crashes, store } = await crashing()
  const { alice, aliceChat, id } = await pair(t, { store })
  crashes.length = 0
  await aliceChat.post('door code '.repeat(500))
  const sending = crashes.splice(0)
  await aliceChat.leave()
  await alice.close()
  for (const crashed of sending) {
    const again = await open(t, { ...alice.options, store: crashed })
    await (await reaches(again, id, 'removed')).forget()
    await again.close()
    assert.deepEqual(recordsWith(crashed, 'door code'), [])
  }
})

test('after a crash, a message that expires before it is read again is not kept', async t => {
  const { crashes, store } = await crashing()
  const { alice, aliceChat, bobChat, id } = await pair(t, { store })
  await bobChat.post('door code')
  await showsMessages(aliceChat, 'door code')
  await alice.close()
  await cluster.expire(id, 100)
  const crashed = crashes.find(copy => recordsWith(copy, 'door code').length > 0)!
  const again = await open(t, { ...alice.options, store: crashed })
  await until(again, 'gap', () => again.conversation(id).info.gaps.length > 0)
  assert.deepEqual(recordsWith(crashed, 'door code'), [])
})

test('after a crash, a deletion also erases a message that was held', async t => {
  const { crashes, store } = await crashing()
  const [alice, bob] = await Promise.all([open(t, { protection: 'off' }), open(t, { store })])
  const chat = await alice.create({ members: [bob.did] })
  const secret = await chat.post('door code')
  await (await reaches(bob, chat.id, 'active')).preview()
  await showsMessages(await joined(bob, chat.id), 'door code')
  await bob.close()
  await chat.delete(secret)
  await chat.post('last')
  const holding = crashes.filter(copy => recordsWith(copy, 'door code').some(key => key.startsWith('held/')))
  assert.ok(holding.length >= 3)
  for (const crashed of holding) {
    const again = await open(t, { ...bob.options, store: crashed })
    const his = await joined(again, chat.id)
    await until(again, 'change', () => his.info.lastMessage?.text === 'last')
    await his.entry(secret) // Waits for the index, which erases.
    await again.close()
    assert.deepEqual(recordsWith(crashed, 'door code'), [])
  }
})

test('after a crash, a file store keeps no unfinished write', async () => {
  const directory = newDirectory()
  mkdirSync(directory)
  for (const name of ['message.bin.new', 'other.new']) writeFileSync(join(directory, name), 'door code')
  await (await fileStore(directory).open()).close()
  assert.deepEqual(readdirSync(directory), ['other.new'])
})
