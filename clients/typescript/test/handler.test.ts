// tier: long, slow
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  Catbird,
  sqliteStore,
  type CatbirdError,
  type Conversation,
  type HandlerOptions,
  type MessageHandler,
} from '@catbird/client'
import { nodeSqlite } from '@catbird/client/node'
import { storedDeviceId } from '../src/atproto/deviceid.js'
import { Deferred } from '../src/base/async.js'
import { Random } from './simulation/random.js'
import {
  cluster,
  joined,
  methodOf,
  newDid,
  newDirectory,
  open,
  pair,
  reaches,
  texts,
  until,
} from './support/clients.js'
import { KINDS, storeWith } from './support/crashes.js'
import { photo } from './support/files.js'
import { Log, shortenPauses } from './support/handlers.js'
import { replayScene } from './support/scenes.js'
import { LONG } from './support/tier.js'
import { withoutLogs } from './support/updates.js'

/** Starts a handler, and records the texts that it gets and its failures. */
function handle(bot: Catbird, handler: MessageHandler, options: HandlerOptions = {}) {
  const [calls, failures] = [new Log<string>(), new Log<CatbirdError>()]
  bot.on('error', error => {
    if (error.code === 'HandlerFailed') failures.add(error)
  })
  const logged: MessageHandler = (message, signal) => {
    calls.add(message.text)
    return handler(message, signal)
  }
  return { calls, failures, done: bot.handleMessages(logged, options) }
}

async function groups(t: TestContext, count: number, options: Parameters<typeof open>[1] = {}) {
  const [bot, user] = await Promise.all([open(t, options), open(t, { protection: options.protection })])
  const chats: Conversation[] = []
  while (chats.length < count) chats.push(await user.create({ members: [bot.did] }))
  for (const { id } of chats) await joined(bot, id)
  const post = async (index: number, text: string) => {
    const chat = chats[index] ?? assert.fail()
    await chat.post(text)
    await texts(bot.conversation(chat.id), text)
  }
  return { bot, user, chats, post }
}

/** Returns the texts of the other account. */
async function answersIn(chat: Conversation | undefined): Promise<string[]> {
  const timeline = await (chat ?? assert.fail()).timeline()
  timeline.close()
  return timeline.entries.flatMap(entry => (entry.kind === 'message' && !entry.own ? [entry.text] : []))
}

const offline = () => Promise.reject(new TypeError('offline'))
const never = () => new Deferred().promise

test('a bot does not write in a group for announcements, and does not repeat a refused reply', async t => {
  const { bot, user, chats, post } = await groups(t, 1)
  const chat = chats[0] ?? assert.fail()
  const own = bot.conversation(chat.id)
  const earlier = await own.post('hello', { id: 'greeting' })
  await chat.setProfile({ announce: true })
  await until(bot, 'change', () => own.info.announce)
  for (const write of [() => own.post('no'), () => own.send('no'), () => own.forward(earlier, own)])
    await assert.rejects(write, { code: 'NotAuthorized' })
  assert.equal(await own.post('hello', { id: 'greeting' }), earlier)
  await own.react(earlier, '👍')

  const { calls, failures } = handle(bot, ({ text, reply }) => reply(`re: ${text}`))
  await post(0, 'news')
  assert.equal((await failures.reaches(1))[0]?.temporary, false)
  await chat.setProfile({ announce: false })
  await post(0, 'question')
  await until(user, 'change', () => chat.info.lastMessage?.text === 're: question')
  assert.deepEqual(await answersIn(chat), ['hello', 're: question'])
  assert.deepEqual(calls.items, ['news', 'question'])
})

