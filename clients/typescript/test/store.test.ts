import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { memoryStore } from '@catbird/client'
import { fileStore } from '@catbird/client/node'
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
