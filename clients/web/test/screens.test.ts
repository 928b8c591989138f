// tier: long, slow
// Walks through the app on a phone, and checks each screen in two made-up languages, in Japanese, and in German, also at 360 px and 200%.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { list, openSettings, press, row } from './actions.js'
import {
  box,
  button,
  choose,
  createGroup,
  drawPicture,
  log,
  message,
  say,
  setTimerAsFormerAdmin,
  show,
} from './chat-support.js'
import { clippedControls, cutTexts, cyrillic, latinWords, longer, squeezed } from './pseudo.js'
import { faultsOf, specimens } from './specimens.js'
import { Demo, SIZES } from './support.js'

/** What people have written, names, the hexadecimal ends of devices' ids, and the units of Japanese. */
const DATA = /^(Catbird|alice|bob|carol|laptop|phone|Choir|Hello|Wow|hill|png|kB|KB|byte|[a-f]{2,4})$/

/** Does what a choice in another tab does. */
async function switchTo(page: Page, tag: string, catalog?: object): Promise<void> {
  const answer = catalog ? { json: catalog } : { path: `src/text/catalogs/${tag}.json` } // The page may be offline.
  if (tag !== 'en') await page.route(`**/texts-${tag}.json`, route => route.fulfill(answer), { times: 1 })
  await page.evaluate(tag => {
    localStorage.setItem('catbird/language', tag)
    dispatchEvent(new StorageEvent('storage', { key: 'catbird/language' }))
  }, tag)
  await page.locator(`html[lang=${tag}]`).waitFor()
}

