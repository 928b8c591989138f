// tier: long, pds
// A sign-in lasts, and a visitor can create an account: the production build, with the reference PDS.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { chatLink, memoryStore, type Catbird } from '@catbird/client'
import { getPublicProfile, openWithAgent } from '@catbird/client/atproto'
import type { Browser, Page } from 'playwright-core'
import { serveApp } from '../../../typescript/test/pds/app.js'
import { approveOAuth, Network, type Account } from '../../../typescript/test/pds/network.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { startPushService } from '../../../typescript/test/support/pushservice.js'
import {
  heading,
  list,
  openSettings,
  press,
  problem,
  row,
  signOut,
  signUp,
  submit,
  turnOnNotifications,
} from '../actions.js'
import { drawPicture, message } from '../chat-support.js'
import { photo, SECRET } from '../samples.js'
import { screenshots, watchedContext } from '../support.js'
import { becomes, observeWorker, usePushService, WITH_WORKER } from '../worker-support.js'

const COLLECTION = 'blue.catbird.mls.device'
const problems: string[] = []
let network: Network
let browser: Browser
let home: string
let alice: Account
let bob: Catbird
let phone: Page
let laptop: Page

before(async () => {
  network = await Network.start({ settings: { WEB_PUSH_ALLOW_HOSTS: '127.0.0.1' } })
  const metadata = JSON.parse(readFileSync('dist/oauth-client-metadata.json', 'utf8')) as { grant_types: string[] }
  await network.control('setGrantTypes', metadata.grant_types)
  home = await serveApp(network)
  browser = await launch()
  alice = await network.createAccount('alice')
  bob = await openWithAgent((await network.createAccount('bob', 1)).agent, { ...network.options, store: memoryStore() })
})

after(async () => {
  await Promise.all([bob.close(), browser.close()])
  await network.close()
  assert.deepEqual(problems, [])
})

async function visit(url = home, options = {}): Promise<Page> {
  const urls = [home, network.service, network.plcUrl, network.handleResolver, ...network.pdsUrls]
  const origins = urls.map(known => new URL(known).origin)
  const page = await (await watchedContext(browser, origins, problems, false, options)).newPage()
  await page.goto(url)
  return page
}

async function signIn(page: Page, { handle, password } = alice): Promise<Page> {
  await submit(page, 'Your handle', handle)
  await approveOAuth(page, password)
  return page
}

/** Lets time pass at the PDS and in Catbird's database, while the app is closed. */
async function wait(days: number, page: Page): Promise<void> {
  await page.goto('about:blank')
  await network.control('age', alice.pds, alice.did, days)
}

