// Records the directory that the command of the latest release writes, for released-command.test.ts:
//
//     node build.js test/stores/record-command.ts && node --test build/test/all.js
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { cluster, newDid, newDirectory, open, recordsOf, texts } from '../support/clients.js'
import { Command } from '../support/command.js'
import { PASSWORD, startPds } from '../support/httppds.js'
import { RELEASE, releasedUrl } from '../support/released.js'
import { dumpFiles } from './containers.js'

test('the directory of the command', async t => {
  const [did, pds, ann] = [newDid(), await startPds(cluster, recordsOf), await open(t)]
  t.after(() => {
    pds.close()
  })
  const catbird = new Command(newDirectory(), [process.execPath, fileURLToPath(new URL('cli.js', releasedUrl()))])
  assert.equal((await catbird.run(pds.login(did), '', { CATBIRD_PASSWORD: PASSWORD })).code, 0)
  const chat = await ann.create({ name: 'Team', members: [did] })
  await catbird.ok('join', chat.id)
  await chat.post('from Ann')
  await catbird.ok('send', 'Team', 'from the shell')

  const serve = catbird.start(t, 'serve', '--listen', '0')
  await serve.line()
  const hook = await catbird.ok('hook', 'Team')
  const post = (body: string) => fetch(hook, { method: 'POST', body, headers: { 'idempotency-key': body } })
  assert((await post('from a webhook')).ok)
  await texts(chat, 'from a webhook')
  await serve.stop()

  // From here on, the device finds no server, so its last message stays in the outbox.
  const login = join(catbird.home, 'catbird-login.json')
  writeFileSync(login, readFileSync(login, 'utf8').replaceAll(/127\.0\.0\.1:\d+/g, '127.0.0.1:1'))
  const offline = catbird.start(t, 'serve', '--listen', new URL(hook).port)
  await offline.line()
  assert((await post('waiting')).ok)
  await offline.stop()

  const recording = {
    id: chat.id,
    path: new URL(hook).pathname,
    login: readFileSync(login, 'utf8'),
    store: dumpFiles(join(catbird.home, 'catbird-store')),
    hooks: dumpFiles(join(catbird.home, 'catbird-hooks')),
  }
  writeFileSync(`test/stores/${RELEASE}-command.json`, `${JSON.stringify(recording, null, 2)}\n`)
})
