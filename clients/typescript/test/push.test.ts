// tier: more
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import {
  memoryStore,
  summarize,
  trustOnFirstUse,
  type Catbird,
  type Conversation,
  type Options,
  type Store,
} from '@catbird/client'
import { fileStore } from '@catbird/client/node'
import { readNotification, type PushFields } from '@catbird/client/push'
import { build } from 'esbuild'
import { Deferred } from '../src/base/async.js'
import { launch } from './support/browser.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  identity,
  joined,
  methodOf,
  newDid,
  newDirectory,
  open,
  reaches,
  texts,
  until,
} from './support/clients.js'
import { Cluster } from './support/cluster.js'
import { long } from './support/tier.js'

/** Returns the fields for the newest entry of a conversation. */
async function newest({ did }: Catbird, { id: convoId }: Conversation) {
  const page = await cluster.call<{ lastSeq: number }>(did, 'getMessages', { convoId, limit: 1, markRead: false })
  return { convoId, seq: page.lastSeq }
}

/** Returns a conversation that Bob has accepted, and a function by which Alice sends and gets the push fields. */
async function start(t: TestContext, bobOptions: Partial<Options> = {}) {
  const [alice, bob] = await Promise.all([open(t), open(t, bobOptions)])
  const chat = await alice.create({ name: 'Climbing', members: [bob.did] })
  const bobChat = await joined(bob, chat.id)
  const send = (text: string) => chat.send(text).then(() => newest(alice, chat))
  const shown = (text: string) => ({ convoId: chat.id, name: 'Climbing', sender: alice.did, text, files: 0 })
  return { alice, bob, chat, bobChat, send, shown }
}

test('push: a message is shown across commits, and neither the store nor the server changes', async t => {
  const store = copyableStore()
  const { alice, bob, chat, bobChat, send, shown } = await start(t, { store, storeKey: randomBytes(32) })
  const stored = await send('stored')
  await assertTexts(bobChat, 'stored')
  await bob.close()
  await chat.updateKeys()
  const commit = await newest(alice, chat)
  const fields = await send('later')

  const before = store.copy().values
  const posted = new Set<string | undefined>()
  const options: Options = {
    ...bob.options,
    fetch: (url, init) => (init?.body && posted.add(methodOf(url)), fetch(url, init)),
  }
  assert.deepEqual(await readNotification(options, { ...fields, seq: String(fields.seq) }), shown('later'))
  assert.deepEqual(await readNotification(options, stored), shown('stored'))
  for (const nothing of [commit, { ...fields, seq: 0 }, { ...fields, seq: 1000 }, { convoId: 'abcd', seq: 1 }])
    assert.equal(await readNotification(options, nothing), undefined)
  assert.deepEqual(store.values, before)
  assert.deepEqual([...posted], ['createSession', 'deleteSession'])
  type Convos = { conversations: { unreadCount: number }[] }
  assert.equal((await cluster.call<Convos>(bob.did, 'getConvos', {})).conversations[0]?.unreadCount, 2)

  await assert.rejects(readNotification({ ...options, storeKey: randomBytes(32) }, fields), { code: 'StoreFailed' })
  await assert.rejects(readNotification({ ...options, store: memoryStore() }, fields), { code: 'StoreFailed' })
  await assert.rejects(readNotification(options, { ...fields, seq: 'x' }), { code: 'InvalidRequest' })
  const silent = { ...options, fetch: () => new Deferred<Response>().promise }
  await assert.rejects(readNotification(silent, fields, { timeoutMs: 50 }), { code: 'TimedOut' })

  const reopened = (await open(t, bob.options)).conversation(chat.id)
  await reopened.send('answer')
  await assertTexts(reopened, 'stored', 'later', 'answer')
  await assertTexts(chat, 'stored', 'later', 'answer')
})

test('push: a notification, a quote and the inbox say what kind of files a message has', async t => {
  const { alice, bob, chat } = await start(t)
  for (const [kind, ...types] of [
    ['image', 'image/png', 'image/jpeg'],
    [undefined, 'image/png', 'video/mp4'],
    [undefined, 'image/svg+xml'],
  ]) {
    const id = await chat.post({ files: types.map(type => new File(['x'], 'a', { type })) })
    await until(alice, 'change', () => chat.info.lastMessage?.id === id)
    const notified = await readNotification(bob.options, await newest(alice, chat))
    assert.deepEqual([chat.info.lastMessage?.fileKind, notified?.fileKind], [kind, kind])
    const summary = { text: '', files: types.length, ...(kind && { fileKind: kind }) }
    assert.deepEqual(summarize((await chat.entry(id))!), summary)
    const reply = await chat.entry(await chat.post({ text: 'nice', replyTo: id }))
    assert.deepEqual(reply?.replyTo, { id, sender: alice.did, ...summary })
  }
})

