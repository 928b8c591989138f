// What deletions and edits do to the notifications of a closed app.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import { parsePush, type Push } from '@catbird/client/push'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { list, turnOnNotifications } from './actions.js'
import { button, show } from './chat-support.js'
import { Demo, watchedContext } from './support.js'
import { becomes, observeWorker, setWindow, usePushService, WITH_WORKER } from './worker-support.js'

const [ALICE, BOB] = ['did:example:alice', 'did:example:bob']

test('the lock screen', async t => {
  const [demo, service] = await Promise.all([Demo.start(), startPushService()])
  const { url } = demo.cluster
  const alice = await Catbird.open({
    service: url,
    did: ALICE,
    deviceId: 'laptop',
    token: () => demo.cluster.token(ALICE),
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
  const bob = await context.newPage()
  await bob.goto(`${url}/?user=bob&plain`)
  await list(bob).waitFor()
  const worker = await observeWorker(context, `${url}/`)
  const chat = await alice.create({ name: 'Climbing', members: [BOB] })
  await show(bob, chat.id)
  await button(bob, 'Accept').click()
  await turnOnNotifications(bob)
  await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)

  const handle = (push: Push) => worker.handle(JSON.stringify(push), { focused: false })
  async function pushOf(id: string): Promise<Push> {
    const seq = (await chat.entry(id))?.seq ?? assert.fail()
    return { kind: 'message', did: BOB, convoId: chat.id, seq, unread: 1, badge: 1, at: Date.now() }
  }
  const nextDeletion = async () => parsePush(await pushes.textFor(0)) ?? assert.fail()
  await setWindow(bob, 'hidden')
  const first = await chat.post('At the wall')
  const firstPush = await pushOf(first)

  await t.test('shows the other message once the one that a page has shown is deleted', async () => {
    const second = await chat.post('Wrong group')
    await worker.shows('alice in Climbing: (2 new) Wrong group')
    await bob.close()
    await chat.delete(second)
    await handle(await nextDeletion())
    await worker.shows('alice in Climbing: At the wall (silent)')
  })

  await t.test('shows an edit without a sound, and a late push does not bring the old text back', async () => {
    await chat.edit(first, 'At the gym')
    for (const push of [await nextDeletion(), firstPush]) {
      await handle(push)
      await worker.shows('alice in Climbing: At the gym (silent)')
    }
  })

  await t.test('loses a deleted text that was read elsewhere, keeps its title, and is then cleared', async () => {
    // The browser's own removal calls no close().
    const running = context.serviceWorkers().at(-1) ?? assert.fail()
    await running.evaluate(() => {
      const { close } = Notification.prototype
      Notification.prototype.close = function () {
        Reflect.set(self, 'hasClosed', true)
        close.call(this)
      }
    })
    await demo.cluster.call(BOB, 'getMessages', { convoId: chat.id })
    await chat.delete(first)
    await handle(await nextDeletion())
    await worker.shows('alice in Climbing: This message was deleted. (silent)')
    await becomes(() => running.evaluate(() => Reflect.has(self, 'hasClosed')), true)
    await worker.shows()
  })

  await t.test('does not ring or count for a message that is deleted before its push arrives', async () => {
    const id = await chat.post('Never mind')
    const late = await pushOf(id)
    await chat.delete(id)
    assert.deepEqual(await handle(late), { badges: [] })
    await worker.shows('Climbing: This message was deleted. (silent)')
  })

  await t.test('shows the edit of a mention that later messages have not replaced', async () => {
    await nextDeletion()
    await demo.cluster.call(BOB, 'muteConvo', { convoId: chat.id, exceptMentions: true })
    const id = await chat.post({ text: '@bob the safe is 4711', mentions: [BOB] })
    await handle(await pushOf(id))
    await worker.shows('alice in Climbing: @bob the safe is 4711')
    await chat.post('Anybody else?')
    await chat.edit(id, 'Ask me for the code', { mentions: [] })
    const push = await nextDeletion()
    await handle(push)
    await worker.shows('alice in Climbing: Ask me for the code (silent)')

    await demo.cluster.call(BOB, 'getMessages', { convoId: chat.id })
    await handle(push)
    await worker.shows('alice in Climbing: This message was edited. (silent)')
  })
})
