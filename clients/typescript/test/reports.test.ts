import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Conversation } from '@catbird/client'
import { fromBase64 } from '../src/base/bytes.js'
import { decodeContent, textOf } from '../src/content/mimi.js'
import { joined, methodOf, pair, reaches, texts } from './support/clients.js'

async function idOf(chat: Conversation, text: string): Promise<string> {
  for await (const message of chat.messages()) if (message.text === text) return message.id
  throw new Error(`no message ${text}`)
}

test('a report reveals the shown version of a message, also from a predecessor and after leaving', async t => {
  const accepted: string[] = []
  const { alice, bob, aliceChat, bobChat } = await pair(t, {
    async fetch(url, init) {
      const response = await fetch(url, init)
      if (methodOf(url) !== 'reportMessage' || !response.ok) return response
      const { content, reason } = JSON.parse(init?.body as string) as { content: { $bytes: string }; reason: string }
      accepted.push(`${textOf(decodeContent(fromBase64(content.$bytes)).part)}/${reason}`)
      return response
    },
  })
  const [plain, edited] = [await bobChat.post('rude'), await bobChat.post('nice')]
  await bobChat.send('no proof')
  await assert.rejects(aliceChat.report(await idOf(aliceChat, 'no proof')), {
    code: 'InvalidReport',
    message: /send\(\)/,
  })
  await assert.rejects(aliceChat.report('01'.repeat(32)), { code: 'MessageNotFound' })
  await assert.rejects(aliceChat.report(plain, { reason: 'x'.repeat(2001) }), { code: 'InvalidRequest' })

  const moved = await aliceChat.replace()
  const successor = await joined(bob, moved.id)
  await successor.edit(edited, 'worse')
  await texts(moved, 'worse')
  await moved.leave()
  await reaches(alice, moved.id, 'removed')
  await moved.report(plain, { reason: ' spam\n' })
  await moved.report(edited)
  assert.deepEqual(accepted, ['rude/spam', 'worse/'])
})
