// tier: long, slow
// Choosing a language, keeping it offline and in the service worker, and following the time zone.
import assert from 'node:assert/strict'
import { cp, mkdtemp, readFile, rename, rm, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { startPushService } from '../../typescript/test/support/pushservice.js'
import de from '../src/text/catalogs/de.json'
import ja from '../src/text/catalogs/ja.json'
import { heading, openSettings, press, row } from './actions.js'
import { button, createGroup, message, say } from './chat-support.js'
import { Demo, watchedContext } from './support.js'
import { becomes, observeWorker, usePushService, WITH_WORKER } from './worker-support.js'

const MARK = 'Translated by an AI model. It may contain mistakes.'

test('languages', async t => {
  const root = await mkdtemp(join(tmpdir(), 'catbird-web-'))
  const host = join(root, 'app')
  await cp('build/demo', host, { recursive: true })
  const [demo, service] = await Promise.all([Demo.start({}, 1, host), startPushService()])
  t.after(() => {
    service.close()
    return demo.close().finally(() => rm(root, { recursive: true }))
  })
  const { url } = demo.cluster
  const alice = await demo.open('alice')

  await t.test('an open app follows the time zone', async () => {
    await createGroup(alice, 'Notes', [])
    await say(alice, 'Boarding')
    const at = new Date((await message(alice, 'Boarding').locator('time').getAttribute('datetime'))!)
    const cdp = await alice.context().newCDPSession(alice)
    for (const timeZone of ['Pacific/Auckland', 'Europe/Berlin']) {
      await cdp.send('Emulation.setTimezoneOverride', { timezoneId: timeZone })
      await alice.evaluate(() => document.dispatchEvent(new Event('visibilitychange')))
      const time = at.toLocaleTimeString('en-US', { timeStyle: 'short', timeZone })
      await message(alice, 'Boarding').getByText(time, { exact: true }).waitFor()
      await row(alice, 'Notes').getByText(time, { exact: true }).waitFor()
    }
  })

  await t.test('a language that cannot be loaded changes nothing', async () => {
    await openSettings(alice)
    await alice.route('**/texts-de.json', route => route.abort(), { times: 1 })
    await alice.getByLabel('Language').selectOption('Deutsch')
    await alice.getByText('The language cannot be loaded.').waitFor()
    assert.equal(await alice.getByLabel('Language').inputValue(), '')
    assert.equal(await alice.getByText(MARK).count(), 0)
  })

  await t.test('a language that the host no longer has offers the update', async () => {
    await alice.route('**/texts-de.json', route => route.fulfill({ status: 404 }), { times: 2 })
    await alice.getByLabel('Language').selectOption('Deutsch')
    await alice.getByText('There is a new version of Catbird.').waitFor()
    await Promise.all([alice.waitForEvent('load'), press(alice, 'Update')])
    await heading(alice, 'Settings')
  })

  await t.test('a choice applies at once in all tabs, also to emoji, and is marked', async () => {
    const tab = await alice.context().newPage()
    await tab.goto(alice.url())
    await heading(tab, 'Settings')
    await alice.getByLabel('Language').selectOption('Deutsch')
    for (const page of [alice, tab]) await page.getByText(de[MARK]).waitFor()
    await tab.getByRole('link', { name: 'Notes' }).click()
    await press(tab, de.Emoji)
    await button(tab, 'grinsendes Gesicht').waitFor()
    await tab.getByRole('dialog').locator('input').first().fill('avocado fruit') // The browser's words still work.
    await button(tab, 'grinsendes Gesicht').waitFor({ state: 'detached' })
    await button(tab, 'Avocado').waitFor()
    await tab.close()
  })

  await t.test('a start without its catalog is in English until the network is back', async () => {
    await alice.route('**/texts-de.json', route => route.abort(), { times: 1 })
    await alice.reload()
    await heading(alice, 'Settings')
    await alice.evaluate(() => dispatchEvent(new Event('online')))
    await heading(alice, de.Settings)
  })

  await t.test('after an update, a notification and a start have the language without the host', async () => {
    const pushes = service.subscribe()
    const context = await watchedContext(demo.browser, [url], demo.problems, false, { ...WITH_WORKER, locale: 'de-AT' })
    await usePushService(context, pushes.subscription)
    const bob = await context.newPage()
    const home = `${url}/?user=bob&plain&offline#/settings`
    await bob.goto(home)
    await bob.getByRole('switch', { name: de['Notify me on this device'] }).click()
    await becomes(() => bob.evaluate(() => me.pushSubscribed()), true)
    await bob.getByLabel(de.Language).selectOption('日本語')
    const worker = await observeWorker(context, `${url}/`)
    const cached = (name: string) =>
      worker.page.evaluate(async name => (await (await caches.match(name))?.text()) ?? '', name)
    await becomes(
      async () => (await cached('catbird-recipients')).includes('"ja"') && (await cached('texts-ja.json')) !== '',
      true,
    )
    await bob.goto('about:blank')

    const script = join(host, 'sw.js')
    await writeFile(script, (await readFile(script, 'utf8')).replace('version:"', 'version:"next-'))
    await utimes(script, Date.now() / 1000 + 10, Date.now() / 1000 + 10)
    await worker.page.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()))
    const versions = async () =>
      (await worker.page.evaluate(() => caches.keys())).filter(name => name.startsWith('catbird/app'))
    await becomes(async () => (await versions()).map(name => name.includes('next-')), [true])
    assert.equal(await cached('texts-fr.json'), '')

    await rename(host, `${host}-away`)
    await worker.stop()
    await alice.evaluate(async () => void (await me.create({ name: 'Choir', members: ['did:example:bob'] })))
    await worker.deliver((await pushes.next()).text)
    await worker.shows(`Catbird: ${ja['New invitation']}`)
    await context.setOffline(true)
    await bob.goto(home)
    await heading(bob, ja.Settings)
  })
})
