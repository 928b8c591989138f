// tier: more
// Messages that are not sent yet when the user deletes them, or signs out.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newPoll, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { copyableStore, gapsOf, joined, methodOf, open, pair, texts, until } from './support/clients.js'
import { Network } from './support/network.js'
import { messagesIn, recordsWith, showsMessages, when } from './support/timeline.js'

async function unsentId(chat: Conversation, text: string): Promise<string> {
  const timeline = await chat.timeline()
  const find = () => messagesIn(timeline).find(entry => entry.text === text)?.id ?? ''
  await when(timeline, find)
  const id = find()
  timeline.close()
  return id
}

test('a message that is deleted in the outbox is never sent, and neither is its edit', async t => {
  const [network, store] = [new Network(), copyableStore()]
  const { alice, bobChat, id } = await pair(t, { fetch: network.fetch, store })
  await alice.close()
  network.cut()
  const chat = (await open(t, alice.options)).conversation(id)
  const calls = [chat.post('regretted'), chat.send('regretted too'), chat.post('kept')]
  const first = await unsentId(chat, 'regretted')
  calls.push(chat.edit(first, 'regretted edit'), chat.react(first, '👍'))
  await chat.delete(first)
  await chat.delete(await unsentId(chat, 'regretted too'))
  await showsMessages(chat, 'kept (pending)')
  assert.deepEqual(recordsWith(store, 'regretted'), [])
  network.mend()
  await Promise.all(calls)
  assert.deepEqual(await texts(bobChat, 'kept'), ['kept'])
})

test('a message whose request has failed is not sent again after its deletion, also after a restart', async t => {
  const network = new Network()
  const { alice, aliceChat, bobChat, id } = await pair(t, { fetch: network.fetch })
  network.refuses = method => method === 'sendMessage'
  aliceChat.post('regretted').catch(() => undefined)
  await network.refused.promise
  aliceChat.delete(await unsentId(aliceChat, 'regretted')).catch(() => undefined)
  await showsMessages(aliceChat, '(deleted) (pending)')
  await alice.close()
  network.mend()
  const chat = (await open(t, alice.options)).conversation(id)
  await chat.post('last')
  for (const side of [chat, bobChat]) await showsMessages(side, 'last')
  assert.deepEqual([await texts(bobChat, 'last'), gapsOf(bobChat)], [['', 'last'], []])
})

test('a message that arrives although its request has failed is deleted', async t => {
  const late = new Deferred<() => Promise<Response>>()
  let state: 'up' | 'failing' | 'overtaken' = 'up'
  const { aliceChat, bobChat } = await pair(t, {
    async fetch(url, init) {
      if (state === 'failing' && methodOf(url) === 'sendMessage') {
        late.resolve(() => fetch(url, { ...init, signal: null }))
        throw new TypeError('offline')
      }
      if (state === 'failing' && methodOf(url) === 'commit') {
        state = 'overtaken'
        await (
          await late.promise
        )()
      }
      return fetch(url, init)
    },
  })
  state = 'failing'
  const posted = aliceChat.post('regretted')
  await late.promise
  await aliceChat.delete(await unsentId(aliceChat, 'regretted'))
  await posted
  for (const chat of [aliceChat, bobChat]) await showsMessages(chat, '(deleted)')
  assert.deepEqual([gapsOf(aliceChat), gapsOf(bobChat)], [[], []])
})

test('a sign-out sends the outbox, also before the client has connected', async t => {
  const network = new Network()
  const { alice, aliceChat, bobChat } = await pair(t, { fetch: network.fetch })
  await aliceChat.post('first')
  network.cut()
  await new Promise<void>(onStored => void aliceChat.post('last words', { onStored }).catch(() => undefined))
  await alice.close()
  network.mend()
  const again = await open(t, alice.options)
  await again.signOut()
  await showsMessages(bobChat, 'first', 'last words')
})

