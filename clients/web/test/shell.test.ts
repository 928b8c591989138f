// tier: long, slow
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { after, before, test } from 'node:test'
import type { Page } from 'playwright-core'
import {
  heading,
  list,
  openSettings,
  press,
  problem,
  row,
  signOut,
  storedFor,
  submit,
  submitPeople,
} from './actions.js'
import { Demo, openConversation, screenshots } from './support.js'
import { becomes } from './worker-support.js'

// The tests continue one story, so each needs those before it.
let demo: Demo
let alice: Page
let bob: Page
let phone: Page
let laptop: Page
const BACKUP = 'build/test/history.catbird'
const HTML = '<img src=x onerror=alert(1)> Bring the rope'

before(async () => {
  demo = await Demo.start()
  alice = await demo.open('alice')
  bob = await demo.open('bob', { size: 'phone' })
})
after(() => demo.close())

const post = (page: Page, name: string, text: string) =>
  page.evaluate(
    ([name, text]) =>
      me
        .inbox()
        .find(chat => chat.info.name === name)!
        .post(text),
    [name, text] as const,
  )
const titled = (page: Page, title: string) => page.waitForFunction(title => document.title === title, title)

test('a new group is not made if nobody is found', async () => {
  await screenshots(alice, 'empty')
  await press(alice, 'New group')
  await alice.keyboard.type('Climbing')
  await submitPeople(alice, 'nobody')
  await problem(alice, /No account was found for “nobody”\./)
  await screenshots(alice, 'new-group')
  await submitPeople(alice, 'Helga Braun')
  await problem(alice, /No account was found for “Helga Braun”\. Only people you already chat with/)
  await submitPeople(alice, ' @Bob, alice ')
  await heading(alice, 'Climbing')
  await row(bob, 'Invited by alice').waitFor()
  await titled(bob, '(1) Catbird')
})

test('the list has previews as text, unread counts and invitations', async () => {
  await bob.evaluate(() => me.inbox()[0]!.accept())
  await post(alice, 'Climbing', 'Thursday?')
  await post(alice, 'Climbing', HTML)
  await row(bob, `alice: ${HTML}`).getByText('2 unread').waitFor()
  await row(alice, `You: ${HTML}`).waitFor()
  await press(alice, 'New chat')
  await submit(alice, 'Handle', 'alice')
  await problem(alice, 'That is you.')
  await screenshots(alice, 'new-chat')
  await submit(alice, 'Handle', ' @BOB ')
  await heading(alice, 'bob')
  await row(bob, 'Wants to chat with you').waitFor()
  await titled(bob, '(3) Catbird')
  await screenshots(bob, 'list')
})

test('a phone shows one pane, and the back button leads to the list', async () => {
  await openConversation(bob, 'Climbing')
  await list(bob).waitFor({ state: 'hidden' })
  await titled(bob, '(1) Catbird')
  await bob.reload()
  await heading(bob, 'Climbing')
  await bob.goBack()
  await row(bob, 'Climbing').locator('a:focus').waitFor()
  await bob.keyboard.press('ArrowUp')
  await row(bob, 'Wants to chat').locator('a:focus').waitFor()
  await alice.keyboard.press('Alt+ArrowDown')
  await heading(alice, 'Climbing')
})

test('a banner appears while the device is offline', async () => {
  await bob.context().setOffline(true)
  await bob.getByText('You are offline').waitFor()
  await screenshots(bob, 'offline')
  await bob.context().setOffline(false)
  await bob.getByText('You are offline').waitFor({ state: 'detached' })
})

test('read receipts are sent once they are switched on', async () => {
  await openSettings(bob)
  const old = await bob.evaluateHandle(() => me)
  await bob.getByRole('switch', { name: 'Send read receipts' }).press('Space')
  await bob.waitForFunction(old => me !== old, old)
  await post(alice, 'Climbing', 'Six o’clock')
  await bob.getByRole('button', { name: 'Back', exact: true }).click()
  await row(bob, 'Six o’clock').click()
  const timeline = await alice.evaluateHandle(() =>
    me
      .inbox()
      .find(chat => !chat.info.direct)!
      .timeline(),
  )
  const readers = await alice.waitForFunction(({ entries }) => {
    const counts = entries.flatMap(entry => (entry.kind === 'message' ? [entry.readBy.length] : []))
    return counts.at(-1) && counts
  }, timeline)
  assert.deepEqual(await readers.jsonValue(), [0, 0, 1])
})

