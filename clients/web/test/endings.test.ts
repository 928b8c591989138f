import assert from 'node:assert/strict'
import { test } from 'node:test'
import { box, button, dialog, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'

test('a direct chat that was left for a new one ends, and can be deleted', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  await bob.evaluate(() => me.direct('alice').then(chat => chat.post('Hello')))
  const old = await alice.evaluate(async () => (await me.direct('bob')).id)
  await show(alice, old)
  await message(alice, 'Hello').waitFor()
  await box(alice).fill('Half a thought')
  await bob.evaluate(id => me.conversation(id).leave(), old)
  await alice.getByRole('region', { name: 'Not sent' }).getByText('Half a thought').waitFor()
  await bob.evaluate(() => me.direct('alice').then(chat => chat.post('Again')))
  await alice.locator('ul[aria-label=Ended]').getByText('Hello').waitFor()
  await screenshots(alice, 'ended-direct')
  await button(alice, 'Open it').click()
  await message(alice, 'Again').waitFor()
  await say(alice, 'Welcome back')

  await show(alice, old)
  await message(alice, 'Hello').waitFor()
  await button(alice, 'Details').click()
  await button(alice, 'Delete chat').click()
  await screenshots(alice, 'ended-delete')
  await button(dialog(alice, 'Delete this conversation?'), 'Delete').click()
  await alice.locator('ul[aria-label=Ended]').waitFor({ state: 'detached' })
  await alice.waitForURL(url => !url.hash.includes(old))
  const traces = await alice.evaluate(id => Object.keys(localStorage).filter(key => key.includes(id)), old)
  assert.deepEqual([traces, await alice.evaluate(() => me.conversations().length)], [[], 1])
})
