// tier: more
// What notifications keep in the pushStore, so that each reads only what has come since the last one.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { memoryStore, type DeviceKey, type Options } from '@catbird/client'
import { readGroupName, readNotification, type PushFields } from '@catbird/client/push'
import { Deferred, Lifetime } from '../src/base/async.js'
import { importKey } from '../src/base/bytes.js'
import { Checkpoint } from '../src/push/checkpoint.js'
import { PushStore } from '../src/push/pushstore.js'
import { StoreView } from '../src/push/view.js'
import { pack, Records } from '../src/store/store.js'
import {
  assertTexts,
  cluster,
  copyableStore,
  joined,
  methodOf,
  open,
  texts,
  unreachable,
  until,
} from './support/clients.js'
import { storeWith } from './support/crashes.js'
import { largeGroup } from './support/largegroup.js'
import { long } from './support/tier.js'

/** Returns the text of a notification, and where its pages of the log have started. */
async function notify(options: Options, push: PushFields) {
  const since: number[] = []
  const spy: typeof fetch = (url, init) => {
    if (methodOf(url) === 'getMessages') since.push(Number(new URL(url as string).searchParams.get('sinceSeq')))
    return (options.fetch ?? fetch)(url, init)
  }
  return { text: (await readNotification({ ...options, fetch: spy }, push))?.text, since }
}

/** Returns all that somebody who has both stores and their key finds in the checkpoint. */
async function contentOf(options: Options, convoId: string): Promise<string> {
  const storeKey = options.storeKey && (await importKey(options.storeKey as Uint8Array))
  const view = new StoreView(await options.store.open())
  const records = new Records(view, new Lifetime(), storeKey)
  const pushStore = PushStore.of(options) ?? assert.fail()
  await (await Checkpoint.open({ pushStore, view, records, storeKey }, convoId, Infinity)).restore()
  const all = await Promise.all(view.written.map(async ([key]) => pack([key, await records.get(key)])))
  return Buffer.concat(all).toString('latin1')
}

/** Bob has closed the app. */
async function away(t: TestContext, more: Partial<Options> = {}) {
  const store = copyableStore()
  const [alice, bob] = await Promise.all([open(t), open(t, { store, pushStore: memoryStore(), ...more })])
  const chat = await alice.create({ name: 'Climbing', members: [bob.did] })
  await chat.post('hello')
  await assertTexts(await joined(bob, chat.id), 'hello')
  await bob.close()
  async function post(text: string) {
    const id = await chat.post(text)
    return { id, convoId: chat.id, seq: (await chat.entry(id))?.seq ?? assert.fail() }
  }
  return { alice, chat, post, store, options: bob.options }
}

for (const storeKey of [undefined, new Uint8Array(32).fill(7)]) {
  test(`a notification continues from the last one, and keeps no text ${storeKey ? 'under' : 'without'} a storeKey`, async t => {
    const { chat, post, store, options } = await away(t, { storeKey })
    const before = new Map(store.values)
    const first = await post('classified 1')
    await post('classified'.repeat(500))
    await chat.updateKeys()
    const second = await post('classified 2')
    assert.equal((await notify(options, second)).text, 'classified 2')
    await chat.updateKeys()
    const third = await post('classified 3')
    assert.deepEqual(await notify(options, third), { text: 'classified 3', since: [second.seq - 2] })
    assert.equal((await notify(options, first)).text, 'classified 1')
    await chat.edit(third.id, 'classified 4')
    assert.deepEqual(await notify(options, third), { text: 'classified 4', since: [third.seq - 2] })

    const content = await contentOf(options, chat.id)
    assert(content.includes(second.id) && !/classified|hello/.test(content))
    assert.deepEqual(store.values, before)
    assert.deepEqual([await readGroupName(options, chat.id), await readGroupName(options, '00')], ['Climbing', ''])

    const bob = await open(t, options)
    assert((await texts(bob.conversation(chat.id), 'classified 2')).includes('classified 1'))
    await bob.close()
    assert.equal(await contentOf(options, chat.id), '')
    assert.equal((await notify(options, await post('later'))).text, 'later')
  })
}

test('a checkpoint has no text of a held message', async t => {
  const { chat, post, options } = await away(t)
  const carol = await open(t)
  await chat.add(carol.did)
  await (await joined(carol, chat.id)).post('classified')
  const push = await post('next')
  unreachable.add(carol.did)
  assert.equal((await notify(options, push)).text, 'next')
  const content = await contentOf(options, chat.id)
  assert(content.includes('held/') && !content.includes('classified'))
})

