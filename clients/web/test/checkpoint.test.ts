// The service worker keeps its place in a conversation's log, also when the browser stops it between two pushes.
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
  await press(bob, 'Turn on')
  await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)

  const starts: number[] = []
  context.on('request', request => {
    const since = new URL(request.url()).searchParams.get('sinceSeq')
    if (since !== null && request.serviceWorker()) starts.push(Number(since))
  })
  async function notify(text: string) {
    await chat.updateKeys()
    const id = await chat.post(text)
    const seq = (await chat.entry(id))?.seq ?? assert.fail()
    const payload = await pushes.textFor(seq)
    starts.length = 0
    await worker.stop()
    await worker.deliver(payload)
    await worker.showsText(`alice in Climbing: ${text}`)
    return { id, seq }
  }
  const thaw = await freeze(bob)
  const first = await notify('The code is swordfish')

  await t.test('is kept while a frozen tab holds the store', async () => {
    await notify('Tuesday at six?')
    assert.deepEqual(starts, [first.seq - 2])
  })

  await t.test('has no text that would outlast a deletion', async () => {
    await chat.delete(first.id)
    const stored = await storedIn(worker.page)
    assert.ok(stored.includes('checkpoint/') && !/swordfish|Tuesday/.test(stored))
    await notify('Or Thursday?')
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
