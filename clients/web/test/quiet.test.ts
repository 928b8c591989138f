// tier: long, slow
// The app says little, and only what people can read and act on.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { heading, openSettings, press, row, signOut, storedFor } from './actions.js'
import { box, button, createGroup, dialog, drawPicture, message, say, show } from './chat-support.js'
import { Demo, screenshots, SIZES } from './support.js'

const banners = (page: Page) => page.locator('.app-banner:visible')
const toList = (page: Page) => page.evaluate(() => void (location.hash = ''))

/** Notes each raw id that the page ever has. With `localStorage.slow`, it finds no handle until `answer()`. */
async function watchIds(page: Page, found: Set<string>): Promise<void> {
  await page.exposeFunction('noteId', (id: string) => void found.add(id))
  await page.addInitScript(() => {
    if (!isSecureContext) return
    navigator.storage.persist = () => Promise.resolve(false)
    const note = Reflect.get(window, 'noteId') as (id: string) => void
    new MutationObserver(() => {
      const labels = [...document.querySelectorAll<HTMLElement>('[title], [aria-label]')]
      const texts = [document.querySelector('body')?.textContent, ...labels.flatMap(one => [one.title, one.ariaLabel])]
      for (const id of texts.join(' ').match(/did:\w+:\w/g) ?? []) note(id)
    }).observe(document, { subtree: true, childList: true, characterData: true, attributes: true })
    const answered = new Promise(resolve => Reflect.set(window, 'answer', resolve))
    Object.defineProperty(window, 'handles', {
      set(handles: Record<string, unknown>) {
        for (const name of Object.keys(handles)) if (localStorage.slow) handles[name] = answered.then(() => name)
        if (localStorage.nameless) handles.carol = undefined
      },
    })
  })
}

test('a quiet app', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const ids = new Set<string>()
  const [alice, bob, carol] = await Promise.all([
    demo.open('alice', { prepare: page => watchIds(page, ids) }),
    demo.open('bob'),
    demo.open('carol'),
  ])
  const group = await createGroup(alice, 'Climbing', ['bob'])
  await show(bob, group)
  await button(bob, 'Accept').click()
  await say(bob, 'Hello')
  await message(alice, 'Hello').waitFor()

  await t.test('handles are kept between starts, also that of somebody who only invites', async () => {
    await carol.evaluate(async () => void (await me.direct('alice')))
    await row(alice, 'carol').waitFor()
    await alice.evaluate(() => (localStorage.slow = 'yes'))
    await alice.reload()
    await row(alice, 'bob: Hello').waitFor()
    await row(alice, 'carol').waitFor()
  })

  await t.test('no raw id shows for a new person, for one without a handle, or in the settings', async () => {
    await alice.evaluate(() => {
      for (const key of Object.keys(localStorage)) if (key.endsWith('/names')) localStorage.removeItem(key)
    })
    await alice.reload()
    await row(alice, 'Wants to chat').click()
    await button(alice, 'Accept').waitFor()
    await screenshots(alice, 'name-pending')
    await alice.evaluate('answer()')
    await heading(alice, 'carol')
    await alice.evaluate(() => void Object.assign(localStorage, { slow: '', nameless: 'yes' }))
    await alice.reload()
    await heading(alice, 'Unknown account')
    await screenshots(alice, 'name-unknown')
    await openSettings(alice)
    assert.deepEqual([...ids], [])
  })

  await t.test('the list says "5 photos"', async () => {
    const buffer = await drawPicture(bob)
    const photos = Array.from('abcde', name => ({ name: `${name}.png`, mimeType: 'image/png', buffer }))
    await bob.locator('.composer [type=file]').setInputFiles(photos)
    await box(bob).press('Enter')
    await row(alice, 'bob: 5 photos').waitFor()
  })

  await t.test('the list marks a draft, also one of only a file, and after a reload', async () => {
    await box(bob).fill('See you at')
    await toList(bob)
    await row(bob, 'Draft: See you at').waitFor()
    await screenshots(bob, 'draft')
    await show(bob, group)
    await box(bob).fill('')
    const file = { name: 'route.txt', mimeType: 'text/plain', buffer: Buffer.from('up') }
    await bob.locator('.composer [type=file]').setInputFiles(file)
    await toList(bob)
    await row(bob, 'Draft: 1 file').waitFor()
    await bob.reload()
    await row(bob, 'Draft: 1 file').click()
    await box(bob).press('Enter')
    await toList(bob)
    await row(bob, 'You: 1 file').waitFor()
  })

  const phone = await demo.open('alice', { device: 'phone', size: 'phone' })
  const question = alice.getByText('do you still have it?')

  await t.test('one banner shows at a time, and none inside a conversation on a phone', async () => {
    await show(alice, group)
    await question.waitFor()
    assert.equal(await banners(alice).count(), 1)
    await screenshots(alice, 'one-banner')
    for (const size of [{ width: 844, height: 390 }, SIZES.phone]) {
      await alice.setViewportSize(size)
      await banners(alice).waitFor({ state: 'detached' })
    }
    await toList(alice)
    await question.waitFor()
    await screenshots(alice, 'one-banner-list')
    await alice.setViewportSize(SIZES.desktop)
  })

  await t.test('a conversation on a phone still says that it is offline', async () => {
    await bob.setViewportSize(SIZES.phone)
    await show(bob, group)
    await bob.context().setOffline(true)
    await bob.locator('.activity').getByText('Offline').waitFor()
    assert.equal(await banners(bob).count(), 0)
    await screenshots(bob, 'offline-chat')
  })

  await t.test('the question about a new device also answers its request for the history', async () => {
    await screenshots(phone, 'history-banner')
    await press(alice, 'Dismiss')
    await press(phone, 'Get history') // The request brings the question back.
    await press(alice, 'Yes')
    await dialog(alice, 'Send your history').waitFor()
    assert.equal(await alice.getByText('asks for your message history').count(), 0)
    await alice.keyboard.press('Escape')
    await press(alice, 'Answer')
    await Promise.all([press(phone, 'The codes match'), press(alice, 'The codes match')])
    await phone.getByText(/Received \d+ messages/).waitFor()
    await alice.getByText('may erase your messages').waitFor()
    assert.equal(await question.count(), 0)
  })

  await t.test('the question takes a yes, and a no leads to the removal', async () => {
    const tablet = await demo.open('alice', { device: 'tablet' })
    await demo.open('alice', { device: 'stolen' })
    await question.filter({ hasText: 'tablet' }).waitFor()
    await press(alice, 'Yes')
    await question.filter({ hasText: 'stolen' }).waitFor()
    await press(alice, 'No')
    await dialog(alice, 'Remove stolen').getByText('change your password').waitFor()
    await screenshots(alice, 'not-mine')
    await press(alice, 'Remove device')
    await question.waitFor({ state: 'detached' })
    assert.equal((await tablet.evaluate(() => me.devices())).length, 3)
  })

  await t.test('the handles go with a sign-out', async () => {
    assert.notDeepEqual(await storedFor(alice, 'did:example:bob'), [])
    await openSettings(alice)
    await signOut(alice)
    await heading(alice, 'Choose a demo account')
    assert.deepEqual(await storedFor(alice, 'did:example:bob'), [])
  })
})