test('push: a typed message has its latest text, and shows nothing once it is deleted', async t => {
  const { alice, bob, chat, shown } = await start(t)
  await bob.close()
  const id = await chat.post({ text: 'tpyo', files: [await chat.upload(Uint8Array.of(1), { name: 'a' })] })
  const fields = await newest(alice, chat)
  assert.deepEqual(await readNotification(bob.options, fields), { ...shown('tpyo'), files: 1 })
  await chat.edit(id, 'typo')
  await chat.react(id, '👍')
  assert.equal(await readNotification(bob.options, await newest(alice, chat)), undefined)
  assert.deepEqual(await readNotification(bob.options, fields), { ...shown('typo'), files: 1 })

  const app = await open(t, bob.options)
  await texts(app.conversation(chat.id), 'typo')
  assert.deepEqual(await readNotification(bob.options, fields), { ...shown('typo'), files: 1 })
  await app.close()
  await chat.delete(id)
  assert.equal(await readNotification(bob.options, fields), undefined)
})

test('push: the latest edit wins, even if the server swaps two', async t => {
  const { alice, bob, chat, shown } = await start(t)
  await bob.close()
  const second = await open(t, { did: alice.did, deviceId: 'phone' })
  const phone = await until(second, 'change', () => second.conversations().find(({ info }) => info.name === 'Climbing'))
  const id = await chat.post('first')
  const fields = await newest(alice, chat)
  await chat.edit(id, 'older')
  await texts(phone, 'older')
  await phone.edit(id, 'latest')
  const swapping: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) !== 'getMessages') return response
    const page = (await response.json()) as { messages: { seq: number; messageType: string; ciphertext: unknown }[] }
    const [a, b] = page.messages.filter(({ seq, messageType }) => seq > fields.seq && messageType === 'app')
    if (a && b) [a.ciphertext, b.ciphertext] = [b.ciphertext, a.ciphertext]
    return Response.json(page)
  }
  assert.deepEqual(await readNotification({ ...bob.options, fetch: swapping }, fields), shown('latest'))
})

test('push: a message is shown after replacements that the app has not seen', long, async t => {
  const { alice, bob, chat, shown } = await start(t)
  const carol = await open(t)
  await chat.add(carol.did)
  await reaches(carol, chat.id, 'active')
  await Promise.all([bob.close(), carol.close()])
  const successor = await (await chat.replace()).replace()
  await successor.send('moved')
  const fields = await newest(alice, successor)
  assert.equal(await readNotification(carol.options, fields), undefined, 'she has never accepted')
  assert.deepEqual(await readNotification(bob.options, fields), { ...shown('moved'), convoId: successor.id })
  await assertTexts(await reaches(await open(t, bob.options), successor.id, 'active'), 'moved')
})

test('push: a message is shown across deleted and expired ones, which show nothing', long, async t => {
  const { alice, bob, chat, send, shown } = await start(t)
  await bob.close()
  await chat.delete(await chat.post('deleted'))
  await chat.post({ text: 'disappearing', expiresIn: 1 })
  const expired = await newest(alice, chat)
  const fields = await send('last')
  await sleep(1100)
  assert.equal(await readNotification(bob.options, expired), undefined)
  assert.deepEqual(await readNotification(bob.options, fields), shown('last'))
})

