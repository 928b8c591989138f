// tier: long, pds
// Many people on one Wi-Fi meet the limits of the reference PDS, which docs/host.md lists.
import { test, type TestContext } from 'node:test'
import { serveApp } from '../../../typescript/test/pds/app.js'
import { Network } from '../../../typescript/test/pds/network.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { press, problem, signUp } from '../actions.js'
import { watchedContext } from '../support.js'

/** Opens the app. A request to `path` follows `others` like it, which the PDS counts although they create nothing. */
async function visitAfter(t: TestContext, hasLimits: boolean, path: string, others: number) {
  const network = await Network.start(
    hasLimits ? { rateLimits: { rateLimitsEnabled: true, rateLimitBypassIps: ['127.0.0.1', '::1'] } } : {},
  )
  const [home, browser] = await Promise.all([serveApp(network), launch()])
  t.after(() => browser.close().then(() => network.close()))
  const origins = [home, network.service, network.plcUrl, ...network.pdsUrls].map(url => new URL(url).origin)
  const page = await (await watchedContext(browser, origins, [])).newPage()
  await page.addInitScript(
    ({ path, others }) => {
      const send = fetch
      window.fetch = async (input, init) => {
        const request = new Request(input, init)
        for (; request.url.endsWith(path) && others > 0; others--) {
          const body = (await request.clone().text()).replace('helga.test', 'helga.elsewhere.example.com')
          const headers = [...request.headers].filter(([name]) => name !== 'dpop')
          await send(new Request(request.clone(), { body, headers }))
        }
        return send(request)
      }
    },
    { path, others },
  )
  await page.goto(home)
  return page
}

for (const [hasLimits, shown, title] of [
  [true, /Too many attempts/, 'is refused although the address is exempt, and the app has said what to do'],
  [false, /^(Authorize|Accept)$/, 'succeeds while the limits are off'],
] as const)
  test(`the 21st sign-up ${title}`, async t => {
    const page = await visitAfter(t, hasLimits, '/sign-up', 20)
    await page.getByText('If they report too many attempts, turn Wi-Fi off').waitFor()
    await signUp(page, 'helga')
    await page.locator('input[type=password]').fill('a long password of my own')
    await page.keyboard.press('Enter')
    await page.getByText(shown).first().waitFor()
  })

test('the 51st visitor in five minutes is told to use mobile data', async t => {
  const page = await visitAfter(t, true, '/par', 50)
  await press(page, 'I am new here')
  await problem(page, 'try again with mobile data')
})
