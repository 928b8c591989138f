// tier: more
import assert from 'node:assert/strict'
import { execFile, fork, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  watch,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { decode } from '@msgpack/msgpack'
import { memoryStore, sqliteStore, type SqliteDriver, type Store } from '@catbird/client'
import { fileStore, moveFileStore, nodeSqlite } from '@catbird/client/node'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'
import { keepDeviceId } from '../src/atproto/deviceid.js'
import { openForDevice } from '../src/store/store.js'
import { restoreFiles, type Files } from './stores/containers.js'
import { launchOptions } from './support/browser.js'
import { assertTexts, cluster, newDirectory, open, pair, texts } from './support/clients.js'
import { checks } from './support/conformance.js'
import { replayScene } from './support/scenes.js'

const sqliteIn = (directory: string, driver = nodeSqlite()) => sqliteStore(join(directory, 'db'), driver)
const onDisk = { file: fileStore, sqlite: sqliteIn }
const contentOf = (directory: string) =>
  readdirSync(directory)
    .map(name => readFileSync(join(directory, name), 'latin1'))
    .join()

/** Changes how a real database is called. */
const through =
  (query: (run: (sql?: string) => Promise<unknown[]>, sql: string) => Promise<unknown[]>): SqliteDriver =>
  async name => {
    const db = await nodeSqlite()(name)
    return { ...db, query: (sql, parameters) => query(async (other = sql) => db.query(other, parameters), sql) }
  }

/** Like the libraries of React Native, it responds later, and with an ArrayBuffer for a blob. */
const likePhones = through(async run => {
  await new Promise(setImmediate)
  const rows = (await run()) as { value?: Uint8Array | null }[]
  return rows.map(row => (row.value ? { value: new Uint8Array(row.value).buffer } : row))
})

test('every store passes the same checks', async t => {
  const stores = { memory: memoryStore, ...onDisk, 'asynchronous sqlite': (path: string) => sqliteIn(path, likePhones) }
  for (const [kind, create] of Object.entries(stores))
    for (const [name, check] of Object.entries(checks))
      await t.test(`${kind}: ${name}`, () => check(create(newDirectory())))

  const contents = `
    import { indexedDBStore } from '@catbird/client'
    import { checks } from './test/support/conformance.ts'
    globalThis.check = name => checks[name](indexedDBStore(name))`
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: '.' },
    bundle: true,
    tsconfigRaw: {},
    write: false,
  })
  // Only a profile on disk keeps large values in files of their own.
  const browser = await chromium.launchPersistentContext('', launchOptions([]))
  t.after(() => browser.close())
  const page = await browser.newPage()
  await page.route('**/*', route => route.fulfill({ contentType: 'text/html', body: '' }))
  await page.goto(cluster.url)
  await page.evaluate(outputFiles[0]!.text)
  for (const name of Object.keys(checks))
    await t.test(`IndexedDB: ${name}`, async () => void (await page.evaluate(`check(${JSON.stringify(name)})`)))
})

for (const [kind, create] of Object.entries(onDisk))
  test(`a ${kind} store is locked until its process is killed, and has every write whole`, async t => {
    const directory = newDirectory()
    const store = create(directory)
    const child = fork('build/test/store-child.js', [kind, directory])
    t.after(() => child.kill())
    let durable = 0
    child.on('message', (n: number) => (durable = n))
    async function assertCurrent(reader: { get(key: string): Promise<Uint8Array | undefined> }) {
      const least = durable
      const [count = 0, ...others] = new Set(new Uint32Array((await reader.get('count'))!.buffer))
      assert.ok(count >= least && others.length === 0, `${count} and ${others} after ${least}`)
    }
    await once(child, 'message')
    await assert.rejects(store.open(), { code: 'StoreLocked' })
    const reader = await store.openReadOnly!()
    while (durable < 10) await Promise.all([assertCurrent(reader), once(child, 'message')])
    await reader.close()
    // In a file store, this is usually between the two writes of a transaction.
    const watcher = watch(directory, (_, name) => ['count.bin', 'db'].includes(name!) && child.kill('SIGKILL'))
    await once(child, 'exit').finally(() => watcher.close())
    const opened = await openForDevice(store)
    t.after(opened.close)
    await assertCurrent(opened)
    assert.deepEqual(await opened.get('twin'), await opened.get('count'))
  })

test('of two writers that have passed the lock of a SQLite store, only one can write', async t => {
  const directory = newDirectory()
  const first = await sqliteIn(directory).open()
  symlinkSync('db', join(directory, 'link'))
  const second = await sqliteStore(join(directory, 'link'), nodeSqlite()).open()
  t.after(() => Promise.all([first.close(), second.close()]))
  await first.set('key', Uint8Array.of(1))
  for (let i = 0; i < 2; i++) await assert.rejects(second.set('key', Uint8Array.of(2)), { code: 'StoreLocked' })
  await assert.rejects(second.delete('key'), { code: 'StoreLocked' })
  await first.set('other', Uint8Array.of(3))
  assert.deepEqual(await first.get('key'), Uint8Array.of(1))
})

