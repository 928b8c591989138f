import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { openChat, send } from '../../typescript/test/support/browser.js'
import { row } from './actions.js'
import { Demo, screenshots, watchedContext } from './support.js'

async function assertShown(page: Page, expected: string[]) {
  const texts = page.getByRole('log').locator('.message:not(.pending) .message-text')
  await texts.getByText(expected.at(-1)!).waitFor()
  assert.deepEqual(await texts.allTextContents(), expected)
}

test('make chat', async t => {
  const demo = await Demo.start({}, 3)
  t.after(() => demo.close())
  const { url } = demo.cluster
  const context = await watchedContext(demo.browser, [url], demo.problems)
  let alice = await openChat(context, url)
  const bob = await openChat(context, `${url}/?user=bob`)
  const history: string[] = []

  async function say(page: Page, text: string) {
    history.push(text)
    await send(page, text)
    for (const page of [alice, bob]) await assertShown(page, history)
  }

  await t.test('two windows keep chatting while the owning node is killed', async () => {
    const carol = await demo.open('carol')
    const id = await carol.evaluate(async () => (await me.direct('alice')).id)
    await row(alice, 'carol').waitFor()
    await alice.evaluate(id => me.conversation(id).accept(), id)
    await carol.evaluate(id => me.conversation(id).post('Lunch tomorrow?'), id)
    await carol.context().close()

    await say(alice, 'Climbing on Thursday?')
    await say(bob, 'Yes! I’ll bring the rope.')
    await say(alice, 'Hold on, I’m killing the node that owns this chat.')
    await alice.locator('[data-state=Owner]').getByRole('button', { name: 'Kill' }).press('Enter')
    const killed = alice.locator('[data-state=Down]')
    await killed.getByText('Down').waitFor()
    await say(bob, 'Still here. Six o’clock at the north wall?')
    await say(alice, 'See you there.')
    await bob.evaluate(() => me.inbox()[0]!.react(me.inbox()[0]!.info.lastMessage!.id, '👍'))
    await alice.getByRole('log').getByText('👍').waitFor()
    await alice.locator('[data-state=Owner]').waitFor()
    await alice.waitForFunction(() => me.online && me.inbox()[0]!.info.unread === 0)
    await screenshots(alice, 'tour') // docs/chat.png is a copy of tour-desktop-light.png.
    await killed.getByRole('button', { name: 'Start' }).press('Enter')
    await killed.waitFor({ state: 'detached' })
  })

  await t.test('a second tab works through the first, and takes over in the middle of a send', async () => {
    const first = alice
    alice = await openChat(context, url)
    await say(alice, '<b>from the second tab</b>')
    await assertShown(first, history)
    let onStored: (response: Promise<unknown>) => void
    const stored = new Promise(resolve => (onStored = resolve))
    await first.route('**/*.sendMessage', route => onStored(route.fetch())) // The tab gets no response.
    await Promise.all([say(alice, 'exactly once'), stored.then(() => first.close())])
    await say(alice, 'after the takeover')
    await alice.reload()
    await say(bob, 'after the reload')
  })

  await t.test('a second device joins', async () => {
    const phone = await openChat(context, `${url}/?user=bob&device=phone`)
    await say(phone, 'from the phone')
    await say(alice, 'to both devices')
    await assertShown(phone, history.slice(-2))
  })
})
