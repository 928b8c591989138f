// tier: more
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test, type TestContext } from 'node:test'
import { promisify } from 'node:util'
import type { Catbird, Options } from '@catbird/client'
import { build } from 'esbuild'
import {
  historyRequests,
  importHistory,
  newRecoveryCode,
  ownHistoryRequest,
  requestHistory,
  watchHistoryRequests,
  type HistoryProgress,
  type HistoryRequest,
} from '@catbird/client/archive'
import { newKeyPair } from '../src/archive/handshake.js'
import { toBase64 } from '../src/base/bytes.js'
import { launch } from './support/browser.js'
import { cluster, methodOf, newDid, newDirectory, open, pair, reaches, texts, withEdited } from './support/clients.js'
import { digestHistory, fillHistory, PAST, shownTexts } from './support/history.js'
import { long } from './support/tier.js'

const slow = { ...long, timeout: 60_000 }

const notified = (me: Catbird) =>
  new Promise<HistoryRequest>((resolve, reject) => {
    const stop = watchHistoryRequests(
      me,
      ([request]) => {
        if (!request) return
        stop()
        resolve(request)
      },
      reject,
    )
  })

/** Returns two devices of an account, of which the new one has asked for the history. */
async function ask(t: TestContext, oldOptions: Partial<Options> = {}, newOptions: Partial<Options> = {}) {
  const old = await open(t, oldOptions)
  await fillHistory(old, 3, 20)
  const phone = await open(t, { did: old.did, deviceId: 'phone', ...newOptions })
  const [incoming, own] = await Promise.all([notified(old), requestHistory(phone)])
  return { old, phone, incoming, own }
}

/** Returns a fetch that records the ids of new uploads. */
function recordUploads(ids: string[]): typeof fetch {
  return async (url, init) => {
    const response = await fetch(url, init)
    if (methodOf(url) === 'createUpload' && response.ok)
      ids.push(((await response.clone().json()) as { id: string }).id)
    return response
  }
}

/** Returns a fetch that changes the listed requests, as a dishonest server would. */
function changeRequests(change: (request: Record<string, unknown>) => object): typeof fetch {
  return withEdited('getHistoryRequests', ({ requests }: { requests: Record<string, unknown>[] }) => ({
    requests: requests.map(request => ({ ...request, ...change(request) })),
  }))
}

const newKey = async () => ({ $bytes: toBase64((await newKeyPair()).publicKey) })

async function assertDeleted(me: Catbird, uploads: string[]): Promise<void> {
  assert(uploads.length > 0)
  for (const id of uploads) await assert.rejects(me.gateway.call('getDownload', { id }), { code: 'UploadNotFound' })
}

test('history moves once the user has compared the codes, and leaves nothing on the server', async t => {
  const uploads: string[] = []
  const { old, phone, incoming, own } = await ask(t, { fetch: recordUploads(uploads) })
  assert.deepEqual([incoming.deviceId, incoming.status], ['phone', 'new'])
  assert.deepEqual(await historyRequests(phone), [])
  await assert.rejects(incoming.approve(), { code: 'InvalidRequest' })
  await assert.rejects(own.confirm(), { code: 'InvalidRequest' })

  const [code, shown] = await Promise.all([incoming.code(), own.code()])
  assert.match(code, /^\d{3} \d{3} \d{3}$/)
  assert.deepEqual(shown, { code, deviceId: 'laptop' })
  const phases = new Set<string>()
  const onProgress = ({ phase }: HistoryProgress) => phases.add(phase)
  const [summary, again] = await Promise.all([own.confirm({ onProgress }), own.confirm(), incoming.approve()])
  assert.deepEqual([summary.conversations, summary.messages, summary.incomplete, again], [1, 3, [], summary])
  assert.deepEqual([...phases], ['waiting', 'verifying', 'importing'])
  assert.deepEqual(await shownTexts(phone.conversation(PAST.id)), await shownTexts(old.conversation(PAST.id)))

  await assertDeleted(phone, uploads)
  assert.deepEqual([await historyRequests(old), await ownHistoryRequest(phone)], [[], undefined])
})

