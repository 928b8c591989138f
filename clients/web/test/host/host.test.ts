// tier: long, host
// Hosts a chat from the release archive, as docs/host.md describes, with Pebble and the reference PDS.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createHash, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { approveOAuth, freePort, LOOPBACK_ONLY, Network, type Account } from '../../../typescript/test/pds/network.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { startPushService } from '../../../typescript/test/support/pushservice.js'
import { heading, list, press, row, submit, turnOnNotifications } from '../actions.js'
import { box, button, message, say } from '../chat-support.js'
import { photo } from '../samples.js'
import { screenshots, watchedContext } from '../support.js'
import { observeWorker, usePushService, WITH_WORKER } from '../worker-support.js'
import {
  DATA_DIR,
  directory,
  DOMAIN,
  installed,
  request,
  SETTINGS,
  startPebble,
  Systemd,
  type Pebble,
} from './machine.js'

const HOME = `https://${DOMAIN}/`
const [http, https, clients, internal] = await Promise.all([freePort(), freePort(), freePort(), freePort()])
const problems: string[] = []
let pebble: Pebble
let systemd: Systemd
let pushService: Awaited<ReturnType<typeof startPushService>>
let network: Network
let browser: Browser
let bobAccount: Account
let alice: Page
let bob: Page

const visit = (path: string, options = {}) => request(https, path, { servername: DOMAIN, ca: pebble.root, ...options })
const run = (program: string, ...args: string[]) =>
  execFileSync(installed(`usr/local/bin/${program}`), args, {
    env: { CATBIRD_NODE: `https://127.0.0.1:${internal}`, DATA_DIR },
    encoding: 'utf8',
  })

before(async () => {
  pebble = await startPebble(http, https)
  systemd = new Systemd(pebble)
  await systemd.listen()
  pushService = await startPushService()
  writeFileSync(join(directory, 'root.pem'), pebble.root)
  network = await Network.start({ hosted: { domain: DOMAIN, port: https, rootFile: join(directory, 'root.pem') } })
  const key = new X509Certificate(pebble.intermediate).publicKey.export({ type: 'spki', format: 'der' })
  browser = await launch([
    LOOPBACK_ONLY.replace('MAP', `MAP ${DOMAIN}:443 127.0.0.1:${https}, MAP`),
    `--ignore-certificate-errors-spki-list=${createHash('sha256').update(key).digest('base64')}`,
  ])
})

after(async () => {
  await browser.close()
  await Promise.all([systemd.close(), pebble.stop(), network.close(), pushService.close()])
  assert.deepEqual(problems, [])
})

test('the script refuses wrong arguments, asks about the terms, and says if there is no certificate', async () => {
  await assert.rejects(systemd.install([]), /name your domain/)
  await assert.rejects(systemd.install([DOMAIN]), /SETTING=value/)
  await assert.rejects(systemd.install([`SERVICE_DOMAN=${DOMAIN}`]), /SERVICE_DOMAN is not a setting/)
  const settings = Object.entries({
    SERVICE_DOMAIN: HOME.toUpperCase(),
    // The others keep everything on loopback.
    PUBLIC_HOST: '127.0.0.1',
    PUBLIC_HTTP_PORT: 0, // The authority reaches neither port.
    PUBLIC_HTTPS_PORT: 0,
    SERVER_PORT: clients,
    INTERNAL_PORT: internal,
    PLC_URL: network.plcUrl,
    APP_HANDLE_RESOLVER: network.handleResolver,
    ALLOW_PRIVATE_PDS: true,
    WEB_PUSH_ALLOW_HOSTS: '127.0.0.1',
    DRAIN_DELAY: '0s',
  }).map(pair => pair.join('='))
  await assert.rejects(systemd.install(settings, '\n'), /nothing was changed: answer yes/)
  assert.ok(!existsSync(installed('')))
  assert.match(
    await systemd.install(settings, 'y\n'),
    /accept its terms.*has refused; check that the domain .*connect/s,
  )
  assert.match(readFileSync(SETTINGS, 'utf8'), /^ACME_CA=letsencrypt$/m)
  assert.match(run('catbirdctl', 'nodes'), /degraded.*the certificate of .* has refused/s)
  assert.match(readFileSync(installed('etc/systemd/system/catbird-server.service.d/ports.conf'), 'utf8'), /NET_BIND/)
  await systemd.server!.stop()
})

test('the script refuses a mistake in the file', async () => {
  const settings = readFileSync(SETTINGS, 'utf8')
  writeFileSync(SETTINGS, `${settings}PRIVATE_SERVICE=true\nLEASE_TTL=never\n`)
  const corrections = [`SERVICE_DOMAIN=${DOMAIN}`, 'LEASE_TTL='] // The domain is the same, so there is no question.
  await assert.rejects(systemd.install(corrections), { stderr: /OPERATOR_CONTACT.*nothing was changed/s })
  writeFileSync(SETTINGS, settings)
})

