// tier: long, browsers
// The main flows of the production build in three engines, with real accounts at the reference PDS.
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import { memoryStore, type Conversation, type MessageEntry } from '@catbird/client'
import { openWithAgent } from '@catbird/client/atproto'
import { within } from '../../../typescript/src/base/async.js'
import { serveApp } from '../../../typescript/test/pds/app.js'
import { Network, type Account } from '../../../typescript/test/pds/network.js'
import { startBlackHole } from '../../../typescript/test/support/blackhole.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { trackDatabases } from '../../../typescript/test/support/databases.js'
import { photo, SECRET } from '../samples.js'
import { checkFence, checkKeys } from './platform.js'
import type { Driver } from './driver.js'
import { startChromium, startFirefox } from './puppeteer.js'
import { eventually, PATIENCE_MS, User } from './user.js'
import { startWebKit } from './webkit.js'

const ENGINES = { chromium: startChromium, firefox: startFirefox, webkit: startWebKit }
const PHOTO = resolve('build/test/browsers/peak.jpg')
const BACKUP = resolve('build/test/browsers/history.catbird')
const TEXT = '.message-text'

let network: Network
let hole: Awaited<ReturnType<typeof startBlackHole>>
let home: string

before(async () => {
  network = await Network.start()
  await network.control('sendPlainCookies', 0)
  hole = await startBlackHole(network.service.replace('localhost', '127.0.0.1'))
  const service = hole.url.replace('127.0.0.1', 'localhost')
  home = await serveApp(Object.create(network, { service: { value: service } }) as Network)
  const browser = await launch()
  writeFileSync(PHOTO, (await photo(await browser.newPage(), 1200, 900, 6)).buffer)
  await browser.close()
  mkdirSync('build/shots', { recursive: true })
})

after(async () => {
  hole.close()
  await network.close()
})

async function signIn(user: User, { handle, password }: Account): Promise<void> {
  await user.sees('h1', 'Sign in to Catbird')
  await user.types('input', `${handle}\n`)
  await user.types('input[type=password]', `${password}\n`)
  await user.clicks('^(Authorize|Accept)$')
  await user.sees('nav', 'Conversations')
}

function received(chat: Conversation, text: string): Promise<MessageEntry> {
  return eventually(`the message “${text}”`, async () => {
    const timeline = await chat.timeline()
    timeline.close()
    return timeline.entries.find((entry): entry is MessageEntry => entry.kind === 'message' && entry.text === text)
  })
}

/** The list of devices moves the buttons below it when it arrives, and WebKit's driver clicks at a position. */
async function openSettings(user: User) {
  await user.clicks('Settings', 'nav a')
  await user.sees('.this-device')
}