test('a SQLite store on a full disk', async t => {
  const directory = newDirectory()
  mkdirSync(directory)
  const onSmallDisk = ['-Urm', 'sh', '-c', 'mount -t tmpfs -o size=8m tmpfs "$0" && exec "$@"', directory]
  if (spawnSync('unshare', [...onSmallDisk, 'true']).status !== 0)
    return t.skip('NOT RUN: it needs Linux and the right to mount a tmpfs in a user namespace')
  const checks = {
    delete: 'deletes a large value, and leaves none of it',
    wipe: 'is wiped without room for a copy',
    'wipe-full': 'is wiped without any room',
    move: 'gives back the space of a move that has failed',
  }
  for (const [check, name] of Object.entries(checks))
    await t.test(name, async () => {
      const command = [process.execPath, 'build/test/fulldisk-child.js', check, directory]
      await promisify(execFile)('unshare', [...onSmallDisk, ...command])
    })
})

test('no replaced or deleted value stays in a SQLite database, however its rows have moved', async () => {
  const directory = newDirectory()
  const unsynced = through((run, sql) => run(sql.replace('synchronous = EXTRA', 'synchronous = OFF')))
  const store = sqliteIn(directory, unsynced)
  const opened = await store.open()
  const live = new Map<string, string>()
  let seed = 1
  const random = (below: number) => (seed = (seed * 48271) % 0x7fffffff) % below
  for (let n = 1000; n < 7000; n++) {
    const [key, mark] = [`m/${random(1500)}`, `<${n}>`]
    if (random(3) === 0) await opened.delete(key).then(() => live.delete(key))
    else
      await opened.set(key, Buffer.from(mark.repeat(2 + random(random(9) ? 8 : 400)))).then(() => live.set(key, mark))
  }
  await opened.close()
  assert.deepEqual(new Set(contentOf(directory).match(/<\d{4}>/g)), new Set(live.values()))
  await store.wipe!()
  assert.doesNotMatch(contentOf(directory), /<\d{4}>|m\/\d/)
  assert.ok(contentOf(directory).length < 10_000, 'the file shrinks')
})

test('a device on SQLite restarts, and leaves no deleted text in its files', async t => {
  const directory = newDirectory()
  const { alice, aliceChat, bobChat, id } = await pair(t, { store: sqliteIn(directory) })
  const secrets = [await bobChat.post('door code 4711'), await aliceChat.post(`${'x'.repeat(9000)} door code 0815`)]
  await bobChat.post('kept text')
  await texts(aliceChat, 'kept text')
  for (const secret of secrets) await aliceChat.delete(secret)
  await aliceChat.post('last')
  await alice.close()
  assert.deepEqual(new Set(contentOf(directory).match(/door code|kept text/g)), new Set(['kept text']))
  for (const name of readdirSync(directory)) assert.equal(statSync(join(directory, name)).mode & 0o077, 0)

  const again = await open(t, alice.options)
  await again.conversation(id).post('again')
  await texts(bobChat, 'again')
  await again.signOut()
  assert.doesNotMatch(contentOf(directory), /kept text|did:plc/)
})

test('a SQLite store says what is wrong, and stays unlocked', async t => {
  const directory = newDirectory()
  mkdirSync(directory)
  writeFileSync(join(directory, 'db'), 'a letter, and no database. '.repeat(40))
  for (let i = 0; i < 2; i++)
    await assert.rejects(open(t, { store: sqliteIn(directory) }), { code: 'StoreFailed', message: /not a database/ })
  assert.match(contentOf(directory), /^a letter/)
  for (const name of ['', ':memory:']) assert.throws(() => sqliteStore(name, nodeSqlite()), { code: 'InvalidRequest' })
})

