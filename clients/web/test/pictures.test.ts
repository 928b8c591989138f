// tier: long, slow
// Plays the scenes of the pictures in docs/web.md, and saves them to build/shots/. With UPDATE=1, it replaces those in docs/.
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { openSettings, press } from './actions.js'
import { box, button, dialog, drawPicture, log, message, say } from './chat-support.js'
import { Demo } from './support.js'

const FOLDER = process.env.UPDATE ? '../../docs' : 'build/shots'

const save = (page: Page, name: string) =>
  page.screenshot({ path: `${FOLDER}/app-${name}.png`, animations: 'disabled' })

/** Gives the demo's accounts their names and faces, and handles like real ones. */
async function prepare(page: Page): Promise<void> {
  await page.setViewportSize({ width: 390, height: 680 })
  await page.addInitScript(() => {
    const names = { alice: 'Alice Moreno', bob: 'Bob Lindqvist', carol: 'Carol Okafor' }
    const handles = { alice: 'alice.example.org', bob: 'bob.example.org', carol: 'carol.example.org' }
    Object.defineProperty(window, 'displayNames', { set: (own: object) => void Object.assign(own, names) })
    Object.defineProperty(window, 'handles', { set: (own: object) => void Object.assign(own, handles) })
  })
}

const onAndroid = (page: Page) =>
  page.addInitScript(() =>
    Object.defineProperty(navigator, 'userAgent', { value: 'Mozilla/5.0 (Linux; Android 10) Chrome/156.0 Mobile' }),
  )

test('the pictures of the manual', async t => {
  const demo = await Demo.start({ HISTORY_QUOTA_BYTES: '1000000' })
  t.after(() => demo.close())
  const [alice, bob, carol] = await Promise.all([
    demo.open('alice', { prepare }),
    demo.open('bob', { prepare }),
    demo.open('carol', { prepare }),
  ])

  await press(alice, 'New group')
  await alice.keyboard.type('Climbing')
  await press(alice, 'Create with a link')
  const invitation = dialog(alice, 'Invite with a link')
  await invitation.getByRole('img', { name: 'QR code of the link' }).waitFor()
  await save(alice, 'link')
  const link = await invitation.getByRole('textbox', { name: 'Link' }).inputValue()
  await button(invitation, 'Close').click()

  for (const page of [bob, carol]) await page.evaluate(link => me.askToJoin(link), link)
  const requests = alice.getByRole('region', { name: 'Requests to join' })
  for (const handle of ['bob.example.org', 'carol.example.org']) await requests.getByText(handle).waitFor()
  await save(alice, 'requests')
  await press(alice, 'Let all in')
  for (const page of [bob, carol]) {
    await page.getByRole('list', { name: 'Chats' }).getByRole('link', { name: 'Climbing' }).click()
    await box(page).waitFor()
  }

  await bob.locator('input[type=file]').setInputFiles({
    name: 'wall.png',
    mimeType: 'image/png',
    buffer: await drawPicture(bob),
  })
  await say(bob, 'The north wall is dry again.')
  await message(alice, 'north wall').waitFor()
  await say(alice, 'Thursday at six?')
  await message(carol, 'Thursday').waitFor()
  await carol.evaluate(() => me.inbox()[0]!.react(me.inbox()[0]!.info.lastMessage!.id, '👍'))
  await say(carol, 'I’ll bring the rope.')
  await log(alice).getByText('👍').waitFor()
  await message(alice, 'rope').getByText('Carol Okafor').waitFor()
  await save(alice, 'chat')
  await message(alice, 'rope').hover()
  await button(message(alice, 'rope'), 'Message actions').click()
  await alice.getByRole('menuitem', { name: 'Reply' }).waitFor()
  await alice.mouse.move(0, 0)
  await save(alice, 'menu')
  await alice.keyboard.press('Escape')

  await openSettings(alice)
  await press(alice, 'Set up: Automatic backup')
  await alice.locator('.secret').waitFor()
  await save(alice, 'backup')
  await alice.keyboard.press('Escape')

  await demo.open('alice', { device: 'phone', tour: true, prepare: onAndroid })
  await press(alice, 'Yes')
  await press(alice, /^Remove/)
  await alice.getByText('Lost or broken').waitFor()
  await save(alice, 'remove')
})
