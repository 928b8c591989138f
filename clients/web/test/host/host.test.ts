// Hosts a chat from the release archive, as docs/install.md describes, with Pebble and the reference PDS.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createHash, X509Certificate } from 'node:crypto'
import { readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { approveOAuth, freePort, LOOPBACK_ONLY, Network, type Account } from '../../../typescript/test/pds/network.js'
import { launch } from '../../../typescript/test/support/browser.js'
import { startPushService } from '../../../typescript/test/support/pushservice.js'
import { heading, list, press, row, submit } from '../actions.js'
import { box, button, message, say } from '../chat-support.js'
import { photo } from '../samples.js'
import { watchedContext } from '../support.js'
import { observeWorker, usePushService, WITH_WORKER } from '../worker-support.js'
import { directory, DOMAIN, install, installed, request, serve, startPebble, type Program } from './machine.js'

const HOME = `https://${DOMAIN}/`
const [http, https, clients, internal] = await Promise.all([freePort(), freePort(), freePort(), freePort()])
const data = join(directory, 'data')
const problems: string[] = []
let pebble: Awaited<ReturnType<typeof startPebble>>
let pushService: Awaited<ReturnType<typeof startPushService>>
let network: Network
let browser: Browser
let server: Program | undefined
let alice: Page
let bob: Page

const start = (more: Record<string, string> = {}) =>
  (server = serve({ DATA_DIR: data, SSL_CERT_FILE: pebble.apiRoot, ...more }))
const visit = (path: string, options = {}) => request(https, path, { servername: DOMAIN, ca: pebble.root, ...options })
const run = (program: string, ...args: string[]) =>
  execFileSync(installed(`usr/local/bin/${program}`), args, { env: {}, encoding: 'utf8' })

before(async () => {
  pebble = await startPebble(http, https)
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
  await Promise.all([server?.stop(), pebble.stop(), network.close(), pushService.close()])
  assert.deepEqual(problems, [])
})

test('the script refuses wrong arguments, installs, and keeps the settings in an upgrade', () => {
  assert.throws(() => install(), /name your domain/)
  assert.throws(() => install(DOMAIN), /SETTING=value/)
  assert.throws(() => install(`SERVICE_DOMAN=${DOMAIN}`), /SERVICE_DOMAN is not a setting/)
  install(
    `SERVICE_DOMAIN=${HOME.toUpperCase()}`,
    `ACME_CA=${pebble.url}`,
    // The others keep everything on loopback.
    ...Object.entries({
      PUBLIC_HOST: '127.0.0.1',
      PUBLIC_HTTP_PORT: http,
      PUBLIC_HTTPS_PORT: https,
      SERVER_PORT: clients,
      INTERNAL_PORT: internal,
      PLC_URL: network.plcUrl,
      APP_HANDLE_RESOLVER: network.handleResolver,
      ALLOW_PRIVATE_PDS: true,
      WEB_PUSH_ALLOW_HOSTS: '127.0.0.1',
      DRAIN_DELAY: '0s',
    }).map(pair => pair.join('=')),
  )
  const file = installed('etc/catbird/catbird.env')
  const settings = readFileSync(file, 'utf8')
  install()
  assert.deepEqual([readFileSync(file, 'utf8'), statSync(file).mode & 0o777], [settings, 0o600])
  assert.match(readFileSync(installed('etc/systemd/system/catbird-server.service.d/ports.conf'), 'utf8'), /NET_BIND/)
})

test('either port is enough for a certificate, and the log explains a refusal', async () => {
  const cases: [Record<string, string>, RegExp][] = [
    [{ PUBLIC_HTTP_PORT: '0' }, /"new certificate"/],
    [{ PUBLIC_HTTPS_PORT: '0' }, /"new certificate"/],
    [{ PUBLIC_HTTP_PORT: '0', PUBLIC_HTTPS_PORT: '0' }, /has refused; check that the domain .*connect/],
  ]
  for (const [index, [ports, line]] of cases.entries()) {
    const node = start({ ...ports, DATA_DIR: join(directory, `other-${index}`) })
    await node.logs(line).finally(() => node.stop())
  }
})

test('the domain has a valid certificate, and neither metrics nor the admin API', async () => {
  await start().logs(/"new certificate"/)
  await server!.logs(/"node ready"/)
  assert.equal(JSON.parse(String((await visit('/.well-known/did.json')).body)).id, `did:web:${DOMAIN}`)
  assert.match(String((await visit('/')).headers['content-security-policy']), /script-src 'self';.*frame-ancestors/)
  for (const path of ['/metrics', '/health', '/admin/v1/node', '/peer/v1/call'])
    assert.equal((await visit(path)).status, 404, path)
  assert.match(server!.output, /"clients":"127\.0\.0\.1:\d+","internal":"127\.0\.0\.1:/)
  assert.ok((await fetch(`http://127.0.0.1:${clients}/metrics`)).ok)
  const redirect = await fetch(`http://127.0.0.1:${http}/?a`, { redirect: 'manual' })
  assert.equal(redirect.headers.get('location'), `${HOME}?a`)
})

async function signIn({ handle, password }: Account): Promise<Page> {
  const origins = [HOME, network.plcUrl, network.handleResolver, ...network.pdsUrls].map(url => new URL(url).origin)
  const page = await (await watchedContext(browser, origins, problems, false, WITH_WORKER)).newPage()
  await page.goto(HOME)
  await submit(page, 'Your handle', handle)
  assert.match(await approveOAuth(page, password), new RegExp(DOMAIN))
  await list(page).getByText(handle).waitFor()
  return page
}

async function talk(text: string): Promise<void> {
  await say(alice, text)
  await message(bob, text).waitFor()
  await say(bob, `Re: ${text}`)
  await message(alice, `Re: ${text}`).waitFor()
}

test('two people sign in with OAuth, and chat', async () => {
  alice = await signIn(await network.createAccount('alice'))
  bob = await signIn(await network.createAccount('bob', 1))
  await press(alice, 'New chat')
  await submit(alice, 'Handle', 'bob.test')
  await heading(alice, 'bob.test')
  await row(bob, 'alice.test').getByRole('link').click()
  await button(bob, 'Accept').click()
  await box(bob).waitFor()
  await talk('Hello')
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
  const [name] = readdirSync(join(data, 'blobs'), { recursive: true, encoding: 'utf8' }).filter(n => /uploads_/.test(n))
  const file = join(data, 'blobs', name!)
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

test('the certificate is renewed while people chat', async () => {
  const from = server!.output.length
  const { certificate } = await visit('/')
  await server!.logs(/"new certificate"/, from)
  const renewed = (await visit('/')).certificate
  assert.notEqual(renewed.serialNumber, certificate.serialNumber)
  assert.ok(Date.parse(renewed.validFrom) < Date.parse(certificate.validTo), 'the first one had expired')
  await talk('After the renewal')
  assert.doesNotMatch(server!.output, /"level":"ERROR"/i)
})

test('a restart and a restore keep the certificate and Web Push, while the authority is down', async () => {
  const pushes = pushService.subscribe()
  await usePushService(bob.context(), pushes.subscription)
  await bob.reload()
  const stored = bob.waitForResponse(response => response.url().endsWith('putPushSubscription') && response.ok())
  await press(bob, 'Turn on')
  await stored

  await pebble.stop()
  const served = async () => (await visit('/', { rejectUnauthorized: false })).certificate.fingerprint256 // It expires.
  await server!.logs(/cannot update the certificate.*connection refused/)
  const certificate = await served()
  assert.equal(await server!.stop(), 0)
  await start().logs(/"node ready"/)
  assert.equal(await served(), certificate)
  await talk('After the restart')

  run('catbird-server', 'backup', '--data-dir', data, join(directory, 'backup.db'))
  assert.equal(await server!.stop(), 0)
  renameSync(data, join(directory, 'lost'))
  run('catbird-server', 'restore', '--data-dir', data, join(directory, 'backup.db'))
  await start().logs(/"node ready"/)
  assert.equal(await served(), certificate)
  await talk('After the restore')
  run('catbirdctl', 'check', '--node', `https://127.0.0.1:${internal}`)

  const worker = await observeWorker(bob.context(), HOME)
  await bob.goto('about:blank')
  await say(alice, 'Are you there?')
  await worker.stop()
  await worker.deliver((await pushes.next()).text)
  await worker.shows('alice.test: Are you there?')
})