test('no screen has a text from outside the catalog, or a clipped button', async t => {
  const demo = await Demo.start({ HISTORY_QUOTA_BYTES: '100000000' })
  t.after(() => demo.close())
  const [foreign, long] = [cyrillic(), longer()]
  const faults: string[] = []

  /** A question keeps the words with which it was asked, so `open` runs in each language. */
  async function check(page: Page, name: string, open?: () => Promise<unknown>) {
    // Japanese dates have no Latin letters either.
    for (const [label, tag, catalog] of [
      ['foreign', 'ja', foreign],
      ['long', 'fr', long],
      ['de', 'de'],
      ['ja', 'ja'],
    ] as const) {
      await switchTo(page, tag, catalog)
      await open?.()
      const found =
        catalog === foreign ? (await latinWords(page)).filter(word => !DATA.test(word)) : await clippedControls(page)
      if (found.length > 0) faults.push(`${name}, ${label}: ${found.join(' | ')}`)
      if (!catalog || found.length > 0) await page.screenshot({ path: `build/shots/language-${label}-${name}.png` })
      if (label === 'de') {
        await page.setViewportSize({ ...SIZES.phone, width: 360 })
        await page.screenshot({ path: `build/shots/narrow-${name}.png` })
        faults.push(...(await cutTexts(page)).map(text => `${name}, narrow: ${text}`))
        await page.setViewportSize(SIZES.phone)
        await page.evaluate(() => (document.documentElement.style.fontSize = '200%'))
        await page.screenshot({ path: `build/shots/large-${name}.png` })
        faults.push(...(await squeezed(page)).map(text => `${name}, large: ${text}`))
        await page.evaluate(() => (document.documentElement.style.fontSize = ''))
      }
      if (open) await page.keyboard.press('Escape')
    }
    await switchTo(page, 'en')
  }
  async function checkDialog(page: Page, name: string, opener: string | RegExp) {
    const control = await page.getByRole('button', { name: opener, exact: true }).last().elementHandle()
    const depth = await page.locator('dialog[open]').count()
    await check(page, name, async () => {
      await control!.press('Enter')
      await page.locator('dialog[open]').nth(depth).waitFor()
    })
  }

  const alice = await demo.open('alice', { size: 'phone' })
  const bob = await demo.open('bob', { size: 'phone' })
  await check(alice, 'empty')
  await checkDialog(alice, 'new-chat', 'New chat')
  await checkDialog(alice, 'new-group', 'New group')
  const id = await createGroup(alice, 'Choir', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').waitFor()
  await check(bob, 'invitation')
  await press(bob, 'Accept')
  await say(bob, 'Hello')

  await alice
    .locator('input[type=file]')
    .setInputFiles({ name: 'hill.png', mimeType: 'image/png', buffer: await drawPicture(alice) })
  await alice.getByText('no metadata').waitFor()
  await choose(alice, 'Hello', 'Reply')
  await check(alice, 'composer')
  await box(alice).press('Enter')
  await t.test('a screen reader, the list and a quote have the same summary', async () => {
    await bob.getByText('New message from alice. 1 photo').waitFor({ state: 'attached' })
    await bob.locator('.inbox-preview').getByText('1 photo').waitFor({ state: 'attached' })
    await bob.evaluate(
      id => me.conversation(id).post({ text: 'Wow', replyTo: me.conversation(id).info.lastMessage?.id }),
      id,
    )
    await message(alice, 'Wow').getByRole('button', { name: '1 photo' }).waitFor()
  })
  await choose(alice, 'Wow', 'React with 👍')
  await setTimerAsFormerAdmin(alice, bob, id, 86_400)
  await log(alice).getByText('disappear after 1 day').waitFor()

  const carol = await demo.open('carol', { size: 'phone' })
  const link = await alice.evaluate(id => me.conversation(id).link(location.origin), id)
  await carol.evaluate(hash => (location.hash = hash), new URL(link.url).hash)
  await button(carol, 'Ask to join').waitFor()
  await check(carol, 'join')
  await press(carol, 'Ask to join')
  await carol.getByText('You have asked to join').waitFor()
  await check(carol, 'waiting')
  await carol.close()
  await button(alice, 'Let in: carol').waitFor()
  await check(alice, 'request')
  await press(alice, 'Let in: carol')
  await log(alice).getByText('You added carol').waitFor()

  await alice.context().setOffline(true)
  await alice.locator('.offline-hint').waitFor()
  await check(alice, 'offline')
  await alice.context().setOffline(false)
  await alice.locator('.offline-hint').waitFor({ state: 'detached' })
  await checkDialog(alice, 'message-menu', 'Message actions')
  await checkDialog(alice, 'chat-menu', 'Conversation actions')
  await setTimerAsFormerAdmin(alice, bob, id, 3600)
  await button(alice, 'Keep').waitFor()
  await check(alice, 'timer-of-a-member')
  await press(alice, 'Keep')
  await checkDialog(alice, 'timer', /^Disappearing messages/)
  await checkDialog(alice, 'viewer', /^Enlarge/)
  for (const item of ['Forward', 'Report', 'More reactions']) {
    await choose(alice, 'Wow', item)
    await check(alice, item.toLowerCase().replace(' ', '-'))
    await press(alice, 'Close')
  }
  await press(alice, 'Search')
  await alice.getByRole('searchbox').fill('Hello')
  await alice.getByText('1 result').waitFor()
  await check(alice, 'search')
  await press(alice, 'Details')
  await check(alice, 'details')
  await checkDialog(alice, 'profile', 'Edit group')
  await checkDialog(alice, 'member', 'Actions for bob')
  await checkDialog(alice, 'leave', 'Leave')
  await press(alice, 'Invite with a link')
  await button(alice, 'Copy link').waitFor()
  await check(alice, 'link')
  await alice.close()

  await press(bob, 'Back')
  await row(bob, 'Choir').waitFor()
  const phone = await demo.open('bob', { size: 'phone', device: 'phone' })
  await button(phone, 'Get history').waitFor()
  await check(phone, 'new-device')
  await phone.close()
  await bob.getByText('do you still have it?').waitFor()
  await check(bob, 'list')
  await press(bob, 'Yes')
  await openSettings(bob)
  await check(bob, 'settings')
  await bob.getByLabel('Language').scrollIntoViewIfNeeded()
  await check(bob, 'choice')
  const dialogs = {
    remove: /^Remove phone/,
    backup: /Automatic backup/,
    save: /^Back up:/,
    restore: /^Restore:/,
    blocked: /^Manage:/,
    'sign-out': /^Sign out:/,
    delete: /^Delete:/,
  }
  for (const [name, opener] of Object.entries(dialogs)) await checkDialog(bob, name, opener)
  await t.test('at 200%, a dialog opens at its top, and an error scrolls into view', async () => {
    const isInSight = (element: Element) => {
      const [own, frame] = [element.getBoundingClientRect(), element.closest('dialog')!.getBoundingClientRect()]
      return own.top >= frame.top && own.bottom <= frame.bottom
    }
    await bob.evaluate(() => (document.documentElement.style.fontSize = '200%'))
    for (const name of ['remove', 'sign-out', 'blocked'] as const) {
      await press(bob, dialogs[name])
      assert.ok(await bob.locator('dialog h2').evaluate(isInSight), name)
      await bob.screenshot({ path: `build/shots/top-${name}.png` })
      if (name !== 'blocked') await bob.keyboard.press('Escape')
    }
    await bob.locator('dialog form').evaluate((form: HTMLFormElement) => {
      form.querySelector('input')!.required = false
      form.requestSubmit() // Unlike typing, this scrolls nothing.
    })
    assert.ok(await bob.locator('dialog .problem').evaluate(isInSight))
    await bob.screenshot({ path: 'build/shots/top-error.png' })
    await bob.keyboard.press('Escape')
    await bob.evaluate(() => (document.documentElement.style.fontSize = ''))
  })
  assert.deepEqual(faults, [])

  await press(bob, 'Back')
  await list(bob).evaluate(nav => {
    const planted = nav.appendChild(Object.assign(document.createElement('button'), { textContent: 'Planted' }))
    planted.style.width = '1rem'
  })
  await check(bob, 'planted')
  assert.deepEqual(
    faults,
    ['foreign', 'long', 'de', 'large', 'ja'].map(label => `planted, ${label}: Planted`),
  )
})

test('at 200% in German, every line and bar fits a small phone, and shows its answers', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const alice = await demo.open('alice')
  await createGroup(alice, 'Choir', [])
  await say(alice, 'Hi')
  await switchTo(alice, 'de')
  await alice.setViewportSize({ width: 360, height: 740 })
  await alice.evaluate(() => (document.documentElement.style.fontSize = '200%'))
  const all = specimens()
  assert.equal(new Set(all.map(({ kind }) => kind)).size, 5)
  const faults: string[] = []
  for (const [i, specimen] of all.entries()) {
    const found = await faultsOf(alice, specimen)
    if (found.length > 0) faults.push(`${String(i)} ${specimen.kind}: ${specimen.text}: ${found.join(' | ')}`)
    if (found.length > 0) await alice.screenshot({ path: `build/shots/specimen-${String(i)}.png` })
  }
  t.diagnostic(`${String(all.length)} texts`)
  assert.deepEqual(faults, [])
  assert.notDeepEqual(
    await faultsOf(alice, { kind: 'app-banner', text: '', buttons: Array<string>(30).fill('Nein') }),
    [],
  )
})

