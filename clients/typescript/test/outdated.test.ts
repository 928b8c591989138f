// tier: more
// What its author has replaced or deleted does not leave the outbox.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { newPoll, type Conversation } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { decodeContent } from '../src/content/mimi.js'
import { copyableStore, gapsOf, joined, methodOf, open, pair, texts, type Client } from './support/clients.js'
import { assertContent, entryWhere, photo } from './support/files.js'
import { Network } from './support/network.js'
import { club, has, openGuest } from './support/shares.js'
import { showsMessages } from './support/timeline.js'

const CODE = 'the key safe is 4711'
const OFFLINE = { fetch: () => Promise.reject(new TypeError('offline')) }

/** Waits until a change is in the outbox. */
const stored = (write: (options: { onStored: () => void }) => Promise<unknown>) =>
  new Promise<void>(onStored => void write({ onStored }).catch(() => undefined))

const edit = (chat: Conversation, id: string, text: string) => stored(options => chat.edit(id, text, options))

/** Queues a message, and returns the id that it has in the outbox. */
async function draft(chat: Conversation, message: Parameters<Conversation['post']>[0], id?: string): Promise<string> {
  await stored(options => chat.post(message, { ...options, id }))
  return (await has(chat, typeof message === 'string' ? message : (message.text ?? ''))).id
}

/** Opens the device without a network for `work`, and closes it. */
async function offline<T>(t: TestContext, client: Client, id: string, work: (chat: Conversation) => Promise<T>) {
  await client.close()
  const device = await open(t, { ...client.options, ...OFFLINE })
  const result = await work(device.conversation(id))
  await device.close()
  return result
}

const reopen = async (t: TestContext, { options }: Client, id: string) => (await open(t, options)).conversation(id)

for (const history of [true, false])
  test(`a message that is edited in the outbox is sent with its latest text, history ${String(history)}`, async t => {
    const [{ bob, aliceChat, id }, { guest, hasEverStored }] = await Promise.all([club(t, {}, history), openGuest(t)])
    const first = await offline(t, bob, id, async chat => {
      const hut = await draft(chat, `Meet at the hut, ${CODE}`, 'hut')
      chat.react(hut, '👍').catch(() => undefined)
      await draft(chat, { text: 'Bring tea', replyTo: hut })
      await edit(chat, hut, `Meet at the hut! ${CODE}`)
      await edit(chat, hut, 'Meet at the hut')
      await stored(options => chat.send(`raw ${CODE}`, options))
      await edit(chat, (await has(chat, `raw ${CODE}`)).id, 'raw')
      return hut
    })
    await aliceChat.add(guest.did)
    const chat = await joined(guest, id)
    const back = await reopen(t, bob, id)
    const hut = await back.post('repeated after a crash', { id: 'hut' })
    await has(aliceChat, 'Meet at the hut')
    await aliceChat.pin(hut)
    await back.post('back')
    for (const side of [chat, aliceChat, back]) {
      await showsMessages(side, 'Meet at the hut (edited) 👍1', 'Bring tea', 'raw (edited)', 'back')
      assert.deepEqual([(await has(side, 'Bring tea')).replyTo?.id, gapsOf(side)], [hut, []])
    }
    assert.equal((await back.entry(first))?.id, hut)
    assert.equal(hasEverStored(CODE), false)

    await back.delete(first)
    await entryWhere(chat, entry => entry.id === hut && entry.deleted)
  })

test('a queued edit or reaction is not sent once a later change in the outbox has replaced it', async t => {
  const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const [hut, regret] = [await bobChat.post('Meet'), await bobChat.post('regret')]
  await has(aliceChat, 'regret')
  await offline(t, bob, id, async chat => {
    for (const target of [hut, regret]) await edit(chat, target, CODE)
    void Promise.allSettled([chat.react(hut, CODE), chat.unreact(hut, CODE), chat.delete(regret)])
    await edit(chat, hut, 'Meet at the hut')
  })
  await aliceChat.add(guest.did)
  const chat = await joined(guest, id)
  await has(chat, 'regret')
  await (await reopen(t, bob, id)).post('back')
  for (const side of [chat, aliceChat]) await showsMessages(side, 'Meet at the hut (edited)', '(deleted)', 'back')
  assert.deepEqual([hasEverStored(CODE), gapsOf(aliceChat)], [false, []])
})

test('a queued edit is not sent once its author has deleted all own messages', async t => {
  const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const hut = await bobChat.post('Meet')
  await offline(t, bob, id, async chat => {
    await edit(chat, hut, CODE)
    chat.deleteMessagesOf(bob.did).catch(() => undefined)
    await draft(chat, 'sorry')
  })
  await aliceChat.add(guest.did)
  const chat = await joined(guest, id)
  await reopen(t, bob, id)
  await has(chat, 'sorry')
  assert.equal(hasEverStored(CODE), false)
})

test('a queued edit does not follow its conversation to a successor once a later one has replaced it', async t => {
  const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([club(t), openGuest(t)])
  const hut = await bobChat.post('Meet')
  await offline(t, bob, id, async chat => {
    for (const text of [CODE, 'Meet at the hut']) await edit(chat, hut, text)
  })
  const successor = await aliceChat.replace()
  await successor.add(guest.did)
  const chat = await joined(guest, successor.id)
  await open(t, bob.options)
  await has(successor, 'Meet at the hut')
  await successor.post('end')
  await has(chat, 'end')
  assert.equal(hasEverStored(CODE), false)
})

