// tier: more
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { memoryStore, type Catbird, type Conversation, type NewMessageOptions, type Store } from '@catbird/client'
import { backUp } from './support/backups.js'
import { copyableStore, joined, methodOf, open, pair, reaches, texts, unreachable, until } from './support/clients.js'
import { Network } from './support/network.js'
import { isListing } from './support/updates.js'

const offline = () => Promise.reject(new TypeError('offline'))

/** Reads the stream of a client step by step. */
function read(t: TestContext, client: Catbird, options: NewMessageOptions = {}) {
  const stop = new AbortController()
  const timer = setTimeout(() => stop.abort(), 90_000)
  t.after(() => (clearTimeout(timer), stop.abort()))
  const stream = client.messages({ signal: stop.signal, ...options })
  const next = async () => (await stream.next()).value ?? assert.fail('the stream has ended')
  async function upTo(last: string) {
    const all = [(await next()).text]
    while (all.at(-1) !== last) all.push((await next()).text)
    return all
  }
  return { stream, next, upTo }
}

test('the stream has what others write and is still there, and only the message in hand comes again', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  const first = await bobChat.post('first')
  const deleted = await bobChat.post('deleted')
  await bobChat.post({ text: 'expired', expiresIn: 1 })
  await bobChat.edit(first, 'edited')
  await bobChat.react(first, '🧗')
  await aliceChat.post('own')
  await bobChat.send('plain')
  await texts(aliceChat, 'plain')
  await assert.rejects(async () => {
    for await (const { text } of alice.messages()) throw new Error(text)
  }, /edited/)

  const slow = read(t, alice)
  const message = await slow.next()
  assert.deepEqual([message.text, message.index, message.convoId, message.conversation], ['edited', 0, id, aliceChat])
  await assert.rejects(alice.messages().next(), { code: 'InvalidRequest' })
  await bobChat.delete(deleted)
  await bobChat.post('later')
  await bobChat.post('last')
  await until(alice, 'change', () => aliceChat.info.lastMessage?.text === 'last')
  const timeline = await aliceChat.timeline()
  while (timeline.entries.some(entry => entry.kind === 'message' && entry.text === 'expired'))
    await new Promise<void>(timeline.subscribe)
  assert.deepEqual(await slow.upTo('last'), ['plain', 'later', 'last'])
  await alice.close()
  assert.equal((await slow.stream.next()).done, true)

  await bobChat.react(first, '👍')
  const again = await open(t, alice.options)
  const stop = new AbortController()
  const all = read(t, again, { all: true, signal: stop.signal })
  assert.deepEqual(await all.upTo('👍'), ['last', '👍'])
  stop.abort()
  assert.equal((await all.stream.next()).done, true)
  await again.conversation(id).post('answer')
  const own = await read(t, again, { all: true }).next()
  assert.deepEqual(
    [own.text, (await again.conversation(id).messages({ from: own.index }).next()).value?.id],
    ['answer', own.id],
  )
  assert.deepEqual([again.errors, bob.errors], [[], []])
})

test('a bot that was down gets the corrected text of a message, unless it reads all edits', async t => {
  const { alice, bobChat } = await pair(t)
  const question = await bobChat.post('How much?')
  await read(t, alice).next()
  await alice.close()
  const custom = (value: number) => ({ type: 'org.example.amount', value })
  const id = await bobChat.post({ text: 'pay 100', custom: custom(100), mentions: [alice.did], replyTo: question })
  await bobChat.edit(id, 'pay 1')
  await bobChat.edit(id, 'pay 10', { custom: custom(10), mentions: [] })
  const again = await open(t, alice.options)
  const { stream, next } = read(t, again)
  await next()
  const { id: gotId, text, typed } = await next()
  assert.deepEqual(
    [gotId, text, typed],
    [id, 'pay 10', { kind: 'message', files: [], custom: custom(10), replyTo: question }],
  )
  await stream.return()
  assert.deepEqual(await read(t, again, { all: true }).upTo('pay 10'), ['pay 100', 'pay 1', 'pay 10'])
})