test('either port is enough for a certificate, and the log warns about the DID of another domain', async () => {
  const cases: [string, Record<string, string>, RegExp][] = [
    ['http', { PUBLIC_HTTP_PORT: String(http) }, /has refused/], // The first attempt uses the other port.
    ['http', { PUBLIC_HTTP_PORT: String(http) }, /"new certificate"/],
    [
      'https',
      { PUBLIC_HTTPS_PORT: String(https), SERVICE_DID: 'did:web:old.test' },
      /SERVICE_DID is not.*"new certificate"/s,
    ],
  ]
  for (const [name, settings, line] of cases) {
    const node = systemd.start({ ...settings, DATA_DIR: join(directory, name) })
    await node.logs(line).finally(() => node.stop())
  }
})

test('an upgrade keeps the settings, and so does a mistake', async () => {
  const output = await systemd.install([`PUBLIC_HTTP_PORT=${http}`, `PUBLIC_HTTPS_PORT=${https}`])
  assert.match(output, /node ready.*Catbird is running/s)
  await systemd.server!.logs(/the service is public/)
  const settings = readFileSync(SETTINGS, 'utf8')
  await assert.rejects(systemd.install(['SERVICE_DOMAIN=other.test']), { stdout: /Change the domain\?/ })
  await assert.rejects(systemd.install(['PRIVATE_SERVICE=true']), { stderr: /OPERATOR_CONTACT.*nothing was changed/s })
  await systemd.server!.logs(/"node ready"/)
  await assert.rejects(systemd.install([], '', '1000')) // like a full disk
  assert.ok(run('catbird-server', 'version'))
  await systemd.install(['LEASE_TTL=6s'])
  await systemd.install(['LEASE_TTL='])
  assert.deepEqual([readFileSync(SETTINGS, 'utf8'), statSync(SETTINGS).mode & 0o777], [settings, 0o600])
})

