// tier: more
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findMentions, type Draft } from '@catbird/client'
import { exportHistory, importHistory, newRecoveryCode } from '@catbird/client/archive'
import { findOutdated, readPush } from '@catbird/client/push'
import { meaningOf } from '../src/content/meaning.js'
import { encodeContent, newContent, textPart } from '../src/content/mimi.js'
import { next, open, pair, reaches, texts, until } from './support/clients.js'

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

test('unread means not seen', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const mentions = [bob.did]
  const seqOf = async (id: string) => (await aliceChat.entry(id))!.seq!
  const shows = (me: typeof bob, unread: number, mentioned?: string[]) =>
    until(me, 'change', () => {
      const { info } = me.conversation(id)
      return info.unread === unread && info.unreadMentions?.join() === mentioned?.join()
    })

  await t.test('a mention that was skipped stays until it is seen', async () => {
    const first = await aliceChat.post({ text: 'One @bob.test', mentions })
    const second = await aliceChat.post({ text: 'Two @bob.test', mentions })
    await aliceChat.post('Three')
    await shows(bob, 3, [first, second])
    await assert.rejects(bobChat.markRead(0, { seenMentions: ['first'] }), { code: 'InvalidRequest' })
    await bobChat.markRead(undefined, { seenMentions: [] })
    await bobChat.mute() // The server's count of 0 arrives with that.
    await shows(bob, 0, [first, second])
    await bobChat.markRead(0, { seenMentions: [second] })
    await shows(bob, 0, [first])
    await bobChat.markRead()
    await shows(bob, 0)
  })

  await t.test('mentions follow an edit, and one that was seen does not come back', async () => {
    const sent = await aliceChat.post({ text: 'Keys, @carol.test?', mentions: ['did:plc:carol'] })
    await aliceChat.edit(sent, 'Keys, @bob.test?', { mentions })
    await shows(bob, 1, [sent])
    await aliceChat.edit(sent, 'Keys, anybody?', { mentions: [] })
    await shows(bob, 1)
    await bobChat.markRead()
    await aliceChat.edit(sent, 'Keys, anybody? @bob.test', { mentions })
    await shows(bob, 0, [sent])
    await bobChat.markRead()
    await aliceChat.edit(sent, 'Keys, @bob.test!')
    await until(bob, 'change', () => bobChat.info.lastMessage?.text === 'Keys, @bob.test!')
    assert.deepEqual([bobChat.info.unreadMentions, (await bobChat.entry(sent))?.mentions], [undefined, mentions])
  })

  await t.test('a new device agrees with the old one about imported messages', async () => {
    const code = newRecoveryCode()
    const archive = () => new Response(exportHistory(bob, code)).blob()
    const outdated = await archive()
    const one = await aliceChat.post('Unread')
    const named = await aliceChat.post({ text: 'For @bob.test', mentions })
    const regretted = await aliceChat.post('Regretted')
    await shows(bob, 3, [named])
    const laptop = await open(t, { did: bob.did, deviceId: 'new', readReceipts: true })
    const onLaptop = await reaches(laptop, id, 'active')
    await aliceChat.post('For both')
    await Promise.all([shows(bob, 4, [named]), shows(laptop, 1)])
    await importHistory(laptop, outdated, code)
    await onLaptop.entry(one) // It waits for the index.
    assert.equal(onLaptop.info.unread, 1)
    await importHistory(laptop, await archive(), code)
    await shows(laptop, 4, [named])
    await aliceChat.delete(regretted)
    await shows(laptop, 3, [named])
    await onLaptop.markRead(await seqOf(one))
    await Promise.all([bob, laptop].map(me => shows(me, 2, [named])))
    while (!(await aliceChat.entry(one))?.readBy.includes(bob.did)) await next(alice, 'timeline')
    await bobChat.markRead()
    await shows(laptop, 0)
  })
})