async function runFlows(t: TestContext, engine: string, driver: Driver): Promise<void> {
  const [alice, bobAccount] = [await network.createAccount('alice'), await network.createAccount('bob', 1)]
  const bob = await openWithAgent(bobAccount.agent, { ...network.options, store: memoryStore() })
  t.after(() => bob.close())
  let user = new User(await driver.newTab())
  let chat: Conversation
  let code: string

  /** Each flow builds on those before it, so the first failure ends the engine's test. */
  async function flow(name: string, steps: () => Promise<void>): Promise<void> {
    let passed = false
    await t.test(name, async t => {
      try {
        await within(3 * PATIENCE_MS, steps())
        assert.deepEqual(await user.texts('[role=alert]'), [])
        passed = true
      } finally {
        if (!passed) t.diagnostic(`the page shows: ${String(await within(5000, user.texts('body')).catch(String))}`)
        await user.tab.screenshot(`build/shots/${engine}-${name.replaceAll(/\W+/g, '-')}.png`)
      }
    })
    assert.ok(passed, `“${name}” has failed`)
  }

  await flow('sign in', async () => {
    await user.tab.goto(home)
    await signIn(user, alice)
    await user.sees('nav a', alice.handle)
  })

  await flow('use rare keys', () => checkKeys(user.tab))
  await flow('lock out a tab that was taken over', () => checkFence(user.tab))

  await flow('accept an invitation', async () => {
    const invited = await bob.create({ name: 'Choir', members: [alice.did] })
    await invited.post('Welcome')
    await user.clicks('', 'nav .inbox-rows a')
    await user.clicks('^Accept$')
    await user.sees(TEXT, 'Welcome')
    await user.says('Thank you')
    await received(invited, 'Thank you')
  })

  await flow('create a group', async () => {
    await user.clicks('^New group$')
    await user.types('dialog .field input:not([placeholder])', 'Climbing')
    await user.types('dialog [placeholder]', bobAccount.handle)
    await user.clicks('^Create group$')
    await user.sees('.chat-header', 'Climbing')
    chat = await eventually('the invitation', () => bob.conversations().find(({ info }) => !info.accepted))
    await chat.accept()
  })

  await flow('send and receive', async () => {
    await user.says('Who has the rope')
    await chat.post({ text: 'Ich, im Café 👍', replyTo: (await received(chat, 'Who has the rope')).id })
    await user.sees(TEXT, 'Ich, im Café 👍')
    await user.sees('.message .quote', 'Who has the rope')
  })

  await flow('react', async () => {
    // A browser without a display has no mouse either, and the app then expects a tap.
    const isTouch = await user.tab.run(() => matchMedia('(hover: none)').matches, null)
    await (isTouch ? user.clicks('Café', TEXT) : user.clicks('^Message actions$'))
    await user.clicks('^React with 👍')
    await eventually('the reaction', async () => (await received(chat, 'Ich, im Café 👍')).reactions.length > 0)
  })

  await flow('keep a draft with a photo', async () => {
    await user.attaches('.composer [type=file]', PHOTO)
    await user.seesPicture('.uploads img')
    const other = new User(await driver.newTab())
    await other.tab.goto(await user.tab.run(() => location.href, null))
    await other.sees('button', '^Remove peak.jpg$')
    await other.tab.close()
    await user.tab.reload()
    await user.sees('button', '^Remove peak.jpg$')
  })

  await flow('send and receive a photo', async () => {
    await user.says('The peak')
    const [file = assert.fail('the message has no photo')] = (await received(chat, 'The peak')).files
    const data = await chat.download(file)
    assert.ok(!Buffer.from(await data.arrayBuffer()).includes(SECRET), 'the photo has its metadata')
    await chat.post({ text: 'Yours, back', files: [new File([data], 'back', { type: file.type })] })
    await user.sees(TEXT, 'Yours, back')
    await user.seesPicture('.message:not(.own) .bubble img')
    await user.clicks('^Enlarge')
    assert.deepEqual(await user.seesPicture('.enlarged img'), [900, 1200])
    await user.clicks('^Close$')
  })

  await flow('reload', async () => {
    const before = await user.texts(TEXT)
    await user.tab.reload()
    await user.sees(TEXT, 'Yours, back')
    assert.deepEqual(await user.texts(TEXT), before)
  })

  await flow('search', async () => {
    await user.types('nav [type=search]', 'cafe')
    await user.clicks('Café', '.results a')
    await user.sees('[role=log] mark', '^Café$')
  })

  await flow('use a second tab', async () => {
    const first = user
    user = new User(await driver.newTab())
    await user.tab.goto(await first.tab.run(() => location.href, null))
    await user.says('From the second tab')
    await first.tab.show()
    await first.sees(TEXT, 'From the second tab')
    await first.tab.close()
    await user.says('From the only tab')
    await received(chat, 'From the only tab')
  })

  await flow('return with dead connections and a closed database', async () => {
    await user.tab.run(trackDatabases, null)
    await user.says('Into the pocket')
    hole.swallow()
    await chat.post('While you were away')
    const start = performance.now()
    await user.tab.run(() => {
      closeDatabases()
      document.dispatchEvent(new Event('visibilitychange'))
    }, null)
    await user.sees(TEXT, 'While you were away')
    const ms = Math.round(performance.now() - start)
    t.diagnostic(`the message was shown ${ms} ms after the return`)
    assert.ok(ms < 10_000, 'the app has waited for a timeout')
    await user.says('Out of the pocket')
    await received(chat, 'Out of the pocket')
  })

  await flow('back up', async () => {
    await openSettings(user)
    await user.clicks('^Back up', '.pane button')
    await user.clicks('I have saved the code', 'label')
    code = String(await user.texts('dialog .secret'))
    writeFileSync(BACKUP, await user.tab.download(() => user.clicks('^Download backup$')))
  })

  await flow('sign out', async () => {
    await user.clicks('^Sign out')
    await user.clicks('^Sign out and erase$')
    await user.sees('h1', 'Sign in to Catbird')
    const stored = await user.tab.run(async () => JSON.stringify([await indexedDB.databases(), localStorage]), null)
    assert.ok(!stored.includes(alice.did), `the browser still has ${stored}`)
  })

  await flow('restore the backup on a new device', async () => {
    await signIn(user, alice)
    await openSettings(user)
    await user.clicks('^Restore', '.pane button')
    await user.attaches('dialog [type=file]', BACKUP)
    await user.types('dialog input:not([type=file])', `${code}\n`)
    await user.sees('.toast', '^Restored')
    await user.clicks('Climbing', 'nav a')
    await user.sees(TEXT, 'Who has the rope')
    await user.seesPicture('.message.own .bubble img')
    await user.says('Back again')
    await received(chat, 'Back again')
  })
}

for (const [engine, start] of Object.entries(ENGINES)) {
  const skip = (process.env.ENGINE || engine) !== engine && 'ENGINE names another one'
  test(engine, { skip }, async t => {
    const driver = await start()
    t.after(() => driver.close())
    t.diagnostic(`${engine} ${driver.version}`)
    await runFlows(t, engine, driver)
  })
}
