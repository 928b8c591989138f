// tier: long, week
// Counts the notifications that the real service worker shows without a request, while pushes are lost, late and reordered.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse, type Conversation } from '@catbird/client'
import { parsePush } from '@catbird/client/push'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { list, turnOnNotifications } from './actions.js'
import { Demo, watchedContext } from './support.js'
import { becomes, observeWorker, usePushService, WITH_WORKER } from './worker-support.js'

const BOB = 'did:example:bob'
const [GROUPS, MEMBERS, WRITERS, ROUNDS] = [10, 10, 3, 4]
/** The daily user of docs/sizing.md makes one commit for 13 messages. */
const MESSAGES_PER_COMMIT = 13
/** Of this many pushes, one is lost, and one arrives after the next push of its conversation. */
const PUSHES_PER_FAULT = 7
const REQUIRED = [0.95, 0.8]

test('a notification usually needs no request', async t => {
  const [demo, service] = await Promise.all([Demo.start(), startPushService()])
  const { url } = demo.cluster
  const clients: Catbird[] = []
  t.after(async () => {
    service.close()
    await Promise.all(clients.map(client => client.close()))
    await demo.close()
  })
  const stores = Array.from({ length: MEMBERS - 1 }, () => memoryStore())
  const didOf = (n: number) => `did:example:member${String(n)}`
  async function openMember(n: number, readReceipts = false): Promise<Catbird> {
    const [did, store = assert.fail()] = [didOf(n), stores[n]]
    const token = () => demo.cluster.token(did)
    const identity = trustOnFirstUse()
    const client = await Catbird.open({ service: url, did, deviceId: 'laptop', token, store, identity, readReceipts })
    clients.push(client)
    return client
  }
  const pushes = service.subscribe()
  const context = await watchedContext(demo.browser, [url], demo.problems, false, WITH_WORKER)
  await usePushService(context, pushes.subscription)
  const bob = await context.newPage()
  await bob.goto(`${url}/?user=bob&plain`)
  await list(bob).waitFor()
  for (let n = WRITERS; n < stores.length; n++) await (await openMember(n)).close()
  let writers = await Promise.all(Array.from({ length: WRITERS }, (_, n) => openMember(n)))
  const ids: string[] = []
  for (let g = 0; g < GROUPS; g++) {
    const members = [BOB, ...stores.map((_, n) => didOf(n)).slice(1)]
    const { id } = (await writers[0]?.create({ name: `Group ${String(g)}`, members })) ?? assert.fail()
    for (const writer of writers.slice(1)) {
      await becomes(() => Promise.resolve(writer.conversations().some(chat => chat.id === id)), true)
      await writer.conversation(id).accept()
      await writer.conversation(id).updateKeys() // A new member does that once, a little later.
    }
    await bob.waitForFunction(id => me.conversations().some(chat => chat.id === id), id)
    await bob.evaluate(id => me.conversation(id).accept(), id)
    await bob.evaluate(id => me.conversation(id).updateKeys(), id)
    await bob.evaluate(id => me.conversation(id).post('Hello'), id)
    ids.push(id)
  }
  await turnOnNotifications(bob)
  await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)
  const worker = await observeWorker(context, `${url}/`)
  await bob.close()

  const requests: string[] = []
  context.on('request', request => {
    if (request.serviceWorker()) requests.push(...(/(?<=\/xrpc\/blue\.catbird\.mls\.)\w+/.exec(request.url()) ?? []))
  })
  let [messages, received] = [0, 0]
  /** Sends a message, which the other writers read. It returns the seq. */
  async function post(convoId: string, text: string): Promise<number> {
    const chats = writers.map(writer => writer.conversation(convoId))
    const n = messages++
    const author: Conversation = chats[n % WRITERS] ?? assert.fail()
    if (n % MESSAGES_PER_COMMIT === 0) await chats[(n + 1) % WRITERS]?.updateKeys()
    const id = await author.post(text)
    for (const reader of chats.filter(chat => chat !== author)) {
      await becomes(async () => (await reader.entry(id)) !== undefined, true)
      await reader.markRead()
    }
    return (await author.entry(id))?.seq ?? assert.fail()
  }
  const bodyIn = (convoId: string) =>
    worker.page.evaluate(async tag => {
      const registration = await navigator.serviceWorker.ready
      return (await navigator.locks.request('catbird-recipients', () => registration.getNotifications({ tag })))[0]
        ?.body
    }, convoId)

  /** The pushes that wait for the next one of their conversation. */
  const late = new Map<string, string>()
  /** Sends `burst` messages to each group, and reports for each push that arrives whether it has needed no request. */
  async function round(t: TestContext, burst: number): Promise<boolean[]> {
    const texts = new Map<string, string>()
    const awaited = new Map<string, number>()
    const results: boolean[] = []
    async function deliver(payload: string): Promise<void> {
      await worker.handle(payload, { focused: false })
      const made = requests.splice(0)
      const { at = 0, log } = parsePush(payload) ?? assert.fail()
      const entries = log?.entries.map(
        ({ commit, ciphertext }) => `${commit ? 'commit' : 'message'} ${String(ciphertext.length)}`,
      )
      if (made.length > 0) t.diagnostic(`${made.join()} after ${String(Date.now() - at)} ms, with ${String(entries)}`)
      results.push(made.length === 0)
    }
    for (const convoId of ids) {
      for (let n = 0; n < burst; n++) {
        const text = `See you at the wall at six, and bring the rope (${String(messages)})`
        const seq = await post(convoId, text)
        texts.set(`${convoId} ${String(seq)}`, text)
        awaited.set(convoId, seq)
      }
    }
    while (awaited.size > 0) {
      const { text: payload } = await pushes.next()
      const { convoId, seq } = parsePush(payload) ?? assert.fail()
      const text = texts.get(`${convoId} ${String(seq)}`) ?? assert.fail()
      if (awaited.get(convoId) === seq) awaited.delete(convoId)
      const fault = received++ % PUSHES_PER_FAULT
      if (fault === 1 && !late.has(convoId)) late.set(convoId, payload)
      else if (fault !== 0) {
        await deliver(payload)
        const overtaken = late.get(convoId)
        late.delete(convoId)
        if (overtaken) await deliver(overtaken)
        await becomes(async () => (await bodyIn(convoId))?.endsWith(text), true)
      }
    }
    return results
  }

  for (const readReceipts of [true, false]) {
    await Promise.all(writers.map(writer => writer.close()))
    writers = await Promise.all(writers.map((_, n) => openMember(n, readReceipts)))
    for (const [i, required] of REQUIRED.entries()) {
      await t.test(`in bursts of ${String(i + 1)}, ${readReceipts ? 'with' : 'without'} read receipts`, async t => {
        const results: boolean[] = []
        for (let n = 0; n < ROUNDS; n++) results.push(...(await round(t, i + 1)))
        const without = results.filter(Boolean).length
        t.diagnostic(`${String(without)} of ${String(results.length)} pushes have needed no request`)
        assert(without >= required * results.length)
      })
    }
  }
})