test('a transfer names the group that waits for an answer on either device, and no other', async t => {
  const { alice, bob, aliceChat, bobChat, id } = await pair(t)
  await bobChat.post('earlier')
  await texts(aliceChat, 'earlier')
  const unproven: typeof fetch = async (url, init) =>
    methodOf(url) === 'getBookmark' ? Response.json({ error: 'BookmarkNotFound' }, { status: 404 }) : fetch(url, init)
  async function transfer(from: Catbird, to: Catbird) {
    const own = await requestHistory(to)
    const [incoming] = await historyRequests(from)
    assert.ok(incoming)
    await Promise.all([incoming.code(), own.code()])
    return (await Promise.all([own.confirm(), incoming.approve()]))[0].incomplete
  }
  const phone = await open(t, { did: bob.did, deviceId: 'phone', fetch: unproven })
  assert.equal((await reaches(phone, id, 'active')).info.acceptedElsewhere, true)
  const tablet = await open(t, { did: bob.did, deviceId: 'tablet' })
  assert.deepEqual(await transfer(phone, tablet), [id])
  assert.deepEqual(await transfer(bob, phone), [id])
  assert.deepEqual(await transfer(bob, tablet), [])
  assert.deepEqual(alice.errors, [])
})

test('either device can end a request, and only one old device answers it', slow, async t => {
  const uploads: string[] = []
  const { old, phone, incoming, own } = await ask(t, { fetch: recordUploads(uploads) })
  await Promise.all([assert.rejects(own.code(), { code: 'TransferEnded' }), incoming.reject()])

  const tablet = await open(t, { did: old.did, deviceId: 'tablet' })
  const second = await requestHistory(phone)
  const [onLaptop, onTablet] = await Promise.all([notified(old), notified(tablet)])
  await Promise.all([onLaptop.code(), second.code()])
  await assert.rejects(onTablet.code(), { code: 'TransferEnded', message: /another device/ })
  assert.deepEqual(await historyRequests(tablet), [])
  await onLaptop.approve()
  assert.equal((await notified(old)).status, 'sent')
  await second.cancel()
  await assertDeleted(phone, uploads)
  await assert.rejects(onLaptop.approve(), { code: 'TransferEnded' })
  await assert.rejects(second.confirm(), { code: 'TransferEnded' })
  assert.deepEqual(phone.conversations(), [])

  const third = await requestHistory(phone)
  await Promise.all([assert.rejects(third.code(), { code: 'Closed' }), phone.close()])
})

test('a server that swaps keys can neither read nor forge the archive', slow, async t => {
  const key = await newKey()
  const toOld = await ask(t, { fetch: changeRequests(r => ({ requesterKey: r.requesterKey && key })) })
  await Promise.all([assert.rejects(toOld.incoming.code(), { code: 'TransferTampered' }), toOld.own.code()])
  await assert.rejects(toOld.incoming.approve(), { code: 'InvalidRequest' })

  let offered = key
  const toNew = await ask(t, {}, { fetch: changeRequests(r => ({ responderKey: r.responderKey && offered })) })
  const [code, shown] = await Promise.all([toNew.incoming.code(), toNew.own.code()])
  assert.notEqual(shown.code, code)
  offered = await newKey() // With both keys known, the server could now search for a matching code.
  assert.deepEqual(await toNew.own.code(), shown)
  await toNew.incoming.approve()
  await assert.rejects(toNew.own.confirm(), { code: 'TransferTampered' })
  assert.deepEqual(toNew.phone.conversations(), [])
})

test('an old device answers only a few requests in a day', slow, async t => {
  const { old, phone, own } = await ask(t)
  await own.cancel()
  for (let answered = 0; answered < 20; answered++) {
    const request = await requestHistory(phone)
    await Promise.all([(await notified(old)).code(), request.code()])
    await request.cancel()
  }
  await requestHistory(phone)
  await assert.rejects((await notified(old)).code(), { code: 'TooManyTransfers' })
})

test('a damaged last part changes nothing, and parts shrink to the limit of the server', slow, async t => {
  const limited: typeof fetch = (url, init) => {
    const size = methodOf(url) === 'createUpload' ? (JSON.parse(init?.body as string) as { size: number }).size : 0
    const refusal = Response.json({ error: 'UploadTooLarge', message: 'too large' }, { status: 400 })
    return size > 20_000 ? Promise.resolve(refusal) : recordUploads(uploads)(url, init)
  }
  const uploads: string[] = []
  let damage = true
  const damaging: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    const { pathname } = new URL(response.url)
    if (!damage || !pathname.startsWith('/blobs/') || !pathname.includes(uploads.at(-1) ?? '')) return response
    return new Response(new Uint8Array(await response.arrayBuffer()).reverse())
  }
  const { old, phone, incoming, own } = await ask(t, { fetch: limited }, { fetch: damaging })
  await fillHistory(old, 3000, 60)
  await Promise.all([incoming.code(), own.code()])
  await incoming.approve()
  assert(uploads.length > 4)
  await assert.rejects(own.confirm(), { code: 'ArchiveDamaged' })
  assert.deepEqual(phone.conversations(), [])
  damage = false
  await own.confirm()
  assert.deepEqual(await digestHistory(phone), await digestHistory(old))
})

