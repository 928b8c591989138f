// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findMentions, type Draft } from '@catbird/client'
import { findOutdated, readPush } from '@catbird/client/push'
import { meaningOf } from '../src/content/meaning.js'
import { encodeContent, newContent, textPart } from '../src/content/mimi.js'
import { pair, texts, until } from './support/clients.js'

test('only a whole handle is a mention, and a malformed list names nobody', () => {
  const count = (text: string) => findMentions(text, [{ did: 'did:plc:bob', handle: 'bob.test' }]).length
  for (const text of ['@bob.test', '(@Bob.Test).', '_@bob.test_', '@bob.test...yes', 'ね＠bob.testさん'])
    assert.equal(count(text), 1, text)
  for (const text of ['me@bob.test', '@bob.test.evil', '@bob.tester', 'a.example/@bob.test'])
    assert.equal(count(text), 0, text)
  for (const list of ['did:plc:bob', [1], Array<string>(21).fill('did:plc:bob')]) {
    const extensions = new Map([['blue.catbird.mentions', list]])
    const data = encodeContent(newContent('did:plc:alice', 'convo', { part: textPart('Hi'), extensions }))
    assert.deepEqual(meaningOf({ data, typed: true, createdAt: '' }), { kind: 'message', text: 'Hi', files: [] })
  }
})

test('a mention passes a mute, and is marked until it is read or deleted', async t => {
  const { alice, bob, aliceChat, bobChat } = await pair(t)
  const mentions = [bob.did]
  const options = { ...bob.options, identity: { ...bob.options.identity, handleOf: () => Promise.resolve('bob.test') } }
  const pushOf = async (id: string) => ({ convoId: bobChat.id, seq: (await aliceChat.entry(id))!.seq! })
  const rings = async (id: string) => {
    const content = await readPush(options, { ...(await pushOf(id)), did: bob.did, kind: 'message', unread: 1 })
    assert.notEqual(content?.passesMute, content?.settled)
    return content?.passesMute === true
  }
  for (const bad of ['bob', ['bob.test']])
    await assert.rejects(aliceChat.post({ text: 'Hi', mentions: bad } as Draft), { code: 'InvalidRequest' })
  await bobChat.mute()
  const shown = await aliceChat.post({ text: 'Hi @bob.test', mentions })
  const hidden = await aliceChat.post({ text: 'Hi all', mentions })
  const unlisted = await aliceChat.post('Only text: @bob.test')
  assert.equal(await rings(shown), false)
  await bobChat.mute({ exceptMentions: true })
  assert.deepEqual([await rings(shown), await rings(hidden), await rings(unlisted)], [true, false, false])
  await until(bob, 'change', () => bobChat.info.unread === 3)
  assert.deepEqual([bobChat.info.unreadMentions, bobChat.info.exceptMentions], [[shown, hidden], true])

  await aliceChat.delete(hidden)
  await aliceChat.edit(shown, 'Hello @bob.test')
  await texts(bobChat, 'Hello @bob.test')
  assert.deepEqual([(await bobChat.entry(shown))?.mentions, bobChat.info.unreadMentions], [mentions, [shown]])
  const notes = await alice.create()
  assert.equal((await notes.entry(await aliceChat.forward(shown, notes)))?.mentions, undefined)

  const onScreen = [{ ...(await pushOf(shown)), kind: 'mention' as const }]
  assert.deepEqual(await findOutdated(options, onScreen), [])
  await bobChat.markRead()
  await until(bob, 'change', () => bobChat.info.unreadMentions === undefined)
  assert.deepEqual(await findOutdated(options, onScreen), onScreen)
})
