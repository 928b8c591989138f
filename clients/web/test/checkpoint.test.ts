// tier: long, slow
// The service worker shows what a push carries, and keeps its place in the log also when the browser stops it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Catbird, memoryStore, trustOnFirstUse } from '@catbird/client'
import type { Page } from 'playwright-core'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { freeze } from '../../typescript/test/support/tabs.js'
import { list, openSettings, press, signOut } from './actions.js'
import { button, message, show } from './chat-support.js'
import { Demo, watchedContext } from './support.js'
import { becomes, observeWorker, usePushService, WITH_WORKER } from './worker-support.js'

/** Returns the keys and values of the origin's stores, as one text. */
const storedIn = (page: Page) =>
  page.evaluate(async () => {
    const result = <T>(request: IDBRequest<T>) =>
      new Promise<T>(resolve => {
        request.onsuccess = () => {
          resolve(request.result)
        }
      })
    const found: unknown[] = []
    for (const { name = '' } of await indexedDB.databases()) {
      const db = await result(indexedDB.open(name))
      for (const table of db.objectStoreNames) {
        const values = db.transaction(table).objectStore(table)
        found.push(await Promise.all([result(values.getAllKeys()), result(values.getAll())]))
      }
      db.close()
    }
    return JSON.stringify(found, (_, value: unknown) =>
      value instanceof Uint8Array ? new TextDecoder().decode(value) : value,
    )
  })

test('the progress of the service worker', async t => {
  const [demo, service] = await Promise.all([Demo.start(), startPushService()])
  const { url } = demo.cluster
  const did = 'did:example:alice'
  const token = () => demo.cluster.token(did)
  const alice = await Catbird.open({
    service: url,
    did,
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
  const bob = await context.newPage()
  await bob.goto(`${url}/?user=bob&plain`)
  await list(bob).waitFor()
  const worker = await observeWorker(context, `${url}/`)
  const chat = await alice.create({ name: 'Climbing', members: ['did:example:bob'] })
  await show(bob, chat.id)
  await button(bob, 'Accept').click()
  await press(bob, 'Turn on notifications')
  await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)

  const requests: string[] = []
  context.on('request', request => {
    if (request.serviceWorker() && request.url().includes('/xrpc/')) requests.push(request.url())
  })
  async function pushOf(text: string, keyUpdates: number) {
    for (let n = 0; n < keyUpdates; n++) await chat.updateKeys()
    const id = await chat.post(text)
    return { id, payload: await pushes.textFor((await chat.entry(id))?.seq ?? assert.fail()) }
  }
  async function deliver(payload: string, shown: string) {
    await worker.stop()
    await worker.deliver(payload)
    await worker.showsText(shown)
  }
  await bob.evaluate(id => me.conversation(id).updateKeys(), chat.id) // A new member would do that a little later.
  const thaw = await freeze(bob)
  const first = await pushOf('Tuesday at six?', 2)
  await deliver(first.payload, 'alice in Climbing: Tuesday at six?')
  const lost = await pushOf('Or Thursday?', 1)
  const last = await pushOf('The code is swordfish', 1)

  await t.test('is kept while a frozen tab holds the store, so that a lost push causes no request', async () => {
    await deliver(last.payload, 'alice in Climbing: The code is swordfish')
    assert.deepEqual(requests, [])
  })

  await t.test('does not go back for a push that was overtaken', async () => {
    await deliver(lost.payload, 'alice in Climbing: The code is swordfish (silent)')
    assert.deepEqual(requests, [])
  })

  await t.test('has no text that outlasts a deletion, and neither has the screen', async () => {
    await chat.delete(last.id)
    const stored = await storedIn(worker.page)
    assert.ok(stored.includes('checkpoint/') && !/swordfish|Tuesday/.test(stored))
    await worker.handle(await pushes.textFor(0), { focused: false })
    await worker.shows('alice in Climbing: (2 new) Or Thursday? (silent)')
    await worker.click()
    await worker.handle(last.payload, { focused: false })
    await worker.shows('alice in Climbing: (2 new) Or Thursday? (silent)')
  })

  await t.test('takes nothing away from the app', async () => {
    await thaw()
    for (const text of ['Tuesday at six?', 'Or Thursday?']) await message(bob, text).waitFor()
    assert.equal(await message(bob, 'swordfish').count(), 0)
    assert.deepEqual(await bob.evaluate(id => me.conversation(id).info.gaps, chat.id), [])
  })

  await t.test('is erased by signing out', async () => {
    await openSettings(bob)
    await signOut(bob)
    await bob.getByText('Choose a demo account').waitFor()
    assert.ok(!(await storedIn(worker.page)).includes('checkpoint/'))
  })
})
