// tier: more
// An update is one transaction, in every store.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore, sqliteStore, type OpenStore, type SqliteDriver } from '@catbird/client'
import { nodeSqlite } from '@catbird/client/node'
import { Lifetime } from '../src/base/async.js'
import { Parts } from '../src/store/parts.js'
import { openForDevice, Records } from '../src/store/store.js'
import { assertTexts, copyableStore, newDirectory, open, pair, storedTexts, texts } from './support/clients.js'
import { crashing, KINDS, storeWith } from './support/crashes.js'

for (const kind of KINDS)
  test(`after a crash, the parts are those of one save, and no others are left, with ${kind}`, async () => {
    const { crashes, store } = crashing(kind)
    const partsIn = async (from: typeof store) =>
      new Parts(new Records(await openForDevice(from), new Lifetime()), 'head')
    const [large, other, half] = ['a'.repeat(3000), 'b'.repeat(3000), 'c'.repeat(1500)]
    const states = [{}, { a: large }, { a: other, b: half }, { a: other, b: half, c: half }, { a: large }, { d: large }]
    const parts = await partsIn(store)
    for (const state of states) await parts.save(state)
    assert.ok(crashes.length >= states.length)
    for (const crashed of crashes) {
      const reopened = await partsIn(crashed)
      const loaded = Object.entries((await reopened.load()) ?? {}).sort()
      assert.ok(states.some(state => String(Object.entries(state)) === String(loaded)))
      await reopened.save({})
      assert.deepEqual(
        [...crashed.values.keys()].filter(key => key !== 'journal'),
        ['head'],
      )
    }
  })

test('commits that wait next to each other share a transaction, and none overtakes a read', async () => {
  const { crashes, store } = crashing('transactions')
  const records = new Records(await store.open(), new Lifetime())
  const set = (...values: number[]) => Promise.all(values.map(value => records.set('key', value)))
  const [, between, , after] = await Promise.all([set(1, 2, 3), records.get('key'), set(4, 5), records.get('key')])
  assert.deepEqual([between, after, crashes.length], [3, 5, 2])
})

test('a post() makes at most four commits in SQLite', async t => {
  let commits = 0
  const counting: SqliteDriver = async name => {
    const db = await nodeSqlite()(name)
    return { ...db, query: (sql, parameters) => ((commits += Number(sql === 'COMMIT')), db.query(sql, parameters)) }
  }
  const { alice, aliceChat } = await pair(t, { store: sqliteStore(`${newDirectory()}/db`, counting) })
  await aliceChat.post('The first one also fetches the members.')
  for (let i = 0; i < 3; i++) {
    commits = 0
    await aliceChat.entry(await aliceChat.post('Thursday?'))
    assert.ok(commits >= 3 && commits <= 4, `${String(commits)} commits`)
  }
  await alice.close()
})

test('a store that changes the values of another one sees every write', async t => {
  const flip = (value: Uint8Array) => value.map(byte => ~byte)
  const changed = ({ get, set }: OpenStore): Pick<OpenStore, 'get' | 'set'> => ({
    get: key => get(key).then(value => value && flip(value)),
    set: (key, value) => set(key, flip(value)),
  })
  const wrappers = [
    (opened: OpenStore) => ({ ...opened, ...changed(opened) }),
    (opened: OpenStore) => Object.assign(opened, changed(opened)),
    (opened: OpenStore) => Object.assign(Object.create(opened) as OpenStore, changed(opened)),
    (opened: OpenStore) => {
      const own: Partial<OpenStore> = changed(opened)
      const get = (target: OpenStore, name: keyof OpenStore) => {
        const value = own[name] ?? Reflect.get(target, name)
        return typeof value === 'function' ? value.bind(target) : value
      }
      return new Proxy(opened, { get })
    },
  ]
  for (const wrap of wrappers) {
    const inner = memoryStore()
    const alice = await open(t, { store: { open: () => inner.open().then(wrap) } })
    const chat = await alice.create()
    await chat.post('kept')
    await alice.close()
    await assertTexts((await open(t, alice.options)).conversation(chat.id), 'kept')
  }
})

test('messages that arrive one at a time end up in pages', async t => {
  const store = storeWith('transactions', new Map())
  const alice = await open(t, { store })
  const chat = await alice.create()
  const sent = Array.from({ length: 66 }, (_, i) => (i === 7 ? 'large '.repeat(1000).trim() : `text ${String(i)}`))
  const read = texts(chat, sent.at(-1))
  for (const text of sent) await chat.send(text)
  assert.deepEqual(await read, sent)
  await alice.close()
  assert.deepEqual(
    [...store.values.keys()].filter(key => /^messages?\//.test(key)).sort(),
    [7, 64, 65]
      .map(position => `message/${chat.id}/${String(position)}`)
      .sort()
      .concat(`messages/${chat.id}/0`),
  )
  const again = await open(t, { ...alice.options, store: copyableStore(store.values) })
  assert.deepEqual(await storedTexts(again.conversation(chat.id)), sent)
})
