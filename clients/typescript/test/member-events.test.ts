// tier: more
// What `onMember` delivers. A later event or message shows that nothing else has come before it.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import type { Catbird, Conversation, HandlerOptions, MemberHandler, Options } from '@catbird/client'
import { Deferred, within } from '../src/base/async.js'
import { emptySnapshot } from '../src/state/snapshot.js'
import { begin, compare, inherit } from '../src/timeline/attendance.js'
import { copyableStore, joined, open, reaches, texts, until, type Client } from './support/clients.js'
import { Log, shortenPauses } from './support/handlers.js'
import { replayScene } from './support/scenes.js'
import { long } from './support/tier.js'

const nameIn = (did: string) => did.replace(/^did:plc:|-.*/g, '')
let accounts = 0

/** Opens an account whose DID shows its name. */
const person = (t: TestContext, name: string, options: Partial<Options> = {}) =>
  open(t, { ...options, did: `did:plc:${name}-${String(process.pid)}-${String(accounts++)}` })

/** Starts a bot, which logs its events and messages. next() asserts what it has logged since the last call. */
function listen(bot: Catbird, onMember: MemberHandler = () => undefined, options: HandlerOptions = {}) {
  const log = new Log<string>()
  const done = bot.handleMessages(
    ({ text }) => {
      log.add(text)
    },
    {
      ...options,
      onMember(event, signal) {
        log.add(`${nameIn(event.did)} ${event.kind}`)
        return onMember(event, signal)
      },
    },
  )
  let seen = 0
  const take = async (count: number) => (await log.reaches((seen += count))).slice(seen - count, seen)
  const next = async (...expected: string[]) => {
    assert.deepEqual(await take(expected.length), expected)
  }
  return { take, next, done }
}

/** Waits until the bot has noted who is in the conversation. */
async function noted({ values }: ReturnType<typeof copyableStore>, bot: Catbird, id: string): Promise<void> {
  const isNoted = () => values.has(`attendance/${id}`)
  const found = new Deferred()
  const timer = setInterval(() => {
    if (isNoted()) found.resolve()
  }, 10)
  await within(60_000, found.promise).finally(() => {
    clearInterval(timer)
  })
  assert.ok(bot.conversation(id).info.accepted)
}

async function add(chat: Conversation, member: Client): Promise<Conversation> {
  await chat.add(member.did)
  return joined(member, chat.id)
}

/** Alice has a group with Bob and the bot, which listens until stop(). */
async function club(t: TestContext, options: Partial<Options> = {}, onMember?: MemberHandler) {
  const store = copyableStore()
  const [alice, bob, carol, dave, bot] = await Promise.all([
    person(t, 'alice', options),
    person(t, 'bob', options),
    person(t, 'carol', options),
    person(t, 'dave', options),
    person(t, 'bot', { ...options, store }),
  ])
  const chat = await alice.create({ members: [bob.did, bot.did] })
  const bobChat = await joined(bob, chat.id)
  const signal = new AbortController()
  const events = listen(bot, onMember, { accept: () => true, signal: signal.signal })
  await noted(store, bot, chat.id)
  const stop = async () => {
    signal.abort()
    await events.done
    await bot.close()
  }
  return { alice, bob, carol, dave, bot, store, chat, bobChat, events, stop }
}

