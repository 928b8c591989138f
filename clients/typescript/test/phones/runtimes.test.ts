// tier: long, runtimes
// Run by `make test STEP=runtimes`, which installs Bun and Deno.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { before, test } from 'node:test'
import { startApp } from './host.js'
import { compile, installApp } from './project.js'
import { checkFeatures } from './scenario.js'

const project = resolve('../../.tools/runtimes')
const env = { HOME: project, PATH: process.env.PATH, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' }
const FLAGS = {
  bun: ['--no-install'],
  deno: ['run', '--allow-net=127.0.0.1', '--allow-read', '--allow-env', '--node-modules-dir=manual'],
}

before(async () => {
  const app = await installApp(project)
  writeFileSync(`${app}/stdio.js`, await compile('stdio', 'esm'))
  writeFileSync(`${app}/main.js`, `import './stdio.js'\nawait import('./app.js')\n`)
})

for (const [name, flags] of Object.entries(FLAGS)) {
  test(name, async t => {
    const command = [`${project}/node_modules/.bin/${name}`, ...flags, `${project}/app/main.js`]
    const { app, chat, photoId } = await checkFeatures(t, () => startApp(t, { command, env }))
    await app.call('reopen')
    await app.call('join', chat.id)
    assert.equal(await app.call('read', await chat.post('Back again?')), 'Back again?')
    await assert.doesNotReject(app.call('download', photoId))
    assert.deepEqual(app.logs, [])
  })
}
