// The small things of every day: emoji, forwarding, renaming and archiving.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { heading, openSettings, press, row } from './actions.js'
import { box, button, choose, createGroup, dialog, drawPicture, log, message, say, show } from './chat-support.js'
import { Demo, openConversation, screenshots } from './support.js'

async function act(page: Page, name: string): Promise<void> {
  await button(page, 'Conversation actions').click()
  await page.getByRole('menuitem', { name, exact: true }).click()
}

test('everyday use', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice'), demo.open('bob')])
  const notes = await createGroup(alice, 'Notes', [])
  const id = await createGroup(alice, 'Climbing', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').click()
  await say(bob, 'Tuesday at six?')
  const picker = dialog(alice, 'Emoji')

  await t.test('the emoji are loaded when the picker opens, and again after a failure', async () => {
    const fetched = await alice.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name))
    assert.ok(fetched.some(url => url.endsWith('main.js')) && !fetched.some(url => url.includes('emoji')))
    await alice.route('**/emoji.json', route => route.abort(), { times: 1 })
    await choose(alice, 'Tuesday', 'More reactions')
    await button(picker, 'Try again').click()
    await button(picker, 'grinning face').waitFor()
    await screenshots(alice, 'emoji')
  })

  await t.test('any emoji can be a reaction, found by its category and the keyboard', async () => {
    await button(picker, 'Food & drink').click()
    await button(picker, 'grapes').press('ArrowRight')
    await alice.keyboard.press('Enter')
    await button(message(bob, 'Tuesday'), '🍈 1 from alice').waitFor()
  })

  await t.test('an emoji is found by name, and inserted at the cursor in the chosen skin tone', async () => {
    await box(alice).fill('Yes!')
    await box(alice).press('ArrowLeft')
    await button(alice, 'Emoji').click()
    await button(picker.getByRole('group', { name: 'Recently used' }), 'melon').waitFor()
    await picker.getByLabel('Skin tone').selectOption('3')
    await picker.getByLabel('Search emoji').fill('no such thing')
    await picker.getByText('No emoji has this name.').waitFor()
    await picker.getByLabel('Search emoji').fill(' Thumbs UP')
    await alice.keyboard.press('Enter')
    await picker.waitFor({ state: 'detached' })
    await alice.keyboard.type('!')
    assert.equal(await box(alice).inputValue(), 'Yes👍🏽!!')
    await alice.keyboard.press('Enter')
    await message(bob, 'Yes👍🏽!!').waitFor()
  })

  await t.test('a new name of the group appears in the timeline', async () => {
    await alice.evaluate(id => me.conversation(id).setProfile({ name: 'Bouldering' }), id)
    await log(alice).getByText('You renamed the group to “Bouldering”').waitFor()
    await log(bob).getByText('alice renamed the group to “Bouldering”').waitFor()
  })

  await t.test('a message with a picture is forwarded to several conversations', async () => {
    const file = { name: 'summit.png', mimeType: 'image/png', buffer: await drawPicture(bob) }
    await bob.locator('.composer [type=file]').setInputFiles(file)
    await say(bob, 'The summit')
    await choose(alice, 'The summit', 'Forward')
    const form = dialog(alice, 'Forward to')
    await button(form, 'Forward').click()
    await form.getByText('Choose a conversation.').waitFor()
    await form.getByRole('checkbox', { name: 'Bouldering' }).check()
    await form.getByRole('searchbox').fill('note')
    await form.getByRole('checkbox', { name: 'Notes' }).check()
    await screenshots(alice, 'forward')
    await button(form, 'Forward').click()
    await alice.getByText('Forwarded to 2 conversations.').waitFor()
    await message(bob, 'The summit').filter({ hasText: 'Forwarded' }).locator('img').first().waitFor()
    await screenshots(bob, 'forwarded')
    await openConversation(alice, 'Notes')
    await message(alice, 'The summit').filter({ hasText: 'Forwarded' }).locator('img').first().waitFor()
  })

  await t.test('forwarding warns of a lasting copy, and follows a conversation that is replaced', async () => {
    await bob.evaluate(id => me.conversation(id).post({ text: 'The door code', expiresIn: 3600 }), id)
    await openConversation(alice, 'Bouldering')
    await choose(alice, 'The door code', 'Forward')
    const form = dialog(alice, 'Forward to')
    await form.getByRole('checkbox', { name: 'Notes' }).check()
    const warnings = await form.getByText('This message disappears').count()
    await screenshots(alice, 'forward-disappearing')
    await alice.evaluate(async id => void (await me.conversation(id).replace()), notes)
    await button(form, 'Forward').click()
    await openConversation(alice, 'Notes')
    await message(alice, 'The door code').getByRole('img', { name: 'Sent' }).waitFor()
    assert.equal(warnings, 1)
  })

  await t.test("another app's content shows as its text, and stays when that is edited", async () => {
    const custom = { type: 'com.example.poll', value: ['Friday'] }
    const post = { id, draft: { text: 'Which day?', custom } }
    const poll = await bob.evaluate(({ id, draft }) => me.conversation(id).post(draft), post)
    await row(alice, 'Which day?').waitFor()
    await choose(bob, 'Which day?', 'Edit')
    await box(bob).fill('Which evening?')
    await box(bob).press('Enter')
    await openConversation(alice, 'Bouldering')
    await message(alice, 'Which evening?').waitFor()
    assert.doesNotMatch(await alice.locator('body').innerText(), /Friday"|com\.example/)
    const entry = await alice.evaluate(({ id, poll }) => me.conversation(id).entry(poll), { id, poll })
    assert.deepEqual(entry?.custom, custom)
  })

  const phone = await demo.open('alice', { device: 'phone', size: 'phone' })

  await t.test('an archived conversation leaves the list of all devices, until its next message', async () => {
    const section = (page: Page, name: string) => page.getByRole('list', { name }).getByText('Bouldering')
    await openConversation(alice, 'Bouldering')
    await button(alice, 'Conversation actions').click()
    await screenshots(alice, 'chat-menu')
    await alice.getByRole('menuitem', { name: 'Archive' }).click()
    await heading(alice, 'Choose a conversation')
    await section(alice, 'Chats').waitFor({ state: 'detached' })
    await button(phone, 'Archived (1)').click()
    await section(phone, 'Archived').waitFor()
    await say(bob, 'Still there?')
    for (const page of [alice, phone]) await section(page, 'Chats').waitFor()

    await openConversation(alice, 'Bouldering')
    await act(alice, 'Mute')
    await row(phone, 'Bouldering').getByRole('img', { name: 'Muted' }).waitFor()
    await act(alice, 'Archive')
    await section(phone, 'Archived').waitFor()
    await say(bob, 'Not urgent')
    await phone.getByRole('list', { name: 'Archived' }).getByText('Not urgent').waitFor()
    assert.equal(await phone.title(), 'Catbird')
    await screenshots(phone, 'archived')
    await openConversation(phone, 'Bouldering')
    await act(phone, 'Unarchive')
    await section(alice, 'Chats').waitFor()
  })

  await t.test('nobody is asked about a device that was removed', async () => {
    const question = alice.getByText('do you still have it?')
    await question.waitFor()
    await openSettings(alice)
    await press(alice, /^Remove phone/)
    await press(alice, 'Remove device')
    await phone.getByRole('heading', { name: 'This device was removed' }).waitFor()
    await question.waitFor({ state: 'detached' })
    await alice.reload()
    await openSettings(alice)
    assert.equal(await question.count(), 0)
  })
})