describe('onMember', { concurrency: 3 }, () => {
  for (const protection of ['required', 'off'] as const) {
    test(`counts acceptances, departures and returns once each, with protection ${protection}`, async t => {
      const { bob, carol, dave, bot, chat, bobChat, events } = await club(t, { protection })
      await chat.add(carol.did, dave.did)
      await (await reaches(dave, chat.id, 'active')).decline()
      const phone = await open(t, { did: bob.did, deviceId: 'phone', protection })
      await (await joined(phone, chat.id)).post('from a new device')
      await events.next('from a new device')

      await joined(carol, chat.id)
      await events.next('carol joined')
      await bobChat.post('bye')
      await bobChat.leave()
      await events.next('bye', 'bob left')
      await chat.remove(carol.did)
      await events.next('carol left')
      await reaches(carol, chat.id, 'removed')
      await (await add(chat, carol)).post('back')
      await events.next('carol joined', 'back')
      await chat.post('end')
      await events.next('end')
      assert.deepEqual(bot.errors, [])
    })

    test(`a successor brings only real changes, with protection ${protection}`, async t => {
      const { bob, carol, dave, bot, chat, events } = await club(t, { protection })
      await add(chat, carol)
      await events.next('carol joined')
      await chat.add(dave.did)
      const successor = await chat.replace({ without: [carol.did] })
      await events.next('carol left')
      await (await joined(bob, successor.id)).post('moved')
      await events.next('moved')
      await joined(dave, successor.id)
      await events.next('dave joined')
      await successor.post('end')
      await events.next('end')
      assert.deepEqual(bot.errors, [])
    })
  }

  test('counts who comes by a link', async t => {
    const { carol, chat, events } = await club(t)
    await carol.askToJoin((await chat.link('https://chat.example.org/')).url)
    await chat.letIn(carol.did)
    await events.next('carol joined')
  })

  test('delivers after a start what has happened meanwhile, and nothing twice', async t => {
    const { bob, carol, dave, bot, chat, bobChat, stop } = await club(t)
    await stop()
    await add(chat, carol)
    const daveChat = await add(chat, dave)
    await daveChat.post('just looking')
    await daveChat.leave()
    await bobChat.leave()
    await until(bob, 'change', () => bobChat.info.status === 'removed')
    await chat.updateKeys()
    await add(chat, bob)

    const [again, signal] = [await open(t, bot.options), new AbortController()]
    const events = listen(again, undefined, { signal: signal.signal })
    const all = await events.take(6)
    const about = (...words: string[]) => all.filter(line => words.some(word => line.startsWith(word)))
    assert.deepEqual(about('carol'), ['carol joined'])
    assert.deepEqual(about('dave', 'just'), ['dave joined', 'just looking', 'dave left'])
    assert.deepEqual(about('bob'), ['bob left', 'bob joined'])
    signal.abort()
    await events.done
    await again.close()

    await chat.remove(carol.did)
    await listen(await open(t, bot.options)).next('carol left')
  })

  test('follows two replacements that a stopped bot has missed', long, async t => {
    const { bob, carol, bot, chat, stop } = await club(t)
    await stop()
    await add(chat, carol)
    const last = await (await chat.replace()).replace()
    await Promise.all([joined(bob, last.id), joined(carol, last.id)])
    const events = listen(await open(t, bot.options))
    await events.next('carol joined')
    await last.remove(bob.did)
    await events.next('bob left')
  })

  test('counts the members of a group that the bot creates, also when it replaces that', long, async t => {
    const { bob, carol, bot, events } = await club(t)
    const own = await bot.create({ members: [bob.did, carol.did] })
    await joined(bob, own.id)
    await events.next('bob joined')
    await joined(carol, own.id)
    await events.next('carol joined')
    const successor = await own.replace({ without: [carol.did] })
    await events.next('carol left')
    await (await joined(bob, successor.id)).post('end')
    await events.next('end')
  })

  test('in a group that is new to the handler, counts only those who came after the bot', async t => {
    const { alice, bob, carol, dave, bot, store, stop } = await club(t)
    await stop()
    const invitation = await alice.create({ members: [bot.did] })
    await add(invitation, bob)
    const again = await open(t, bot.options)
    await joined(carol, (await again.create({ members: [carol.did] })).id)
    await reaches(again, invitation.id, 'active')
    const events = listen(again, undefined, { accept: () => true })
    await events.next('carol joined')
    await noted(store, again, invitation.id)
    await add(invitation, dave)
    await events.next('dave joined')
  })

  test('starts afresh when the bot is added again, and leaves no record of a forgotten group', long, async t => {
    const { carol, dave, bot, store, chat, events } = await club(t)
    await chat.remove(bot.did)
    await reaches(bot, chat.id, 'removed')
    const carolChat = await add(chat, carol)
    await chat.add(bot.did)
    await until(bot, 'change', () => bot.conversation(chat.id).info.accepted)
    await carolChat.post('hello')
    await events.next('hello')
    await add(chat, dave)
    await events.next('dave joined')
    await bot.conversation(chat.id).leave()
    await bot.conversation(chat.id).forget()
    assert.equal(store.values.has(`attendance/${chat.id}`), false)
  })

  test('repeats an event after a failure and a restart, and replies once', async t => {
    const ids = new Set<string>()
    const greet: MemberHandler = async ({ id, reply }) => {
      ids.add(id)
      await reply('welcome')
    }
    const { carol, bot, chat, events, stop } = await club(t, {}, async (event, signal) => {
      await greet(event, signal)
      throw new Error('the backend is down')
    })
    await (await add(chat, carol)).post('hello')
    await events.next('carol joined', 'carol joined')
    await stop()
    await listen(await open(t, bot.options), greet).next('carol joined', 'hello')
    await chat.post('end')
    assert.deepEqual([(await texts(chat, 'end')).sort(), ids.size], [['end', 'hello', 'welcome'], 1])
  })

  test('stores nothing until its first use, and then counts only later changes', async t => {
    const store = copyableStore()
    const [alice, bob, carol, bot] = await Promise.all([
      person(t, 'alice'),
      person(t, 'bob'),
      person(t, 'carol'),
      person(t, 'bot', { store }),
    ])
    const chat = await alice.create({ members: [bot.did] })
    await joined(bot, chat.id)
    const messages = new Log<string>()
    const signal = new AbortController()
    const done = bot.handleMessages(
      ({ text }) => {
        messages.add(text)
      },
      { signal: signal.signal },
    )
    await chat.add(bob.did, carol.did)
    await chat.post('hello')
    assert.deepEqual(await messages.reaches(1), ['hello'])
    signal.abort()
    await done
    await bot.close()
    assert.deepEqual(
      [...store.values.keys()].filter(key => key.startsWith('attendance')),
      [],
    )

    await (await joined(bob, chat.id)).post('before')
    const again = await open(t, bot.options)
    const events = listen(again)
    await events.next('before')
    await noted(store, again, chat.id)
    await joined(carol, chat.id)
    await events.next('carol joined')
  })
})