test('blocking hides an invitation, and unblocking shows it again', async () => {
  await openSettings(bob)
  await press(bob, /Blocked accounts/)
  for (const [typed, error] of [
    ['foo bar', 'No account was found for “foo bar”.'],
    ['bob', 'You cannot block yourself.'],
  ] as const) {
    await submit(bob, 'Handle to block', typed)
    await problem(bob, error)
  }
  await submit(bob, 'Handle to block', '@Alice')
  await titled(bob, 'Catbird')
  await bob.getByRole('button', { name: 'Unblock alice' }).waitFor()
  await screenshots(bob, 'blocked')
  await press(bob, 'Unblock alice')
  await titled(bob, '(1) Catbird')
  await bob.keyboard.press('Escape')
  await bob.locator('button:focus', { hasText: 'Manage' }).waitFor()
})

test('a new device is announced, and gets the history after both compare a code', async () => {
  phone = await demo.open('alice', { device: 'phone', size: 'phone' })
  await alice.getByText('do you still have it?').waitFor()
  await alice.reload()
  await press(alice, 'Yes')
  await press(phone, 'Get history')
  await phone.getByText('answer the request there').waitFor()
  await alice.getByText('asks for your message history').waitFor()
  await screenshots(alice, 'banners')
  for (const [first, second] of [
    [alice, phone],
    [phone, alice],
  ] as const) {
    await press(alice, 'Answer')
    await second.locator('.secret').waitFor()
    await press(first, 'They differ')
    await problem(first, 'The codes differ, so the transfer was stopped')
    await problem(second, 'If the codes differed, somebody may have interfered')
    await screenshots(phone, 'transfer-differs')
    await press(alice, 'OK')
    await press(phone, 'Start again')
    await phone.getByText('answer the request there').waitFor()
  }
  await press(alice, 'Answer')
  const [sent, received] = await Promise.all([alice, phone].map(page => page.locator('.secret').innerText()))
  assert.match(sent!, /^\d{3} \d{3} \d{3}$/)
  assert.equal(sent, received)
  await screenshots(phone, 'transfer-code')
  await press(phone, 'The codes match')
  await phone.getByText('Waiting for the other device').waitFor()
  await screenshots(phone, 'transfer-progress')
  await phone.reload()
  await press(phone, 'Get history')
  await press(alice, 'The codes match')
  await phone.getByText(/Received \d+ messages/).waitFor()
  await row(phone, 'Six o’clock').waitFor()
  await alice.getByText('asks for your message history').waitFor({ state: 'detached' })
})

test('a removed device says so, stays readable, starts again, and restores a backup', async () => {
  await openSettings(alice)
  await screenshots(alice, 'settings')
  await press(alice, /^Back up/)
  const code = await alice.locator('.secret').innerText()
  await alice.getByLabel('I have saved the code').check()
  await screenshots(alice, 'backup')
  const [download] = await Promise.all([alice.waitForEvent('download'), press(alice, 'Download backup')])
  await download.saveAs(BACKUP)

  await press(alice, /^Remove phone/)
  await screenshots(alice, 'remove-device')
  assert(await alice.getByLabel('Lost or broken').isChecked())
  const asked = await alice.evaluateHandle(() => {
    const [remove, calls] = [me.removeDevice.bind(me), [] as unknown[]]
    me.removeDevice = (id, how) => (calls.push(how), remove(id, how))
    return calls
  })
  await press(alice, 'Remove device')
  await heading(phone, 'This device was removed')
  assert.deepEqual(await asked.jsonValue(), [{ retire: true }])
  await phone.reload()
  await heading(phone, 'This device was removed')
  await screenshots(phone, 'removed')
  await press(phone, 'Read your messages')
  await openConversation(phone, 'Climbing')
  await phone.locator('.chat').getByText('Six o’clock').first().waitFor()
  assert.equal(await phone.getByRole('textbox', { name: 'Message' }).count(), 0)
  await screenshots(phone, 'removed-reading')
  await phone.goBack()
  await phone.getByRole('status').getByRole('button', { name: 'Details' }).click()
  await press(phone, 'Erase and start again')
  await heading(phone, 'Erase this device?')
  await press(phone, 'Back up first')
  await phone.getByLabel('I have saved the code').check()
  await Promise.all([phone.waitForEvent('download'), press(phone, 'Download backup')])
  await press(phone, 'Erase and start again')
  await press(phone, 'Erase')
  await row(phone, 'Climbing').getByText('Earlier messages are not on this device').waitFor()

  await openSettings(phone)
  await press(phone, /^Restore/)
  await phone.getByLabel('Backup file').setInputFiles(BACKUP)
  await submit(phone, 'Recovery code', 'wrong')
  await problem(phone, /code/)
  await screenshots(phone, 'restore')
  await submit(phone, 'Recovery code', ` ${code.toLowerCase()} `)
  await phone.getByText(/Restored \d+ messages. The backup reaches up to/).waitFor()
  await phone.goBack()
  await row(phone, 'Six o’clock').waitFor()
  assert.equal(await phone.getByRole('button', { name: 'Get history' }).count(), 0)
})

