// tier: long, slow
// Photos wait in the outbox, stay on the device, and go into backups.
import assert from 'node:assert/strict'
import { stat } from 'node:fs/promises'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { openSettings, press } from './actions.js'
import { box, button, createGroup, dialog, drawPicture, message } from './chat-support.js'
import { Demo, openConversation, screenshots } from './support.js'

test('photos', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const alice = await demo.open('alice')
  const id = await createGroup(alice, 'Climbing', [])
  const picture = { name: 'summit.png', mimeType: 'image/png', buffer: await drawPicture(alice) }
  const photoIn = (page: Page) => message(page, 'The summit').getByRole('img', { name: 'Picture' })
  const send = async (page: Page, text: string) => {
    await page.locator('.composer [type=file]').setInputFiles(picture)
    await box(page).fill(text)
    await box(page).press('Enter')
    await message(page, text).getByRole('progressbar').waitFor()
  }
  const reload = async () => {
    await alice.reload()
    await openConversation(alice, 'Climbing')
  }

  await t.test('wait through an outage, the end of their tab and a reload', async () => {
    await alice.context().route('**/blobs/**', route => route.abort())
    const tab = await alice.context().newPage()
    await tab.goto(alice.url())
    await send(tab, 'The summit')
    await photoIn(tab).waitFor()
    await tab.close()
    await reload()
    await photoIn(alice).waitFor()
    await screenshots(alice, 'files-pending')
    await photoIn(alice).click()
    await alice.waitForFunction(() => document.querySelector<HTMLImageElement>('.enlarged img')?.naturalWidth === 800)
    await alice.keyboard.press('Escape')
    await alice.context().unroute('**/blobs/**')
    await message(alice, 'The summit').getByRole('img', { name: 'Sent' }).waitFor()
  })

  await t.test('stay when the server has deleted them, also in a backup', async () => {
    await demo.cluster.expire(id, 1000)
    await reload()
    await photoIn(alice).click()
    await alice.waitForFunction(() => document.querySelector<HTMLImageElement>('.enlarged img')?.naturalWidth === 800)
    await alice.keyboard.press('Escape')
    await button(alice, 'Details').click()
    await dialog(alice, 'Details').getByText('1 file,').waitFor()
    await screenshots(alice, 'files-details')
    await alice.keyboard.press('Escape')
    await openSettings(alice)
    await press(alice, /^Back up/)
    await alice.getByLabel('I have saved the code').check()
    await screenshots(alice, 'files-backup')
    const [download] = await Promise.all([alice.waitForEvent('download'), press(alice, 'Download backup')])
    assert.ok((await stat(await download.path())).size > picture.buffer.length)
  })

  await t.test('can be removed to free their space', async () => {
    await alice.getByText('1 file,').scrollIntoViewIfNeeded()
    const retention = /keeps encrypted messages and files for 1 year\. If space runs out, .* at least 30 days/
    await alice.getByText(retention).scrollIntoViewIfNeeded()
    await screenshots(alice, 'files-settings')
    await press(alice, 'Free space')
    await dialog(alice, 'Remove the photos').getByText(retention).waitFor()
    await screenshots(alice, 'files-free')
    await button(dialog(alice, 'Remove the photos'), 'Remove').click()
    await alice.getByText('0 files,').waitFor()
    await reload()
    await photoIn(alice).click()
    await dialog(alice, 'Picture').getByText('No longer available').waitFor()
  })
})