test('a handler serves eight conversations at once, each in order, and finishes its calls when it is stopped', async t => {
  const { bot, chats, post } = await groups(t, 9)
  const questions = chats.map((_, i) => `question ${String(i)}`)
  const [thought, stop] = [new Deferred(), new AbortController()]
  const answer: MessageHandler = async ({ text, reply }) => {
    await thought.promise
    void reply(`re: ${text}`)
  }
  const first = handle(bot, answer, { signal: stop.signal })
  await post(0, 'question 0')
  await post(0, 'follow-up')
  for (const [i, text] of questions.entries()) if (i > 0) await post(i, text)
  assert.deepEqual(await first.calls.reaches(8), questions.slice(0, 8))

  stop.abort()
  await assert.rejects(bot.handleMessages(answer), { code: 'InvalidRequest' })
  await assert.rejects(bot.messages().next(), { code: 'InvalidRequest' })
  thought.resolve()
  await first.done
  assert.deepEqual([first.calls.items.length, await bot.countUnsent()], [8, 0])

  const second = handle(bot, answer)
  await texts(chats[0] ?? assert.fail(), 're: follow-up')
  assert.deepEqual((await second.calls.reaches(2)).sort(), ['follow-up', 'question 8'])
  assert.deepEqual(await answersIn(chats[0]), ['re: question 0', 're: follow-up'])
  await texts(bot.conversation(chats[8]?.id ?? ''), 're: question 8')
  await texts(bot.conversation(chats[0]?.id ?? ''), 're: follow-up')
  await bot.close()
  await second.done
})

test('a handler that throws holds up only its conversation, and the message is tried again and then skipped', async t => {
  const { bot, chats, post } = await groups(t, 2)
  await post(0, 'poison')
  await post(0, 'next')
  await post(1, 'other')
  const bug = new Error('a bug')
  const times: number[] = []
  const answer: MessageHandler = async ({ text, reply }) => {
    if (text === 'poison') times.push(performance.now())
    if (text !== 'other') await reply(`re: ${text}`)
    if (text === 'poison') throw bug
  }
  const { calls, failures } = handle(bot, answer, { concurrency: 1, attempts: 2 })
  await texts(chats[0] ?? assert.fail(), 're: next')
  assert.deepEqual(calls.items, ['poison', 'other', 'poison', 'next'])
  assert.ok((times[1] ?? 0) - (times[0] ?? 0) > 390)
  assert.deepEqual(await answersIn(chats[0]), ['re: poison', 're: next'])
  assert.deepEqual(
    failures.items.map(({ cause, temporary }) => [cause, temporary]),
    [
      [bug, true],
      [bug, false],
    ],
  )
})

test('a handler knows its last attempt, and can apologize then', async t => {
  const { bot, chats, post } = await groups(t, 1)
  await post(0, 'question')
  const answer: MessageHandler = ({ isLastAttempt, reply }) =>
    isLastAttempt ? reply('re: sorry') : assert.fail('down')
  const { calls } = handle(bot, answer, { attempts: 2 })
  await texts(chats[0] ?? assert.fail(), 're: sorry')
  assert.deepEqual(calls.items, ['question', 'question'])
})

test('by default, an outage of any length skips no message', async t => {
  const { bot, post } = await groups(t, 2)
  const orders = ['a1', 'a2', 'a3', 'b1']
  for (const order of orders) await post(order === 'b1' ? 1 : 0, order)
  shortenPauses(t)
  const served = new Log<string>()
  let down = 40
  const { calls, failures } = handle(bot, ({ text }) => {
    if (text === 'a1') down--
    if (down > 0) throw new Error('the backend is down')
    served.add(text)
  })
  await served.reaches(4)
  await post(0, 'a4')
  assert.deepEqual(
    (await served.reaches(5)).filter(text => text !== 'b1'),
    ['a1', 'a2', 'a3', 'a4'],
  )
  assert.deepEqual([new Set(calls.items).size, failures.items.filter(({ temporary }) => !temporary)], [5, []])
})