test('signing out removes the device, wipes the store and stops other tabs', async () => {
  await phone.evaluate(() => (location.hash = '#/settings'))
  await phone.getByRole('switch', { name: 'Send read receipts' }).check() // Erasing this preference must not open the other tab's client again.
  await phone.goBack()
  const tab = await phone.context().newPage()
  await tab.goto(phone.url())
  await list(tab).waitFor()
  await openConversation(phone, 'Climbing')
  await phone.getByRole('textbox', { name: 'Message' }).fill('an unsent draft')
  assert.notDeepEqual(await storedFor(phone, 'did:example:alice'), [])
  await openSettings(phone)
  await signOut(phone)
  await heading(phone, 'Choose a demo account')
  await tab.getByRole('navigation').waitFor({ state: 'detached' })
  assert.deepEqual(await storedFor(phone, 'did:example:alice'), [])
  assert.equal((await alice.evaluate(() => me.devices())).length, 1)
  await phone.context().close()
})

test('the eleventh device can remove another', async () => {
  const carol = await demo.open('carol')
  for (const device of 'abcdefghij') {
    await carol.goto(`${demo.cluster.url}/?user=carol&device=${device}&plain`)
    if (device !== 'j') await list(carol).waitFor()
  }
  await heading(carol, 'You have too many devices')
  await press(carol, /^Remove laptop/)
  await press(carol, 'Cancel')
  await screenshots(carol, 'too-many-devices')
  await press(carol, /^Remove laptop/)
  await press(carol, 'Remove device')
  await list(carol).waitFor()
  await carol.context().close()
})

test('an account that the server refuses gets a screen with the reason', async () => {
  const page = await demo.open('alice', { device: 'tablet' })
  await row(page, 'Climbing').waitFor()
  const titles = {
    AccountBanned: 'Your account is banned',
    AccountInactive: 'Your account is not active',
    AccountNotAllowed: 'This service is private',
  }
  for (const [error, title] of Object.entries(titles)) {
    await page.route('**/*.createSession', route => route.fulfill({ status: 403, json: { error, message: error } }))
    await page.reload()
    await heading(page, title)
  }
  await screenshots(page, 'refused')
  await press(page, 'Read your messages')
  await row(page, 'Climbing').waitFor()
  await page.getByRole('status').getByRole('button', { name: 'Details' }).click()
  await page.unrouteAll()
  await press(page, 'Try again')
  await page.waitForFunction(() => 'me' in window && me.online)
  await list(page).waitFor()
  await page.context().close()
})

test('a private service says whom to ask', async t => {
  const closed = await Demo.start({ PRIVATE_SERVICE: 'true', OPERATOR_CONTACT: '@operator.example' })
  t.after(() => closed.close())
  const page = await closed.visit('carol')
  await heading(page, 'This service is private')
  await page.getByText('You need an invitation link, or permission. Ask @operator.example.').waitFor()
  await screenshots(page, 'private')
})

test('a banned account exports and deletes its data, in its own browser and in a new one', async t => {
  const own = await Demo.start()
  t.after(() => own.close())
  const known = await own.open('alice')
  await (await own.open('bob')).context().close()
  for (const user of ['alice', 'bob']) await own.cluster.ban(`did:example:${user}`)
  for (const page of [known, await own.visit('bob', { device: 'phone' })]) {
    await heading(page, 'Your account is banned')
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Export your data')])
    assert.match(await readFile(await download.path(), 'utf8'), /"kind":"device"/)
    await press(page, 'Delete your data')
    await submit(page, 'Type “delete” to confirm', 'delete')
    await heading(page, 'Your chat account was deleted')
  }
})