async function currentRecords(): Promise<string[]> {
  type Listed = { records: { uri: string; value: { signatureKey: Uint8Array } }[] }
  const query = { repo: alice.did, collection: COLLECTION }
  const { data } = await alice.agent.call<Listed>('com.atproto.repo.listRecords', query)
  return data.records.filter(({ value }) => value.signatureKey.length > 0).map(({ uri }) => uri.replace(/.*\//, ''))
}

async function exchange(page: Page, text: string): Promise<void> {
  const chat = await bob.direct(alice.handle)
  await chat.post(text)
  await row(page, text).click()
  await submit(page, 'Message', `Got it: ${text}`)
  await becomes(() => Promise.resolve(chat.info.lastMessage?.text), `Got it: ${text}`)
}

async function confirmIt(page: Page): Promise<void> {
  await press(page, 'Sign in')
  await page.locator('input[type=password]').waitFor()
  await approveOAuth(page, alice.password)
}

test('a device chats, and its notifications have their text, on day 15 and on day 700', async t => {
  const service = await startPushService()
  t.after(service.close)
  const pushes = service.subscribe()
  phone = await visit('about:blank', WITH_WORKER)
  await usePushService(phone.context(), pushes.subscription)
  await phone.goto(home)
  await signIn(phone)
  await press(phone, 'New chat')
  await submit(phone, 'Handle', 'bob.test')
  await heading(phone, 'bob.test')
  await exchange(phone, 'Day 1')
  const subscribed = phone.waitForResponse(response => response.url().endsWith('putPushSubscription') && response.ok())
  await turnOnNotifications(phone)
  await subscribed

  for (const [days, text] of [
    [15, 'Day 15'],
    [700, 'Day 700'],
  ] as const) {
    const worker = await observeWorker(phone.context(), home)
    await wait(days, phone)
    if (days === 15) {
      const chat = await bob.direct(alice.handle)
      const entry = await chat.entry(await chat.post('Are you there?'))
      await worker.stop()
      await worker.deliver(await pushes.textFor(entry?.seq ?? 0))
      await worker.showsText('bob.test: Are you there?')
    }
    await worker.page.close()
    await phone.goto(home)
    await exchange(phone, text)
    assert.equal(await phone.getByText('Confirm that it is you').count(), 0)
  }
})

test('an export asks for a sign-in, and continues after it', async () => {
  await openSettings(phone)
  await press(phone, /^Export/)
  await heading(phone, 'Confirm that it is you')
  await screenshots(phone, 'confirm')
  await press(phone, 'Cancel')
  await exchange(phone, 'Not confirmed')
  await openSettings(phone)
  await press(phone, /^Export/)
  const [download] = await Promise.all([phone.waitForEvent('download'), confirmIt(phone)])
  assert.match(readFileSync(await download.path(), 'utf8'), /"kind":"device"/)
  assert.equal(phone.url(), `${home}#/settings`)
})

test('a device without its record still shows its messages, and a sign-in repairs it', async () => {
  await wait(1, phone)
  const [rkey] = await currentRecords()
  await alice.agent.call('com.atproto.repo.deleteRecord', {}, { repo: alice.did, collection: COLLECTION, rkey })
  await phone.goto(home)
  await row(phone, 'bob.test').click()
  await message(phone, 'Got it: Day 15').waitFor()
  await phone.getByText('Confirm that it is you, to send and receive').waitFor()
  await screenshots(phone, 'expired')
  await confirmIt(phone)
  await becomes(currentRecords, [rkey])
  await exchange(phone, 'Repaired')
})

test('removing a phone takes a sign-in, and the phone needs the password to return', async () => {
  laptop = await signIn(await visit())
  await list(laptop).waitFor()
  await wait(15, laptop)
  await laptop.goto(home)
  await openSettings(laptop)
  await press(laptop, /^Remove /)
  await laptop.getByRole('link', { name: 'your account at' }).waitFor()
  await press(laptop, 'Remove device')
  await confirmIt(laptop)
  await heading(phone, 'This device was removed')
  await becomes(async () => (await currentRecords()).length, 1)

  await phone.reload()
  await press(phone, 'Read your messages')
  await message(phone, 'Got it: Day 700').waitFor()
  await phone.getByRole('status').getByRole('button', { name: 'Details' }).click()
  await press(phone, 'Erase and start again')
  await press(phone, 'Erase')
  await phone.locator('input[type=password]').waitFor()
  await phone.goto(home)
  await heading(phone, 'Confirm that it is you')
  assert.equal((await currentRecords()).length, 1)
  await phone.context().close()
})

test('signing out needs no password, and the next sign-in retires the record', async () => {
  await wait(15, laptop)
  await laptop.goto(home)
  await openSettings(laptop)
  const before = await currentRecords()
  await signOut(laptop)
  await heading(laptop, 'Sign in to Catbird')
  assert.deepEqual([await bob.canMessage([alice.did]), await currentRecords()], [{ [alice.did]: false }, before])
  await signIn(laptop)
  await list(laptop).waitFor()
  await becomes(async () => (await currentRecords()).map(id => before.includes(id)), [false])
})

test('a device that is removed while its PDS session lasts gives that session up', async () => {
  const other = await openWithAgent(alice.agent, { ...network.options, store: memoryStore() })
  const revoked = laptop.waitForResponse(response => response.url().endsWith('/oauth/revoke') && response.ok())
  for (const id of await other.devices()) if (id !== other.deviceId) await other.removeDevice(id)
  await Promise.all([revoked, other.close()])
  await laptop.context().close()
})

test('a PDS that is too old for the scopes says so', async () => {
  const carol = await network.createAccount('carol')
  const page = await visit()
  // The oldest leave out the scopes that they do not know.
  await page.route('**/oauth/par', route => {
    const form = new URLSearchParams(route.request().postData() ?? '')
    form.set('scope', 'atproto')
    return route.continue({ postData: form.toString() })
  })
  await signIn(page, carol)
  await problem(page, 'too old for Catbird')
  await page.unroute('**/oauth/par')

  // Later ones grant them, but sign no token for an audience with a fragment.
  const refusal = { status: 400, json: { error: 'InvalidRequest' }, headers: { 'access-control-allow-origin': '*' } }
  await page.route(/getServiceAuth\?.*%23/, route => route.fulfill(refusal))
  await signIn(page, carol)
  await heading(page, 'Your account’s server is too old')
  await screenshots(page, 'pds-too-old')
  await page.context().close()
})

async function createAccount(page: Page, name: string, beforeConsent?: () => Promise<unknown>): Promise<void> {
  await signUp(page, name)
  await beforeConsent?.()
  await approveOAuth(page, 'a long password of my own')
}

test('a visitor creates an account, and returns signed in to the link', async () => {
  const link = chatLink(home, bob.did)
  const page = await visit(link)
  await heading(page, 'Sign in to Catbird')
  await screenshots(page, 'sign-up')
  await createAccount(page, 'erin')
  await page.getByText('Everybody on the internet can see both').waitFor()
  await submit(page, 'Name', 'bob.test')
  await problem(page, 'neither a handle')
  await page
    .locator('[type=file]')
    .setInputFiles({ name: 'me.png', mimeType: 'image/png', buffer: await drawPicture(page) })
  await page.locator('.avatar img').waitFor()
  await screenshots(page, 'first-profile')
  await submit(page, 'Name', ' Erin Walsh ')
  await list(page).getByText('Erin Walsh').waitFor()
  await list(page).locator('.avatar img').waitFor()
  await heading(page, 'bob.test')
  assert.equal(page.url(), link)
  const did = await page.evaluate(() => localStorage.getItem('catbird/account'))
  assert.deepEqual(await sizeOf(page, await avatarOf(did!)), [600, 600])
  await page.context().close()
})

const PROFILE = { collection: 'app.bsky.actor.profile', rkey: 'self' }

async function avatarOf(did: string): Promise<Buffer> {
  return Buffer.from((await getPublicProfile(did, network.options)).picture!.data)
}

const sizeOf = (page: Page, picture: Buffer) =>
  page.evaluate(async base64 => {
    const { width, height } = await createImageBitmap(new Blob([Uint8Array.from(atob(base64), c => c.charCodeAt(0))]))
    return [width, height]
  }, picture.toString('base64'))

test('“I am new here” with a sign-in to an existing one shows its profile, and keeps what is not changed', async () => {
  const hana = await network.createAccount('hana')
  const page = await visit()
  const uploaded = await hana.agent.fetchHandler('/xrpc/com.atproto.repo.uploadBlob', {
    method: 'POST',
    headers: { 'content-type': 'image/png' },
    body: new Uint8Array(await drawPicture(page)),
  })
  const { blob } = (await uploaded.json()) as { blob: object }
  // The app would neither show nor accept this name.
  const record = { $type: PROFILE.collection, displayName: 'hana.test ', avatar: blob, banner: blob, other: [{ a: 1 }] }
  await hana.agent.call('com.atproto.repo.putRecord', {}, { repo: hana.did, ...PROFILE, record })
  const stored = async () => {
    const query = new URLSearchParams({ repo: hana.did, ...PROFILE }).toString()
    const response = await hana.agent.fetchHandler(`/xrpc/com.atproto.repo.getRecord?${query}`, {})
    return ((await response.json()) as { value: typeof record }).value
  }

  await page.route(/getRecord.*actor\.profile/, route => route.abort())
  await press(page, 'I am new here')
  await page
    .getByRole('button', { name: /^(back|cancel|sign in)$/i })
    .first()
    .click()
  await page
    .getByRole('button', { name: /^sign in$/i })
    .first()
    .click()
  await page.locator('input[name=identifier]').fill(hana.handle)
  await approveOAuth(page, hana.password)
  await problem(page, 'cannot be loaded')
  assert.equal(await page.getByRole('button', { name: 'Save' }).count(), 0)
  await screenshots(page, 'first-profile-unread')

  await page.unrouteAll()
  await press(page, 'Try again')
  await page.getByText('replaces it, also on Bluesky').waitFor()
  await page.locator('.avatar img').waitFor()
  assert.equal(await page.getByLabel('Name').inputValue(), record.displayName)
  await screenshots(page, 'first-profile-existing')
  const before = await page.locator('.avatar img').getAttribute('src')
  await page.locator('[type=file]').setInputFiles(await photo(page, 2400, 1800))
  await page.locator(`.avatar img:not([src="${before!}"])`).waitFor()
  await page.getByLabel('Name').fill('Hana')
  await submit(page, 'Name', record.displayName)
  await list(page).waitFor()
  assert.deepEqual({ ...(await stored()), avatar: blob }, record)
  const avatar = await avatarOf(hana.did)
  assert.deepEqual([await sizeOf(page, avatar), avatar.includes(SECRET)], [[1000, 1000], false])
  await page.context().close()
})

test('changing the name takes a sign-in with more scopes, and keeps the rest of the profile', async () => {
  const gina = await network.createAccount('gina')
  const key = { repo: gina.did, collection: 'app.bsky.actor.profile', rkey: 'self' }
  const record = { $type: key.collection, displayName: 'G', description: 'Climbs' }
  await gina.agent.call('com.atproto.repo.putRecord', {}, { ...key, record })
  const page = await visit()
  await submit(page, 'Your handle', gina.handle)
  assert.doesNotMatch(await approveOAuth(page, gina.password), /Bluesky/)
  await list(page).waitFor()
  await openSettings(page)
  await press(page, /^Change/)
  await page.getByText('replaces it, also on Bluesky').waitFor()
  await page.locator('dialog [type=file]').setInputFiles(await photo(page, 1200, 1600))
  await page.locator('dialog .avatar img').waitFor()
  await screenshots(page, 'own-profile')
  await submit(page, 'Name', 'Gina Rossi')
  await press(page, 'Sign in')
  await approveOAuth(page, gina.password)
  await list(page).getByText('Gina Rossi').waitFor()
  const { data } = await gina.agent.call<{ value: object }>('com.atproto.repo.getRecord', key)
  assert.deepEqual({ ...data.value, avatar: undefined }, { ...record, displayName: 'Gina Rossi', avatar: undefined })
  assert.deepEqual(await sizeOf(page, await avatarOf(gina.did)), [1000, 1000])
  await page.context().close()
})

test('any link outlasts a sign-up of more than ten minutes, also in another tab', async () => {
  const link = `${home}#/anything/else`
  const page = await visit(link)
  await createAccount(page, 'frank', () => page.clock.setSystemTime(Date.now() + 11 * 60_000))
  await problem(page, 'That took too long')
  assert.equal(page.url(), link)
  await screenshots(page, 'sign-up-late')

  await page.clock.setSystemTime(Date.now())
  const tab = await page.context().newPage()
  await page.close()
  await tab.goto(home)
  await signIn(tab, { ...alice, handle: 'frank.test', password: 'a long password of my own' })
  await list(tab).waitFor()
  assert.deepEqual([tab.url(), await tab.evaluate(() => localStorage.getItem('catbird/link'))], [link, null])
  await tab.context().close()
})
