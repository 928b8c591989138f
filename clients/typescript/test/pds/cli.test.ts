// tier: long, pds
// The command `catbird` from a packed tarball, with the reference PDS, Alertmanager and catbirdctl.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { Command } from '../support/command.js'
import { root } from './installation.js'
import { freePort } from './network.js'
import { eventually, network, newUser } from './support.js'

const run = async (program: string, args: string[], options = {}) =>
  (await promisify(execFile)(program, args, options)).stdout.trim()

test('an installed command posts from a shell, Alertmanager and the server, as the guide says', async t => {
  const directory = mkdtempSync(join(tmpdir(), 'catbird-command-'))
  const tarball = await run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', directory])
  await run('npm', ['install', '--global', '--prefix', directory, join(directory, tarball)], { cwd: directory })
  const catbird = new Command(join(directory, 'home'), [join(directory, 'bin/catbird')])

  const [ann, ci] = [await newUser(t, 'ann', 0), await network.createAccount('builds', 1)]
  const { data } = await ci.agent.call<{ password: string }>('com.atproto.server.createAppPassword', {}, { name: 'ci' })
  const lookups = ['--pds', network.handleResolver, '--plc', network.plcUrl, '--allow-private']
  const login = ['login', ci.handle, '--service', network.service, ...lookups]
  assert.equal((await catbird.run(login, '', { CATBIRD_PASSWORD: data.password })).stderr, '')
  await ci.agent.call('com.atproto.server.revokeAppPassword', {}, { name: 'ci' })

  const chat = await ann.client.create({ name: 'Team' })
  await catbird.ok('join', (await chat.link('https://chat.example.org')).url)
  await chat.letIn(ci.did)
  const arrives = (text: RegExp) => eventually(() => text.test(chat.info.lastMessage?.text ?? ''))
  await catbird.ok('send', 'Team', 'The build has passed.')
  await arrives(/has passed/)

  const serve = catbird.start(t, 'serve', '--listen', '0')
  await serve.line()
  const url = await catbird.ok('hook', 'Team')
  const guide = readFileSync(join(root, 'docs/command.md'), 'utf8')
  const example = (language: string) => new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(guide)?.[1] ?? ''
  const config = join(directory, 'alertmanager.yml')
  writeFileSync(
    config,
    example('yaml')
      .replace(/http:\S+/, url)
      .replace('route:', 'route:\n  group_wait: 0s'),
  )
  const address = `127.0.0.1:${String(await freePort())}`
  const flags = [`--config.file=${config}`, `--storage.path=${directory}`, `--web.listen-address=${address}`]
  const program = await run('sh', [join(root, 'tools/alertmanager.sh')])
  const alertmanager = spawn(program, [...flags, '--cluster.listen-address=', '--log.level=warn'], { stdio: 'inherit' })
  t.after(() => alertmanager.kill('SIGKILL'))
  const alert = { labels: { alertname: 'DiskFull', instance: 'db' }, annotations: { summary: 'The disk is full.' } }
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify([alert]) }
  await eventually(async () => (await fetch(`http://${address}/api/v2/alerts`, init).catch(() => undefined))?.ok)
  await arrives(/^🔥 Firing: DiskFull\nThe disk is full\.\ninstance=db$/)

  const env = { ...process.env, HOOK_URL: url, ALERT_URL: url, CATBIRD_ENV_FILE: '' }
  await run(join(root, 'bin/catbirdctl'), ['status', '--test-alert'], { env })
  await arrives(/test/i)
  const readme = readFileSync('README.md', 'utf8')
  await run('sh', ['-c', /^ +(curl .*)$/m.exec(readme)?.[1] ?? 'false'], { env })
  await arrives(/^The backup has failed/)
  const go = /```go\n(.*?)```/s.exec(readme)?.[1] ?? ''
  const imports = 'import ("net/http"; "os"; "strings")'
  writeFileSync(join(directory, 'main.go'), `package main\n${imports}\nfunc main() {\n${go}_, _ = resp, err\n}`)
  const before = chat.info.messageCount
  await run('go', ['run', 'main.go'], { env, cwd: directory })
  await eventually(() => chat.info.messageCount > before)

  await serve.stop()
  await catbird.ok('logout')
  rmSync(directory, { recursive: true })
})
