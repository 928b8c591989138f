import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import fs, { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { test } from 'node:test'
import { memoryStore } from '@catbird/client'
import { fileStore } from '@catbird/client/node'
import { Lifetime } from '../src/base/async.js'
import { put, Records, type Write } from '../src/store/store.js'
import { assertTexts, newDirectory, next, open } from './support/clients.js'

test('a file store is locked, encrypted and bound to its device', async t => {
  const directory = newDirectory()
  const alice = await open(t, { store: fileStore(directory), storeKey: crypto.getRandomValues(new Uint8Array(32)) })
  const chat = await alice.create({ name: 'plaintext' })
  await chat.send('plaintext')
  await assert.rejects(open(t, alice.options), { code: 'StoreLocked' })
  await alice.close()
  await assert.rejects(chat.send('refused'), { code: 'Closed' })
  for (const name of readdirSync(directory))
    assert.doesNotMatch(readFileSync(join(directory, name), 'latin1'), /plaintext|did:plc/)
  for (const wrong of [{ storeKey: new Uint8Array(32) }, { storeKey: undefined }, { deviceId: 'other' }]) {
    await assert.rejects(open(t, { ...alice.options, ...wrong }), { code: 'StoreFailed' })
  }
  await assertTexts((await open(t, alice.options)).conversation(chat.id), 'plaintext')
})

test('a failed write stops the client', async t => {
  const store = await memoryStore().open()
  const alice = await open(t, { store: { open: async () => store } })
  const chat = await alice.create()
  const closed = next(alice, 'close')
  store.set = () => Promise.reject(new Error('disk full'))
  await assert.rejects(chat.send('lost'), { code: 'StoreFailed' })
  assert.equal((await closed)[0].code, 'StoreFailed')
})

test('waiting transactions of a file store share a journal, and single writes need none', async t => {
  const directory = newDirectory()
  const records = new Records(await fileStore(directory).open(), new Lifetime())
  t.after(() => records.close())
  const journals = async (transactions: Write[][]) => {
    const rename = t.mock.method(fs, 'renameSync')
    syncBuiltinESMExports()
    await Promise.all(transactions.map(writes => records.commit(writes))).finally(() => {
      t.mock.restoreAll()
      syncBuiltinESMExports()
    })
    return rename.mock.calls.filter(call => call.arguments[1] === join(directory, 'journal.bin')).length
  }
  assert.equal(await journals([1, 2, 3].map(n => [put(`own${String(n)}`, n), put('shared', n)])), 1)
  assert.equal(await journals([1, 2].map(n => [put(`single${String(n)}`, n)])), 0)
  const keys = ['own1', 'own2', 'own3', 'shared', 'single1', 'single2']
  assert.deepEqual(await Promise.all(keys.map(key => records.get(key))), [1, 2, 3, 3, 1, 2])
})

test('a lock ends with its process, even if another process has got the pid', async t => {
  const other = spawn(process.execPath, ['-e', 'process.stdin.resume()'])
  t.after(() => other.kill())
  for (const content of ['', 'the start of another process']) {
    const directory = newDirectory()
    mkdirSync(directory)
    writeFileSync(join(directory, `${other.pid}_${Date.now() - 3_600_000}_0.lock`), content)
    await (await fileStore(directory).open()).close()
    assert.deepEqual(readdirSync(directory), [])
    writeFileSync(join(directory, `${other.pid}_${Date.now()}_0.lock`), '')
    await assert.rejects(fileStore(directory).open(), { code: 'StoreLocked' })
  }
})
