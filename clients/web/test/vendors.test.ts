// tier: long, slow
// What phones and their vendors do to notifications: Safari's rules, subscriptions that end, and a closed app.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse, type Conversation } from '@catbird/client'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { list, openSettings, press } from './actions.js'
import { box, button, message, show } from './chat-support.js'
import { actAsSafari } from './safari-support.js'
import { Demo, screenshots, watchedContext } from './support.js'
import { becomes, observeWorker, WITH_WORKER } from './worker-support.js'

const [ALICE, BOB] = ['did:example:alice', 'did:example:bob']

/** Makes a page or a worker get its subscription from the test. */
function connectPushManager(): void {
  if (!('PushManager' in self)) return
  const ask = Reflect.get(self, 'askBrowser') as (action: string, key?: number[]) => Promise<Held | undefined>
  const wrap = (held?: Held) =>
    held &&
    ({
      options: { applicationServerKey: Uint8Array.from(held.key).buffer },
      toJSON: () => held.json,
      unsubscribe: () => ask('unsubscribe'),
    } as unknown as PushSubscription)
  PushManager.prototype.getSubscription = async () => wrap(await ask('get')) ?? null
  PushManager.prototype.subscribe = async options => {
    const made = wrap(await ask('subscribe', [...new Uint8Array(options?.applicationServerKey as ArrayBuffer)]))
    if (!made) throw new DOMException('push service error', 'AbortError')
    return made
  }
}

interface Held {
  key: number[]
  json: object
}