test('the client counts the messages, edits and reactions that a sign-out would erase', async t => {
  const network = new Network()
  const { alice, aliceChat } = await pair(t, { fetch: network.fetch })
  const first = await aliceChat.post('first')
  network.cut()
  const calls = [aliceChat.react(first, '👍'), aliceChat.post('second')]
  await new Promise<void>(onStored => calls.push(aliceChat.edit(first, 'edited', { onStored })))
  await unsentId(aliceChat, 'second')
  assert.equal(await alice.countUnsent(), 3)
  await until(alice, 'change', () => aliceChat.info.unsent === 3)
  network.mend()
  await Promise.all(calls)
  assert.equal(await alice.countUnsent(), 0)
  await until(alice, 'change', () => aliceChat.info.unsent === undefined)
})

test('an entry names its change until that is sent, and a changed vote counts once', async t => {
  const network = new Network()
  const { alice, aliceChat: chat } = await pair(t, { fetch: network.fetch })
  const [typo, regretted, liked] = [await chat.post('typo'), await chat.post('regretted'), await chat.post('liked')]
  const poll = await chat.post(newPoll({ question: 'When?', options: ['Today', 'Tomorrow'], single: true }))
  await chat.post('untouched')
  await chat.react(liked, '👍')
  await chat.vote(poll, 0)
  const timeline = await chat.timeline()
  const waitsFor = (changes: string) =>
    when(timeline, () => String(messagesIn(timeline).map(entry => entry.pendingChange ?? '-')) === changes)
  network.cut()
  const calls = [chat.edit(typo, 'right'), chat.react(typo, '👍'), chat.delete(regretted)]
  calls.push(chat.unreact(liked, '👍'), chat.vote(poll, 1))
  await waitsFor('edit,deletion,reaction,reaction,-')
  assert.ok(messagesIn(timeline).every(({ status }) => status === 'sent'))
  await until(alice, 'change', () => chat.info.unsent === 5)
  assert.equal(await alice.countUnsent(), 5)
  network.mend()
  await Promise.all(calls)
  await waitsFor('-,-,-,-,-')
})

for (const state of ['sent', 'unsent']) {
  test(`a refused edit of a message that is ${state} keeps its text after a restart`, async t => {
    const network = new Network()
    const [alice, bob] = await Promise.all([open(t), open(t, { fetch: network.fetch })])
    const hers = await alice.create({ members: [bob.did] })
    const his = await joined(bob, hers.id)
    let target = await his.post('first')
    network.cut()
    const edit = (text: string) =>
      new Promise<void>(onStored => void his.edit(target, text, { onStored }).catch(() => undefined))
    if (state === 'unsent') {
      his.post('typo').catch(() => undefined)
      target = await unsentId(his, 'typo')
      await edit('another typo')
    }
    await edit('corrected')
    await bob.close()
    await hers.remove(bob.did)
    network.mend()
    const back = await open(t, bob.options)
    const [, failed] = messagesIn(await showsMessages(back.conversation(hers.id), 'first', 'corrected (failed)'))
    await until(back, 'change', () => back.conversation(hers.id).info.unsent === undefined)
    assert.equal(await back.countUnsent(), 1)
    await hers.add(bob.did)
    await (await joined(back, hers.id)).retry(failed!.id)
    await showsMessages(hers, 'first', 'corrected')
  })
}

test('the text of a refused edit goes when its message is deleted', async t => {
  const [network, store] = [new Network(), copyableStore()]
  const [alice, bob] = await Promise.all([open(t), open(t, { fetch: network.fetch, store })])
  const hers = await alice.create({ members: [bob.did] })
  const his = await joined(bob, hers.id)
  const target = await his.post('door code')
  network.cut()
  await new Promise<void>(onStored => void his.edit(target, 'door code!', { onStored }).catch(() => undefined))
  await bob.close()
  await hers.remove(bob.did)
  network.mend()
  const chat = (await open(t, bob.options)).conversation(hers.id)
  await showsMessages(chat, 'door code', 'door code! (failed)')
  await chat.delete(target)
  await showsMessages(chat, '(deleted)')
  assert.deepEqual(recordsWith(store, 'door code'), [])
})