test('push: an invitation shows nothing until it is accepted, and then needs a verified sender', long, async t => {
  const [alice, bob] = await Promise.all([open(t), open(t)])
  const phone = await open(t, { did: bob.did, deviceId: 'phone' })
  await bob.close()
  const chat = await alice.create({ name: 'Climbing', members: [bob.did] })
  await chat.send('hello')
  const fields = await newest(alice, chat)
  let lookups = 0
  const read = (verify: Options['identity']['verify']) =>
    readNotification({ ...bob.options, identity: { verify: (...args) => (lookups++, verify(...args)) } }, fields)
  const genuine = identity.verify.bind(identity)
  assert.deepEqual([await read(genuine), lookups], [undefined, 0])

  await cluster.call(bob.did, 'acceptConvo', { convoId: chat.id })
  assert.equal(await read(genuine), undefined, 'that is only the word of the server')
  await joined(phone, chat.id)
  const ofAlice = (answer: () => Promise<boolean>) =>
    read((key, store) => (key.did === alice.did ? answer() : genuine(key, store)))
  assert.equal(await ofAlice(() => Promise.resolve(false)), undefined)
  assert.equal(await ofAlice(() => Promise.reject(new Error('the PDS is down'))), undefined)
  assert.deepEqual(await read(genuine), {
    convoId: chat.id,
    name: 'Climbing',
    sender: alice.did,
    text: 'hello',
    files: 0,
  })
  await assertTexts(await joined(await open(t, bob.options), chat.id), 'hello')
})

test('push: the app may write between any two reads', long, async t => {
  const store = memoryStore()
  const { bob, chat, send, shown } = await start(t, { store })
  // The state of a small group fits into one record, which cannot be torn.
  const others = await Promise.all(Array.from({ length: 8 }, () => open(t)))
  await Promise.all([bob, ...others].map(client => client.close()))
  await chat.add(...others.map(other => other.did))
  const [guest] = others
  const reader = await store.openReadOnly?.()
  assert(reader && guest)
  // The guest can be added only 10 times a day, which limits the rounds.
  for (let at = 0, reads = 1; at < Math.min(reads, 16); at++) {
    const text = String(at)
    await chat.updateKeys()
    const fields = await send(text)
    // With a tree from after this change, the commit before the message cannot be applied.
    await (at % 2 === 0 ? chat.remove(guest.did) : chat.add(guest.did))
    await chat.send(`after ${text}`)
    const keys = new Set<string>()
    const get = async (key: string) => {
      if (!keys.has(key) && (reads = keys.add(key).size) === at + 1) {
        const app = await open(t, bob.options)
        await texts(app.conversation(chat.id), `after ${text}`)
        await app.close()
      }
      return reader.get(key)
    }
    const racing: Store = { ...store, openReadOnly: () => Promise.resolve({ ...reader, get }) }
    assert.deepEqual(await readNotification({ ...bob.options, store: racing }, fields), shown(text))
  }
})

test('push: a part of the state that the app replaces is missing for a moment', async t => {
  const store = memoryStore()
  const { bob, chat, send, shown } = await start(t, { store })
  await chat.add(...(await Promise.all(Array.from({ length: 8 }, async () => (await open(t)).did))))
  await send('large')
  await texts(bob.conversation(chat.id), 'large')
  await bob.close()
  const [reader, fields] = [await store.openReadOnly!(), await send('hello')]
  let parts = 0
  const get = async (key: string) =>
    key.startsWith('part/conversation/') && parts++ === 0 ? undefined : reader.get(key)
  const racing: Store = { ...store, openReadOnly: () => Promise.resolve({ ...reader, get }) }
  assert.deepEqual(await readNotification({ ...bob.options, store: racing }, fields), shown('hello'))
  assert.ok(parts > 0)
})

test('push: a slow lookup is awaited, and a removed device shows nothing', long, async t => {
  const { alice, bob, chat, shown } = await start(t)
  await bob.close()
  const phone = await open(t, { did: alice.did, deviceId: 'phone' })
  await (await joined(phone, chat.id)).send('from the phone')
  const fields = await newest(alice, chat)
  const slow = () => sleep(4000, true)
  assert.deepEqual(
    await readNotification({ ...bob.options, identity: { verify: slow } }, fields),
    shown('from the phone'),
  )
  await cluster.call(bob.did, 'removeDevice', { deviceId: bob.deviceId })
  await assert.rejects(readNotification(bob.options, fields), { code: 'DeviceRemoved' })
})

