// tier: long, pds
// Drives the production build, from a plain file server, with real accounts at the reference PDS.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, readdirSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { extname } from 'node:path'
import { after, before, test } from 'node:test'
import { chatLink, memoryStore, type Catbird } from '@catbird/client'
import { oauthScope, openWithAgent, PROFILE_SCOPE } from '@catbird/client/atproto'
import type { Browser, Page } from 'playwright-core'
import { approveOAuth, Network, type Account } from '../../../typescript/test/pds/network.js'
import { startPushService } from '../../../typescript/test/support/pushservice.js'
import { trackDatabases } from '../../../typescript/test/support/databases.js'
import { launch } from '../../../typescript/test/support/browser.js'
import {
  heading,
  list,
  openSettings,
  press,
  problem,
  row,
  signOut,
  storedFor,
  submit,
  turnOnNotifications,
} from '../actions.js'
import { drawPicture, message } from '../chat-support.js'
import { screenshots, watchedContext } from '../support.js'
import { observeWorker, usePushService, WITH_WORKER } from '../worker-support.js'

const TYPES: Record<string, string> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
  '.json': 'application/json',
}
const files = new Map(readdirSync('dist').map(name => [name, readFileSync(`dist/${name}`, 'utf8')]))
const released = new Map(files)
// The service worker caches the page at its first visit.
const LOCAL = 'http://localhost:* ws://localhost:* http://127.0.0.1:*'
files.set('index.html', files.get('index.html')!.replace('https: wss:', LOCAL))
const host = createServer(({ url = '' }, response) => {
  const name = url.replace(/^\/chat\//, '') || 'index.html'
  response.writeHead(files.has(name) ? 200 : 404, { 'content-type': TYPES[extname(name)] ?? 'text/plain' })
  response.end(files.get(name))
})
const problems: string[] = []
let network: Network
let browser: Browser
let page: Page
let home: string
let origins: string[]
let alice: Account
let bob: Catbird

before(async () => {
  await once(host.listen(0, '127.0.0.1'), 'listening')
  home = `http://127.0.0.1:${(host.address() as AddressInfo).port}/chat/`
  network = await Network.start({ settings: { WEB_PUSH_ALLOW_HOSTS: '127.0.0.1' } })
  browser = await launch()
  alice = await network.createAccount('alice')
  bob = await openWithAgent((await network.createAccount('bob', 1)).agent, { ...network.options, store: memoryStore() })
  origins = [home, network.service, network.plcUrl, network.handleResolver, ...network.pdsUrls].map(
    url => new URL(url).origin,
  )
  page = await (await watchedContext(browser, origins, problems, false, WITH_WORKER)).newPage()
})

after(async () => {
  await Promise.all([bob.close(), browser.close()])
  await network.close()
  host.close()
  assert.deepEqual(problems, [])
})

/** Counts the records that have a current key. */
async function deviceRecords(): Promise<number> {
  const query = { repo: alice.did, collection: 'blue.catbird.mls.device' }
  const { data } = await alice.agent.call<{ records: { value: { signatureKey: Uint8Array } }[] }>(
    'com.atproto.repo.listRecords',
    query,
  )
  return data.records.filter(({ value }) => value.signatureKey.length > 0).length
}

test('the release has no demo code, and says what is not configured', async () => {
  for (const [name, code] of files)
    if (/^(main|libraries-\w+)\.js$/.test(name)) assert.doesNotMatch(code, /did:example:|\/dev\//)
  const { serviceDid } = JSON.parse(files.get('config.json')!) as { serviceDid: string }
  assert.equal(
    JSON.parse(files.get('oauth-client-metadata.json')!).scope,
    `${oauthScope(serviceDid, { removeDevice: true })} ${PROFILE_SCOPE}`,
  )
  await page.goto(home)
  await page.getByText('In config.json, set "service"').waitFor()
  await screenshots(page, 'not-configured')
})

test('the policy refuses inline code and HTML from strings, without any header', async () => {
  const other = await browser.newPage()
  await other.goto(home)
  await assert.rejects(
    other.evaluate(() => (document.body.innerHTML = '<b>bold</b>')),
    /TrustedHTML/,
  )
  await assert.rejects(other.addStyleTag({ content: 'body { color: red }' }), /Content Security Policy/)
  await other.close()
})

test('on an HTTPS host, the client metadata must match the address', async () => {
  const other = await browser.newPage({ serviceWorkers: 'block' })
  const edited = (name: string) =>
    released
      .get(name)
      ?.replaceAll('chat.example.com', 'chat.test')
      .replaceAll(/(catbird|pds)\.example\.com/g, '$1.test')
  await other.route('**', route => {
    const name = new URL(route.request().url()).pathname.slice(1) || 'index.html'
    return route.fulfill({ body: edited(name), contentType: TYPES[extname(name)] })
  })
  await other.goto('https://chat.test/')
  await heading(other, 'Sign in to Catbird')
  await other.goto('https://moved.test/')
  await other.getByText('set "client_id" to https://moved.test/oauth-client-metadata.json').waitFor()
  await other.close()
})

test('a user signs in with a handle, and chats with an account of another PDS', async () => {
  files.set('config.json', JSON.stringify({ ...network.options, serviceDid: network.serviceDid }))
  await page.goto(home)
  await heading(page, 'Sign in to Catbird')
  await screenshots(page, 'sign-in')
  await submit(page, 'Your handle', 'nobody.test')
  await problem(page, 'No account was found for “nobody.test”')
  await screenshots(page, 'sign-in-failed')
  await submit(page, 'Your handle', ' @Alice.Test ')
  await approveOAuth(page, alice.password)
  await list(page).getByText('alice.test').waitFor()
  assert.equal(page.url(), home)
  assert.equal(await deviceRecords(), 1)

  await press(page, 'New chat')
  await submit(page, 'Handle', 'https://bsky.app/profile/bob.test')
  await heading(page, 'bob.test')
  await (await bob.direct(alice.handle)).post('Hello from another PDS')
  await row(page, 'Hello from another PDS').waitFor()
  await page.keyboard.press('Shift') // The app marks messages only after recent input.
  await row(page, 'unread').waitFor({ state: 'detached' })
})

test('the service worker reads a push while the app is closed', async t => {
  const service = await startPushService()
  t.after(service.close)
  const pushes = service.subscribe()
  await usePushService(page.context(), pushes.subscription)
  await page.goto('about:blank')
  await page.goto(home)
  const stored = page.waitForResponse(response => response.url().endsWith('putPushSubscription') && response.ok())
  await turnOnNotifications(page)
  await stored
  const worker = await observeWorker(page.context(), home)
  await page.goto('about:blank')
  const chat = await bob.direct(alice.handle)
  const { seq } = (await chat.entry(await chat.post('Are you there?')))!
  await worker.stop()
  await worker.deliver(await pushes.textFor(seq))
  await worker.shows('bob.test: Are you there?')
  await worker.page.close()
  await page.goto(home)
  await chat.post('Hello from another PDS, again')
  await row(page, 'again').waitFor()
})

test('stored messages appear while the servers are unreachable', async () => {
  const isServer = (url: URL) => !url.href.startsWith(home)
  let isReachable = false
  await page.route(isServer, route => route.abort())
  await page.routeWebSocket(isServer, socket => void (isReachable ? socket.connectToServer() : socket.close()))
  await page.reload()
  await row(page, 'Hello from another PDS').waitFor()
  await page.getByText('You are offline').waitFor()
  await page.unroute(isServer)
  isReachable = true
})

test('the app starts without any network, and later sends what was written', async () => {
  const drop = (socket: Socket) => socket.destroy()
  host.on('connection', drop).closeAllConnections()
  await page.context().setOffline(true)
  await page.reload()
  await row(page, 'bob.test').click()
  await submit(page, 'Message', 'From the tunnel')
  await message(page, 'From the tunnel').getByText('Sending…').waitFor()
  host.off('connection', drop)
  await page.context().setOffline(false)
  await message(page, 'From the tunnel').getByRole('img', { name: 'Sent' }).waitFor()
  await page.goto(home)
})

test('the session goes on when the browser has closed its database', async () => {
  await page.addInitScript(trackDatabases)
  await page.reload()
  await (await bob.direct(alice.handle)).post('Before the pocket')
  await row(page, 'Before the pocket').waitFor()
  await page.evaluate(() => {
    closeDatabases()
    document.dispatchEvent(new Event('visibilitychange'))
    dispatchEvent(new Event('focus'))
  })
  // An export needs a token from the account's server.
  await openSettings(page)
  await Promise.all([page.waitForEvent('download'), press(page, /^Export/)])
  await (await bob.direct(alice.handle)).post('After the pocket')
  await row(page, 'After the pocket').waitFor()
})

test('a session that was started with refresh tokens ends with them, and the device goes on', async () => {
  await page.goto('about:blank')
  await network.control('setGrantTypes', ['authorization_code'])
  await network.control('age', alice.pds, alice.did, 1)
  await page.goto(home)
  await (await bob.direct(alice.handle)).post('Welcome back')
  await row(page, 'Welcome back').waitFor()
  await openSettings(page)
  await press(page, /^Export/)
  await press(page, 'Sign in')
  await Promise.all([page.waitForEvent('download'), approveOAuth(page, alice.password)])
  assert.equal(await deviceRecords(), 1)
})

test('a link survives the sign-in, and a profile is read from its PDS only after the click', async () => {
  const [carol, dave] = await Promise.all([network.createAccount('carol', 1), network.createAccount('dave')])
  const other = await (await watchedContext(browser, origins, problems)).newPage()
  const { data } = await carol.agent.call<{ blob: unknown }>(
    'com.atproto.repo.uploadBlob',
    {},
    await drawPicture(other),
    {
      encoding: 'image/png',
    },
  )
  const record = { $type: 'app.bsky.actor.profile', displayName: 'Carol Okafor', avatar: data.blob }
  await carol.agent.call(
    'com.atproto.repo.putRecord',
    {},
    { repo: carol.did, collection: record.$type, rkey: 'self', record },
  )
  const client = await openWithAgent(carol.agent, { ...network.options, store: memoryStore() })
  const asked: string[] = []
  other.on('request', request => {
    if (request.url().includes(`=${encodeURIComponent(carol.did)}`)) asked.push(request.url())
  })
  try {
    await other.goto(chatLink(home, carol.did))
    await other.getByText('This link starts a chat').waitFor()
    await screenshots(other, 'link-sign-in')
    await submit(other, 'Your handle', dave.handle)
    await approveOAuth(other, dave.password)
    await heading(other, 'carol.test')
    assert.deepEqual([other.url(), asked, client.conversations()], [chatLink(home, carol.did), [], []])

    await press(other, 'Start chat')
    await heading(other, 'Carol Okafor')
    await other.locator('.chat-header').getByText('@carol.test').waitFor()
    await row(other, 'Carol Okafor').locator('img').waitFor()
    assert.equal(
      await row(other, 'Carol Okafor')
        .locator('img')
        .evaluate((img: HTMLImageElement) => img.decode().then(() => img.naturalWidth)),
      256,
    )
    await openSettings(other)
    await other.getByRole('list', { name: 'Devices' }).getByText('Chrome on Linux').waitFor()
    const query = { repo: dave.did, collection: 'blue.catbird.mls.device' }
    assert.doesNotMatch(JSON.stringify((await dave.agent.call('com.atproto.repo.listRecords', query)).data), /Chrome/)
  } finally {
    await Promise.all([client.close(), other.context().close()])
  }
})

test('a device that is not the user’s leads to the page where sessions end', async () => {
  const stolen = await openWithAgent(alice.agent, { ...network.options, store: memoryStore() })
  await stolen.close()
  await press(page, 'No')
  const href = await page.getByRole('link', { name: 'your account at' }).getAttribute('href')
  assert.equal(href, new URL('/account', network.pdsUrls[0]).href)
  const tab = await page.context().newPage()
  assert.equal((await tab.goto(href))?.status(), 200)
  await tab.close()
  assert(await page.getByLabel('Somebody else can use it').isChecked())
  await screenshots(page, 'real-not-mine')
  await press(page, 'Remove device')
  await page.getByText('do you still have it?').waitFor({ state: 'detached' })
})

test('signing out leaves nothing of the account', async () => {
  await openSettings(page)
  await screenshots(page, 'real-account')
  await signOut(page)
  await heading(page, 'Sign in to Catbird')
  for (const name of [alice.did, alice.handle]) assert.deepEqual(await storedFor(page, name), [])
  assert.equal(await deviceRecords(), 0)
})