test('the stream starts at open(), reads only what is new, and leaves out imported history', async t => {
  const [inner, reads] = [memoryStore(), [] as string[]]
  const store: Store = {
    async open() {
      const opened = await inner.open()
      return { ...opened, get: key => (reads.push(key), opened.get(key)) }
    },
  }
  const { alice, aliceChat, bobChat, id } = await pair(t, { store })
  for (let i = 0; i < 12; i++) await bobChat.post(`old ${i}`)
  await texts(aliceChat, 'old 11')
  const restore = await backUp(alice)
  await alice.close()
  await bobChat.post('missed')
  const second = await open(t, alice.options)
  await until(second, 'change', () => second.conversation(id).info.lastMessage?.text === 'missed')
  assert.deepEqual(await read(t, second).upTo('missed'), ['missed'])
  await second.close()

  const third = await open(t, { ...alice.options, fetch: offline })
  reads.length = 0
  assert.deepEqual(await read(t, third).upTo('missed'), ['missed'])
  assert.deepEqual(
    reads.filter(key => /^message\/.*\/(\d|10|11)$/.test(key)),
    [],
  )

  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  const chat = await joined(phone, id)
  await restore(phone)
  await chat.post('here')
  await texts(bobChat, 'here')
  await bobChat.post('new')
  assert.deepEqual(await read(t, phone).upTo('new'), ['new'])
})

test('the stream follows invitations, held messages and successors, and forgets with its conversation', async t => {
  const store = copyableStore()
  const [bot, alice, bob] = await Promise.all([open(t, { store }), open(t), open(t)])
  const { next, upTo } = read(t, bot, { accept: async ({ info }) => info.name === 'wanted' })
  const unwanted = await alice.create({ name: 'unwanted', members: [bot.did] })
  await unwanted.post('unseen')
  const group = await alice.create({ name: 'wanted', members: [bot.did] })
  await group.post('hello')
  assert.deepEqual(await upTo('hello'), ['hello'])
  assert.equal((await reaches(bot, unwanted.id, 'active')).info.accepted, false)

  await bot.close()
  await group.add(bob.did)
  await (await joined(bob, group.id)).post('held')
  await texts(group, 'held')
  await group.post('overtakes')
  await assert.rejects(next(), /ended/)
  unreachable.add(bob.did)
  t.after(() => unreachable.delete(bob.did))
  const again = await open(t, bot.options)
  const resumed = read(t, again)
  assert.deepEqual(await resumed.upTo('overtakes'), ['hello', 'overtakes'])
  unreachable.delete(bob.did)
  assert.deepEqual(await resumed.upTo('held'), ['held'])

  await group.post('before')
  const successor = await group.replace()
  await successor.post('after')
  const current = await reaches(again, successor.id, 'active')
  await texts(current, 'after')
  const [before, after] = [await resumed.next(), await resumed.next()]
  assert.deepEqual([before.text, before.convoId, before.conversation], ['before', group.id, current])
  assert.deepEqual([after.text, after.convoId, after.index], ['after', successor.id, 0])

  await current.leave()
  await current.forget()
  const waiting = resumed.next()
  await again.conversation(unwanted.id).accept()
  assert.equal((await waiting).text, 'unseen')
  assert.deepEqual(
    [...store.values.keys()].filter(key => key.startsWith('cursor/')),
    [],
  )
})

test('the messages of an invitation come before those of its successors', async t => {
  const [bot, alice] = await Promise.all([open(t), open(t)])
  await bot.close()
  let chat = await alice.create({ members: [bot.did] })
  for (const text of ['first', 'second']) {
    await chat.post(text)
    chat = await chat.replace()
  }
  await chat.post('third')
  // The members change while the bot is fetching the predecessors. The posts give that event time to arrive.
  let writing: Promise<void> | undefined
  const write = async () => {
    await chat.add((await open(t)).did)
    for (let i = 0; i < 10; i++) await chat.post('more')
  }
  const slow: typeof fetch = async (url, init) => {
    if (methodOf(url) === 'getConvos' && String(url).includes('convoId=')) await (writing ??= write())
    return fetch(url, init)
  }
  const { upTo } = read(t, await open(t, { ...bot.options, fetch: slow }), { accept: () => true })
  assert.deepEqual(await upTo('third'), ['first', 'second', 'third'])
  assert.ok(writing)
})

/** Returns the texts that an account has written in a conversation and its predecessors, unsent ones too. */
async function writtenBy(did: string, chat: Conversation) {
  const timeline = await chat.timeline()
  timeline.close()
  return timeline.entries.flatMap(entry => (entry.kind === 'message' && entry.sender === did ? [entry.text] : []))
}