test('at 200% in German, the warning about a pin is whole, and a request shows its answers', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const [alice, bob] = await Promise.all([demo.open('alice', { size: 'phone' }), demo.open('bob')])
  const id = await createGroup(alice, 'Choir', [])
  const url = await alice.evaluate(async id => {
    const chat = me.conversation(id)
    await chat.pin(await chat.post('Rehearsal is on Tuesday at seven, in the small hall'))
    await chat.setProfile({ history: true })
    return (await chat.link(location.origin)).url
  }, id)
  await switchTo(alice, 'de')
  await alice.evaluate(() => (document.documentElement.style.fontSize = '200%'))
  const warning = alice.locator('.pins .unshared-pin small')
  assert.equal(await warning.evaluate(small => small.scrollHeight > small.clientHeight + 1), false)
  await alice.screenshot({ path: 'build/shots/large-unshared-pin.png' })

  await bob.evaluate(url => me.askToJoin(url), url)
  await alice.locator('.chat-bar .unshared-pins').waitFor()
  await alice.screenshot({ path: 'build/shots/large-request.png' })
  const isInSight = (answer: Element) =>
    answer.getBoundingClientRect().bottom <= answer.closest('.chat-bar')!.getBoundingClientRect().bottom
  assert.ok(await alice.getByRole('button', { name: /^Aufnehmen/ }).evaluate(isInSight))
})
