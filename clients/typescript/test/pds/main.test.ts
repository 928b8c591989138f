// tier: long, pds
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { memoryStore, type Catbird } from '@catbird/client'
import { openWithAgent } from '@catbird/client/atproto'
import { launch } from '../support/browser.js'
import { load } from './installation.js'
import { approveOAuth, LOOPBACK_ONLY } from './network.js'

test("make pds prints code that opens Alice's device, commands that write to her, and an app in which Bob gets her invitation", async t => {
  const child = spawn(process.execPath, ['build/test/pds/main.js'], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  t.after(() => child.kill())
  let output = ''
  for await (const line of createInterface(child.stdout)) {
    output += `${line}\n`
    if (line.includes('Ctrl-C')) break
  }
  const printed = (pattern: RegExp) => pattern.exec(output)?.[1] ?? assert.fail(`no ${pattern} in ${output}`)

  const code = printed(/In your own app:([^]*)Ctrl-C/)
  const run = new Function('AtpAgent', 'openWithAgent', 'memoryStore', `return (async () => {${code}; return me })()`)
  const { AtpAgent } = load<{ AtpAgent: unknown }>('@atproto/api')
  const alice: Catbird = await run(AtpAgent, openWithAgent, memoryStore)
  t.after(() => alice.close())
  await promisify(execFile)('sh', ['-ec', printed(/can write to her:([^]*)In your own app/)], { cwd: '/' })
  assert.equal((await alice.loadInbox())[0]?.info.directWith, await alice.resolve('builds.test'))

  const browser = await launch([LOOPBACK_ONLY])
  t.after(() => browser.close())
  const page = await browser.newPage({ locale: 'en-US' })
  page.setDefaultTimeout(60_000)
  await page.goto(printed(/Chat app: (\S+)/))
  await page.getByLabel('Your handle').fill('bob.test')
  await page.keyboard.press('Enter')
  await approveOAuth(page, printed(/bob\.test +password (\S+)/))
  await page.getByRole('button', { name: 'New chat' }).first().waitFor()
  await alice.create({ name: 'Climbing', members: ['bob.test'] })
  await page.getByText('Climbing').first().waitFor()

  child.kill('SIGINT')
  assert.deepEqual(await exited, [0, null])
  for (const url of output.match(/http:\/\/[\w.:]+/g)!) await assert.rejects(fetch(url), `${url} still responds`)
})
