// tier: long, slow
// Counts the requests of the app and its worker in the busiest hour of the daily user of docs/sizing.md, without the pauses.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { BrowserContext, Page } from 'playwright-core'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { list, turnOnNotifications } from './actions.js'
import { message, say, show } from './chat-support.js'
import { Demo, watchedContext } from './support.js'
import { becomes, usePushService, WITH_WORKER } from './worker-support.js'

const CONVERSATIONS = 10
const OPENINGS = 4
/** For each opening: three messages are missed in each of seven conversations, five arrive live, and the user sends three. */
const [UNREAD, MISSED, LIVE, SENT] = [7, 3, 5, 3]
const MAX_OMITTED_SHARE = 0.05
const MAX_REQUESTS = { opening: 6, news: 2 }
const QUIET_MS = 1500
const BOB = 'did:example:bob'

/** The methods that the benchmark calls. A test of its load checks the list. */
const benchmarked = readFileSync('../../internal/workload/testdata/everyday-requests.txt', 'utf8').split('\n')

/** Returns the growing list of the methods of a browser's requests, subscriptions and calls over them. */
function recordRequests(profile: BrowserContext): string[] {
  const methods: string[] = []
  const note = (url: string) => methods.push(...(/(?<=\/xrpc\/blue\.catbird\.mls\.)\w+/.exec(url) ?? []))
  profile.on('request', request => note(request.url()))
  profile.on('page', page =>
    page.on('websocket', socket => {
      note(socket.url())
      socket.on('framesent', ({ payload }) => methods.push((JSON.parse(String(payload)) as { method: string }).method))
    }),
  )
  return methods
}

test('an hour with the app takes few requests, and the benchmark has every kind that matters', async t => {
  const [demo, service] = await Promise.all([Demo.start({ HISTORY_QUOTA_BYTES: '100000000' }), startPushService()])
  t.after(service.close)
  t.after(() => demo.close())
  const { url } = demo.cluster
  const profile = await watchedContext(demo.browser, [url], demo.problems, false, WITH_WORKER)
  await usePushService(profile, service.subscribe().subscription)
  const openApp = async () => {
    const page = await profile.newPage()
    await page.goto(`${url}/?user=bob&plain`)
    await list(page).waitFor()
    return page
  }
  const [alice, first] = await Promise.all([demo.open('alice'), openApp()])
  const post = (id: string, text: string) =>
    alice.evaluate(
      async ({ id, text }) => (await me.conversation(id).entry(await me.conversation(id).post(text)))?.seq,
      { id, text },
    )
  const ids: string[] = []
  for (let i = 0; i < CONVERSATIONS; i++) {
    const options = { name: `Group ${String(i)}`, members: [BOB] }
    const id = await alice.evaluate(async options => (await me.create(options)).id, options)
    await first.waitForFunction(id => me.conversations().some(chat => chat.id === id), id)
    await first.evaluate(async id => {
      await me.conversation(id).accept()
      await me.conversation(id).updateKeys() // A new member does that once, a little later.
      await me.conversation(id).post('Hello')
    }, id)
    ids.push(id)
  }
  await turnOnNotifications(first)
  await becomes(() => first.evaluate(() => me.pushSubscribed()), true)
  await first.close()

  const methods = recordRequests(profile)
  async function atMost<T>(limit: number, work: () => Promise<T>): Promise<T> {
    const before = methods.length
    const result = await work()
    const made = methods.slice(before)
    assert(made.length > 0 && made.length <= limit, `expected 1 to ${String(limit)} requests: ${made.join()}`)
    return result
  }
  /** No event says that no further request follows. */
  async function untilQuiet(page: Page): Promise<void> {
    for (let seen = -1; seen < methods.length; await page.waitForTimeout(QUIET_MS)) seen = methods.length
  }
  const openUntilQuiet = async () => {
    const page = await openApp()
    await page.waitForFunction(() => me.online)
    await untilQuiet(page)
    return page
  }
  for (let opening = 0; opening < OPENINGS; opening++) {
    const unread = [...ids, ...ids].slice(opening * 2, opening * 2 + UNREAD)
    const text = (kind: string, n: number) => `${kind} ${String(opening)}.${String(n)}`
    // Their pushes need no request, as pushcount.test.ts shows.
    for (const convoId of unread) for (let n = 1; n <= MISSED; n++) await post(convoId, text('missed', n))
    const bob = await atMost(MAX_REQUESTS.opening + MAX_REQUESTS.news * UNREAD, openUntilQuiet)
    for (const [n, id] of unread.entries()) {
      const read = async (text: string) => {
        await message(bob, text).waitFor()
        await bob.keyboard.press('Shift') // The app marks messages only after recent input.
        await bob.waitForFunction(id => me.conversation(id).info.unread === 0, id)
      }
      await show(bob, id)
      await read(text('missed', MISSED))
      if (n < SENT) await say(bob, text('answer', n))
      if (n >= LIVE) continue
      await post(id, text('live', n))
      await read(text('live', n))
    }
    await untilQuiet(bob) // Otherwise the next opening sends the last read marks.
    await bob.close()
  }

  await atMost(MAX_REQUESTS.opening, openUntilQuiet)

  const counts = new Map<string, number>()
  for (const method of methods) counts.set(method, (counts.get(method) ?? 0) + 1)
  t.diagnostic(JSON.stringify(Object.fromEntries(counts)))
  for (const method of ['subscribeEvents', 'getUpdates', 'updateRead', 'sendEphemeral', 'sendMessage'])
    assert((counts.get(method) ?? 0) >= OPENINGS, `${method} was not counted`)
  const omitted = [...counts].filter(
    ([method, n]) => !benchmarked.includes(method) && n > MAX_OMITTED_SHARE * methods.length,
  )
  assert.deepEqual(omitted, [], 'add these to the everyday load in internal/workload')
})
