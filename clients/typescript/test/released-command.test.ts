// tier: more
// Opens the directory that the command of release 0.7 has written. test/stores/record-command.ts shows what it contains.
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { restoreFiles, type Files } from './stores/containers.js'
import { newDirectory } from './support/clients.js'
import { Command } from './support/command.js'

type Recording = Record<'id' | 'path' | 'login', string> & Record<'store' | 'hooks', Files>

test('the directory of the command of release 0.7 keeps its chat, its webhook and its outbox', async t => {
  const { id, path, login, store, hooks } = JSON.parse(
    readFileSync('test/stores/81a34f25-command.json', 'utf8'),
  ) as Recording
  const catbird = new Command(newDirectory())
  mkdirSync(catbird.home, { mode: 0o700 })
  writeFileSync(join(catbird.home, 'catbird-login.json'), login)
  restoreFiles(join(catbird.home, 'catbird-store'), store)
  restoreFiles(join(catbird.home, 'catbird-hooks'), hooks)

  const serve = catbird.start(t, 'serve', '--listen', '0')
  await serve.line()
  assert.match(await catbird.ok('chats'), new RegExp(`${id} .*Team`))
  const hook = await catbird.ok('hook', 'Team')
  assert.equal(new URL(hook).pathname, path)
  for (const body of ['from a webhook', 'waiting', 'new'])
    assert((await fetch(hook, { method: 'POST', body, headers: { 'idempotency-key': body } })).ok)

  const tail = catbird.start(t, 'tail', 'Team', '--json')
  for (const text of ['from Ann', 'from the shell', 'from a webhook'])
    assert.equal((JSON.parse(await tail.line()) as { text: string }).text, text)
  await tail.stop()
  await serve.stop()
  assert.match(await serve.stderr, /unsent messages in the outbox: 2\./)
})