test("push: a second process reads a webhook's message, with and without the app", long, async t => {
  const received = new Deferred<{ notifications: (PushFields & { did: string })[] }>()
  const webhook = createServer((request, response) => {
    json(request)
      .then(body => {
        received.resolve(body as never)
      }, received.reject)
      .finally(() => response.end())
  })
  await once(webhook.listen(0, '127.0.0.1'), 'listening')
  t.after(() => webhook.close())
  const PUSH_WEBHOOK_URL = `http://127.0.0.1:${String((webhook.address() as AddressInfo).port)}`
  const server = await Cluster.start({ PUSH_WEBHOOK_URL, PUSH_WEBHOOK_SECRET: randomBytes(32).toString('base64') }, 1)
  t.after(() => server.close())
  const account = (did = newDid()) => ({
    did,
    service: server.url,
    token: () => server.token(did),
    identity: trustOnFirstUse(),
  })
  const [directory, storeKey] = [newDirectory(), randomBytes(32)]
  const alice = await open(t, account())
  const bob = await open(t, { ...account(), store: fileStore(directory), storeKey })
  const chat = await alice.create({ name: 'Climbing', members: [bob.did] })
  await joined(bob, chat.id)
  await bob.close()
  await chat.updateKeys()
  await chat.send('hello')

  const [notification] = (await received.promise).notifications
  const args = [
    'build/test/push-child.js',
    server.url,
    directory,
    storeKey.toString('hex'),
    JSON.stringify(notification),
  ]
  const run = async (): Promise<unknown> =>
    JSON.parse((await promisify(execFile)(process.execPath, args, { timeout: 25_000 })).stdout)
  const files = () => readdirSync(directory).map(name => [name, readFileSync(`${directory}/${name}`)])
  const expected = { convoId: chat.id, name: 'Climbing', sender: alice.did, text: 'hello', files: 0 }
  const before = files()
  assert.deepEqual(await run(), expected)
  assert.deepEqual(files(), before)

  const app = await open(t, bob.options)
  assert.deepEqual(await run(), expected)
  await app.conversation(chat.id).send('answer')
  await assertTexts(chat, 'hello', 'answer')
  await Promise.all([alice.close(), app.close()])
})

test('push: a service worker shows the message, with and without a tab', long, async t => {
  const bundle = { bundle: true, format: 'esm', tsconfigRaw: {} } as const
  await build({ ...bundle, entryPoints: ['test/support/push-page.ts'], outdir: 'build' })
  const browser = await launch()
  t.after(() => browser.close())
  const context = await browser.newContext()
  const did = newDid()
  const script = `/push-page.js?did=${did}`
  const openApp = async () => {
    const page = await context.newPage()
    await page.goto(`${cluster.url}/?did=${did}`)
    await page.addScriptTag({ url: script, type: 'module' })
    return {
      page,
      me: await page.evaluateHandle(() => (globalThis as unknown as { opening: Promise<Catbird> }).opening),
    }
  }
  // This page has no client. It delivers pushes as a push service would, and observes the results.
  const observer = await context.newPage()
  await observer.goto(`${cluster.url}/`)
  const devtools = await context.newCDPSession(observer)
  const registered = new Deferred<string>()
  devtools.on('ServiceWorker.workerRegistrationUpdated', ({ registrations: [first] }) => {
    if (first) registered.resolve(first.registrationId)
  })
  await devtools.send('ServiceWorker.enable')
  await observer.evaluate(async url => {
    await navigator.serviceWorker.register(url, { type: 'module' })
    await navigator.serviceWorker.ready
  }, script)

  const first = await openApp()
  const alice = await open(t, { identity: trustOnFirstUse() })
  const phone = await open(t, { did, deviceId: 'phone', identity: trustOnFirstUse() })
  const chat = await alice.create({ name: 'Climbing', members: [did] })
  await joined(phone, chat.id)
  async function push(text: string) {
    await chat.send(text)
    const result = await observer.evaluateHandle(() => ({
      shown: new Promise(resolve => {
        new BroadcastChannel('shown').onmessage = event => {
          resolve(event.data)
        }
      }),
    }))
    const data = JSON.stringify(await newest(alice, chat))
    await devtools.send('ServiceWorker.deliverPushMessage', {
      origin: cluster.url,
      registrationId: await registered.promise,
      data,
    })
    const expected = { convoId: chat.id, name: 'Climbing', sender: alice.did, text, files: 0 }
    assert.deepEqual(await result.evaluate(({ shown }) => shown), expected)
  }
  await push('with a tab')
  await first.page.close()
  await chat.updateKeys()
  await push('without a tab')

  const { me } = await openApp()
  const history = await me.evaluate(async (me, id) => {
    await me.conversation(id).send('answer')
    const all = []
    for await (const { text } of me.conversation(id).messages()) if (all.push(text) === 3) break
    return all
  }, chat.id)
  assert.deepEqual(history, ['with a tab', 'without a tab', 'answer'])
  await assertTexts(chat, ...history)
})
