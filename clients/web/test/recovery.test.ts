// tier: long, slow
// What phones and unusual browsers do to the app.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Locator, Page } from 'playwright-core'
import { startBlackHole } from '../../typescript/test/support/blackhole.js'
import { trackDatabases } from '../../typescript/test/support/databases.js'
import { freeze } from '../../typescript/test/support/tabs.js'
import { heading, list, press } from './actions.js'
import { box, button, createGroup, drawPicture, message, say, show } from './chat-support.js'
import { Demo, screenshots, SIZES, watchedContext } from './support.js'

const KEYBOARD = 330

/** Shrinks and moves only the visual viewport, as the keyboard of an iPhone does. */
function showViewport(page: Page, viewport: { height: number; offsetTop: number; scale: number }) {
  return page.evaluate(viewport => {
    for (const [name, value] of Object.entries(viewport))
      Object.defineProperty(visualViewport, name, { value, configurable: true })
    visualViewport?.dispatchEvent(new Event('resize'))
  }, viewport)
}

async function edgesOf(element: Locator): Promise<[top: number, bottom: number]> {
  const { y, height } = (await element.boundingBox()) ?? assert.fail('the element is not shown')
  return [Math.round(y), Math.round(y + height)]
}

test('the app recovers by itself', async t => {
  const demo = await Demo.start()
  const hole = await startBlackHole(demo.cluster.url)
  t.after(() => demo.close().finally(hole.close))
  const bob = await demo.open('bob')
  const context = await watchedContext(demo.browser, [hole.url], demo.problems, false, { viewport: SIZES.phone })
  await context.addInitScript(trackDatabases)
  const alice = await context.newPage()
  await alice.goto(`${hole.url}/?user=alice&plain`)
  await list(alice).waitFor()
  const id = await createGroup(alice, 'Climbing', ['bob'])
  await show(bob, id)
  await button(bob, 'Accept').click()
  await say(alice, 'First')
  await message(bob, 'First').waitFor()

  await t.test('a message arrives within 2 s of a return with dead connections', async t => {
    const times: number[] = []
    // The best of three rounds counts, because other programs may keep the machine busy.
    while (times.length < 3 && times.every(ms => ms >= 2000)) {
      const text = `While you were away ${String(times.length)}`
      // The browser now keeps as many connections as it ever does.
      await alice.evaluate(() => Promise.all(Array.from({ length: 8 }, () => me.listDevices())))
      const thaw = await freeze(alice)
      hole.swallow()
      await say(bob, text)
      const start = performance.now()
      await thaw()
      await alice.waitForFunction(text => document.querySelector('[role=log]')?.textContent.includes(text), text)
      times.push(Math.round(performance.now() - start))
    }
    t.diagnostic(`milliseconds until the message was shown: ${times.join(', ')}`)
    assert.ok(Math.min(...times) < 2000)
  })

  await t.test('the app goes on when the browser has closed its databases', async () => {
    await alice.evaluate(() => {
      closeDatabases()
    })
    await say(bob, 'Second')
    await message(alice, 'Second').waitFor()
    await say(alice, 'Third')
    await message(bob, 'Third').waitFor()
  })

  await t.test('a draft keeps its photo in a browser that cannot store files', async () => {
    // In a private window, WebKit fails the request, but completes a transaction that is already committed.
    await alice.evaluate(() => {
      const put = Reflect.get(IDBObjectStore.prototype, 'put')
      IDBObjectStore.prototype.put = function (value: object, key) {
        if (!Object.values(value).some(field => field instanceof Blob)) return put.call(this, value, key)
        const error = new DOMException('Error preparing Blob/File data to be stored in object store', 'UnknownError')
        return Object.defineProperty(this.count(), 'error', { value: error }) as IDBRequest
      }
    })
    const photo = { name: 'peak.png', mimeType: 'image/png', buffer: await drawPicture(alice) }
    const tab = await context.newPage()
    await tab.goto(alice.url())
    await box(tab).waitFor()
    await alice.locator('.composer input[type=file]').setInputFiles(photo)
    await button(tab, 'Remove peak.png').waitFor()
    await tab.close()
    await alice.reload()
    await button(alice, 'Remove peak.png').waitFor()
    await say(alice, 'The peak')
    await message(bob, 'The peak').locator('img').waitFor()
  })

  await t.test('the header and the field stay visible above a keyboard', async () => {
    const { height } = SIZES.phone
    await box(alice).focus()
    await showViewport(alice, { height: height - KEYBOARD, offsetTop: KEYBOARD, scale: 1 })
    assert.equal((await edgesOf(alice.locator('.app')))[0], KEYBOARD)
    assert.ok((await edgesOf(alice.locator('.chat-header')))[0] >= KEYBOARD)
    await alice.screenshot({ path: 'build/shots/keyboard.png' })
    await showViewport(alice, { height: height - KEYBOARD, offsetTop: 0, scale: 1 })
    assert.ok((await edgesOf(box(alice)))[1] <= height - KEYBOARD)

    await alice.evaluate(() => (location.hash = ''))
    await press(alice, 'New group')
    const [top, bottom] = await edgesOf(alice.getByRole('dialog'))
    assert.ok(top >= 0 && bottom <= height - KEYBOARD, 'a dialog stays above the keyboard')
    await alice.keyboard.press('Escape')

    await showViewport(alice, { height: height / 2, offsetTop: 100, scale: 2 })
    assert.deepEqual(await edgesOf(alice.locator('.app')), [0, height], 'zooming in changes nothing')
  })

  await t.test('without navigator.storage, there is one app, and its buttons work', async () => {
    const prepare = (page: Page) => page.addInitScript(() => Reflect.deleteProperty(Navigator.prototype, 'storage'))
    const carol = await demo.open('carol', { prepare })
    await createGroup(carol, 'Notes', [])
    await say(carol, 'Rope')
    await press(carol, 'New group')
    await carol.getByRole('dialog').waitFor()
    assert.equal(await carol.locator('.app').count(), 1)
  })

  await t.test('an old browser is told so, with the versions that the manual names', async () => {
    const olds: Record<string, (page: Page) => Promise<unknown>> = {
      'without the curves': page =>
        page.addInitScript(() => {
          SubtleCrypto.prototype.generateKey = () => Promise.reject<never>(new DOMException('', 'NotSupportedError'))
        }),
      'without recent styles': page => page.addInitScript(() => (CSS.supports = () => false)),
      'that cannot parse the app': page =>
        page.route('**/main.js', route => route.fulfill({ contentType: 'text/javascript', body: 'a ?! b' })),
      'that cannot parse the libraries': page =>
        page.route('**/libraries-*.js', route => route.fulfill({ contentType: 'text/javascript', body: 'a ?! b' })),
    }
    for (const [kind, prepare] of Object.entries(olds)) {
      const page = await demo.browser.newPage({ serviceWorkers: 'block' })
      await prepare(page)
      await page.goto(`${demo.cluster.url}/?user=carol&plain`, { waitUntil: 'networkidle' })
      await heading(page, 'This browser is too old')
      const [, versions = kind] = /at least (.*)\. Update/.exec(await page.locator('main').innerText()) ?? []
      assert.ok(readFileSync('../../docs/web.md', 'utf8').includes(versions), `the manual lacks: ${versions}`)
      if (kind === 'without the curves') await screenshots(page, 'too-old')
      await page.close()
    }
  })

  await t.test('an error while the app is drawn leads to a page that offers a reload', async () => {
    await bob.evaluate(() => {
      me.conversations = () => {
        throw new Error('a fault')
      }
      location.hash = '#/settings'
    })
    await heading(bob, 'Catbird has stopped')
    assert.equal(await bob.locator('.app').count(), 0)
    await press(bob, 'Try again')
    await list(bob).waitFor()
  })

  await t.test('only a full disk is called full', async () => {
    for (const [name, text] of [
      ['UnknownError', /The browser has cut off/],
      ['QuotaExceededError', /The disk is full/],
    ] as const) {
      await show(bob, id)
      await box(bob).fill('Lost?')
      await bob.evaluate(name => {
        IDBObjectStore.prototype.put = () => {
          throw new DOMException('', name)
        }
        document.querySelector<HTMLFormElement>('.composer')?.requestSubmit()
      }, name)
      await bob.getByText(text).waitFor()
      if (name === 'UnknownError') await screenshots(bob, 'store-failed')
      await press(bob, 'Try again')
      await list(bob).waitFor()
    }
  })
})
