// tier: long, slow
// The app installs, starts without its host, and updates itself.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { cp, mkdtemp, readdir, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { openSettings, press, problem } from './actions.js'
import { box, button, choose, createGroup, dialog, message, say } from './chat-support.js'
import { Demo, screenshots, watchedContext } from './support.js'
import { setWindow } from './worker-support.js'

const hashOf = (text: string) => createHash('sha256').update(text).digest('base64')

test('the installed app', async t => {
  const root = await mkdtemp(join(tmpdir(), 'catbird-web-'))
  const host = join(root, 'app')
  await cp('build/demo', host, { recursive: true })
  const demo = await Demo.start({}, 1, host)
  t.after(() => demo.close().finally(() => rm(root, { recursive: true })))
  const { url } = demo.cluster
  const context = await watchedContext(demo.browser, [url], demo.problems, false, { serviceWorkers: 'allow' })
  const page = await context.newPage()
  const cdp = await context.newCDPSession(page)
  await page.goto(`${url}/?user=alice&plain&offline`)
  await page.waitForFunction(() => navigator.serviceWorker.controller && 'me' in window)
  await createGroup(page, 'Notes', [])
  await say(page, 'Buy chalk')

  const [main, worker] = await Promise.all(['main.js', 'sw.js'].map(name => readFile(join(host, name), 'utf8')))
  let uploads = 0
  /** Uploads one file of a later version. The host compares times in whole seconds. */
  async function upload(name: 'main.js' | 'sw.js', version: number) {
    const code = `window.version = ${version};${main}`
    const edited = worker!.replace(hashOf(main!), hashOf(code)).replace(/version:"/, `version:"${version}`)
    await writeFile(join(host, name), name === 'main.js' ? code : edited)
    const time = Date.now() / 1000 + 10 * ++uploads
    await utimes(join(host, name), time, time)
  }
  const runs = (version: number) => page.waitForFunction(version => Reflect.get(window, 'version') === version, version)
  const banner = page.getByText('A new version of Catbird is ready.')

  await t.test('has a manifest with icons, and no second Trusted Types policy', async () => {
    const { errors, data } = await cdp.send('Page.getAppManifest')
    assert.deepEqual(errors, [])
    for (const { src, sizes } of JSON.parse(data!).icons as { src: string; sizes: string }[]) {
      const png = await readFile(join(host, src))
      assert.equal(`${png.readUInt32BE(16)}x${png.readUInt32BE(20)}`, sizes)
    }
    const { installabilityErrors } = await cdp.send('Page.getInstallabilityErrors')
    assert.deepEqual(
      installabilityErrors.filter(({ errorId }) => errorId !== 'in-incognito'),
      [],
    )

    assert.deepEqual(demo.problems, [])
    const refusals = [
      "trustedTypes.createPolicy('catbird-worker', {})",
      "trustedTypes.createPolicy('default', {})",
      "new Worker('main.js')",
    ]
    for (const code of refusals) await assert.rejects(page.evaluate(code), /Trusted/)
    await page.reload()
    demo.problems.length = 0
  })

  await t.test('starts offline, and sends when it is back', async () => {
    await button(page, 'Emoji').click()
    await button(dialog(page, 'Emoji'), 'grinning face').waitFor()
    await rename(host, `${host}-away`)
    await cdp.send('Network.clearBrowserCache')
    await context.setOffline(true)
    await page.reload()
    await message(page, 'Buy chalk').waitFor()
    await button(page, 'Emoji').click()
    await button(dialog(page, 'Emoji'), 'grinning face').click()
    await box(page).press('Enter')
    await message(page, '😀').getByText('Sending…').waitFor()
    await rename(`${host}-away`, host)
    await context.setOffline(false)
    await message(page, '😀').getByRole('img', { name: 'Sent' }).waitFor()
  })

  await t.test('refuses a version that is only half uploaded', async () => {
    await upload('sw.js', 2)
    const state = await page.evaluate(async () => {
      const registration = await navigator.serviceWorker.ready
      const found = new Promise(resolve => (registration.onupdatefound = resolve))
      await Promise.all([registration.update(), found])
      const installing = registration.installing
      if (installing?.state === 'installing') await new Promise(resolve => (installing.onstatechange = resolve))
      return installing?.state ?? 'redundant'
    })
    assert.equal(state, 'redundant')
    assert.equal(await banner.count(), 0)
  })

  const replyWithFullStorage = async () => {
    await page.evaluate(() => {
      const setItem = Reflect.get(Storage.prototype, 'setItem')
      Storage.prototype.setItem = function (key, value) {
        if (value.includes('replyTo')) throw new DOMException('the disk is full', 'QuotaExceededError')
        setItem.call(this, key, value)
      }
    })
    await choose(page, 'Buy chalk', 'Reply')
  }

  await t.test('updates when it is hidden, but not while a draft is not stored', async () => {
    await box(page).fill('Half a thought')
    await page
      .locator('.composer [type=file]')
      .setInputFiles({ name: 'list.txt', mimeType: 'text/plain', buffer: Buffer.from('rope') })
    await replyWithFullStorage()
    await upload('main.js', 2)
    await setWindow(page, 'focused')
    await banner.waitFor()
    await screenshots(page, 'update')
    await setWindow(page, 'hidden')
    await press(page, 'Update')
    await button(dialog(page, 'Update now?'), 'Cancel').click()
    await button(page, 'Cancel the reply').click()
    await page.waitForFunction(() => dispatchEvent(new Event('beforeunload', { cancelable: true })))
    await setWindow(page, 'hidden').catch(() => undefined) // The page reloads at once.
    await runs(2)
    await button(page, 'Remove list.txt').click()
    assert.equal(await box(page).inputValue(), 'Half a thought')
    assert.equal(await banner.count(), 0)
  })

  await t.test('updates on request, also over a quote that the user gives up, and keeps one version', async () => {
    await replyWithFullStorage()
    await upload('main.js', 3)
    await upload('sw.js', 3)
    await setWindow(page, 'focused')
    await press(page, 'Update')
    await screenshots(page, 'update-draft')
    await button(dialog(page, 'Update now?'), 'Update').click()
    await runs(3)
    assert.equal(await box(page).inputValue(), 'Half a thought')
    assert.equal((await page.evaluate(() => caches.keys())).length, 1)
  })

  await t.test('offers the update when a part of its own version is gone', async () => {
    for (const name of await readdir(host)) if (name.startsWith('Qr-')) await rm(join(host, name))
    await upload('main.js', 4)
    await upload('sw.js', 4)
    await press(page, 'Details')
    await press(page, 'Invite with a link')
    await problem(page, 'The QR code is missing. There is a new version')
    await button(dialog(page, 'Invite with a link'), 'Update').click()
    await runs(4)
    assert.equal(await box(page).inputValue(), 'Half a thought')
  })

  await t.test('explains the Home Screen where Safari on an iPhone would', async () => {
    await page.addInitScript(() => {
      Reflect.deleteProperty(window, 'Notification')
      Object.defineProperties(navigator, { standalone: { value: false }, maxTouchPoints: { value: 5 } })
    })
    await page.reload()
    await press(page, 'Show how')
    await dialog(page, 'Add to Home Screen').getByText('Share').waitFor()
    await screenshots(page, 'home-screen')
    await page.keyboard.press('Escape')
    await openSettings(page)
    assert.ok(await page.getByRole('switch', { name: 'Add Catbird to your Home Screen first.' }).isDisabled())
  })
})
