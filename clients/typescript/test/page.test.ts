import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get } from 'node:http'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { Deferred } from '../src/async.js'
import { launch, openChat, send } from './support/browser.js'
import { cluster } from './support/clients.js'
import { LONG } from './support/cluster.js'

async function assertShown(page: Page, expected: string[]) {
  const bubbles = page.locator('article:not(.pending) p')
  await bubbles.getByText(expected.at(-1)!).waitFor()
  assert.deepEqual(await bubbles.allTextContents(), expected)
}

test('other websites cannot use the development endpoints', async () => {
  const response = await fetch(`${cluster.url}/dev/token?did=did:plc:a`, {
    method: 'POST',
    headers: { origin: 'https://evil.example' },
  })
  assert.equal(response.status, 403)
  const [rebound] = await once(
    get(`${cluster.url}/dev/cluster`, { headers: { host: 'evil.example:3000' } }),
    'response',
  )
  assert.equal(rebound.resume().statusCode, 403)
})

test('the web chat', { skip: !LONG }, async t => {
  const browser = await launch()
  t.after(() => browser.close())
  const context = await browser.newContext({ viewport: { width: 960, height: 690 } })
  const problems: string[] = []
  context.on('weberror', error => problems.push(error.error().message))
  context.on('request', request => request.url().startsWith(cluster.url) || problems.push(request.url()))
  let alice = await openChat(context, cluster.url)
  const bob = await openChat(context, `${cluster.url}/?user=bob`)
  const history: string[] = []

  async function say(page: Page, text: string) {
    history.push(text)
    await send(page, text)
    for (const page of [alice, bob]) await assertShown(page, history)
  }

  await t.test('two windows keep chatting while the owning node is killed', async () => {
    await say(alice, 'Climbing on Thursday?')
    await say(bob, 'Yes! I’ll bring the rope.')
    await say(alice, 'Hold on, I’m killing the node that owns this chat.')
    await alice.locator('[data-state=Owner]').getByRole('button', { name: 'Kill' }).press('Enter')
    const killed = alice.locator('[data-state=Down]')
    await killed.getByText('Down').waitFor()
    await say(bob, 'Still here. Six o’clock at the north wall?')
    await say(alice, 'See you there.')
    await alice.locator('[data-state=Owner]').waitFor()
    await alice.getByText('Connected').waitFor()
    for (const colorScheme of ['light', 'dark'] as const) {
      await alice.emulateMedia({ colorScheme })
      await alice.screenshot({ path: `build/chat-${colorScheme}.png` }) // docs/chat.png is a copy of the light one.
    }
    await killed.getByRole('button', { name: 'Start' }).press('Enter')
    await killed.waitFor({ state: 'detached' })
  })

  await t.test('a second tab works through the first, and takes over in the middle of a send', async () => {
    const first = alice
    alice = await openChat(context, cluster.url)
    await say(alice, '<b>from the second tab</b>')
    await assertShown(first, history)
    const stored = new Deferred<unknown>()
    await first.route('**/*.sendMessage', route => stored.resolve(route.fetch())) // The tab gets no response.
    await Promise.all([say(alice, 'exactly once'), stored.promise.then(() => first.close())])
    await say(alice, 'after the takeover')
    await alice.reload()
    await say(bob, 'after the reload')
  })

  await t.test('a second device joins', async () => {
    const phone = await openChat(context, `${cluster.url}/?user=bob&device=phone`)
    await say(phone, 'from the phone')
    await say(alice, 'to both devices')
    await assertShown(phone, history.slice(-2))
  })
  assert.deepEqual(problems, [])
})
