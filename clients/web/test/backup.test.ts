// tier: long, slow
// The automatic backup, from its banner to a new phone.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import { list, openSettings, press, problem, row } from './actions.js'
import { button, dialog, log, say, show } from './chat-support.js'
import { Demo, screenshots, watchedContext } from './support.js'
import { setWindow, usePushService, WITH_WORKER } from './worker-support.js'

const banner = (page: Page, text: string) => page.locator('.app-banner:visible', { hasText: text })
const RISK = 'If you lose your device and have no backup, you can lose the history of 1 chat.'
const backups = (page: Page) => page.getByRole('list', { name: 'Backups' }).locator('strong')

async function enter(page: Page, code: string): Promise<void> {
  await page.locator('dialog [name=password]').fill(code)
  await page.keyboard.press('Enter')
}

/** Returns what a password manager reads of the form. */
const credentials = (page: Page) =>
  page
    .locator('dialog form input[autocomplete]')
    .evaluateAll((inputs: HTMLInputElement[]) => inputs.map(({ type, autocomplete }) => `${type} ${autocomplete}`))

test('the automatic backup', async t => {
  const demo = await Demo.start({ HISTORY_QUOTA_BYTES: '1000000' })
  t.after(() => demo.close())
  const alice = await demo.open('alice')
  const id = await alice.evaluate(async () => (await me.create({ name: 'Climbing' })).id)
  await show(alice, id)
  await say(alice, 'First')
  let code = ''

  await t.test('is offered once something could be lost, until the user decides', async () => {
    const bob = await demo.open('bob', { size: 'phone' })
    const direct = await alice.evaluate(async () => (await me.direct('did:example:bob')).id)
    await bob.waitForFunction(id => me.conversations().some(chat => chat.id === id), direct)
    await bob.evaluate(id => me.conversation(id).accept(), direct)
    await alice.evaluate(id => me.conversation(id).post('Alice can send this again'), direct)
    await row(bob, 'Alice can send this again').waitFor()
    assert.equal(await banner(bob, 'you lose').count(), 0)
    await bob.evaluate(id => me.conversation(id).post('Nobody can send this again'), direct)
    await banner(bob, RISK).waitFor()
    assert.deepEqual(await banner(bob, RISK).getByRole('button').allInnerTexts(), ['Set up', 'No backup', ''])
    await screenshots(bob, 'backup-banner')
    await press(bob, 'No backup')
    await banner(bob, RISK).waitFor({ state: 'detached' })
    await bob.context().close()
  })

  await t.test('starts when the code is entered', async () => {
    await banner(alice, 'lose the history of 2 chats').waitFor()
    await press(alice, 'Set up')
    assert.doesNotMatch(
      await dialog(alice, 'Set up your backup').getByText('can lose your messages').innerText(),
      /Safari/,
    )
    assert.deepEqual(await credentials(alice), ['text username', 'password new-password'])
    code = await alice.locator('.secret').innerText()
    await screenshots(alice, 'backup-set-up')
    await alice.reload()
    await press(alice, 'Set up')
    assert.equal(await alice.locator('.secret').innerText(), code)
    await enter(alice, code.slice(1))
    await problem(alice, 'has 32 letters and digits')
    await enter(alice, code)
    await banner(alice, 'you lose').waitFor({ state: 'detached' })
    await alice.waitForFunction(code => !Object.values(localStorage).includes(code), code)
    await openSettings(alice)
    await alice.getByText('Last complete: today').waitFor()
    await screenshots(alice, 'backup-settings')
  })

  const stored = () => alice.waitForResponse(response => response.url().endsWith('putBackup') && response.ok())
  await t.test('is updated each time that the user leaves the app', async () => {
    await show(alice, id)
    for (const text of ['In a hurry', 'Back again']) {
      await say(alice, text)
      await Promise.all([stored(), setWindow(alice, 'hidden')])
      await setWindow(alice, 'focused')
    }
  })

  await t.test('is updated at the next visit if the browser has ended the page first', async () => {
    await say(alice, 'Cut off')
    await alice.route('**/*.createUpload', route => route.abort())
    await Promise.all([alice.waitForRequest('**/*.createUpload'), setWindow(alice, 'hidden')])
    const address = alice.url()
    await alice.goto('about:blank')
    await alice.unrouteAll()
    await Promise.all([stored(), alice.goto(address)])
  })

  await t.test('is said to be out of date at a sign-out without a connection', async () => {
    await openSettings(alice)
    await alice.context().setOffline(true)
    await alice.evaluate(() => {
      me.reconnect()
    })
    await alice.getByText('You are offline').waitFor()
    await press(alice, /^Sign out:/)
    await alice
      .getByRole('dialog')
      .getByText(/could not be updated, so it may lack messages. Last complete: today/)
      .waitFor()
    await screenshots(alice, 'backup-sign-out-offline')
    await press(alice, 'Cancel')
    await alice.context().setOffline(false)
    await alice.reload()
    await alice.waitForFunction(() => 'me' in window && me.online)
  })

  await t.test('gets the newest messages before a sign-out', async () => {
    await show(alice, id)
    await say(alice, 'Last')
    await openSettings(alice)
    await press(alice, /^Sign out:/)
    await dialog(alice, 'Sign out of your only device?').getByText('Your backup is up to date').waitFor()
    await screenshots(alice, 'backup-sign-out')
    await press(alice, 'Sign out and erase')
    await alice.getByRole('heading', { name: 'Choose a demo account' }).waitFor()
  })

  await t.test('stays when somebody has forgotten the code, and can be deleted', async () => {
    const tablet = await demo.open('alice', { device: 'tablet' })
    await press(tablet, 'Enter code')
    await press(tablet, 'I no longer have the code')
    await dialog(tablet, 'Use a new recovery code').waitFor()
    await enter(tablet, await tablet.locator('.secret').innerText())
    await openSettings(tablet)
    await tablet.getByText('Last complete: today').waitFor()
    await press(tablet, 'Open: Automatic backup')
    await backups(tablet).nth(1).waitFor()
    assert.deepEqual(await backups(tablet).allInnerTexts(), ['This device', 'An earlier device'])
    await screenshots(tablet, 'backup-list')
    await press(tablet, 'Delete the backup: This device')
    await button(dialog(tablet, 'Delete this backup?'), 'Delete').click()
    await dialog(tablet, 'Automatic backup').getByText('Off on this device').waitFor()
    await backups(tablet).nth(1).waitFor({ state: 'detached' })
    await tablet.context().close()
  })

  await t.test('brings the name and the messages to a new phone', async () => {
    const phone = await demo.open('alice', { size: 'phone', device: 'phone' })
    for (const way of ['Enter code', 'Get history']) await banner(phone, 'earlier messages').getByText(way).waitFor()
    await screenshots(phone, 'backup-found')
    await press(phone, 'Enter code')
    await backups(phone).getByText('An earlier device').waitFor()
    assert.deepEqual(await credentials(phone), ['text username', 'password current-password'])
    await screenshots(phone, 'backup-enter')
    await enter(phone, code.toLowerCase())
    await phone.getByText(/^Your messages are back\. The backup reaches up to .+ at \d+:\d\d/).waitFor()
    await banner(phone, 'do you still have it?').getByText('tablet').waitFor()
    await screenshots(phone, 'backup-old-device')
    await press(phone, 'No')
    assert.ok(await phone.getByRole('radio', { name: 'Lost or broken' }).isChecked())
    await press(phone, 'Cancel')
    await row(phone, 'Climbing').click()
    for (const text of ['First', 'Last']) await log(phone).getByText(text).waitFor()
    assert.equal(await log(phone).getByText('are not on this device').count(), 0)

    await openSettings(phone)
    await phone.getByText('Last complete: today').waitFor()
    await press(phone, 'Open: Automatic backup')
    await backups(phone).first().waitFor()
    assert.deepEqual(await backups(phone).allInnerTexts(), ['This device'])
  })
})

