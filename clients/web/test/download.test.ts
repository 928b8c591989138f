// What the first start downloads of the production build, from a host that answers as catbird-server does.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { extname } from 'node:path'
import { test, type TestContext } from 'node:test'
import { gzipSync } from 'node:zlib'
import { launch } from '../../typescript/test/support/browser.js'
import { becomes } from './worker-support.js'

const MAX_BYTES = 450_000
const MAX_CATALOG_BYTES = 30_000
const TYPES: Partial<Record<string, string>> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' }

async function startTwice(t: TestContext, locale: string, catalogs: string[]) {
  const files = new Map(readdirSync('dist').map(name => [name, readFileSync(`dist/${name}`)]))
  const policy = /"Content-Security-Policy"\s+content="([^"]+)"/.exec(String(files.get('index.html')))?.[1] ?? ''
  const english = 'Sign in to Catbird'
  const [title = english] = catalogs.map(
    name => (JSON.parse(String(files.get(name))) as Record<string, string>)[english],
  )
  const sent: [name: string, bytes: number][] = []
  const host = createServer(({ url = '', headers }, response) => {
    const name = url.slice(1) || 'index.html'
    const file = files.get(name)
    const body = file && headers['if-none-match'] !== '"1"' ? gzipSync(file) : undefined
    if (body) sent.push([name, body.length])
    response.writeHead(body ? 200 : file ? 304 : 404, {
      ...{ 'content-type': TYPES[extname(name)] ?? 'text/plain', 'content-security-policy': policy },
      ...{ 'cache-control': 'no-cache', etag: '"1"', ...(body && { 'content-encoding': 'gzip' }) },
    })
    response.end(body)
  })
  await once(host.listen(0, '127.0.0.1'), 'listening')
  t.after(() => host.close())
  const home = `http://127.0.0.1:${String((host.address() as AddressInfo).port)}/`
  const edit = (name: string, changes: object) =>
    files.set(name, Buffer.from(JSON.stringify({ ...(JSON.parse(String(files.get(name))) as object), ...changes })))
  const hosts = { service: home, handleResolver: home, plcDirectory: home }
  edit('config.json', { ...hosts, serviceDid: 'did:web:localhost', allowLocalhost: true })

  const browser = await launch(['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'])
  t.after(() => browser.close())
  const page = await browser.newPage({ locale })
  page.setDefaultTimeout(60_000)
  await page.goto(home)
  await page.waitForFunction(() => navigator.serviceWorker.controller)
  await page.getByRole('heading', { name: title }).waitFor()
  for (const name of catalogs) await becomes(() => page.evaluate(name => caches.match(name).then(Boolean), name), true)
  assert.deepEqual(
    sent.map(([name]) => name).filter(name => /^(texts|emoji)/.test(name)),
    catalogs,
  )
  const total = sent.reduce((sum, [, bytes]) => sum + bytes, 0)
  t.diagnostic(`the first start downloads ${String(total)} bytes`)
  assert.ok(total <= MAX_BYTES + catalogs.length * MAX_CATALOG_BYTES, JSON.stringify(sent))
  const lateShared = [...files.keys()].filter(name => name.startsWith('chunk-') && !sent.some(([one]) => one === name))
  assert.deepEqual(lateShared, [], 'a part cannot try again if a file that it imports has failed to load')
  const withBackup = [...files].filter(([, file]) => file.includes('blue.catbird.mls.backup')).map(([name]) => name)
  assert.ok(withBackup.length === 1 && !sent.some(([name]) => withBackup.includes(name)), 'the backup loads on demand')

  host.close().closeAllConnections()
  await page.reload()
  await page.getByRole('heading', { name: title }).waitFor()
  return page
}

test('the first start downloads each file once, and the next one needs no host', async t => {
  const page = await startTwice(t, 'en-US', [])
  await t.test('a link that is cut inside its secret says so before the sign-in', async () => {
    await page.goto(`${page.url()}?#/join/did:plc:abc/0123`)
    await page.getByText('This link is incomplete').waitFor()
  })
})
test('another language adds only its catalog, which is kept too', async t => {
  await startTwice(t, 'ja-JP', ['texts-ja.json'])
})