test('by default, neither calls that ignore their message nor a slow recovery make it skip one', async t => {
  const { bot, chats, post } = await groups(t, 3)
  for (const index of [0, 1, 2]) await post(index, `order ${String(index)}`)
  await post(0, 'chatter')
  const chat = chats[1] ?? assert.fail()
  await chat.post({ files: [await chat.upload(new Uint8Array(9))] })
  shortenPauses(t)
  const served = new Log<string>()
  const attempts = new Map<string, number>()
  let isDown = true
  const { failures } = handle(bot, async ({ text }) => {
    if (text === 'chatter') return
    await sleep(5)
    if (text === '') return
    // The backend returns for one order, and refuses the others three more times.
    if (!isDown) attempts.set(text, (attempts.get(text) ?? 0) + 1)
    if (isDown || (text !== 'order 2' && (attempts.get(text) ?? 0) <= 3)) throw new Error('the backend is busy')
    served.add(text)
  })
  await failures.reaches(75)
  isDown = false
  assert.deepEqual(
    failures.items.filter(({ temporary }) => !temporary),
    [],
  )
  assert.deepEqual((await served.reaches(3)).sort(), ['order 0', 'order 1', 'order 2'])
})

test('by default, a bad message is skipped once a later one of its conversation or a successor has succeeded', async t => {
  const { bot, chats, post } = await groups(t, 1)
  for (const text of ['bad 1', 'bad 2', 'good 1']) await post(0, text)
  shortenPauses(t)
  const outcomes = new Log<string>()
  const { calls, failures } = handle(bot, ({ text, isLastAttempt }) => {
    if (isLastAttempt || text.startsWith('good')) outcomes.add(text)
    if (text.startsWith('bad')) throw new Error('a bug')
  })
  assert.deepEqual(await outcomes.reaches(2), ['good 1', 'bad 1'])
  assert.deepEqual(calls.items.slice(0, 13), [...Array<string>(9).fill('bad 1'), 'bad 2', 'bad 1', 'good 1', 'bad 1'])
  await calls.reaches(30)
  assert.equal(outcomes.items.length, 2, 'a success from before its failures skips no message')

  const successor = await (chats[0] ?? assert.fail()).replace()
  await successor.post('good 2')
  await outcomes.reaches(4)
  await successor.post('good 3')
  assert.deepEqual(await outcomes.reaches(5), ['good 1', 'bad 1', 'good 2', 'bad 2', 'good 3'])
  assert.equal(failures.items.filter(({ temporary }) => !temporary).length, 2)
})

test('by default, a success in another conversation also brings the last attempt', async t => {
  const { bot, chats, post } = await groups(t, 2)
  await post(0, 'bad')
  shortenPauses(t)
  const { calls, failures } = handle(bot, ({ text, isLastAttempt, reply }) =>
    isLastAttempt ? reply('sorry') : text === 'good' || assert.fail('a bug'),
  )
  await failures.reaches(12)
  await post(1, 'good')
  await texts(chats[0] ?? assert.fail(), 'sorry')
  assert.equal(calls.items.filter(text => text === 'good').length, 1)
})

test('a handler that never returns loses its place, and cannot answer late', async t => {
  const { bot, post } = await groups(t, 2)
  await post(0, 'hangs')
  await post(1, 'other')
  const late = new Deferred<unknown>()
  const answer: MessageHandler = ({ text, reply }, signal) => {
    signal.addEventListener('abort', () => void reply('late').then(late.resolve, late.resolve))
    return text === 'hangs' && never()
  }
  const { calls, failures } = handle(bot, answer, { concurrency: 1, attempts: 1, timeoutMs: 50 })
  assert.deepEqual(await calls.reaches(2), ['hangs', 'other'])
  const [failure] = await failures.reaches(1)
  assert.equal(failure?.temporary, false)
  assert.equal(await late.promise, failure.cause)
  assert.equal((failure.cause as CatbirdError).code, 'TimedOut')
})