test('a damaged checkpoint and a restored server cost only a replay', async t => {
  const pushStore = copyableStore()
  const { alice, chat, post, options } = await away(t, { pushStore })
  await post('kept')
  await notify(options, await post('kept too'))
  for (const [key, value] of pushStore.values) if (key.startsWith('checkpoint/')) value.fill(0, -8)
  assert.equal((await notify(options, await post('damaged'))).text, 'damaged')

  const store = copyableStore()
  const carol = await open(t, { store })
  await chat.add(carol.did)
  await joined(carol, chat.id)
  await carol.close()
  const backup = await cluster.backup()
  await chat.updateKeys()
  await notify(options, await post('lost'))
  await alice.close()
  await cluster.restore(backup)
  const other = (await open(t, carol.options)).conversation(chat.id)
  for (const text of ['one', 'two']) await other.post(text)
  const seq = (await other.entry(await other.post('three')))?.seq ?? assert.fail()
  assert.equal((await notify(options, { convoId: chat.id, seq })).text, 'three')
  assert.deepEqual(await notify(options, { convoId: chat.id, seq }), { text: 'three', since: [seq - 2] })
})

test('a notification that is under way during a sign-out leaves no checkpoint', async t => {
  const pushStore = copyableStore()
  const { chat, post, options } = await away(t, { store: memoryStore(), pushStore })
  const carol = await open(t)
  await chat.add(carol.did)
  await (await joined(carol, chat.id)).post('needs a lookup')
  let wiped: Promise<void> | undefined
  const verify = () => (wiped ??= options.store.wipe?.() ?? assert.fail()).then(() => true)
  await notify({ ...options, identity: { verify } }, await post('next')).catch(() => undefined)
  assert(wiped)
  assert.deepEqual([...pushStore.values.keys()], ['session'])
})

test(
  'of a long log, an interrupted notification keeps its progress, and the app stores each page once',
  long,
  async t => {
    let writes = 0
    const identity = { verify: () => Promise.resolve(true) }
    const store = storeWith('transactions', new Map(), () => writes++)
    const bob = await open(t, { store, pushStore: memoryStore(), identity })
    const group = await largeGroup(cluster, bob, 4)
    await bob.close()
    await group.updateKeys(205)
    const push = await group.post('at last')

    const now = performance.now.bind(performance)
    let late = 0
    t.mock.method(performance, 'now', () => now() + late)
    const failing: typeof fetch = async (url, init) => {
      const query = new URL(url as string).searchParams
      if (query.get('limit') !== '100') return fetch(url, init)
      late += 500
      return Number(query.get('sinceSeq')) < 200
        ? fetch(url, init)
        : Response.json({ error: 'InvalidRequest', message: 'stop' }, { status: 400 })
    }
    await assert.rejects(notify({ ...bob.options, fetch: failing }, push))
    t.mock.restoreAll()
    const { text, since } = await notify(bob.options, push)
    assert.equal(text, 'at last')
    assert(Math.min(...since) >= 99)

    writes = 0
    await assertTexts((await open(t, bob.options)).conversation(group.convoId), 'at last')
    assert(writes < 30, `${String(writes)} transactions`)
  },
)

test('a newcomer looks up the senders of a backlog side by side, and stores its page once', async t => {
  const senders = 30
  const identity = { verify: () => Promise.resolve(true) }
  const [alice, carol] = await Promise.all([open(t, { identity }), open(t, { identity })])
  const group = await largeGroup(cluster, alice, senders + 1, async chat => {
    await carol.askToJoin((await chat.link('https://chat.example.org/')).url)
    await carol.close()
    return carol.did
  })
  await alice.close()
  for (let i = 0; i < senders; i++) await group.post(String(i), i)

  // The first sender is answered only once another lookup has begun.
  const { promise: second, resolve } = new Deferred()
  let lookups = 0
  const verify = async ({ did }: DeviceKey) => {
    if (did === alice.did || did === carol.did) return true
    if (++lookups === 2) resolve()
    return second.then(() => true)
  }
  const app = await open(t, { ...carol.options, identity: { verify } })
  const counts = new Set<number>()
  let wasHeld = false
  await until(app, 'change', () => {
    const { messageCount = 0, held = 0 } = app.conversations()[0]?.info ?? {}
    wasHeld ||= held > 0
    return counts.add(messageCount).has(senders)
  })
  assert(!wasHeld)
  assert(counts.size <= 3, `the app saw these counts of messages: ${[...counts].join()}`)
})