test('notifications on phones', async t => {
  const [demo, service] = await Promise.all([Demo.start(), startPushService()])
  const { url } = demo.cluster
  const optionsOf = (did: string) => ({
    service: url,
    did,
    deviceId: 'laptop',
    token: () => demo.cluster.token(did),
    store: memoryStore(),
    identity: trustOnFirstUse(),
  })
  const alice = await Catbird.open(optionsOf(ALICE))
  t.after(async () => {
    service.close()
    await alice.close()
    await demo.close()
  })
  const context = await watchedContext(demo.browser, [url], demo.problems, false, WITH_WORKER)
  let pushes = service.subscribe()
  let held: Held | undefined
  let canSubscribe = true
  await context.exposeFunction('askBrowser', (action: string, key: number[]) => {
    if (action === 'unsubscribe') held = undefined
    if (action === 'subscribe' && canSubscribe) held = { key, json: (pushes = service.subscribe()).subscription }
    return held
  })
  await context.addInitScript(connectPushManager)
  const home = `${url}/?user=bob&plain`
  const openApp = async () => {
    const page = await context.newPage()
    await page.goto(home)
    await list(page).waitFor()
    return page
  }
  let bob = await openApp()
  const worker = await observeWorker(context, `${url}/`)
  const running = () => context.serviceWorkers().at(-1) ?? assert.fail('there is no worker')
  const join = async (name: string) => {
    const chat = await alice.create({ name, members: [BOB] })
    await show(bob, chat.id)
    if (name === 'Climbing') await button(bob, 'Accept').click() // The others are its subgroups.
    await box(bob).waitFor()
    return chat
  }
  const [climbing, books, choir] = [await join('Climbing'), await join('Books'), await join('Choir')]
  await press(bob, 'Turn on notifications')
  await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)

  /** Waits for the push of a kind, in a conversation. */
  const nextPush = async (...words: string[]) => {
    for (;;) {
      const { text } = await pushes.next()
      if (words.every(word => text.includes(word))) return text
    }
  }
  const post = async (chat: Conversation, text: string) => {
    const id = await chat.post(text)
    return { id, convoId: chat.id, seq: (await chat.entry(id))?.seq }
  }
  /** A push like the server's, which sends only one in ten seconds. It carries nothing, as if from a node of 0.6. */
  let model = ''
  const pushOf = ({ convoId, seq }: { convoId: string; seq?: number }, unread = 1) =>
    model
      .replace(/,"at":.*(?=\}{3}$)/, '')
      .replaceAll(climbing.id, convoId)
      .replace(/"seq":\d+,"unread":\d+/, `"seq":${String(seq)},"unread":${String(unread)}`)

  await t.test('a test notification arrives, also if the endpoint had ended unnoticed', async () => {
    await openSettings(bob)
    await press(bob, 'Send a test notification')
    await nextPush('"kind":"test"')
    await bob.getByText('Sent. If nothing appears').waitFor()
    pushes.end()
    const ended = pushes
    await press(bob, 'Send a test notification')
    await becomes(() => Promise.resolve(pushes !== ended), true)
    await worker.handle(await nextPush('"kind":"test"'), { focused: true })
    await worker.shows('Catbird: Notifications work on this device.')
    await bob.getByText('Sent. If nothing appears').waitFor()
    await screenshots(bob, 'notifications-test')
    await worker.click()
  })

  await t.test('the settings promise nothing after a test that was refused, until one works', async () => {
    pushes.refuseOnce(403)
    await openSettings(bob)
    await press(bob, 'Send a test notification')
    await bob.getByText('refused it. Tell whoever runs this chat.').waitFor()
    await bob.getByText('The last test failed').waitFor()
    await screenshots(bob, 'notifications-refused')
    await bob.reload()
    await bob.getByText('The last test failed').waitFor()
    await press(bob, 'Send a test notification')
    await bob.getByText('Also when Catbird is closed.').waitFor()
  })

  await t.test('the app says when notifications have stopped, and a click repairs them', async () => {
    ;[held, canSubscribe] = [undefined, false]
    await bob.reload()
    const banner = bob.getByText('Your notifications have stopped.')
    await banner.waitFor()
    await openSettings(bob)
    await bob.getByText('They have stopped, except while Catbird is open.').waitFor()
    await screenshots(bob, 'notifications-stopped')
    canSubscribe = true
    await press(bob, 'Turn on')
    await banner.waitFor({ state: 'hidden' })
    await bob.getByText('Also when Catbird is closed.').waitFor()
  })

  await t.test('the worker registers a subscription that the browser has replaced', async () => {
    await show(bob, books.id)
    await box(bob).fill('A draft')
    await bob.close()
    pushes.end()
    pushes = service.subscribe()
    held = { key: held?.key ?? [], json: pushes.subscription }
    await running().evaluate(held => Reflect.set(self, 'askBrowser', () => Promise.resolve(held)), held)
    await running().evaluate(connectPushManager)
    await running().evaluate(
      () => new Promise(waitUntil => dispatchEvent(Object.assign(new Event('pushsubscriptionchange'), { waitUntil }))),
    )
    const { seq } = await post(climbing, 'Tuesday?')
    model = await nextPush(climbing.id, `"seq":${String(seq)},`)
    assert.ok(model.includes(`"navigate":"${home}#/chat/${climbing.id}"`), model)
  })

  await t.test('a closed app removes what was read elsewhere or deleted', async () => {
    const [wrong, rehearsal] = [await post(books, 'Wrong group'), await post(choir, 'At eight')]
    for (const push of [model, pushOf(wrong), pushOf(rehearsal)]) await worker.handle(push, { focused: false })
    await worker.shows('alice in Books: Wrong group', 'alice in Choir: At eight', 'alice in Climbing: Tuesday?')

    await demo.cluster.call(BOB, 'getMessages', { convoId: climbing.id })
    await post(books, 'Still unread')
    await books.delete(wrong.id)
    await worker.handle(pushOf(await post(choir, 'No, at nine'), 2), { focused: false })
    await worker.shows('alice in Choir: (2 new) No, at nine')
  })

  await t.test('it does that whatever wakes the worker', async () => {
    for (const type of ['notificationclick', 'notificationclose', 'pushsubscriptionchange', 'activate']) {
      await worker.handle(pushOf(await post(choir, type)), { focused: false })
      await worker.shows(`alice in Choir: ${type}`)
      await demo.cluster.call(BOB, 'getMessages', { convoId: choir.id })
      await worker.wake(type)
      await worker.shows()
    }
  })

  await t.test('and also removes a request to join that was answered elsewhere', async () => {
    const laptop = await Catbird.open({ ...optionsOf(BOB), deviceId: 'other' })
    const group = await laptop.create({ name: 'Darts', members: [] })
    await alice.askToJoin((await group.link(url)).url)
    const request = pushOf({ convoId: group.id, seq: 0 }).replace('"kind":"message"', '"kind":"request"')
    await worker.handle(request, { focused: false })
    await worker.handle(pushOf(await post(choir, 'Read soon')), { focused: false })
    await worker.shows('Catbird: 1 person asks to join', 'alice in Choir: Read soon')
    await group.letIn(ALICE)
    await demo.cluster.call(BOB, 'getMessages', { convoId: choir.id })
    await laptop.close()
    await worker.wake('notificationclose')
    await worker.shows()
  })

  await t.test('Safari shows the sender and the text once, and a click keeps the draft', async () => {
    const safari = await actAsSafari(running())
    const after = async (secondsLater: number, text: string) =>
      safari.push(pushOf(await post(climbing, text)), { secondsLater })
    const card = (text: string) => ({ text: `alice in Climbing: ${text}`, navigate: `${home}#/chat/${climbing.id}` })
    assert.deepEqual(await after(0, 'One'), [card('One')])
    assert.deepEqual(await after(10, 'Two'), [card('One'), card('Two')])
    assert.deepEqual(await after(60, 'Three'), [card('Three')])

    // The server does not respond, and the worker must still end in time.
    await running().evaluate(() => (self.fetch = () => new Promise(() => undefined)))
    const general = { ...card(''), text: 'Climbing: 4 new messages' }
    assert.deepEqual(await safari.push(pushOf(await post(climbing, 'Four'), 4), { secondsLater: 60 }), [general])

    bob = await openApp()
    await show(bob, books.id)
    await bob.goto(card('').navigate)
    await message(bob, 'Three').waitFor()
    await bob.reload()
    await message(bob, 'Three').waitFor()
    await show(bob, books.id)
    await becomes(() => box(bob).inputValue(), 'A draft')
  })
})
