// tier: long, slow
// Earlier messages for new members and new devices.
import { newPoll } from '@catbird/client'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { press } from './actions.js'
import { box, button, choose, createGroup, dialog, drawPicture, log, message, say, show } from './chat-support.js'
import { Demo, screenshots } from './support.js'
import { becomes } from './worker-support.js'

const pins = (page: Page) => page.getByRole('region', { name: 'Pinned messages' })
const setting = (page: Page) => page.getByLabel('New members can read earlier messages')

test('a newcomer and a new device get the pins, the polls and the photos', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  await press(alice, 'New group')
  await alice.getByLabel('Name', { exact: true }).fill('Climbing')
  assert.equal(await setting(alice).isChecked(), true)
  await screenshots(alice, 'share-new-group')
  await setting(alice).uncheck()
  await press(alice, 'Create group')
  await box(alice).waitFor()
  const id = await alice.evaluate(() => me.conversations()[0]!.id)
  await say(alice, 'The door code is 1234')
  await choose(alice, 'door code', 'Pin')
  await pins(alice).waitFor()

  await press(alice, 'Details')
  await setting(alice).check()
  await alice.getByText('They will be able to read earlier messages, but not 1 of the pins.').click()
  await alice.getByRole('dialog').getByText('New members do not get this pin: The door code').waitFor()
  await screenshots(alice, 'share-details')
  await alice.keyboard.press('Escape')
  await log(alice).getByText('You let new members read what is written from now on').waitFor()
  await alice
    .locator('input[type=file]')
    .setInputFiles({ name: 'wall.png', mimeType: 'image/png', buffer: await drawPicture(alice) })
  await say(alice, 'The north wall')
  await alice.evaluate(async ({ id, poll }) => me.conversation(id).vote(await me.conversation(id).post(poll), 1), {
    id,
    poll: newPoll({ question: 'Which day?', options: ['Friday', 'Saturday'] }),
  })
  await press(alice, 'Details')
  await alice.getByRole('textbox', { name: 'Add people' }).fill('bob')
  await button(alice, 'Add').click()
  await show(bob, id)
  await press(bob, 'Accept')
  await alice.keyboard.press('Escape')

  const seesHistory = async (page: Page) => {
    await message(page, 'north wall').getByText('Shared by alice').waitFor()
    await becomes(() => log(page).locator('.poll b').allInnerTexts(), ['0', '1'])
  }
  await seesHistory(bob)
  await becomes(() => bob.evaluate(async id => (await me.conversation(id).fileUsage()).files, id), 1)
  await log(bob).getByText('you see only what a member has shared').waitFor()
  await pins(bob).getByText('1 pinned message is not on this device.').waitFor()
  assert.equal(await bob.getByText('New message from').count(), 0)
  await screenshots(bob, 'share-newcomer')
  await choose(alice, 'north wall', 'Edit')
  await box(alice).fill('The north wall, at six')
  await button(alice, 'Save').click()
  await message(bob, 'at six').waitFor()
  await press(bob, 'Details')
  assert.deepEqual([await setting(bob).isChecked(), await setting(bob).isDisabled()], [true, true])
  await screenshots(alice, 'share-pin')
  await button(pins(alice), 'Post as new').click()
  const question = dialog(alice, 'Post as new')
  await question.getByText(/bob.* joined later, and would read it too/).waitFor()
  await screenshots(alice, 'share-anew')
  await button(question, 'Post as new').click()
  await becomes(() => pins(bob).innerText(), 'The door code is 1234')
  await press(alice, 'Details')
  await alice.getByText('They will be able to read earlier messages and pins.').waitFor()
  await alice.keyboard.press('Escape')

  const phone = await demo.open('bob', { device: 'phone', size: 'phone' })
  await show(phone, id)
  const gap = log(phone).getByText('Some messages from before you signed in here')
  await gap.waitFor()
  const bar = alice.getByRole('region', { name: 'Earlier messages' })
  await bar.getByText('may be missing for bob').waitFor()
  await screenshots(alice, 'share-bar')
  await button(bar, 'Share earlier messages').click()
  await bar.waitFor({ state: 'detached' })
  await seesHistory(phone)
  await log(phone).getByText('A member has shared earlier messages with this device.').waitFor()
  assert.equal(await gap.count(), 0)
  await screenshots(phone, 'share-phone')
  await pins(phone).getByText('The door code is 1234').waitFor()
})

test('a poll says who can bring its votes, and an admin closes it once its author has left', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob, carol] = await Promise.all([demo.open('alice'), demo.open('bob'), demo.open('carol')])
  const id = await createGroup(alice, 'Climbing', ['bob', 'carol'])
  await alice.evaluate(id => me.conversation(id).setProfile({ history: true }), id)
  for (const page of [bob, carol]) {
    await show(page, id)
    await press(page, 'Accept')
  }
  await becomes(() => bob.evaluate(id => me.conversation(id).info.history, id), true)
  const draft = newPoll({ question: 'Which day?', options: ['Friday', 'Saturday'] })
  await bob.evaluate(({ id, draft }) => me.conversation(id).post(draft), { id, draft })
  await log(alice).getByRole('checkbox', { name: 'Saturday' }).click()
  const totals = (page: Page) => () => log(page).locator('.poll b').allInnerTexts()
  await becomes(totals(bob), ['0', '1'])
  assert.equal(await button(alice, 'Close poll').count(), 0)

  // A copy brings Carol's phone the poll without its votes.
  const phone = await demo.open('carol', { device: 'phone', size: 'phone' })
  await show(phone, id)
  await becomes(() => bob.evaluate(id => me.conversation(id).info.mayLack?.length, id), 1)
  await bob.evaluate(async id => me.conversation(id).sendAgain(await me.conversation(id).offerAgain()), id)
  await log(phone)
    .getByText(/ask alice.* to choose “Share earlier messages” for you/)
    .waitFor()
  await screenshots(phone, 'poll-no-totals')
  await button(alice.getByRole('region', { name: 'Earlier messages' }), 'Share earlier messages').click()
  await becomes(totals(phone), ['0', '1'])

  await bob.evaluate(id => me.conversation(id).leave(), id)
  await press(alice, 'Close poll')
  await button(dialog(alice, 'Close this poll?'), 'Close poll').click()
  for (const page of [carol, phone]) await log(page).getByText('This poll is closed.').waitFor()
  await becomes(totals(phone), ['0', '1'])
})