const APP = `
  import { Catbird, indexedDBStore, trustOnFirstUse } from '@catbird/client'
  import * as archive from '@catbird/client/archive'
  const [service, did] = [location.origin, new URLSearchParams(location.search).get('did')]
  const options = { service, did, deviceId: 'web', token: () => token(), store: indexedDBStore('app') }
  Object.assign(window, archive, { opened: Catbird.open({ ...options, identity: trustOnFirstUse() }) })`

test('in a browser, any tab can receive a transfer and write a backup', slow, async t => {
  const old = await open(t)
  await fillHistory(old, 1500, 20)
  const stdin = { contents: APP, resolveDir: process.cwd() }
  const { outputFiles } = await build({ stdin, bundle: true, tsconfigRaw: {}, write: false })
  const browser = await launch()
  t.after(() => browser.close())
  const context = await browser.newContext()
  await context.exposeFunction('token', () => cluster.token(old.did))
  await context.route(/\/app\?/, route => route.fulfill({ contentType: 'text/html', body: '' }))
  async function openTab() {
    const page = await context.newPage()
    await page.goto(`${cluster.url}/app?did=${old.did}`)
    await page.addScriptTag({ content: outputFiles[0]?.text })
    await page.evaluate('opened.then(client => void (window.me = client))')
    return page
  }
  const [, tab] = [await openTab(), await openTab()]

  const shown = tab.evaluate('requestHistory(me).then(request => request.code())')
  const incoming = await notified(old)
  assert.deepEqual({ code: await incoming.code(), deviceId: 'laptop' }, await shown)
  await incoming.approve()
  assert.equal(await tab.evaluate('ownHistoryRequest(me).then(own => own.confirm()).then(s => s.messages)'), 1500)
  const code = newRecoveryCode()
  const backup = await tab.evaluate<Uint8Array>(`new Response(exportHistory(me, '${code}')).bytes()`)
  const phone = await open(t, { did: old.did, deviceId: 'phone' })
  await importHistory(phone, backup, code)
  assert.deepEqual(await digestHistory(phone), await digestHistory(old))
})

interface Run {
  /** The first and the last `done` of each phase. */
  phases: Record<string, [number, number] | undefined>
  /** How far the memory in use has risen after a garbage collection, in bytes. */
  growth: number
  digest?: { count: number; hash: string }
}

test(
  '100,000 messages move in bounded memory, and both sides resume after they are killed',
  { ...long, timeout: 600_000 },
  async t => {
    const did = newDid()
    const directories = { laptop: newDirectory(), phone: newDirectory() }
    const run = async (deviceId: 'laptop' | 'phone', step: string, killIn = '') => {
      const args = ['--expose-gc', 'build/test/archive-child.js', cluster.url, did, deviceId, directories[deviceId]]
      const { stdout } = await promisify(execFile)(process.execPath, [...args, step, killIn], {
        signal: t.signal,
      }).catch((error: unknown) => (killIn ? (error as { stdout: string }) : Promise.reject(error as Error)))
      t.diagnostic(`${deviceId} ${step}: ${stdout.trim()}`)
      return JSON.parse(stdout) as Run
    }
    const { digest } = await run('laptop', 'fill')
    await Promise.all([run('laptop', 'send', 'exporting'), run('phone', 'ask')])
    const sent = await run('laptop', 'send')
    const killed = await run('phone', 'receive', 'verifying')
    const verified = await run('phone', 'receive', 'importing')
    const imported = await run('phone', 'receive')

    for (const range of [sent.phases.exporting, verified.phases.verifying, imported.phases.importing])
      assert(range && range[0] > 40_000 && range[1] === 100_000, `resumed with ${String(range)}`)
    assert.equal(imported.phases.verifying, undefined)
    assert.equal(digest?.count, 100_000)
    assert.deepEqual(imported.digest, digest)
    // The messages have 50 MB.
    for (const { growth } of [sent, killed, verified, imported]) assert(growth < 25e6, `${String(growth)} bytes`)
  },
)
