// tier: long, pds
// People who have never heard of a handle get into a private service, or learn at once why not.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { memoryStore, readJoinLink, type Catbird, type Conversation } from '@catbird/client'
import { openWithAgent, setPublicProfile } from '@catbird/client/atproto'
import type { Browser, Page } from 'playwright-core'
import { serveApp } from '../../../typescript/test/pds/app.js'
import { approveOAuth, Network } from '../../../typescript/test/pds/network.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { heading, list, press, problem, signUp, submit } from '../actions.js'
import { box, button, dialog, drawPicture } from '../chat-support.js'
import { screenshots, watchedContext } from '../support.js'

const PASSWORD = 'a long password of my own'
const problems: string[] = []
const requests: string[] = []
let network: Network
let browser: Browser
let home: string
let founder: Catbird
let choir: Conversation
let link: string
let helga: Page

before(async () => {
  network = await Network.start({ settings: { PRIVATE_SERVICE: 'true', OPERATOR_CONTACT: 'host@example.org' } })
  home = await serveApp(network)
  browser = await launch()
  const { agent, did } = await network.createAccount('alice')
  await setPublicProfile(agent, { displayName: 'Alice Moreno' })
  await network.ctl('allow', '--may-invite', did)
  founder = await openWithAgent(agent, { ...network.options, store: memoryStore() })
  choir = await founder.create({ name: 'Choir', policy: { add: 'members' } })
  link = (await choir.link(home)).url
})

after(async () => {
  await Promise.all([founder.close(), browser.close()])
  await network.close()
  assert.deepEqual(problems, [])
})

async function visit(url: string, options = {}): Promise<Page> {
  const urls = [home, network.service, network.plcUrl, network.handleResolver, ...network.pdsUrls]
  const origins = urls.map(known => new URL(known).origin)
  const page = await (await watchedContext(browser, origins, problems, false, options)).newPage()
  page.on('request', request => requests.push(`${request.url()} ${request.postData() ?? ''}`))
  await page.goto(url)
  return page
}

test('an invitation starts with the sign-up, in the visitor’s language', async () => {
  const page = await visit(link, { locale: 'de' })
  await page.locator('button.primary:focus', { hasText: 'Ich bin neu hier' }).waitFor()
  await page.getByText('Auf den nächsten Seiten').waitFor()
  await page.getByText('Alice Moreno (@alice.test)').waitFor()
  assert.equal(await page.locator('button.primary').count(), 1)
  await screenshots(page, 'door-invitation')
  await page.context().close()
})

test('the page for the name returns until it is finished, and the link until the visitor has asked', async () => {
  helga = await visit(link)
  await signUp(helga, 'helga')
  await approveOAuth(helga, PASSWORD)
  await heading(helga, 'Your name and picture')
  await helga.reload()
  await heading(helga, 'Your name and picture')
  await helga.goto(home)
  await submit(helga, 'Name', 'Helga')
  await button(helga, 'Ask to join').waitFor()
  await helga.goto('about:blank')
  await helga.goto(home)
  await press(helga, 'Ask to join')
  await helga.getByText('You have asked to join').waitFor()
  await helga.reload()
  await helga.getByText('You have asked to join').waitFor()
  assert.equal(await helga.evaluate(() => localStorage.getItem('catbird/link')), null)
  await choir.letIn(await founder.resolve('helga.test'))
  await box(helga).waitFor()
})

test('a user name and an email address lead to the sign-in, and a member’s link to the group', async () => {
  for (const typed of [' Helga ', 'helga@mail.test']) {
    const page = await visit(home)
    await submit(page, 'Your handle', typed)
    const name = page.locator('input[name=identifier]')
    if (typed.includes('@')) await name.fill(typed)
    else assert.equal(await name.inputValue(), 'helga.test')
    await approveOAuth(page, PASSWORD)
    await list(page).waitFor()
    await page.context().close()
  }
  await helga.goto('about:blank')
  await helga.goto(link)
  await box(helga).waitFor()
})

test('a user name alone starts a chat with somebody whom the app knows', async () => {
  const page = await helga.context().newPage()
  await page.goto(home)
  await press(page, 'New chat')
  await page.getByRole('list', { name: 'Suggestions' }).getByText('@alice.test').waitFor()
  await submit(page, 'Handle', 'alice')
  await heading(page, 'Alice Moreno')
  await page.close()
})

test('a picture appears although its PDS redirects to it', async () => {
  const { agent } = await network.createAccount('painter')
  const page = await visit(home)
  await setPublicProfile(agent, { picture: { type: 'image/png', data: await drawPicture(page) } })
  await page.context().close()
  await helga.context().route(
    ({ pathname, searchParams }) => pathname.endsWith('getBlob') && !searchParams.has('bucket'),
    route => {
      const headers = { location: `${route.request().url()}&bucket`, 'access-control-allow-origin': '*' }
      return route.fulfill({ status: 307, headers })
    },
  )
  await network.ctl('allow', agent.did!)
  const painter = await openWithAgent(agent, { ...network.options, store: memoryStore() })
  await choir.add(painter.did)
  await painter.close()
  await press(helga, 'Details')
  await helga.locator('.members li', { hasText: 'painter' }).locator('img').waitFor()
  await helga.keyboard.press('Escape')
})

test('a link that admits nobody new says so to its creator and its visitor', async () => {
  await press(helga, 'Details')
  await press(helga, 'Invite with a link')
  const sharing = dialog(helga, 'Invite with a link')
  await sharing.getByText(/your link works only for people who already use it.*host@example\.org/).waitFor()
  await screenshots(helga, 'door-private-link')
  const page = await visit(await sharing.getByRole('textbox', { name: 'Link' }).inputValue())
  await page.getByText(/this link works only for people who already use it.*host@example\.org/).waitFor()
  await screenshots(page, 'door-private-visitor')
  await page.context().close()
  await button(sharing, 'Close').click()
})

test('whoever may invite is warned before leaving', async () => {
  await network.ctl('allow', '--may-invite', await founder.resolve('helga.test'))
  await press(helga, 'Leave')
  await helga.getByText(/does not pass to anybody.*host@example\.org/).waitFor()
  await screenshots(helga, 'door-leave')
})

test('a link that has ended says so before the sign-up, and no request has had its secret', async () => {
  await choir.turnOffLinks()
  const page = await visit(link)
  await problem(page, 'This link has expired or was turned off')
  assert.equal(await button(page, 'I am new here').count(), 0)
  await screenshots(page, 'door-ended')
  const secret = readJoinLink(link)?.secret ?? assert.fail()
  assert.deepEqual(
    requests.filter(request => request.replace(/#\S*/, '').includes(secret)),
    [],
  )
})