for (const kind of KINDS)
  test(`a handler continues the stream, and skips nothing when it is closed or offline, with ${kind}`, async t => {
    const { bot, post } = await groups(t, 1, { store: storeWith(kind, new Map()) })
    for (const text of ['one', 'two', 'three']) await post(0, text)
    for await (const { text } of bot.messages()) if (text === 'two') break
    const signals = new Log<AbortSignal>()
    const hanging = handle(bot, (_, signal) => (signals.add(signal), never()), { attempts: 1 })
    const [signal] = await signals.reaches(1)
    await Promise.all([bot.close(), hanging.done])
    assert.deepEqual([hanging.calls.items, hanging.failures.items, signal?.aborted], [['two'], [], true])

    const away = await open(t, { ...bot.options, fetch: offline })
    const failing = handle(away, () => assert.fail('no network'), { attempts: 1 })
    assert.equal((await failing.failures.reaches(1))[0]?.temporary, true)
    await Promise.all([away.close(), failing.done])

    const { calls } = handle(await open(t, bot.options), () => undefined)
    assert.deepEqual(await calls.reaches(2), ['two', 'three'])
  })

test('a handler continues where the stream of release 0.4 has stopped', async t => {
  const { id, device } = await replayScene(t, '0.4-stream')
  const chat = (await open(t, device('user'))).conversation(id)
  const { calls } = handle(await open(t, device('bot')), ({ text, reply }) => reply(`new: ${text}`))
  await texts(chat, 'new: three')
  assert.deepEqual(calls.items, ['two', 'three'])
  assert.deepEqual(await answersIn(chat), ['old: one', 'old: two', 'new: three'])
})

test('a successor waits for the call in its predecessor', async t => {
  const { bot, chats, post } = await groups(t, 2)
  const thought = new Deferred()
  const { calls } = handle(bot, ({ text, reply }) => text === 'before' && thought.promise.then(() => reply('answer')))
  await post(0, 'before')
  const successor = await (chats[0] ?? assert.fail()).replace()
  await successor.post('after')
  await texts(await reaches(bot, successor.id, 'active'), 'after')
  await post(1, 'other')
  assert.deepEqual(await calls.reaches(2), ['before', 'other'])
  thought.resolve()
  assert.deepEqual(await calls.reaches(3), ['before', 'other', 'after'])
  await texts(successor, 'answer')
})

test('a successor stops waiting for a predecessor whose log cannot be read, and others do not wait', async t => {
  const { bot, chats } = await groups(t, 2, { protection: 'off' })
  const [stuck = assert.fail(), other = assert.fail()] = chats
  await bot.close()
  await stuck.post('unreadable')
  const successor = await stuck.replace()
  await successor.post('after')
  const failing: typeof fetch = (url, init) =>
    methodOf(url) === 'getMessages' && new Request(url).url.includes(stuck.id)
      ? Promise.resolve(Response.json({ error: 'Unavailable' }, { status: 503 }))
      : withoutLogs(url, init)
  const again = await open(t, { ...bot.options, fetch: failing })
  await texts(await reaches(again, successor.id, 'active'), 'after')
  const { calls } = handle(again, () => undefined, { accept: () => true })
  await other.post('other')
  assert.deepEqual(await calls.reaches(2), ['other', 'after'])
})

test('handleMessages() refuses wrong arguments, and logs a failure that nobody listens for', async t => {
  const { bob, aliceChat } = await pair(t)
  const wrong = [
    { concurrency: 0 },
    { attempts: 1.5 },
    { timeoutMs: NaN },
    { concurrency: '8' },
    { accept: true },
    { onMember: true },
  ]
  for (const options of wrong)
    await assert.rejects(bob.handleMessages(never, options as HandlerOptions), { code: 'InvalidRequest' })
  await assert.rejects(bob.handleMessages({} as MessageHandler), { code: 'InvalidRequest' })
  await bob.close()

  const warned = new Log<unknown>()
  t.mock.method(console, 'warn', warned.add)
  const bot = await Catbird.open(bob.options)
  t.after(() => bot.close())
  void bot.handleMessages(() => assert.fail('a typo'), { timeoutMs: Infinity })
  await aliceChat.post('hello')
  assert.match(String(await warned.reaches(1)), /comes again.*a typo/)
})

