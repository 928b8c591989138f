// What is not sent yet outlasts a reload, and a sign-out does not drop it silently.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { heading, openSettings, press } from './actions.js'
import { box, button, createGroup, dialog, drawPicture, message } from './chat-support.js'
import { Demo, screenshots } from './support.js'

const attachments = (page: Page) => page.getByRole('list', { name: 'Attachments' })
const mayUnload = () => dispatchEvent(new Event('beforeunload', { cancelable: true }))

test('unsent messages', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const alice = await demo.open('alice')
  await createGroup(alice, 'Climbing', [])
  const buffer = await drawPicture(alice)
  const attach = (...names: string[]) =>
    alice.locator('.composer [type=file]').setInputFiles(names.map(name => ({ name, mimeType: 'image/png', buffer })))

  await t.test('photos that were sent right before the app was closed go out once at the next start', async () => {
    await alice.evaluate(() => (window.createImageBitmap = () => new Promise(() => {})))
    await attach('summit.png', 'blurred.png', 'hut.png')
    await button(alice, 'Remove blurred.png').click()
    await box(alice).fill('The summit')
    await box(alice).press('Enter')
    await screenshots(alice, 'files-sending')
    await alice.waitForFunction(mayUnload)
    const [tab, address] = [await alice.context().newPage(), alice.url()]
    await alice.goto('about:blank')
    await Promise.all([alice, tab].map(page => page.goto(address.replace(/#.*/, ''))))
    await alice.waitForFunction(() => 'me' in window && me.conversations()[0]?.info.lastMessage?.files === 2)
    for (const page of [alice, tab]) await page.goto(address)
    await message(alice, 'The summit').getByRole('img', { name: 'Picture' }).nth(1).waitFor()
    await message(alice, 'The summit').getByRole('img', { name: 'Sent' }).waitFor()
    for (const page of [alice, tab]) await attachments(page).waitFor({ state: 'detached' })
    assert.deepEqual([await message(tab, 'The summit').count(), await box(tab).inputValue()], [1, ''])
    await tab.close()
  })

  await t.test('the browser asks before it unloads a file that it could not store', async () => {
    await alice.evaluate(() => {
      const put = Reflect.get(IDBObjectStore.prototype, 'put')
      IDBObjectStore.prototype.put = function (value: { file?: File }, key) {
        if (value.file?.name === 'huge.png') throw new DOMException('the disk is full', 'QuotaExceededError')
        return put.call(this, value, key)
      }
    })
    await attach('huge.png')
    assert.equal(await alice.evaluate(mayUnload), false)
    await button(alice, 'Remove huge.png').click()
    await alice.waitForFunction(mayUnload)
  })

  await t.test('a sign-out names the messages and drafts that it would erase, and then erases them', async () => {
    const home = alice.url()
    await alice.route('**/*.sendMessage', route => route.abort())
    await box(alice).fill('Stuck')
    await box(alice).press('Enter')
    await message(alice, 'Stuck').waitFor()
    await attach('old.png')
    await openSettings(alice)
    await press(alice, /^Sign out:/)
    await dialog(alice, 'Sign out').getByText('You would lose 1 unsent message and 1 draft.').waitFor()
    await screenshots(alice, 'sign-out-unsent')
    await press(alice, 'Sign out and erase')
    await heading(alice, 'Choose a demo account')
    await alice.unrouteAll()
    await alice.goto(home)
    await box(alice).waitFor()
    await openSettings(alice)
    await press(alice, /^Sign out:/)
    assert.doesNotMatch(await dialog(alice, 'Sign out').innerText(), /draft/)
  })
})