test('the domain has a valid certificate, and neither metrics nor the admin API', async () => {
  assert.equal(JSON.parse(String((await visit('/.well-known/did.json')).body)).id, `did:web:${DOMAIN}`)
  assert.match(String((await visit('/')).headers['content-security-policy']), /script-src 'self';.*frame-ancestors/)
  for (const path of ['/metrics', '/health', '/admin/v1/node', '/peer/v1/call'])
    assert.equal((await visit(path)).status, 404, path)
  assert.match(systemd.server!.output, /"clients":"127\.0\.0\.1:\d+","internal":"127\.0\.0\.1:/)
  assert.ok((await fetch(`http://127.0.0.1:${clients}/metrics`)).ok)
  const redirect = await fetch(`http://127.0.0.1:${http}/?a`, { redirect: 'manual' })
  assert.equal(redirect.headers.get('location'), `${HOME}?a`)
})

async function signIn({ password }: Account, typed: string): Promise<Page> {
  const origins = [HOME, network.plcUrl, network.handleResolver, ...network.pdsUrls].map(url => new URL(url).origin)
  const page = await (await watchedContext(browser, origins, problems, false, WITH_WORKER)).newPage()
  await page.route('https://bob.test/**', route => route.fulfill({ status: 404 })) // It is no PDS.
  await page.goto(HOME)
  await submit(page, 'Your handle', typed)
  assert.match(await approveOAuth(page, password), new RegExp(DOMAIN))
  return page
}

async function talk(text: string): Promise<void> {
  await say(alice, text)
  await message(bob, text).waitFor()
  await say(bob, `Re: ${text}`)
  await message(alice, `Re: ${text}`).waitFor()
}

test('two people are allowed by their handles, sign in with OAuth, and chat', async () => {
  await systemd.install(['PRIVATE_SERVICE=true', 'OPERATOR_CONTACT=@alice.test'])
  await systemd.server!.logs(/the service is private/)
  const account = await network.createAccount('alice')
  assert.match(run('catbirdctl', 'allow', '@Alice.Test'), /@alice\.test .* is allowed/)
  alice = await signIn(account, '@Alice.Test.')
  await list(alice).getByText('alice.test').waitFor()
  bobAccount = await network.createAccount('bob', 1)
  bob = await signIn(bobAccount, 'https://bob.test/')
  await bob.getByText('Ask @alice.test.').waitFor()
  run('catbirdctl', 'allow', 'https://bob.test/')
  await press(bob, 'Try again')
  await list(bob).getByText('bob.test').waitFor()
  await press(alice, 'New chat')
  await submit(alice, 'Handle', 'bob.test')
  await heading(alice, 'bob.test')
  await row(bob, 'alice.test').getByRole('link').click()
  await button(bob, 'Accept').click()
  await box(bob).waitFor()
  await talk('Hello')
})

test('the sign-in links to the help page, which the server has too', async () => {
  const page = await (await watchedContext(browser, [new URL(HOME).origin], problems)).newPage()
  await page.goto(HOME)
  await heading(page, 'Sign in to Catbird')
  await screenshots(page, 'host-sign-in')
  const [help] = await Promise.all([
    page.context().waitForEvent('page'),
    page.getByRole('link', { name: 'Help' }).click(),
  ])
  await heading(help, 'Using the app')
  await page.context().close()
})

test('a photo arrives, and a file on the server cannot run', async () => {
  const download = bob.waitForRequest(/\/blobs\//)
  await alice.locator('.composer [type=file]').setInputFiles(await photo(alice, 1200, 900))
  await say(alice, 'The summit')
  await button(bob, 'Enlarge Picture').click()
  await bob.waitForFunction(() => document.querySelector<HTMLImageElement>('.enlarged img')?.naturalWidth === 1200)
  await bob.keyboard.press('Escape')

  // Clients encrypt files, but an account can upload any bytes.
  const url = (await download).url()
  const [name] = readdirSync(join(DATA_DIR, 'blobs'), { recursive: true, encoding: 'utf8' }).filter(n =>
    /uploads_/.test(n),
  )
  const file = join(DATA_DIR, 'blobs', name!)
  const encrypted = readFileSync(file)
  writeFileSync(file, 'localStorage.ran = 1 // <script>localStorage.ran = 1</script>')
  const page = await bob.context().newPage()
  await page.goto(`${HOME}LICENSES.txt`)
  assert.match(await page.evaluate(async url => (await fetch(url)).text(), url), /localStorage/)
  const load = `import(${JSON.stringify(url)})`
  await assert.rejects(page.evaluate(load), /Failed to fetch dynamically imported module/)
  assert.equal((await page.goto(url))?.status(), 403)
  // The headers are enough if a proxy removes Sec-Fetch-Dest.
  const { headers, body } = await visit(url.slice(HOME.length - 1))
  await page.route(url, route => route.fulfill({ headers: headers as Record<string, string>, body }))
  await page.goto(`${HOME}LICENSES.txt`)
  await assert.rejects(page.evaluate(load), /Failed to fetch dynamically imported module/)
  await assert.rejects(page.goto(url), /Download is starting|ERR_ABORTED/)
  assert.equal(await bob.evaluate('localStorage.ran'), undefined)
  await page.close()
  writeFileSync(file, encrypted)
})

test('a disallowed account is shut out at once, and continues when it is allowed again', async () => {
  run('catbirdctl', 'disallow', 'bob.test')
  await heading(bob, 'This service is private')
  await say(alice, 'While you were out')
  run('catbirdctl', 'allow', bobAccount.did)
  await message(bob, 'While you were out').waitFor()
})

test('the certificate is renewed while people chat', async () => {
  const from = systemd.server!.output.length
  const { certificate } = await visit('/')
  await systemd.server!.logs(/"new certificate"/, from)
  const renewed = (await visit('/')).certificate
  assert.notEqual(renewed.serialNumber, certificate.serialNumber)
  assert.ok(Date.parse(renewed.validFrom) < Date.parse(certificate.validTo), 'the first one had expired')
  await talk('After the renewal')
  assert.doesNotMatch(systemd.server!.output, /"level":"ERROR"/i)
})

test('a restart and a new machine keep the certificate, the accounts and Web Push, while the authority is down', async () => {
  const pushes = pushService.subscribe()
  await usePushService(bob.context(), pushes.subscription)
  await bob.reload()
  const stored = bob.waitForResponse(response => response.url().endsWith('putPushSubscription') && response.ok())
  await turnOnNotifications(bob)
  await stored

  await pebble.stop()
  const served = async () => (await visit('/', { rejectUnauthorized: false })).certificate.fingerprint256 // It expires.
  await systemd.server!.logs(/cannot update the certificate.*connection refused/)
  const certificate = await served()
  assert.equal(await systemd.server!.stop(), 0)
  await systemd.start().logs(/"node ready"/)
  assert.equal(await served(), certificate)
  await talk('After the restart')

  const [backup, settings] = [join(directory, 'backup.db'), readFileSync(SETTINGS)]
  run('catbird-server', 'backup', '--data-dir', DATA_DIR, backup)
  assert.equal(await systemd.server!.stop(), 0)
  for (const lost of ['etc', 'var']) rmSync(installed(lost), { recursive: true })
  mkdirSync(dirname(SETTINGS), { recursive: true })
  writeFileSync(SETTINGS, settings)
  run('catbird-server', 'restore', '--data-dir', DATA_DIR, backup)
  await systemd.install([])
  assert.equal(await served(), certificate)
  await talk('After the restore')
  run('catbirdctl', 'check')

  const worker = await observeWorker(bob.context(), HOME)
  await bob.goto('about:blank')
  // The client reads responses as streams, whose bodies Chromium does not always keep for the test.
  const sent = await alice.evaluateHandle(() => {
    const original = fetch
    const seq = new Promise<number>(resolve => {
      window.fetch = async (url, init) => {
        const response = await original(url, init)
        if (String(url).endsWith('sendMessage') && response.ok && !JSON.parse(String(init?.body)).silent)
          resolve((await response.clone().json()).seq)
        return response
      }
    })
    return { seq }
  })
  await say(alice, 'Are you there?')
  const seq = await sent.evaluate(({ seq }) => seq)
  await worker.stop()
  await worker.deliver(await pushes.textFor(seq))
  await worker.showsText('alice.test: Are you there?')
})