test('a reply is sent once, also if its conversation is replaced before or after it', async t => {
  const { bob: bot, aliceChat, bobChat } = await pair(t)
  for (const text of ['one', 'two']) await aliceChat.post(text)
  const answered = await read(t, bot).next()
  const ids = [await answered.reply('pong'), await answered.reply({ text: 'pong again' })]
  await texts(bobChat, 'two')
  await bot.close()
  const successor = await aliceChat.replace()

  // The bot learns of the replacement only when its reply is refused.
  const network = new Network()
  network.refuses = method => isListing(method) && !network.calls.includes('sendMessage')
  const again = await open(t, { ...bot.options, fetch: network.fetch })
  const { next } = read(t, again)
  const one = await next()
  assert.deepEqual([await one.reply('pong'), await one.reply('pong again')], ids)
  const late = await (await next()).reply('late')
  await again.close()

  const last = await open(t, bot.options)
  assert.equal(await (await read(t, last).next()).reply('late'), late)
  await texts(successor, 'late')
  for (const chat of [successor, last.conversation(successor.id)])
    assert.deepEqual(await writtenBy(bot.did, chat), ['pong', 'pong again', 'late'])
  assert.equal((await successor.entry(late))?.replyTo?.text, 'two')
})

test('a bot that stops waiting for a reply serves other conversations, and sends it once after a restart', async t => {
  let stuck = ''
  const failing: typeof fetch = async (url, init) =>
    methodOf(url) === 'sendMessage' && stuck && (await new Response(init?.body).text()).includes(stuck)
      ? Response.json({ error: 'Unavailable' }, { status: 503 })
      : fetch(url, init)
  const [bot, alice] = await Promise.all([open(t, { fetch: failing }), open(t)])
  const { next } = read(t, bot, { accept: () => true })
  const [slow, fast] = [await alice.create({ members: [bot.did] }), await alice.create({ members: [bot.did] })]
  stuck = slow.id
  const unsent: Promise<void>[] = []
  for (const text of ['one', 'two']) {
    await slow.post(text)
    unsent.push(assert.rejects((await next()).reply(`pong ${text}`), { code: 'Closed' }))
  }
  await fast.post('other')
  await (await next()).reply('pong other')
  await texts(fast, 'pong other')
  assert.deepEqual(await writtenBy(bot.did, slow), [])
  await Promise.all([bot.close(), ...unsent])

  stuck = ''
  const again = await open(t, bot.options)
  assert.equal((await read(t, again).next()).text, 'other')
  await texts(slow, 'pong two')
  assert.deepEqual(await writtenBy(bot.did, slow), ['pong one', 'pong two'])
})

test('an invitation is offered again after accept has thrown, and a wrong signal does not block the stream', async t => {
  const [bot, alice] = await Promise.all([open(t), open(t)])
  const signal = new AbortController() as unknown as AbortSignal
  await assert.rejects(bot.messages({ signal }).next(), { code: 'InvalidRequest' })
  const group = await alice.create({ members: [bot.did] })
  await group.post('hello')
  await reaches(bot, group.id, 'active')
  let calls = 0
  const accept = () => ++calls > 3 || assert.fail('the database is down')
  assert.equal((await read(t, bot, { accept }).next()).text, 'hello')
})

test('loadInbox() leaves out a conversation from which the account was removed while it was away', async t => {
  const { bob, aliceChat, bobChat } = await pair(t)
  await bobChat.post('hello')
  await bob.close()
  await aliceChat.remove(bob.did)
  assert.deepEqual(await (await open(t, bob.options)).loadInbox(), [])
})

test('loadInbox() waits for the conversations of a new device, and ends offline', async t => {
  const laptop = await open(t)
  assert.deepEqual(await laptop.loadInbox(), [])
  const chat = await laptop.create({ name: 'Climbing' })
  const phone = await open(t, { did: laptop.did, deviceId: 'phone' })
  assert.deepEqual(
    (await phone.loadInbox()).map(({ id }) => id),
    [chat.id],
  )
  await phone.close()

  const away = await open(t, { ...phone.options, fetch: offline })
  await assert.rejects(away.loadInbox(), { temporary: true })
  assert.equal(away.inbox().length, 1)
  const waits = [away.create({ name: 'Queued' }), away.loadInbox()].map(call => assert.rejects(call))
  await away.pushSubscribed()
  await Promise.all([away.close(), ...waits])
  assert.equal((await (await open(t, phone.options)).loadInbox()).length, 2)
})
