// Three people use the pane of a conversation.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { openSettings, submit } from './actions.js'
import {
  box,
  button,
  choose,
  createGroup,
  dialog,
  drawPicture,
  log,
  message,
  say,
  setTimerAsFormerAdmin,
  show,
} from './chat-support.js'
import { Demo, openConversation, screenshots, SIZES, watchedContext } from './support.js'

async function openPhone(demo: Demo, user: string): Promise<Page> {
  const context = await watchedContext(demo.browser, [demo.cluster.url], demo.problems, true)
  const page = await context.newPage()
  await page.setViewportSize(SIZES.phone)
  await page.goto(`${demo.cluster.url}/?user=${user}&plain`)
  await page.getByRole('navigation', { name: 'Conversations' }).waitFor({ state: 'attached' })
  return page
}

test('a conversation', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob, carol] = await Promise.all([demo.open('alice'), demo.open('bob'), openPhone(demo, 'carol')])
  await alice.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  const id = await createGroup(alice, 'Climbing', ['bob'])
  const picture = { name: 'summit.png', mimeType: 'image/png', buffer: await drawPicture(alice) }
  const details = dialog(alice, 'Details')
  const unread = (page: Page, count: number) =>
    page.waitForFunction(({ id, count }) => me.conversation(id).info.unread === count, { id, count })
  const manage = async (user: string, item: string) => {
    await button(details, `Actions for ${user}`).click()
    await alice.getByRole('menuitem', { name: item }).click()
  }

  await t.test('an invitation shows its messages once it is accepted', async () => {
    await say(alice, 'Climbing on Tuesday?')
    await show(bob, id)
    await bob.getByRole('region', { name: 'Invitation', exact: true }).getByText('alice invited you').waitFor()
    assert.equal(await box(bob).count(), 0)
    await screenshots(bob, 'chat-invitation')
    // Bob goes on to the search before the server has answered.
    await button(bob, 'Accept').evaluate((accept: HTMLElement) => {
      accept.click()
      document.querySelector<HTMLElement>('nav [type=search]')!.focus()
    })
    await message(bob, 'Climbing on Tuesday?').waitFor()
    await unread(bob, 0)
  })

  await t.test('a field that appears late does not catch what is typed elsewhere', async () => {
    await box(bob).waitFor()
    assert.equal(await bob.locator('[type=search]:focus').count(), 1)
    await bob.reload()
    await box(bob).and(bob.locator(':focus')).waitFor()
  })

  await t.test('an admin edits the profile, adds a member, and changes roles and the policy', async () => {
    await button(alice, 'Details').click()
    await button(details, 'Edit group').click()
    const form = dialog(alice, 'Edit group')
    await form.getByLabel('Description').fill('Thursdays at six, at the north wall')
    await form.locator('[type=file]').setInputFiles({ ...picture, buffer: Buffer.from('not a picture') })
    await alice.getByText('This file is not a picture').waitFor()
    await form.locator('[type=file]').setInputFiles(picture)
    await form.locator('img').waitFor()
    await screenshots(alice, 'chat-profile')
    await button(form, 'Save').click()
    await bob.locator('.chat-header img').waitFor()

    await details.getByLabel('Add people', { exact: true }).fill(' @Carol ')
    await alice.keyboard.press('Enter')
    await alice.keyboard.press('Enter')
    await log(bob).getByText('alice added carol').waitFor()
    await details.getByRole('listitem').filter({ hasText: 'carol' }).getByText('Invited').waitFor()
    await screenshots(alice, 'chat-invited')
    await button(details, 'Actions for carol').click()
    await alice.getByRole('menuitem', { name: 'Remove from group' }).waitFor()
    assert.equal(await alice.getByRole('menuitem', { name: 'Make admin' }).count(), 0)
    await alice.keyboard.press('Escape')
    await show(carol, id)
    await button(carol, 'Accept').tap()
    await log(carol)
      .getByText(/alice added you\s*Messages from before you were added are not shown/)
      .waitFor()
    await screenshots(carol, 'chat-late')
    await details.getByLabel('Who can add people').selectOption('Admins')
    await button(bob, 'Details').click()
    await bob.getByLabel('Add people', { exact: true }).waitFor({ state: 'detached' })
    await manage('bob', 'Make admin')
    await button(bob, 'Edit group').waitFor()
    await screenshots(alice, 'chat-details')
    await manage('bob', 'Dismiss as admin')
    await button(bob, 'Edit group').waitFor({ state: 'detached' })

    await manage('bob', 'Safety number')
    const number = await bob.evaluate(id => me.conversation(id).safetyNumber('did:example:alice'), id)
    await alice.getByText(number).waitFor()
    await screenshots(alice, 'chat-safety')
    await alice.keyboard.press('Escape')
    await button(details, 'Close').click()
  })

  await t.test('messages are read only while they can be seen', async () => {
    await say(alice, 'The forecast is good for Tuesday')
    await unread(carol, 0)
    await say(alice, 'Topo: https://example.com/north-wall.')
    await unread(bob, 2) // The details cover Bob's timeline.
    await bob.keyboard.press('Escape')
    await unread(bob, 0)
    assert.equal(await log(bob).getByRole('link').getAttribute('href'), 'https://example.com/north-wall')
  })

  await t.test('a read receipt is shown', async () => {
    await bob.getByRole('link', { name: 'Settings' }).click()
    await bob.getByLabel('read receipts').check()
    await say(alice, 'Did you see this?')
    await openConversation(bob, 'Climbing')
    await message(alice, 'Did you see this?').getByRole('img', { name: 'Read by bob' }).waitFor()
  })

  await t.test('typing, replies, reactions, edits and deletions, by mouse, keyboard and touch', async () => {
    await box(bob).pressSequentially('Yes')
    await alice.getByText('bob is typing…').waitFor()
    await choose(bob, 'Climbing on Tuesday?', 'Reply')
    await bob.keyboard.type('!')
    await bob.keyboard.press('Shift+Enter')
    await bob.keyboard.type('I’ll bring the rope.')
    await box(bob).dispatchEvent('keydown', { key: 'Enter', isComposing: true })
    assert.equal(await box(bob).inputValue(), 'Yes!\nI’ll bring the rope.')
    await bob.keyboard.press('Enter')
    await message(alice, 'the rope').getByRole('button', { name: 'Climbing on Tuesday?' }).click()
    await message(alice, 'Climbing on Tuesday?').and(alice.locator(':focus')).waitFor()

    await message(carol, 'the rope').locator('.message-text').tap()
    await carol.getByRole('menuitem', { name: 'React with 👍' }).tap()
    await button(alice, '👍 1 from carol').waitFor()
    await log(alice).focus()
    for (const key of ['ArrowUp', 'Enter']) await alice.keyboard.press(key)
    await alice.getByRole('menu').waitFor()
    await screenshots(alice, 'chat-menu')
    await alice.keyboard.press('Enter')
    await button(bob, '👍 2 from carol and alice').click()
    await button(bob, '👍 3 from carol, alice, and you').click()
    await button(bob, '👍 2 from carol and alice').waitFor()
    await choose(bob, 'the rope', 'Report')
    await bob.getByLabel('What do you want to report?').selectOption('The reaction 👍 from alice')
    await screenshots(bob, 'chat-report-reaction')
    await button(dialog(bob, 'Report this reaction'), 'Report').click()
    await dialog(bob, 'Report this reaction').waitFor({ state: 'detached' })

    await say(alice, 'See you at five')
    await alice.keyboard.press('ArrowUp')
    await alice.getByText('Editing').waitFor()
    await box(alice).fill('See you at six')
    await alice.keyboard.press('Enter')
    await message(bob, 'See you at six').getByText('edited').waitFor()
    await choose(alice, 'See you at six', 'Copy text')
    assert.equal(await alice.evaluate(() => navigator.clipboard.readText()), 'See you at six')
    await choose(bob, 'The forecast', 'Reply')
    await bob.getByText('Replying to').waitFor()
    await choose(alice, 'The forecast', 'Delete')
    await button(dialog(alice, 'Delete this message?'), 'Delete').click()
    await message(bob, 'This message was deleted.').waitFor()
    assert.equal(await message(bob, 'The forecast').count(), 0)
    await bob.getByText('Replying to').waitFor({ state: 'detached' })
  })

  await t.test('an edit asks first if somebody has joined since the message', async () => {
    const first = message(alice, 'Climbing on Tuesday?').first()
    await first.hover()
    await button(first, 'Message actions').click()
    await alice.getByRole('menuitem', { name: 'Edit' }).click()
    await box(alice).fill('Climbing on Tuesday? At the old quarry')
    await box(alice).press('Enter')
    const question = dialog(alice, 'Send this edit to new members too?')
    await question.getByText('1 member was added').waitFor()
    await screenshots(alice, 'chat-edit-newcomers')
    await button(question, 'Cancel').click()
    await button(alice, 'Save').click()
    await button(question, 'Edit anyway').click()
    await log(bob).locator('.message-text', { hasText: 'old quarry' }).waitFor()
  })

  await t.test('a deleted message can still be reported', async () => {
    await choose(bob, 'This message was deleted.', 'Report')
    await bob.getByText('Its content is gone').waitFor()
    await bob.getByLabel('Reason').fill('An insult')
    await button(dialog(bob, 'Report this message'), 'Report').click()
    await bob.getByText('Your report was sent.').waitFor()
  })

  await t.test('pictures are shown, and other files are downloaded', async () => {
    const svg = { name: 'route.svg', mimeType: 'image/svg+xml', buffer: Buffer.from('<svg onload="alert(1)"/>') }
    await bob.locator('.composer [type=file]').setInputFiles([picture, svg])
    await bob.getByText('24 bytes').waitFor()
    await say(bob, 'From last time')
    await message(alice, 'From last time').getByRole('img', { name: 'Picture' }).waitFor()
    assert.equal(await message(alice, 'From last time').locator('img').count(), 1)
    const [download] = await Promise.all([
      alice.waitForEvent('download'),
      alice.getByRole('button', { name: 'route.svg' }).click(),
    ])
    assert.deepEqual([download.suggestedFilename(), await readFile(await download.path())], [svg.name, svg.buffer])
    await screenshots(alice, 'chat-timeline')
    await button(alice, 'Enlarge Picture').click()
    await screenshots(alice, 'chat-picture')
    await alice.keyboard.press('Escape')
  })

  await t.test('a pasted or dropped file can be removed again', async () => {
    await box(alice).evaluate(input => {
      const data = (name: string) => {
        const transfer = new DataTransfer()
        transfer.items.add(new File(['text'], name))
        return transfer
      }
      input.dispatchEvent(new ClipboardEvent('paste', { clipboardData: data('pasted.txt'), bubbles: true }))
      input.dispatchEvent(new DragEvent('drop', { dataTransfer: data('dropped.txt'), bubbles: true }))
    })
    await choose(alice, 'From last time', 'Reply')
    await box(alice).fill('Here are my notes')
    await screenshots(alice, 'chat-composer')
    for (const name of ['Remove pasted.txt', 'Remove dropped.txt', 'Cancel the reply'])
      await button(alice, name).click()
    await box(alice).and(alice.locator(':focus')).waitFor()
    await alice.getByRole('list', { name: 'Attachments' }).waitFor({ state: 'detached' })
  })

  await t.test('a draft stays with its conversation, also after a reload', async () => {
    await createGroup(alice, 'Notes', [])
    await alice.getByRole('heading', { name: 'Notes' }).waitFor()
    assert.equal(await box(alice).inputValue(), '')
    await alice.reload()
    await openConversation(alice, 'Climbing')
    await message(alice, 'From last time').waitFor()
    assert.equal(await box(alice).inputValue(), 'Here are my notes')
  })

  await t.test('a failed message can be retried or discarded', async () => {
    await alice.route('**/*.sendMessage', route =>
      route.fulfill({ status: 403, json: { error: 'NotAuthorized', message: 'refused' } }),
    )
    for (const text of ['first attempt', 'second attempt']) {
      await say(alice, text)
      await button(message(alice, text), 'Retry').waitFor()
    }
    await screenshots(alice, 'chat-failed')
    await alice.unrouteAll()
    await button(message(alice, 'second attempt'), 'Discard').click()
    await button(message(alice, 'first attempt'), 'Retry').click()
    await message(bob, 'first attempt').waitFor()
    await message(alice, 'second attempt').waitFor({ state: 'detached' })
  })

  await t.test('a message can disappear', async () => {
    await button(bob, 'Details').click()
    assert.ok(await bob.getByRole('combobox', { name: 'Disappearing messages' }).isDisabled())
    await screenshots(bob, 'chat-timer')
    await button(dialog(bob, 'Details'), 'Close').click()
    await setTimerAsFormerAdmin(alice, bob, id, 3600)
    await log(alice).getByText('bob set messages to disappear after 1 hour').waitFor()
    await button(alice, 'Disappearing messages: 1 hour').waitFor()
    await screenshots(alice, 'chat-timer-set')
    await button(alice, 'Keep').click()
    await button(alice, 'Keep').waitFor({ state: 'detached' })
    await say(bob, 'The door code is 4711')
    await message(alice, '4711').getByRole('img', { name: 'Disappears on' }).waitFor()
    await bob.evaluate(id => me.conversation(id).post({ text: 'Gone soon', expiresIn: 10 }), id)
    await message(alice, 'Gone soon').waitFor()
    await choose(bob, 'Gone soon', 'Edit')
    await box(bob).fill('Gone soon, really')
    assert.doesNotMatch(await bob.evaluate(() => Object.values(localStorage).join()), /Gone soon/)
    await message(alice, 'Gone soon').waitFor({ state: 'detached' })
    await bob.getByText('Your edit was not saved.', { exact: true }).waitFor()
    assert.equal(await box(bob).inputValue(), '')
  })

  await t.test('content stays text, and inside its bubble', async () => {
    const markup = '<img src=x onerror=alert(1)> javascript:alert(1)'
    await bob.evaluate(
      async ({ id, texts }) => {
        for (const text of texts) await me.conversation(id).post(text)
      },
      { id, texts: ['W'.repeat(500_000), markup, 'שלום, מה שלומך?', 'photo\u202egpj.exe', '🎉'] },
    )
    await message(carol, '🎉').waitFor()
    await message(alice, 'photogpj.exe').waitFor()
    assert.equal(await message(alice, markup).locator('a, img').count(), 0)
    assert.ok(await log(carol).evaluate(view => view.scrollWidth <= view.clientWidth && view.textContent.length < 5000))
    await screenshots(alice, 'chat-text')
    await button(alice, 'Show more').click()
    await message(alice, /W{10000}/).waitFor()
  })

  await t.test('a message is reported', async () => {
    await choose(alice, 'photogpj.exe', 'Report')
    await alice.getByLabel('Reason').fill('A disguised program')
    await screenshots(alice, 'chat-report')
    await button(dialog(alice, 'Report this message'), 'Report').click()
    await alice.getByText('Your report was sent.').waitFor()
  })

  await t.test('members are removed, follow a replacement, clear their history and leave', async () => {
    await button(alice, 'Details').click()
    await manage('carol', 'Remove from group')
    await button(dialog(alice, 'Remove carol?'), 'Remove').click()
    await log(bob).getByText('alice removed carol').waitFor()
    await carol.getByText('You are no longer a member of this conversation.').waitFor()
    await screenshots(carol, 'chat-removed')
    await details.getByRole('heading', { name: '2 members' }).and(alice.locator(':focus')).waitFor()
    await carol.reload()
    await carol.locator('ul[aria-label=Ended]').getByText('Climbing').waitFor({ state: 'attached' })
    assert.equal(await carol.locator('.inbox-badge', { hasText: 'New' }).count(), 0)

    await box(bob).fill('Not sent yet')
    const successor = await alice.evaluate(async id => (await me.conversation(id).replace()).id, id)
    await bob.waitForURL(url => url.hash.endsWith(successor))
    await bob.locator('[data-text="Not sent yet"]').waitFor()
    await message(bob, 'first attempt').waitFor()
    await button(bob, 'Disappearing messages: 1 hour').waitFor()
    for (const [action, question] of [
      ['Clear history', 'Clear'],
      ['Leave', 'Leave'],
    ] as const) {
      await button(bob, 'Details').click()
      await button(bob, action).click()
      await button(dialog(bob, question), question).click()
      await dialog(bob, 'Details').waitFor({ state: 'detached' })
      await log(bob).getByRole('article').first().waitFor({ state: 'detached' })
    }
    await bob.waitForFunction(() => me.inbox().length === 0)
  })

  await t.test('an invitation is declined, and its sender blocked', async () => {
    const direct = await bob.evaluate(async () => (await me.direct('carol')).id)
    await Promise.all([show(bob, direct), show(carol, direct)])
    await say(bob, 'Unwanted')
    await button(carol, 'Decline').tap()
    await log(carol).waitFor({ state: 'detached' })
    await button(bob, 'Invite again').click()
    await carol.waitForFunction(() => me.inbox().length === 1)
    await show(carol, direct)
    await button(carol, 'Block').tap()
    await button(dialog(carol, 'Block bob?'), 'Block').tap()
    await button(bob, 'Invite again').waitFor()
    await log(carol).waitFor({ state: 'detached' })
    assert.deepEqual(await carol.evaluate(() => me.blocks()), ['did:example:bob'])
    assert.equal(await carol.locator('ul[aria-label=Ended] strong').getByText('bob', { exact: true }).count(), 0)
  })

  await t.test('a chat with a blocked account starts only after unblocking it, and a block ends it', async () => {
    await button(carol, 'New chat').tap()
    await submit(carol, 'Handle', 'bob')
    await button(dialog(carol, 'Unblock bob?'), 'Unblock').tap()
    await box(carol).fill('Sorry')
    await button(carol, 'Send').tap()
    await log(carol).locator('.message.own:not(.pending)').waitFor()
    assert.deepEqual(await carol.evaluate(() => me.blocks()), [])
    await button(carol, 'Details').tap()
    await button(carol, 'Leave').tap()
    await carol.goBack()
    await dialog(carol, 'Leave').waitFor({ state: 'detached' })
    await carol.goBack()
    await carol.getByRole('dialog').waitFor({ state: 'detached' })
    await openSettings(carol)
    await button(carol, 'Manage: Blocked accounts').tap()
    await submit(carol, 'Handle to block', 'bob')
    await carol.locator('ul[aria-label=Ended]').getByText('Sorry').waitFor({ state: 'attached' })
  })
})