test('a device moves from a fileStore to SQLite, wherever the move is interrupted', async t => {
  const original = newDirectory()
  const storeKey = crypto.getRandomValues(new Uint8Array(32))
  const { alice, aliceChat, bobChat, id } = await pair(t, { store: fileStore(original), storeKey })
  await aliceChat.post('before')
  await assert.rejects(moveFileStore(original, memoryStore()), { code: 'StoreLocked' })
  await alice.close()
  const keys = readdirSync(original).map(name => decodeURIComponent(name.slice(0, -4)))
  async function valuesOf(store: Store) {
    const reader = await store.openReadOnly!()
    return Promise.all(keys.map(key => reader.get(key))).finally(reader.close)
  }
  const expected = await valuesOf(fileStore(original))
  const offline = { ...alice.options, fetch: () => Promise.reject(new TypeError('offline')) }

  let to = ''
  const seen = new Set<string>()
  for (let step = 1, finished = false; !finished; step++) {
    const from = newDirectory()
    to = newDirectory()
    cpSync(original, from, { recursive: true })
    let left = step
    const failing = through((run, sql) => {
      const fails = /^(DELETE|BEGIN I|COMMIT|SELECT)/.test(sql) && --left <= 0
      return fails ? Promise.reject(new Error('the disk has failed')) : run()
    })
    finished = await moveFileStore(from, sqliteIn(to, failing)).catch(error => {
      assert.equal(error.code, 'StoreFailed')
      return false
    })
    const stores = [fileStore(from), sqliteIn(to)]
    const states = await Promise.all(stores.map(store => stateOf(store)))
    seen.add(states.join())
    for (const [i, store] of stores.entries())
      if (states[i] === 'refused') await assert.rejects(open(t, { ...offline, store }), { message: /moveFileStore/ })
    assert.equal(await moveFileStore(from, sqliteIn(to)), !finished)
    assert.deepEqual(await valuesOf(sqliteIn(to)), expected)
    assert.deepEqual(readdirSync(from), ['moving.bin', 'version.bin'])
  }
  assert.deepEqual([...seen], ['usable,empty', 'usable,refused', 'refused,refused', 'refused,usable'])

  const moved = await open(t, { ...alice.options, store: sqliteIn(to) })
  await moved.conversation(id).post('after')
  for (const chat of [moved.conversation(id), bobChat]) await assertTexts(chat, 'before', 'after')
  await assert.rejects(moveFileStore(original, sqliteIn(to)), { code: 'StoreLocked' })
  await moved.close()
  await assert.rejects(moveFileStore(original, sqliteIn(to)), { message: /already has a device/ })
  const missing = newDirectory()
  assert.deepEqual([await moveFileStore(missing, sqliteIn(to)), existsSync(missing)], [false, false])
})

test('a device moves into a store in which optionsFor() has only reserved an id', async t => {
  const [from, store] = [newDirectory(), sqliteIn(newDirectory())]
  const { alice, id } = await pair(t, { store: fileStore(from) })
  await alice.close()
  const idIn = () => keepDeviceId({ store }, () => Promise.resolve())
  const reserved = await idIn()
  assert.equal(await moveFileStore(from, store), true)
  await assert.rejects(open(t, { ...alice.options, store, deviceId: reserved }), { message: /the store belongs to/ })
  await (await open(t, { ...alice.options, store, deviceId: await idIn() })).conversation(id).post('moved')
})

test('a device of release 0.3 moves, and leaves a directory that its old client refuses', async t => {
  const { id, message, files, device } = await replayScene<{ id: string; message: string; files: Files }>(
    t,
    '0.3-directory',
  )
  const [directory, store] = [newDirectory(), sqliteIn(newDirectory())]
  restoreFiles(directory, files)
  assert.equal(await moveFileStore(directory, store), true)
  // Release 0.3 reads this record, and refuses every version above its own.
  assert.equal(decode(readFileSync(join(directory, 'version.bin'))), 1000)
  assert.equal(await moveFileStore(directory, store), false)
  const chat = (await open(t, { ...device('alice'), store })).conversation(id)
  assert.deepEqual(await chat.downloadBytes((await chat.entry(message))!.files[0]!), Uint8Array.of(7))
})

test('a move leaves a directory alone that has no device', async () => {
  const directory = newDirectory()
  mkdirSync(directory)
  writeFileSync(join(directory, 'model.bin'), 'weights')
  assert.deepEqual([await moveFileStore(directory, memoryStore()), readdirSync(directory)], [false, ['model.bin']])
})

async function stateOf(store: Store) {
  const reader = await store.openReadOnly!()
  const [moving, device] = await Promise.all([reader.get('moving'), reader.get('device')]).finally(reader.close)
  return moving ? 'refused' : device ? 'usable' : 'empty'
}

test('a move starts again if the directory was used since, and keeps to its target', async () => {
  const [directory, target] = [newDirectory(), memoryStore()]
  async function write(values: Record<string, number | undefined>) {
    const opened = await fileStore(directory).open()
    for (const [key, n] of Object.entries(values)) await (n ? opened.set(key, Uint8Array.of(n)) : opened.delete(key))
    await opened.close()
  }
  const failing = (when: (key?: string) => boolean): Store => ({
    ...target,
    async open() {
      if (when()) throw new Error('failed')
      const opened = await target.open()
      return {
        ...opened,
        set: (key, value) => (when(key) ? Promise.reject(new Error('failed')) : opened.set(key, value)),
      }
    },
  })
  await write({ a: 1, b: 1, device: 1, z: 1 })
  await assert.rejects(
    moveFileStore(
      directory,
      failing(key => key === 'z'),
    ),
  )
  await write({ a: undefined, b: 2 })
  await assert.rejects(
    moveFileStore(
      directory,
      failing(() => existsSync(join(directory, 'moving.bin'))),
    ),
  )
  await assert.rejects(moveFileStore(directory, memoryStore()), { message: /another store/ })
  assert.equal(await moveFileStore(directory, target), true)
  const { get } = await target.open()
  assert.deepEqual(await Promise.all(['a', 'b', 'z'].map(get)), [undefined, Uint8Array.of(2), Uint8Array.of(1)])
})