test('a full backup says so', async t => {
  const demo = await Demo.start({ HISTORY_QUOTA_BYTES: '100B' })
  t.after(() => demo.close())
  const alice = await demo.open('alice')
  await alice.evaluate(async () => (await me.create({ name: 'Climbing' })).post('Hello'))
  await press(alice, 'Set up')
  await enter(alice, await alice.locator('.secret').innerText())
  await banner(alice, 'Your space for backups is full').waitFor()
  await banner(alice, 'Climbing').waitFor()
  await screenshots(alice, 'backup-full')
})

test('after a theft', async t => {
  const demo = await Demo.start({ HISTORY_QUOTA_BYTES: '1000000' })
  t.after(() => demo.close())
  async function confirmCode(page: Page) {
    const code = await page.locator('.secret').innerText()
    await enter(page, code)
    await openSettings(page)
    await page.getByText('Last complete: today').waitFor()
    return code
  }
  const old = await demo.open('alice')
  const link = await old.evaluate(async () => {
    const chat = await me.create({ name: 'Climbing' })
    await chat.post('Hello')
    return (await chat.link(location.origin)).url
  })
  const visitor = await demo.open('bob')
  await visitor.evaluate(link => me.askToJoin(link), link)
  await visitor.context().close()
  await press(old, 'Set up')
  const code = await confirmCode(old)
  await old.context().close()
  const phone = await demo.open('alice', { device: 'phone' })
  await press(phone, 'Enter code')
  await press(phone, 'I no longer have the code')
  await confirmCode(phone)

  await t.test('a code that is found again asks before the other one stops working', async () => {
    await press(phone, 'Open: Automatic backup')
    await press(phone, 'Enter code')
    await enter(phone, code)
    await dialog(phone, 'Delete the backup with your other code?').waitFor()
    await screenshots(phone, 'backup-other-code')
    await press(phone, 'Keep it')
    await phone.getByText(/^Your messages are back\./).waitFor()
    await press(phone, 'Open: Automatic backup')
    for (const title of ['This device', 'This device, earlier'])
      await backups(phone).getByText(title, { exact: true }).waitFor()
    await screenshots(phone, 'backup-kept')
    await phone.keyboard.press('Escape')
  })

  await t.test('the removal names the groups that need a new link', async () => {
    await phone.getByRole('list', { name: 'Devices' }).getByRole('button').click()
    await phone.getByText('Somebody else can use it').click()
    await phone.getByText('may need a new link: bob').waitFor()
    await screenshots(phone, 'remove-stolen')
    await press(phone, 'Remove device')
    await dialog(phone, 'Invitation links have ended').getByText('Climbing').waitFor()
    await screenshots(phone, 'links-ended')
  })
})

test('the warning about a lost device does not hide the button for notifications', async t => {
  const [demo, service] = await Promise.all([Demo.start({ HISTORY_QUOTA_BYTES: '1000000' }), startPushService()])
  t.after(() => {
    service.close()
    return demo.close()
  })
  const { url } = demo.cluster
  const context = await watchedContext(demo.browser, [url], demo.problems, false, WITH_WORKER)
  await usePushService(context, service.subscribe().subscription)
  const bob = await context.newPage()
  await bob.goto(`${url}/?user=bob&plain`)
  await list(bob).waitFor()
  await bob.evaluate(async () => (await me.create({ name: 'Notes' })).post('Only here'))
  await banner(bob, RISK).waitFor()
  await list(bob).getByRole('button', { name: 'Turn on notifications' }).waitFor()
  await press(bob, 'Dismiss')
  await banner(bob, RISK).waitFor({ state: 'detached' })
  await bob.reload() // Dismissing is no decision.
  await banner(bob, RISK).waitFor()
})
