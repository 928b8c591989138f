// Compares the CPU time of all of Chromium's processes with that of release 0.7, with IndexedDB on disk and without
// storeKey. `list` and `scan` run offline, on stores that release 0.7 wrote and the current client has opened once. `live`
// averages 128 messages. CONVERSATIONS, MESSAGES and ROUNDS set other numbers, and FIXTURES names a directory that
// keeps the stores.
import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import * as current from '@catbird/client'
import { build } from 'esbuild'
import { chromium, type Page } from 'playwright-core'
import { randomId } from '../src/base/bytes.js'
import { BRIEF, inTurns, moduleOf, reportVersions, setting, VERSIONS, type Version } from './bench-figures.js'
import { manyConversations, manyMessages, openOnline, type Values } from './bench-stores.js'
import { launchOptions } from './support/browser.js'
import type { Cluster } from './support/cluster.js'

declare const client: typeof current
declare const me: current.Catbird
declare const timeline: current.Timeline
declare const token: (did: string) => Promise<string>

const CONVERSATIONS = setting('CONVERSATIONS', 300, 3)
const MESSAGES = setting('MESSAGES', 100_000, 10_000)
/** Two pages, so that packing them counts. */
const LIVE_MESSAGES = BRIEF ? 4 : 128
/** Both clients save their index 10 s after a message. */
const SAVE_MS = BRIEF ? 0 : 11_000
const BATCH = 2000

export type Tab = Awaited<ReturnType<typeof launchTab>>

/** Starts a browser with a profile on disk. A private window would keep IndexedDB in memory. */
export async function launchTab(cluster: Cluster, version: Version, withPush = false) {
  const entry = fileURLToPath(moduleOf(version))
  const contents = `export * from './index.js'; ${withPush ? "export * from './push.js'" : ''}`
  const stdin = { contents, resolveDir: dirname(entry) }
  const bundle = await build({ stdin, bundle: true, minify: true, write: false, globalName: 'client' })
  const profile = await mkdtemp(join(tmpdir(), 'catbird-bench-'))
  const context = await chromium.launchPersistentContext(profile, { ...launchOptions([]), bypassCSP: true })
  await context.exposeFunction('token', (did: string) => cluster.token(did))
  const page = await context.newPage()
  const devtools = await context.browser()?.newBrowserCDPSession()
  assert.ok(devtools)
  const cpu = async () => (await devtools.send('SystemInfo.getProcessInfo')).processInfo
  let script = bundle.outputFiles[0]?.text ?? ''
  const tab = {
    page,
    /** Loads the page anew, so that it has no optimized code and no cache. */
    async load() {
      await page.goto(`${cluster.url}/dev/cluster`)
      await page.addScriptTag({ content: script })
    },
    /** Like load. V8 also forgets which functions were hot, which it would otherwise optimize again at once. */
    async loadAsNew() {
      script += '\n'
      await tab.load()
    },
    /** Waits until the browser is idle, and returns the CPU time of `work` in milliseconds. */
    async measure(work: () => Promise<unknown>): Promise<number> {
      const during = async (action: () => Promise<unknown>) => {
        const before = new Map((await cpu()).map(({ id, cpuTime }) => [id, cpuTime]))
        await action()
        return 1000 * (await cpu()).reduce((sum, { id, cpuTime }) => sum + cpuTime - (before.get(id) ?? 0), 0)
      }
      for (let i = 0; !BRIEF && i < 60 && (await during(() => sleep(500))) > 15; i++);
      return during(work)
    },
    close: () => context.close().finally(() => rm(profile, { recursive: true })),
  }
  await tab.load()
  return tab
}

/** Copies the records into the IndexedDB store `name`. */
export async function fill(page: Page, name: string, values: Values): Promise<void> {
  const records = Array.from(values, ([key, bytes]) => [key, Buffer.from(bytes).toString('base64')])
  await page.evaluate(async name => (await client.indexedDBStore(name).open()).close(), name)
  while (records.length > 0)
    await page.evaluate(
      async ({ name, json }) => {
        const request = indexedDB.open(name)
        await new Promise(resolve => (request.onsuccess = resolve))
        const transaction = request.result.transaction('values', 'readwrite')
        const values = transaction.objectStore('values')
        for (const [key, base64] of JSON.parse(json) as [string, string][]) {
          const text = atob(base64)
          const bytes = new Uint8Array(text.length)
          for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
          values.put(bytes, key)
        }
        await new Promise(resolve => (transaction.oncomplete = resolve))
        request.result.close()
      },
      { name, json: JSON.stringify(records.splice(0, BATCH)) },
    )
}

