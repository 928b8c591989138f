// tier: long, slow
// The viewer for pictures, on a phone's screen.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Locator } from 'playwright-core'
import { box, button, createGroup, dialog, message } from './chat-support.js'
import { animatedAvif } from './clips.js'
import { animations, photo, screenshot, SECRET, type Sample } from './samples.js'
import { Demo, screenshots, SIZES } from './support.js'

const boxOf = async (element: Locator) => (await element.boundingBox()) ?? assert.fail('it is not shown')

test('the viewer', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())
  const page = await demo.open('alice', { size: 'phone' })
  const id = await createGroup(page, 'Climbing', [])
  const devtools = await page.context().newCDPSession(page)
  await devtools.send('Emulation.setTimezoneOverride', { timezoneId: 'Asia/Tokyo' })
  const send = async (text: string, ...files: Sample[]) => {
    await page.locator('.composer [type=file]').setInputFiles(files)
    await box(page).fill(text)
    await button(page, 'Send').click()
    await message(page, text).getByRole('img', { name: 'Sent' }).waitFor()
  }
  const image = page.locator('.enlarged img')
  /** Each picture of this test has a width of its own. */
  const shows = (width: number) =>
    page.waitForFunction(
      width => document.querySelector<HTMLImageElement>('.enlarged img')?.naturalWidth === width,
      width,
    )
  const swipe = async (across: number, down = 0) => {
    const at = (part: number) => [{ x: 195 + (part - 0.5) * across, y: 400 + (part - 0.5) * down }]
    await devtools.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: at(0) })
    for (const part of [0.3, 0.6, 1])
      await devtools.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: at(part) })
    await devtools.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] })
  }

  await send('Long ago', await screenshot(page, 700, 4000))
  await page.evaluate(async id => {
    await Promise.all(Array.from({ length: 55 }, () => me.conversation(id).post({ text: 'A line' })))
  }, id)
  await send('Five', ...(await Promise.all([1200, 901, 902, 903, 904].map(width => photo(page, width, 1200)))))
  await send('Last', await photo(page, 1000, 750))

  await t.test('five photos take no more room than one', async () => {
    await screenshots(page, 'viewer-five')
    assert.ok((await boxOf(message(page, 'Five').locator('.pictures'))).height <= 250)
  })

  await t.test('goes to the next and the previous picture by key, swipe and button', async () => {
    await button(message(page, 'Five'), 'Enlarge Picture').last().click()
    await shows(904)
    await page.keyboard.press('ArrowRight')
    await shows(1000)
    assert.equal(await button(page, 'Next picture').getAttribute('aria-disabled'), 'true')
    await screenshots(page, 'viewer')
    await page.keyboard.press('ArrowLeft')
    await shows(904)
    await swipe(200)
    await shows(903)
    await swipe(60, -200)
    await swipe(-200)
    await shows(904)
    for (const width of [903, 902, 901, 1200]) {
      await button(page, 'Previous picture').click()
      await shows(width)
    }
  })

  await t.test('zooms at the point of a tap, and then a swipe moves the picture', async () => {
    const [before, x, y] = [await boxOf(image), 280, 400]
    await page.mouse.click(x, y)
    await page.getByRole('button', { name: 'Zoom', pressed: true }).waitFor()
    const after = await boxOf(image)
    const factor = after.width / before.width
    assert.deepEqual([before.width, Math.round(after.width)], [SIZES.phone.width, 1200])
    assert.ok(Math.hypot(after.x + (x - before.x) * factor - x, after.y + (y - before.y) * factor - y) < 2)
    await swipe(200)
    await page.waitForFunction(
      x => (document.querySelector('.enlarged img')?.getBoundingClientRect().x ?? x) > x,
      after.x,
    )
    await shows(1200)
    await page.keyboard.press('Enter')
    await page.getByRole('button', { name: 'Zoom', pressed: false }).waitFor()
    assert.deepEqual(await boxOf(image), before)
  })

  await t.test('a double tap zooms in, and the next one out', async () => {
    const [zoom, start] = [button(page, 'Zoom'), Date.now() / 1000 + 1]
    for (const [i, pressed] of ['true', 'false'].entries()) {
      for (const delay of [0, 0.15])
        for (const type of ['mousePressed', 'mouseReleased'] as const) {
          // Like Safari, it counts no clicks.
          const tap = { x: 200, y: 400, button: 'left', clickCount: 1 } as const
          await devtools.send('Input.dispatchMouseEvent', { ...tap, type, timestamp: start + i + delay })
        }
      assert.equal(await zoom.getAttribute('aria-pressed'), pressed)
    }
  })

  await t.test('finds a picture far back, and fits a long screenshot to the width', async () => {
    await page.keyboard.press('ArrowLeft')
    await shows(700)
    const [{ y, width, height }, stage] = [await boxOf(image), await boxOf(page.locator('.enlarged'))]
    assert.deepEqual([y, width, Math.round(height)], [stage.y, SIZES.phone.width, 2229])
    await screenshots(page, 'viewer-long')
    await page.locator('.enlarged').evaluate(stage => (stage.scrollTop = 100))
    await swipe(0, 200) // It scrolls, and does not close.
    await page.keyboard.press('ArrowRight')
    await shows(1200)
  })

  await t.test('saves a picture with the local time of its message', async () => {
    await page.keyboard.press('ArrowRight')
    await shows(901)
    const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()])
    const at = await page.evaluate(async id => (await me.conversation(id).search('Five').next()).value?.at ?? '', id)
    const time = new Date(at).toLocaleString('sv', { timeZone: 'Asia/Tokyo' }).replace(' ', '-').replaceAll(':', '')
    assert.equal(download.suggestedFilename(), `picture-${time}-2.jpg`)
  })

  await t.test('a swipe down closes it', async () => {
    await swipe(20, 200)
    await image.waitFor({ state: 'detached' })
  })

  await t.test('four photos form two full rows', async () => {
    await send('Four', ...(await Promise.all([450, 451, 800, 452].map(width => photo(page, width, 600)))))
    const all = await boxOf(message(page, 'Four').locator('.pictures'))
    const frames = await Promise.all((await message(page, 'Four').locator('.frame').all()).map(boxOf))
    const endsRow = frames.map(({ x, width }) => Math.abs(x + width - all.x - all.width) < 1)
    assert.deepEqual(endsRow, [false, true, false, true])
  })

  await t.test('animations of every format are marked, and play', async () => {
    await send('Moving', ...(await animations(page)), await animatedAvif(), await screenshot(page, 16, 16))
    assert.equal(await button(message(page, 'Moving'), 'Enlarge Animation').locator('.gif').count(), 4)
    assert.equal(await message(page, 'Moving').locator('.gif').count(), 4)
    await button(message(page, 'Moving'), 'Enlarge Animation').last().click()
    await button(dialog(page, '4 of 5'), 'Download').and(page.locator(':enabled')).waitFor()
    const frames = new Set<string>()
    for (let i = 0; i < 100 && frames.size < 2; i++) frames.add((await image.screenshot()).toString('base64'))
    assert.equal(frames.size, 2)
    const avif = await page.evaluate(async id => {
      const chat = me.conversation(id)
      const file = (await chat.search('Moving').next()).value?.files[3]
      const data = file ? await chat.downloadBytes(file) : new Uint8Array()
      const decoder = new ImageDecoder({ type: 'image/avif', data })
      await decoder.decode({ frameIndex: 1 })
      return { frames: decoder.tracks.selectedTrack?.frameCount, text: new TextDecoder().decode(data) }
    }, id)
    assert.deepEqual([avif.frames, avif.text.includes(SECRET)], [2, false])
  })
})
