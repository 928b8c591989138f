// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Draft } from '@catbird/client'
import { readNotification } from '@catbird/client/push'
import { toUtf8 } from '../src/base/bytes.js'
import { meaningOf } from '../src/content/meaning.js'
import { encodeContent, newContent, textPart, type Part } from '../src/content/mimi.js'
import { backUp } from './support/backups.js'
import { open, pair, texts, until } from './support/clients.js'

const poll = (...options: string[]) => ({ type: 'com.example.poll', value: { options } })

test('custom content stays with its message, and its text stands in for it', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const file = { data: Uint8Array.of(1), name: 'map' }
  const id = await aliceChat.post({ text: 'Which day?', custom: poll('Tuesday'), files: [file] })
  const { value: message } = await bobChat.messages().next()
  assert.deepEqual([message?.text, message?.typed?.custom], ['Which day?', poll('Tuesday')])
  await until(bob, 'change', () => bobChat.info.lastMessage?.text === 'Which day?')
  const notified = await readNotification(bob.options, { convoId: bobChat.id, seq: message!.seq })
  assert.deepEqual([notified?.text, notified?.custom], ['Which day?', poll('Tuesday')])

  await aliceChat.edit(id, 'Which day?', { custom: poll('Friday') })
  await aliceChat.edit(id, 'Which evening?')
  await assert.rejects(aliceChat.edit(id, ''), { code: 'InvalidRequest' })
  await texts(bobChat, 'Which evening?')
  const shown = await bobChat.entry(id)
  assert.deepEqual([shown?.text, shown?.files.length, shown?.unsupported], ['Which evening?', 1, false])

  const notes = await bob.create()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (
    await backUp(alice)
  )(phone)
  const entries = [
    (await bobChat.search('evening').next()).value,
    await notes.entry(await bobChat.forward(id, notes)),
    await phone.conversation(aliceChat.id).entry(id),
  ]
  for (const entry of entries) assert.deepEqual([entry?.text, entry?.custom], ['Which evening?', poll('Friday')])
  assert.equal((await bobChat.search('Friday').next()).done, true)
})

const nested = (depth: number) => `${'['.repeat(depth)}${']'.repeat(depth)}`

test('post() refuses bad custom content, and reports a field that it does not send', async t => {
  const me = await open(t)
  const chat = await me.create()
  const { type } = poll()
  const values = [undefined, 1n, JSON.parse(nested(33))].map(value => ({ type, value }))
  for (const custom of [...values, 'poll', { type: 'poll', value: 1 }, { type: 'text/plain', value: 1 }])
    await assert.rejects(chat.post({ text: 'Poll', custom } as Draft), { code: 'InvalidRequest' })
  await assert.rejects(chat.post({ custom: poll() }), { message: /needs a text/ })
  await assert.rejects(chat.post({ text: 'Poll', custom: poll('x'.repeat(1 << 16)) }), { code: 'MessageTooLarge' })

  for (const text of ['one', 'two']) await chat.post({ text, poll: {}, unset: undefined } as Draft)
  assert.deepEqual([await texts(chat, 'two'), me.errors], [['one', 'two'], ['UnknownField']])
})

test('post() and edit() name the options that they ignore', async t => {
  const me = await open(t)
  const chat = await me.create()
  const reported: string[] = []
  me.on('error', ({ code, message }) => code === 'UnknownField' && reported.push(message.split(':')[0]!))
  const options = { id: 'poll', onStored: () => undefined, custom: poll(), unset: undefined }
  await chat.edit(await chat.post('one', options), 'two', options)
  assert.deepEqual(reported, ['post() ignores the option "custom"', 'edit() ignores the option "id"'])
})

test('malformed custom content leaves its text', () => {
  for (const json of ['{', nested(30_000), `"${'x'.repeat(1 << 16)}"`, 'null']) {
    const own = { ...textPart(''), contentType: 'application/vnd.com.example.poll+json', content: toUtf8(json) }
    const part: Part = { disposition: 1, language: '', kind: 'multipart', semantics: 0, parts: [own, textPart('Poll')] }
    const data = encodeContent(newContent('did:plc:alice', 'convo', { part }))
    const { kind, text, custom } = meaningOf({ data, typed: true, createdAt: '' })
    assert.deepEqual([kind, text, custom?.value], ['message', 'Poll', json === 'null' ? null : undefined])
  }
})
