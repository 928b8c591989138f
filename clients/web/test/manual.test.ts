// The app's help page, and the manual's site, which make site builds.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { openSettings } from './actions.js'
import { Demo, screenshots, watchedContext } from './support.js'

test('the manual', async t => {
  const demo = await Demo.start()
  t.after(() => demo.close())

  await t.test('the settings link to a help page that needs no other host', async () => {
    const page = await demo.open('alice')
    await openSettings(page)
    const link = page.getByRole('link', { name: 'Using the app' })
    await link.scrollIntoViewIfNeeded()
    await screenshots(page, 'help-link')
    const [help] = await Promise.all([page.context().waitForEvent('page'), link.click()])
    await help.getByRole('heading', { name: 'Using the app' }).waitFor()
    const targets = await help.locator('main a').evaluateAll(links => links.map(a => a.getAttribute('href')!))
    for (const target of targets.filter(target => !target.startsWith('https:')))
      assert.equal(await help.locator(`[id="${target.slice(1)}"]`).count(), 1, `the link to ${target} is broken`)
    await help.waitForLoadState()
    const widths = await help.locator('img').evaluateAll((all: HTMLImageElement[]) => all.map(img => img.naturalWidth))
    assert.ok(widths.length > 0 && !widths.includes(0), 'a picture is missing')
    await screenshots(help, 'help')
    await help.getByRole('link', { name: 'does not tamper with the app' }).click()
    assert.equal(await help.locator(':target').innerText(), 'Security')
    assert.equal(await help.locator(':target + ul > li').count(), 11)
  })

  await t.test('the site can be read and searched in a folder', async () => {
    const home = pathToFileURL('../../tools/site/dist/index.html')
    const page = await (await watchedContext(demo.browser, [home.origin], demo.problems)).newPage()
    await page.goto(home.href)
    await page.getByRole('navigation').getByRole('link', { name: 'Install and invite your club' }).click()
    await page.getByRole('heading', { name: 'Host a chat', level: 1 }).waitFor()
    await screenshots(page, 'site')

    const search = page.getByRole('search')
    const field = search.getByRole('searchbox')
    await field.fill('<b>xyzzy')
    await search.getByText('Nothing found.').waitFor()
    await field.fill('BACKUP_DAYS')
    await search.getByRole('link', { name: 'Settings › Nightly backups' }).waitFor()
    for (const query of ['lost phone', 'new phone', 'invite', 'remove member', 'forgot password']) {
      await field.fill(query)
      assert.match(await search.getByRole('link').first().innerText(), /^Using the app/, query)
    }
    await field.fill('move new machine')
    await search.getByRole('link').first().getByText('Move to a new machine').waitFor()
    await screenshots(page, 'site-search')
    await field.press('Enter')
    await page.waitForURL(/backup\.html#move-to-a-new-machine$/)
  })
})