test('a transfer names the group that the other device has yet to continue', async () => {
  const unproven = (page: Page) =>
    page.route('**/*.getBookmark*', route => route.fulfill({ status: 404, json: { error: 'BookmarkNotFound' } }))
  const waiting = await demo.open('bob', { device: 'phone', prepare: unproven })
  await row(waiting, 'Check the members to continue').first().waitFor()
  laptop = await demo.open('bob', { device: 'second' })
  await press(laptop, 'Get history')
  await press(waiting, 'Yes')
  // If the request arrives after that answer, it gets its own banner.
  const answer = waiting.getByRole('button', { name: 'Answer', exact: true })
  await answer.or(waiting.getByRole('dialog')).waitFor()
  if (await answer.isVisible()) await answer.click()
  for (const page of [waiting, laptop]) await press(page, 'The codes match')
  await laptop
    .getByRole('dialog')
    .getByText(/also lacks earlier messages of: .*Climbing/)
    .waitFor()
  await waiting
    .getByRole('dialog')
    .getByText(/were left out: .*Climbing.*check the members/)
    .waitFor()
  await screenshots(laptop, 'transfer-missing')
  await press(laptop, 'OK')
  await waiting.context().close()
})

test('an account is exported and deleted, and its other device asks before it erases anything', async () => {
  await laptop.evaluate(async () => (await me.create({ name: 'Notes' })).post('Only here'))
  await openSettings(bob)
  const [download] = await Promise.all([bob.waitForEvent('download'), press(bob, /^Export/)])
  assert.match(await readFile(await download.path(), 'utf8'), /did:example:bob/)
  await press(bob, /^Delete:/)
  await submit(bob, 'Type “delete” to confirm', 'no')
  await problem(bob, 'Type the word')
  await screenshots(bob, 'delete-account')
  const shown: string[] = []
  await bob.exposeFunction('noteShown', (text: string) => shown.push(text))
  await bob.evaluate(() => {
    new MutationObserver(() => {
      for (const { textContent } of document.querySelectorAll('[role=alert], .toast'))
        Reflect.get(window, 'noteShown')(textContent)
    }).observe(document.body, { subtree: true, childList: true, characterData: true })
  })
  await submit(bob, 'Type “delete” to confirm', 'Delete ')
  await bob.getByText('This browser has erased its messages.').waitFor()
  assert.deepEqual(
    shown.filter(text => !text.startsWith('Type the word')),
    [],
  )
  assert.deepEqual(await storedFor(bob, 'did:example:bob'), [])
  await screenshots(bob, 'account-deleted')
  await press(bob, 'OK')
  await heading(bob, 'Choose a demo account')

  await heading(laptop, 'Your chat account was deleted')
  await laptop.reload()
  await heading(laptop, 'Your chat account was deleted')
  await screenshots(laptop, 'account-deleted-elsewhere')
  await press(laptop, 'Read your messages')
  await row(laptop, 'Only here').waitFor()
  const expectOnlyErasing = async () => {
    await laptop.evaluate(() => (location.hash = '#/settings'))
    await press(laptop, /^Sign out:/)
    await heading(laptop, 'Erase this device?')
    assert.doesNotMatch(await laptop.locator('body').innerText(), /offline|was removed|link|Notifications|Delete your/)
    await press(laptop, 'Cancel')
  }
  await expectOnlyErasing()
  await laptop.route('**/xrpc/**', route => route.abort())
  await laptop.reload()
  await heading(laptop, 'Your chat account was deleted')
  await press(laptop, 'Read your messages')
  await openConversation(laptop, 'Notes')
  await laptop.locator('.chat').getByText('Only here').first().waitFor()
  assert.equal(await laptop.getByRole('textbox', { name: 'Message' }).count(), 0)
  await expectOnlyErasing()
  await laptop.getByRole('status').getByRole('button', { name: 'Details' }).click()
  await press(laptop, 'Erase the messages')
  await press(laptop, 'Erase')
  await laptop.getByText('This browser has erased its messages.').waitFor()
  assert.deepEqual(await storedFor(laptop, 'did:example:bob'), [])
  // The server removes the account's devices after it has responded.
  await becomes(() => alice.evaluate(() => me.canMessage(['did:example:bob'])), { 'did:example:bob': false })
})