/**
 * Opens the client, and returns the number of conversations that show a last message. With `halt`, an alert then stops
 * the page, so that the client's background work waits.
 */
export function open(page: Page, did: string, { online = false, halt = false } = {}): Promise<number> {
  return page.evaluate(
    async ({ did, online, halt }) => {
      const offline = () => Promise.reject(new Error('offline'))
      const me = await client.Catbird.open({
        ...{ service: location.origin, did, deviceId: 'web', store: client.indexedDBStore(did) },
        ...(online ? { token: () => token(did) } : { token: offline, fetch: offline }),
        identity: { verify: () => Promise.resolve(true) },
      })
      Object.assign(globalThis, { me })
      const shown = me.inbox().filter(chat => chat.info.lastMessage).length
      if (halt) alert(shown)
      return shown
    },
    { did, online, halt },
  )
}

/** `prepare` returns the function that measures one round. The clients take turns. */
async function compare(
  cluster: Cluster,
  name: string,
  count: number,
  prepare: (tab: Tab, version: Version) => Promise<() => Promise<number>>,
): Promise<void> {
  const tabs: Tab[] = []
  try {
    const rounds = []
    for (const version of VERSIONS) {
      const tab = await launchTab(cluster, version)
      tabs.push(tab)
      rounds.push(await prepare(tab, version))
    }
    reportVersions(
      `${name}, CPU time in Chromium in ms`,
      await inTurns(rounds, setting('ROUNDS', count, 1), round => round()),
    )
  } finally {
    for (const tab of tabs) await tab.close()
  }
}

export async function list(cluster: Cluster): Promise<void> {
  const stores = await manyConversations(cluster, CONVERSATIONS)
  const name = `until the list shows, with ${String(CONVERSATIONS)} conversations`
  await compare(cluster, name, 5, async (tab, version) => {
    await fill(tab.page, stores.did, stores[version])
    return async () => {
      await tab.load()
      const halted = tab.page.waitForEvent('dialog', { timeout: 600_000 })
      let opening: Promise<number> | undefined
      const time = await tab.measure(() =>
        Promise.race([halted, (opening = open(tab.page, stores.did, { halt: true }))]),
      )
      await (await halted).dismiss()
      assert.equal(await opening, CONVERSATIONS)
      await tab.page.evaluate(() => me.close())
      return time
    }
  })
}

export async function scan(cluster: Cluster): Promise<void> {
  const stores = await manyMessages(cluster, MESSAGES)
  const name = `a search through ${MESSAGES.toLocaleString('en')} messages`
  const count = async () => {
    const found = []
    for await (const result of me.search('0000')) found.push(result)
    return found.length
  }
  await compare(cluster, name, 3, async (tab, version) => {
    await fill(tab.page, stores.did, stores[version])
    return async () => {
      await tab.load()
      await open(tab.page, stores.did)
      const time = await tab.measure(async () => {
        assert.equal(await tab.page.evaluate(count), Math.floor(MESSAGES / 10_000))
      })
      await tab.page.evaluate(() => me.close())
      return time
    }
  })
}

/** Resolves when the open timeline ends with this text. */
const shows = (text: string) =>
  new Promise<void>(resolve => {
    const check = () => {
      const last = timeline.entries.at(-1)
      if (last?.kind !== 'message' || last.text !== text) return
      stop()
      resolve()
    }
    const stop = timeline.subscribe(check)
    check()
  })

export async function live(cluster: Cluster): Promise<void> {
  const sender = await openOnline(current, cluster, `did:plc:${randomId()}`)
  const prepare = async ({ page, measure }: Tab) => {
    const did = `did:plc:${randomId()}`
    await open(page, did, { online: true })
    const chat = await sender.create({ members: [did] })
    await page.waitForFunction(() => me.conversations()[0]?.info.status === 'active')
    await page.evaluate(async id => {
      await me.conversation(id).accept()
      Object.assign(globalThis, { timeline: await me.conversation(id).timeline() })
    }, chat.id)
    let sent = 0
    const send = async (count: number) => {
      for (let i = 0; i < count; i++) {
        const text = `Who is coming on day ${String(sent++)}?`
        await Promise.all([page.evaluate(shows, text), chat.post(text)])
      }
      await sleep(SAVE_MS)
    }
    await send(1)
    return async () => (await measure(() => send(LIVE_MESSAGES))) / LIVE_MESSAGES
  }
  await compare(cluster, 'receiving one live message', 3, prepare).finally(() => sender.close())
}