test('a message that is encrypted again for a new epoch has its latest text, its files and its mentions', async t => {
  const network = new Network()
  const [{ bob, aliceChat, bobChat, id }, { guest, hasEverStored }] = await Promise.all([
    club(t, { fetch: network.fetch }),
    openGuest(t),
  ])
  const picture = photo()
  network.refuses = method => method === 'sendMessage'
  const posted = aliceChat.post({ text: CODE, files: [picture], mentions: [bob.did] })
  await network.refused.promise
  const edited = aliceChat.edit((await has(aliceChat, CODE)).id, 'Meet at the hut', { mentions: [] })
  await has(aliceChat, 'Meet at the hut')
  await bobChat.add(guest.did)
  const chat = await joined(guest, id)
  network.mend()
  await edited
  await showsMessages(chat, 'Meet at the hut (edited)')
  const entry = await chat.entry(await posted)
  await assertContent(chat, entry?.files[0], picture)
  assert.deepEqual([entry?.mentions, hasEverStored(CODE)], [undefined, false])
})

test('a message that has arrived without a response keeps its id, and gets its edit', async t => {
  const arrived = new Deferred()
  const losing: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) !== 'sendMessage') return response
    arrived.resolve()
    return new Promise(() => undefined)
  }
  const { alice, aliceChat, bobChat, id } = await pair(t, { fetch: losing })
  const first = await draft(aliceChat, 'tpyo')
  await arrived.promise
  await offline(t, alice, id, chat => edit(chat, first, 'typo'))
  await bobChat.updateKeys()
  await (await open(t, { ...alice.options, fetch })).conversation(id).post('back')
  await showsMessages(bobChat, 'typo (edited)', 'back')
  assert.equal((await has(bobChat, 'typo')).id, first)
})

test('a refused message has its latest text when it is retried, although its edit was sent', async t => {
  const [reached, released] = [new Deferred(), new Deferred()]
  let isRefused = false
  const refusing: typeof fetch = async (url, init) => {
    if (methodOf(url) !== 'sendMessage' || isRefused) return fetch(url, init)
    isRefused = true
    reached.resolve()
    await released.promise
    return Response.json({ error: 'NotAuthorized' }, { status: 403 })
  }
  const [{ aliceChat, id }, { guest, hasEverStored }] = await Promise.all([club(t, { fetch: refusing }), openGuest(t)])
  const first = await draft(aliceChat, CODE)
  await reached.promise
  await new Promise<void>((resolve, reject) => {
    aliceChat.edit(first, 'Meet at the hut', { onStored: released.resolve }).then(resolve, reject)
  })
  await aliceChat.add(guest.did)
  const chat = await joined(guest, id)
  await aliceChat.retry(first)
  await has(chat, 'Meet at the hut')
  assert.equal(hasEverStored(CODE), false)
})

test('a copy of the store sends no second message, and the first id does not help to guess the text', async t => {
  const store = copyableStore()
  const { alice, bobChat, id } = await pair(t, { store })
  const salt = await offline(t, alice, id, async chat => {
    await edit(chat, await draft(chat, CODE), 'Meet at the hut')
    const record = Buffer.from([...store.values.values()].find(bytes => Buffer.from(bytes).includes(CODE)) ?? [])
    // Content starts with the heads of an array of seven, and of the 16 bytes of its salt.
    const start = record.indexOf(Uint8Array.of(0x87, 0x50)) + 2
    assert.ok(start >= 2)
    return record.subarray(start, start + 16)
  })
  const copy = store.copy()
  const original = await open(t, alice.options)
  await original.conversation(id).post('one')
  await original.close()
  await (await open(t, { ...alice.options, store: copy })).conversation(id).post('two')
  await showsMessages(bobChat, 'Meet at the hut (edited)', 'one', 'two')
  for await (const { data, text } of bobChat.messages()) {
    assert.ok(!salt.equals(decodeContent(data).salt))
    if (text === 'two') break
  }
})

test('a poll that is closed in the outbox keeps its votes, and one that is edited loses its text', async t => {
  const { alice, bobChat, id } = await pair(t)
  await offline(t, alice, id, async chat => {
    const days = newPoll({ question: 'Day?', options: ['Fri', 'Sat'] })
    const poll = await draft(chat, days)
    chat.vote(poll, 1).catch(() => undefined)
    await edit(chat, poll, `${days.text}\n\nClosed`)
    await edit(chat, await draft(chat, newPoll({ question: CODE, options: ['Fine', 'Change it'] })), 'Never mind')
  })
  await (await reopen(t, alice, id)).post('back')
  assert.ok(!(await texts(bobChat, 'back')).some(text => text.includes(CODE)))
  const { poll } = await entryWhere(bobChat, entry => entry.text.endsWith('Closed'))
  assert.deepEqual([poll?.options.map(({ voters }) => voters), poll?.closed?.late], [[[], [alice.did]], []])
})