test('onMember skips an event that keeps failing once a later one has succeeded', async t => {
  const outcomes = new Log<string>()
  const { carol, dave, chat } = await club(t, {}, ({ did, isLastAttempt }) => {
    if (isLastAttempt || nameIn(did) === 'dave') outcomes.add(nameIn(did))
    if (nameIn(did) === 'carol') throw new Error('a bug')
  })
  shortenPauses(t)
  await add(chat, carol)
  await add(chat, dave)
  assert.deepEqual(await outcomes.reaches(2), ['dave', 'carol'])
  await chat.remove(dave.did)
  assert.deepEqual(await outcomes.reaches(3), ['dave', 'carol', 'dave'])
})

test('onMember greets nobody in the store of release 0.4, and continues its stream', async t => {
  const { id, device } = await replayScene(t, '0.4-stream')
  const chat = (await open(t, device('user'))).conversation(id)
  const events = listen(await open(t, device('bot')))
  await events.next('two', 'three')
  await chat.post('four')
  await events.next('four')
})

test('the members whom replace() has yet to add to a large successor have not left', () => {
  const joinedAt = new Date().toISOString()
  const [bot, early, late] = ['bot', 'early', 'late'].map(did => ({ did, joinedAt, accepted: true, devices: [] }))
  assert.ok(bot && early && late)
  const snapshot = emptySnapshot('successor')
  const carried = inherit(begin([bot, early, late], snapshot, 0))
  const partial = compare(carried, [bot, early], snapshot, 'bot', false)
  assert.deepEqual(compare(partial, [bot, early, late], snapshot, 'bot', true).waiting, [])
  const [left] = compare(partial, [bot, early], snapshot, 'bot', true).waiting
  assert.deepEqual([left?.kind, left?.did], ['left', 'late'])
})
