// tier: long, pds
// Many people on one Wi-Fi meet the limits of the reference PDS, which docs/host.md lists.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { serveApp } from '../../../typescript/test/pds/app.js'
import { Network } from '../../../typescript/test/pds/network.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { heading, press, problem, signUp, submit } from '../actions.js'
import { watchedContext } from '../support.js'

for (const [title, rateLimits] of [
  ['exempting the address does not help', { rateLimitsEnabled: true, rateLimitBypassIps: ['127.0.0.1'] }],
  ['turning the limits off helps', undefined],
] as const)
  test(`the 21st sign-up and the 51st sign-in: ${title}`, async t => {
    const network = await Network.start({
      rateLimits: rateLimits && { ...rateLimits, rateLimitBypassIps: [...rateLimits.rateLimitBypassIps] },
    })
    const [home, browser] = await Promise.all([serveApp(network), launch()])
    t.after(() => browser.close().then(() => network.close()))
    const urls = [home, network.service, network.plcUrl, network.handleResolver, ...network.pdsUrls]
    const context = await watchedContext(
      browser,
      urls.map(url => new URL(url).origin),
      [],
    )
    const page = await context.newPage()

    /** Repeats the first request to a path. The PDS counts each, whatever its outcome. */
    const repeat = (path: string, times: number) =>
      page.route(
        ({ pathname }) => pathname.endsWith(path),
        async route => {
          const headers = await route.request().allHeaders()
          const body = route.request().postData() ?? ''
          for (let i = 0; i < times; i++) {
            const postData = body.replaceAll('helga', `guest${String(i)}`)
            await route.fetch({
              headers:
                path === '/par'
                  ? { 'content-type': headers['content-type']! }
                  : { ...headers, 'sec-fetch-mode': 'same-origin', 'sec-fetch-site': 'same-origin' },
              postData,
            })
          }
          await route.continue()
        },
        { times: 1 },
      )

    await page.goto(home)
    await page.getByText('If they report too many attempts, turn Wi-Fi off').waitFor()
    await repeat('/sign-up', 20)
    await signUp(page, 'helga')
    await page.locator('input[type=password]').fill('a long password of my own')
    const [response] = await Promise.all([page.waitForResponse(/sign-up$/), page.keyboard.press('Enter')])
    assert.equal(response.status(), rateLimits ? 429 : 200)
    if (rateLimits) await page.getByText(/too many attempts/i).waitFor()

    await page.goto(home)
    await heading(page, 'Sign in to Catbird')
    await repeat('/par', 50)
    await submit(page, 'Your handle', 'guest0')
    if (!rateLimits) return page.waitForURL(/oauth\/authorize/)
    await problem(page, 'try again with mobile data')
    await press(page, 'I am new here')
    await page.getByRole('alert').filter({ hasText: 'try again with mobile data' }).nth(1).waitFor()
  })
