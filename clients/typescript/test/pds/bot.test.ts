// tier: long, pds
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { examplesIn } from '../support/examples.js'
import { botSettings } from './bot.js'
import { installation } from './installation.js'
import { eventually, network, newUser } from './support.js'

test('the bot of the quickstart runs as it is printed, and answers what it has missed', async t => {
  const cwd = mkdtempSync(join(tmpdir(), 'catbird-bot-'))
  t.after(() => rmSync(cwd, { recursive: true, maxRetries: 3 }))
  mkdirSync(join(cwd, 'node_modules/@catbird'), { recursive: true })
  symlinkSync(resolve('.'), join(cwd, 'node_modules/@catbird/client'))
  symlinkSync(join(installation, 'node_modules/@atproto'), join(cwd, 'node_modules/@atproto'))
  const settings = await botSettings(network)
  const [, printed = ''] = /```json\n(.*?)```/s.exec(readFileSync('../../docs/quickstart.md', 'utf8')) ?? []
  for (const key of Object.keys(JSON.parse(printed) as object)) assert.ok(key in settings, key)
  writeFileSync(join(cwd, 'bot.json'), JSON.stringify(settings))
  writeFileSync(join(cwd, 'bot.mts'), examplesIn('../../docs/quickstart.md', 'Run it').join(''))

  async function start() {
    const child = spawn(process.execPath, ['bot.mts'], { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
    t.after(() => child.kill())
    const exit = once(child, 'exit')
    const first = await createInterface(child.stdout)[Symbol.asyncIterator]().next()
    assert.equal(first.value, `Ready as ${settings.identifier}`)
    return () => (child.kill('SIGINT'), exit)
  }

  let stop = await start()
  const chat = await (await newUser(t, 'ann', 1)).client.direct(settings.identifier)
  await chat.post('Hello')
  await eventually(() => chat.info.lastMessage?.text === 'You said: Hello')
  await stop()
  await chat.post('Still there?')
  stop = await start()
  await eventually(() => chat.info.lastMessage?.text === 'You said: Still there?')
  await stop()
  assert.equal(chat.info.messageCount, 4)
})
