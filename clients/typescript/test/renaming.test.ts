import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation } from '@catbird/client'
import { joined, open } from './support/clients.js'
import { when } from './support/timeline.js'

/** Returns the texts and the new names, once the message `last` has arrived. */
async function linesOf(chat: Conversation, last: string): Promise<string[]> {
  const timeline = await chat.timeline()
  await when(timeline, () => timeline.entries.some(entry => entry.kind === 'message' && entry.text === last))
  return timeline.entries.flatMap(entry =>
    entry.kind === 'message' ? [entry.text] : entry.kind === 'renamed' ? [`${entry.did}: ${entry.name}`] : [],
  )
}

test('the timeline shows who has renamed a group, also to a device that was away', async t => {
  const [alice, bob, carol] = await Promise.all([open(t), open(t), open(t)])
  const chat = await alice.create({ members: [bob.did] })
  const bobChat = await joined(bob, chat.id)
  await chat.post('one')
  await chat.setProfile({ name: 'Climbing' })
  await chat.setProfile({ description: 'Not a new name' })
  await chat.post('two')
  const lines = ['one', `${alice.did}: Climbing`, 'two']
  assert.deepEqual(await linesOf(bobChat, 'two'), lines)

  await bob.close()
  await chat.setProfile({ name: 'Bouldering' })
  await chat.post('three')
  await chat.setProfile({ name: '' })
  await chat.setProfile({ name: 'Hiking' })
  await chat.add(carol.did)
  const carolChat = await joined(carol, chat.id)
  await chat.post('four')
  lines.push(`${alice.did}: Bouldering`, 'three', `${alice.did}: `, `${alice.did}: Hiking`, 'four')
  assert.deepEqual(await linesOf(chat, 'four'), lines)
  assert.deepEqual(await linesOf((await open(t, bob.options)).conversation(chat.id), 'four'), lines)
  assert.deepEqual(await linesOf(carolChat, 'four'), ['four'])

  const successor = await chat.replace()
  await successor.post('five')
  assert.deepEqual(await linesOf(successor, 'five'), [...lines, 'five'])
})