test('a bot opens a group for each ticket, as long as its colleague accepts', async t => {
  const [bot, colleague] = await Promise.all([open(t), open(t)])
  for (let ticket = 1; ticket <= 12; ticket++) {
    const chat = await bot.create({ name: `Ticket ${String(ticket)}`, members: [colleague.did] })
    await joined(colleague, chat.id)
  }
  await colleague.close()
  for (let unanswered = 0; unanswered < 10; unanswered++) await bot.create({ members: [colleague.did] })
  await assert.rejects(bot.create({ members: [colleague.did] }), { code: 'KeyPackageLimit' })
})

const SEED = process.env.SEED ?? '1'

test(`the bot of the quickstart answers each message once and in order, wherever it is killed (SEED=${SEED})`, async t => {
  const [did, cwd, random] = [newDid(), newDirectory(), new Random(SEED)]
  mkdirSync(cwd)
  async function start() {
    const child = fork(resolve('build/test/bot-child.js'), [resolve('../../docs/quickstart.md'), cluster.url, did], {
      cwd,
    })
    t.after(() => child.kill())
    const [exit, events] = [once(child, 'exit'), new Log<unknown>()]
    child.on('message', events.add)
    await events.reaches(1)
    return { thinks: (count: number) => events.reaches(1 + count), kill: () => (child.kill('SIGKILL'), exit) }
  }
  let bot = await start()
  const user = await open(t, { identity: { verify: () => Promise.resolve(true) } })
  const chats = [await user.direct(did), await user.create({ members: [did] }), await user.create({ members: [did] })]
  const asked = chats.map(() => [] as string[])
  const ask = (files: File[] = []) =>
    Promise.all(
      chats.map((chat, i) => {
        const text = `question ${String(i)}.${String(asked[i]?.length)}`
        asked[i]?.push(text)
        return chat.post({ text, files })
      }),
    )
  const answered = () =>
    until(user, 'change', () => chats.every((chat, i) => chat.info.messageCount >= 2 * (asked[i]?.length ?? 0)))
  await ask([photo()])
  await answered()
  await bot.kill()
  const kills = LONG ? 20 : 5
  for (let round = 0; round < kills; round++) {
    await ask()
    await ask()
    bot = await start()
    await bot.thinks(random.between(1, 6))
    await sleep(random.between(0, 300))
    await bot.kill()
  }
  bot = await start()
  await ask()
  await until(user, 'change', () =>
    chats.every((chat, i) => chat.info.lastMessage?.text.startsWith(`You said: ${String(asked[i]?.at(-1))} by`)),
  )
  await bot.kill()

  for (const [i, chat] of chats.entries()) {
    const timeline = await chat.timeline({ limit: 200 })
    const answers = timeline.entries.flatMap(entry => (entry.kind === 'message' && !entry.own ? [entry] : []))
    assert.deepEqual(
      answers.map(({ text, replyTo }) => [text.split(' by')[0], replyTo?.text]),
      asked[i]?.map(text => [`You said: ${text}`, text]),
    )
  }
  const repeated = readFileSync(join(cwd, 'log'), 'utf8').trim().split('\n').length - asked.flat().length
  assert.ok(repeated > 0 && repeated <= (kills + 1) * chats.length, `${String(repeated)} messages came again`)
  const store = sqliteStore(join(cwd, 'bot.db'), nodeSqlite())
  const deviceId = await storedDeviceId({ store })
  assert.deepEqual(await (await open(t, { did, deviceId, store, fetch: offline })).fileUsage(), { files: 0, bytes: 0 })
})
