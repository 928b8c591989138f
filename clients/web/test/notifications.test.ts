// tier: long, slow
// The whole way of a notification: the server pushes to a service on loopback, whose payload Chromium receives.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import { parsePush } from '@catbird/client/push'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { list, openSettings, press, row, signOut } from './actions.js'
import { box, button, message, show } from './chat-support.js'
import { Demo, screenshots, watchedContext } from './support.js'
import { becomes, observeWorker, setWindow, usePushService, WITH_WORKER } from './worker-support.js'

const [ALICE, BOB] = ['did:example:alice', 'did:example:bob']
type Convos = { conversations: { unreadCount: number }[] }

test('notifications', async t => {
  const [demo, service] = await Promise.all([Demo.start(), startPushService()])
  const { url } = demo.cluster
  const token = () => demo.cluster.token(ALICE)
  const alice = await Catbird.open({
    service: url,
    did: ALICE,
    deviceId: 'laptop',
    token,
    store: memoryStore(),
    identity: trustOnFirstUse(),
  })
  t.after(async () => {
    service.close()
    await alice.close()
    await demo.close()
  })
  const pushes = service.subscribe()
  const context = await watchedContext(demo.browser, [url], demo.problems, false, WITH_WORKER)
  await usePushService(context, pushes.subscription)
  const alerts: string[] = []
  await context.exposeFunction('noteAlert', (body: string) => alerts.push(body))
  await context.addInitScript(() => {
    if (!isSecureContext) return
    const { showNotification } = ServiceWorkerRegistration.prototype
    ServiceWorkerRegistration.prototype.showNotification = async function (title, options) {
      await Reflect.get(window, 'noteAlert')(options?.body)
      return showNotification.call(this, title, options)
    }
    navigator.setAppBadge = async count => void Reflect.set(window, 'badge', count)
  })
  const home = `${url}/?user=bob&plain`
  const openApp = async (address = home) => {
    const page = await context.newPage()
    await page.goto(address)
    await list(page).waitFor()
    return page
  }
  let bob = await openApp()
  const worker = await observeWorker(context, `${url}/`)
  const chat = await alice.create({ name: 'Climbing', members: [BOB] })
  await show(bob, chat.id)
  await button(bob, 'Accept').click()
  const counts = (count: number) => bob.waitForFunction(count => Reflect.get(window, 'badge') === count, count)
  const pushFor = async (id: string) => pushes.textFor((await chat.entry(id))!.seq)
  let payload = ''

  await t.test('are offered once there is a conversation', async () => {
    await button(bob, 'Turn on notifications').waitFor()
    await screenshots(bob, 'notifications-button')
    await press(bob, 'Turn on notifications')
    await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)
  })

  await t.test('show the sender and the text while the app is closed, and a click opens the conversation', async () => {
    await bob.close()
    payload = await pushFor(await chat.post('Tuesday at six?'))
    await worker.stop()
    await worker.deliver(payload)
    await worker.shows('alice in Climbing: Tuesday at six?')
    assert.deepEqual(await worker.handle(payload, { focused: false }), { badges: [1] })
    const opened = await worker.click()
    assert.equal(opened, `${home}#/chat/${chat.id}`)
    await worker.shows()
    bob = await openApp(opened)
    await message(bob, 'Tuesday at six?').waitFor()
    await bob.waitForFunction(id => me.conversation(id).info.unread === 0, chat.id)
  })

  await t.test('alert once from two tabs without the focus and a push, and nothing is marked as read', async () => {
    const tab = await openApp()
    await Promise.all([setWindow(bob, 'blurred'), setWindow(tab, 'hidden')])
    const id = await chat.post('Or Thursday?')
    await worker.shows('alice in Climbing: Or Thursday?')
    await message(bob, 'Or Thursday?').waitFor()
    await counts(1)
    // The server pushes only what is still unread after five seconds.
    await worker.deliver(await pushFor(id))
    await worker.shows('alice in Climbing: Or Thursday? (silent)')
    assert.deepEqual(alerts, ['Or Thursday?'])
    await tab.close()
    await setWindow(bob, 'focused')
    await counts(0)
    await worker.shows()
  })

  await t.test('pass a mute only for a mention, from the page and from a push', async () => {
    await press(bob, 'Conversation actions')
    await bob.getByRole('menuitem', { name: 'Mute' }).click()
    await bob.getByText('Mentions still notify you.').waitFor()
    await setWindow(bob, 'hidden')
    const first = await chat.post({ text: '@bob the key?', mentions: [BOB] })
    await chat.post('Chatter')
    await worker.shows('alice in Climbing: @bob the key?')
    await chat.delete(first)
    await worker.shows()
    await bob.close()
    const second = await chat.post({ text: '@bob the rope?', mentions: [BOB] })
    await chat.post('More chatter')
    await worker.deliver(await pushFor(second))
    await worker.shows('alice in Climbing: @bob the rope?')
    await worker.wake('notificationclose')
    await worker.deliver(await pushFor(await chat.post({ text: 'A hidden mention', mentions: [BOB] })))
    await worker.shows('alice in Climbing: @bob the rope? (silent)')
    bob = await openApp(`${home}#/chat/${chat.id}`)
    await message(bob, 'A hidden mention').waitFor()
    await bob.waitForFunction(id => me.conversation(id).info.unread === 0, chat.id)
    await bob.evaluate(id => me.conversation(id).unmute(), chat.id)
    await worker.shows()
  })

  await t.test('come while nobody is at an open chat, which reads only after new input', async () => {
    await bob.evaluate(() => {
      const { now } = Date
      Date.now = () => now() + 30_000
    })
    const id = await chat.post('Are you there?')
    await message(bob, 'Are you there?').waitFor()
    await worker.shows('alice in Climbing: Are you there?')
    await pushFor(id)
    await counts(1)
    await bob.mouse.move(600, 300)
    await counts(0)
    await worker.shows()
  })

  await t.test('lead an open app to the conversation without a reload', async () => {
    await box(bob).fill('A draft')
    await openSettings(bob)
    await press(bob, /Blocked accounts/)
    await bob.getByRole('dialog').waitFor()
    await setWindow(bob, 'hidden')
    await chat.post({ text: 'The code is 1234', expiresIn: 3600 })
    await worker.shows('alice in Climbing: Disappearing message')
    await bob.evaluate(() => Reflect.set(window, 'isSame', true))
    assert.equal(await worker.click(), '')
    await message(bob, 'The code is 1234').waitFor()
    await bob.getByRole('dialog').waitFor({ state: 'detached' })
    assert.ok(await bob.evaluate(() => Reflect.get(window, 'isSame')))
  })

  await t.test('go away when their message is deleted', async () => {
    const id = await chat.post('Wrong group')
    await worker.shows('alice in Climbing: (2 new) Wrong group')
    await chat.delete(id)
    await worker.shows()
  })

  await t.test('follow an edit, and a message that takes the place of a deleted one', async () => {
    const id = await chat.post('At the wall')
    await worker.shows('alice in Climbing: (2 new) At the wall')
    await chat.edit(id, 'At the gym')
    await worker.shows('alice in Climbing: (2 new) At the gym (silent)')
    // The app learns of both at once, so the number of unread messages stays the same.
    await context.setOffline(true)
    await Promise.all([chat.delete(id), chat.post('At the lake')])
    await context.setOffline(false)
    await worker.shows('alice in Climbing: (2 new) At the lake')
  })

  await t.test('do not ring or change the badge for a message that was read before its push arrived', async () => {
    const late = await pushFor(await chat.post('Bring chalk'))
    await worker.shows('alice in Climbing: (3 new) Bring chalk')
    await bob.evaluate(id => me.conversation(id).markRead(), chat.id)
    await worker.shows()
    // As on a device that was asleep, and has never alerted.
    await bob.evaluate(() => caches.delete('catbird-recipients'))
    await bob.reload()
    await becomes(() => bob.evaluate(() => caches.has('catbird-recipients')), true)
    await becomes(async () => (await demo.cluster.call<Convos>(BOB, 'getConvos', {})).conversations[0]?.unreadCount, 0)
    assert.deepEqual(await worker.handle(late, { focused: false }), { badges: [] })
    await worker.shows('alice in Climbing: Bring chalk (silent)')
    await worker.handle(late, { focused: true })
    await worker.shows()
  })

  await t.test('announce an invitation again after it was declined', async () => {
    await setWindow(bob, 'hidden')
    const party = await alice.create({ name: 'Party', members: [BOB] })
    // The first one needs no answer.
    await bob.waitForFunction(id => me.conversations().some(chat => chat.id === id), party.id)
    await bob.evaluate(id => me.conversation(id).leave(), party.id)
    await becomes(async () => party.info.members, [ALICE])
    await party.add(BOB)
    for (const isLast of [false, true]) {
      await worker.shows('Catbird: New invitation')
      await bob.evaluate(id => me.conversation(id).decline(), party.id)
      await worker.shows()
      await becomes(async () => party.info.members, [ALICE])
      if (!isLast) await party.add(BOB)
    }
  })

  await t.test('stay while the app is offline, and so lacks their message', async () => {
    await context.setOffline(true)
    await bob.waitForFunction(() => !me.online)
    await worker.handle(await pushFor(await chat.post('The gate has the code 4711')), { focused: false })
    await setWindow(bob, 'focused')
    await worker.shows('alice in Climbing: The gate has the code 4711')
    await context.setOffline(false)
    await message(bob, 'The gate has the code 4711').waitFor()
    await worker.shows()
    await setWindow(bob, 'hidden')
  })

  await t.test('leave out a muted conversation, and announce an invitation', async () => {
    await button(bob, 'Conversation actions').click()
    await bob.getByRole('menuitem', { name: 'Mute' }).click()
    await counts(0)
    await chat.post('Not urgent')
    await message(bob, 'Not urgent').waitFor()
    await (await alice.direct(BOB)).post('Psst')
    await worker.shows('alice: Wants to chat with you. You are both in “Climbing”.')
    await counts(1)
    assert.ok(!alerts.some(body => body.includes('Not urgent')))
    await setWindow(bob, 'focused')
    await worker.shows()
  })

  await t.test('say that a message is not sent yet when the app is closed, and so does the list', async () => {
    const ids = await bob.evaluate(
      id => Promise.all(['Typo', 'Regretted', 'Liked'].map(text => me.conversation(id).post(text))),
      chat.id,
    )
    await context.route('**/*.sendMessage', route => route.abort())
    await box(bob).fill('From the tunnel')
    await box(bob).press('Enter')
    await row(bob, 'Not sent yet: 1 message').waitFor()
    await bob.evaluate(
      ([id = '', typo = '', regretted = '', liked = '']) => {
        const own = me.conversation(id)
        void Promise.allSettled([own.edit(typo, 'Corrected'), own.delete(regretted), own.react(liked, '👍')])
      },
      [chat.id, ...ids],
    )
    for (const text of ['Corrected', 'This message was deleted.'])
      await message(bob, text).getByText('Sending…').waitFor()
    assert.equal(await message(bob, 'Corrected').getByRole('img', { name: 'Sent' }).count(), 0)
    await message(bob, 'Liked').getByText('Sending your reaction…').waitFor()
    await row(bob, 'Not sent yet: 4 messages').waitFor()
    await bob.evaluate(() => (location.hash = '#/'))
    await screenshots(bob, 'not-sent-yet')
    await setWindow(bob, 'hidden')
    await bob.close()
    await worker.shows('Not sent yet: Open Catbird to send what you have written.')
    await context.unroute('**/*.sendMessage')
    bob = await openApp(await worker.click())
    await message(bob, 'From the tunnel').getByRole('img', { name: 'Sent' }).waitFor()
    await row(bob, 'You: From the tunnel').waitFor()
    await message(bob, 'Corrected').getByRole('img', { name: 'Sent' }).waitFor()
    await bob.getByText('Sending').first().waitFor({ state: 'detached' })
  })

  await t.test('lose a deleted text although the account is then removed', async () => {
    const team = await alice.create({ name: 'Team', members: [BOB] })
    const deliverNext = async (kind: string) => {
      for (;;) {
        const { text } = await pushes.next()
        const push = parsePush(text)
        if (push?.convoId === team.id && push.kind === kind) return worker.deliver(text)
      }
    }
    await bob.waitForFunction(id => me.conversations().some(chat => chat.id === id), team.id)
    await bob.evaluate(id => me.conversation(id).post('Hello'), team.id)
    await bob.close()
    const id = await team.post('Not for Bob')
    await deliverNext('message')
    await worker.shows('alice in Team: Not for Bob')
    await team.delete(id)
    await team.remove(BOB)
    await deliverNext('deletion')
    await worker.shows('alice in Team: This message was deleted. (silent)')
    bob = await openApp()
    await worker.shows()
  })

  await t.test('can hide the text', async () => {
    await openSettings(bob)
    await bob.getByRole('switch', { name: 'Hide the text' }).check()
    await screenshots(bob, 'notifications-settings')
    await worker.handle(payload, { focused: false })
    await worker.shows('alice in Climbing: New message (silent)')
  })

  await t.test('show something for a push that cannot be read, also after signing out', async () => {
    await setWindow(bob, 'focused')
    await worker.shows()
    await worker.deliver(payload.replaceAll(chat.id, 'abcdef'))
    await worker.shows('Catbird: New message')
    await signOut(bob)
    await bob.getByText('Choose a demo account').waitFor()
    await worker.shows()
    assert.deepEqual(await bob.evaluate(async () => [localStorage.getItem('subscribed'), await caches.keys()]), [
      null,
      [],
    ])
    for (const data of [payload, 'not JSON']) {
      await worker.deliver(data)
      await worker.shows('Catbird: New message')
      await worker.click()
      await worker.shows()
    }
  })
})
