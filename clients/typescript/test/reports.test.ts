import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Conversation } from '@catbird/client'
import { fromBase64, fromUtf8 } from '../src/base/bytes.js'
import { decodeContent, textOf } from '../src/content/mimi.js'
import { cluster, joined, methodOf, pair, reaches, texts } from './support/clients.js'
import { long } from './support/tier.js'

async function idOf(chat: Conversation, text: string): Promise<string> {
  for await (const message of chat.messages()) if (message.text === text) return message.id
  throw new Error(`no message ${text}`)
}

interface Version {
  content: { $bytes: string }
  untyped: boolean
}

function textIn({ content, untyped }: Version): string {
  const bytes = fromBase64(content.$bytes)
  return untyped ? fromUtf8(bytes) : textOf(decodeContent(bytes).part).slice(0, 10)
}

/** Records Alice's accepted reports. */
async function reporting(t: TestContext) {
  const accepted: string[] = []
  const clients = await pair(t, {
    async fetch(url, init) {
      if (methodOf(url) !== 'reportMessage') return fetch(url, init)
      const input = JSON.parse(init?.body as string) as Version & { reason: string; earlier?: Version[] }
      const response = await fetch(url, init)
      if (!response.ok) return response
      const { reportId, proven } = (await response.json()) as { reportId: string; proven: boolean }
      const versions = [input, ...(input.earlier ?? [])].map(textIn).join(' < ')
      accepted.push(`${versions}/${input.reason}/${proven ? 'proven' : 'unproven'}`)
      return Response.json({ reportId, proven })
    },
  })
  return { ...clients, accepted }
}

test('a report reveals all versions of a message, also from a predecessor and after leaving', async t => {
  const { alice, bob, aliceChat, bobChat, accepted } = await reporting(t)
  const [plain, edited] = [await bobChat.post('rude'), await bobChat.post('nice')]
  await bobChat.edit(edited, 'worse')
  await bobChat.send('no proof')
  await aliceChat.report(await idOf(aliceChat, 'no proof'))
  await assert.rejects(aliceChat.report('01'.repeat(32)), { code: 'MessageNotFound' })
  await assert.rejects(aliceChat.report(plain, { reason: 'x'.repeat(2001) }), { code: 'InvalidRequest' })

  const moved = await aliceChat.replace()
  const successor = await joined(bob, moved.id)
  await successor.edit(edited, 'harmless')
  await texts(moved, 'harmless')
  await moved.leave()
  await reaches(alice, moved.id, 'removed')
  await moved.report(plain, { reason: ' spam\n' })
  await moved.report(edited)
  assert.deepEqual(accepted, ['no proof//unproven', 'rude/spam/proven', 'harmless < worse < nice//proven'])
})

test('a message that was deleted or has disappeared is reported without proof', async t => {
  const { aliceChat, bobChat, accepted } = await reporting(t)
  const [deleted, brief] = [await bobChat.post('nice'), await bobChat.post({ text: 'brief', expiresIn: 1 })]
  await bobChat.edit(deleted, 'rude')
  await bobChat.delete(deleted)
  await bobChat.send('end')
  await texts(aliceChat, 'end')
  const signal = AbortSignal.timeout(60_000)
  while (await aliceChat.entry(brief)) await setTimeout(100, undefined, { signal })
  await aliceChat.report(deleted, { reason: 'an insult' })
  await aliceChat.report(deleted, { text: 'rude' })
  await aliceChat.report(brief, { text: 'brief' })
  assert.deepEqual(accepted, ['/an insult/unproven', 'rude//unproven', 'brief//unproven'])
})

test('padding keeps no version out of the reports', long, async t => {
  const { aliceChat, bobChat, accepted } = await reporting(t)
  const id = await bobChat.post('rude'.padEnd(6 << 20, '.'))
  await bobChat.edit(id, 'nice'.padEnd(6 << 20, '.'))
  await bobChat.send('end')
  await texts(aliceChat, 'end')
  await aliceChat.report(id)
  assert.deepEqual(accepted, ['nice......//proven', 'rude......//proven'])
})

test('a message can be reported after a restore has lost its conversation', async t => {
  const { alice, bob, accepted } = await reporting(t)
  const backup = await cluster.backup()
  const direct = await bob.direct(alice.did)
  const id = await direct.post('abuse')
  const chat = await joined(alice, direct.id)
  await texts(chat, 'abuse')
  await bob.close()
  await cluster.restore(backup)
  await chat.report(id)
  assert.deepEqual(accepted, ['abuse//unproven'])
})

test('a reaction can be reported, because it can carry text', async t => {
  const { bob, aliceChat, bobChat, accepted } = await reporting(t)
  const id = await aliceChat.post('hello')
  await texts(bobChat, 'hello')
  await bobChat.react(id, 'rude')
  await aliceChat.report(await idOf(aliceChat, 'rude'))
  const reaction = { sender: bob.did, emoji: 'rude' }
  await aliceChat.report(id, { reaction })
  await aliceChat.report(id, { reaction: { ...reaction, emoji: 'taken back' } })
  assert.deepEqual(accepted, ['rude//proven', 'rude//proven', 'taken back//unproven'])
})
