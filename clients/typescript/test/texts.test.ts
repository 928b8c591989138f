// tier: more
// The texts that a search reads. They are in lower case, so the tests write in capitals to tell them from the messages.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { Catbird, Options } from '@catbird/client'
import { Deferred } from '../src/base/async.js'
import { toUtf8 } from '../src/base/bytes.js'
import { methodOf, open } from './support/clients.js'
import { storeWith } from './support/crashes.js'
import { PAST } from './support/history.js'
import { replayScene } from './support/scenes.js'
import { recordsWith } from './support/timeline.js'

type Values = Map<string, Uint8Array>

const offline = () => Promise.reject(new Error('offline'))
const keysLike = (values: Values, pattern: RegExp) => [...values.keys()].filter(key => pattern.test(key))

async function found(me: Catbird, query: string): Promise<string[]> {
  const texts = []
  for await (const { entry } of me.search(query)) texts.push(entry.text)
  return texts
}

/** Opens a client, and waits until the store has this many records with texts. */
async function openWithTexts(t: TestContext, options: Partial<Options>, values: Values, records = 1) {
  const written = new Deferred()
  const check = () => {
    if (keysLike(values, /\/texts\//).length >= records) written.resolve()
  }
  const me = await open(t, { ...options, store: storeWith('transactions', values, () => setImmediate(check)) })
  check()
  await written.promise
  return me
}

/** Makes the server's clock seem a day ahead. */
const tomorrow: typeof fetch = async (url, init) => {
  const response = await fetch(url, init)
  if (methodOf(url) !== 'createSession') return response
  const serverTime = new Date(Date.now() + 86_400_000).toISOString()
  return Response.json({ ...((await response.json()) as object), serverTime })
}

test('the texts of a search follow the messages, also in a store of release 0.4', async t => {
  const { id, secret, draft, device } = await replayScene<Record<'id' | 'secret' | 'draft', string>>(t, '0.4-texts')
  const options = device('alice')
  const base = options.store.values
  const long = `${'LONG '.repeat(300)}ROPE`
  assert.equal(keysLike(base, /^message\//).length, 66)
  await (await openWithTexts(t, options, base)).close()

  const copy = async (t: TestContext, more: Partial<Options> = {}) => {
    const values = new Map(base)
    const crashes: Values[] = []
    const store = storeWith('transactions', values, () => crashes.push(new Map(values)))
    const me = await open(t, { ...options, store, ...more })
    /** Checks that the text is gone, and that no crash would have left it without its message. */
    const assertGone = (text: string) => {
      assert.equal(recordsWith({ values: base }, text).length, 1)
      assert.deepEqual(recordsWith(store, text), [])
      for (const values of crashes)
        if (recordsWith({ values }, text.toUpperCase()).length === 0)
          assert.deepEqual(recordsWith({ values }, text), [])
    }
    return { me, own: me.conversation(id), store, assertGone }
  }

  await t.test('an unsent edit, and clearing', async t => {
    const { me, own, assertGone } = await copy(t, { fetch: offline })
    assert.deepEqual(await found(me, 'rope'), ['LAST ROPE', long, 'FLEETING ROPE', 'DRAFT ROPE', 'SECRET ROPE'])
    await new Promise<void>(onStored => void own.edit(draft, 'UNSENT', { onStored }).catch(() => undefined))
    assert.deepEqual([await found(me, 'unsent'), await found(me, 'draft')], [['UNSENT'], []])
    await own.clearHistory()
    assertGone('secret rope')
  })

  await t.test('expiry', async t => {
    const { me, own, assertGone } = await copy(t, { fetch: tomorrow })
    await me.loadInbox()
    await own.entry(secret)
    assertGone('fleeting rope')
  })

  await t.test('an edit, a deletion, and forgetting', async t => {
    const { me, own, store, assertGone } = await copy(t)
    await own.edit(draft, 'FINAL')
    assert.deepEqual([await found(me, 'final'), await found(me, 'draft')], [['FINAL'], []])
    assertGone('draft rope')
    await own.delete(secret)
    assertGone('secret rope')
    assert.equal(recordsWith(store, 'final').length, 1)
    await own.leave()
    await own.forget()
    assert.deepEqual(keysLike(store.values, /\/texts\//), [])
  })
})

test('a search reads only the texts and its hits, and the texts are encrypted', async t => {
  const values: Values = new Map()
  const storeKey = crypto.getRandomValues(new Uint8Array(32))
  const first = await open(t, { store: storeWith('transactions', values), storeKey })
  const hits = [0, 1023, 1024, 2047, 2048, 2059]
  const messages = Array.from({ length: 2060 }, (_, i) => ({
    ...{ seq: i + 1, createdAt: new Date(1e12 + i).toISOString(), sender: 'did:plc:friend', deviceId: 'phone' },
    data: toUtf8(hits.includes(i) ? `NEEDLE ${String(i)}` : 'HAYSTACK'),
  }))
  await first.gateway.call('importMessages', PAST, messages)
  await first.close()
  const second = await openWithTexts(t, first.options, values, 2)
  assert.deepEqual(await found(second, 'needle'), hits.map(i => `NEEDLE ${String(i)}`).reverse())
  await second.close()
  assert.deepEqual(recordsWith({ values }, 'haystack'), [])

  const store = storeWith('transactions', values)
  const third = await open(t, { ...first.options, store, fetch: offline })
  const reads = t.mock.method(await store.open(), 'get').mock
  assert.deepEqual(await found(third, 'absent'), [])
  const early = reads.calls
    .map(call => call.arguments[0])
    .filter(key => /\/rows\/imported\/\d$|^imported\/.*\/0$/.test(key))
  assert.deepEqual(early, [])
})
