// Measures a search of 100,000 short messages (MESSAGES) in the chat app, for a word that is in each ten thousandth,
// while the user types.
import { setTimeout as sleep } from 'node:timers/promises'
import { decode, encode } from '@msgpack/msgpack'
import type { Catbird } from '@catbird/client'
import type { Page } from 'playwright-core'
import { TEXT_ROWS } from '../src/messages/rows.js'
import { atMost, setting } from './bench-figures.js'
import { receive } from './bench-timeline.js'
import { launch } from './support/browser.js'
import { Cluster } from './support/cluster.js'

declare const me: Catbird

const MESSAGES = setting('MESSAGES', 100_000, 10_000)
const BATCH = 5000
const PAGE = 64
const TIMEOUT_MS = 900_000
/** It is in the newest message, and in each ten thousandth before that. */
const QUERY = '0000'
const TARGETS = { 'first result (ms)': 1000, 'key to frame, 95th percentile (ms)': 100, 'growth of the heap (MB)': 16 }

/** Writes records into the page's store, and returns those whose keys have `wanted`. */
function exchange(page: Page, records: [string, string][], wanted?: string) {
  return page.evaluate(
    async ({ json, wanted }) => {
      const done = <T>(request: IDBRequest<T>) => new Promise<T>(ok => (request.onsuccess = () => ok(request.result)))
      const db = await done(indexedDB.open((await indexedDB.databases()).find(db => db.name?.includes(me.did))!.name!))
      const values = db.transaction('values', 'readwrite').objectStore('values')
      for (const [key, text] of JSON.parse(json) as [string, string][])
        values.put(
          Uint8Array.from(text, char => char.charCodeAt(0)),
          key,
        )
      const found: [string, string][] = []
      for (const key of (await done(values.getAllKeys(null, wanted ? undefined : 1))).map(String))
        if (wanted && key.includes(wanted)) found.push([key, String.fromCharCode(...(await done(values.get(key))))])
      db.close()
      return found
    },
    { json: JSON.stringify(records), wanted },
  )
}

/** Changes the store of a closed client, and opens the conversation. */
async function write(page: Page, id: string, all: (readonly [string, Uint8Array])[]): Promise<void> {
  const records = all.map(([key, bytes]): [string, string] => [key, Buffer.from(bytes).toString('latin1')])
  while (records.length > 0) await exchange(page, records.splice(0, BATCH))
  await page.evaluate(id => void (location.hash = `#/chat/${id}`), id)
  await page.reload()
  await page.getByRole('article').first().waitFor()
}

/** Stores the messages in pages, and waits until the client has their texts. */
async function fill(page: Page, id: string): Promise<void> {
  const stored = await exchange(page, [], `conversation/${id}`)
  const values = new Map<string, Uint8Array>(stored.map(([key, text]) => [key, Buffer.from(text, 'latin1')]))
  // The server's log lacks these messages, so the app could never mark those of another sender as read.
  receive(values, id, MESSAGES, await page.evaluate(() => me.did))
  const pages = Array.from({ length: Math.ceil(MESSAGES / PAGE) }, (_, n) => {
    const items = Array.from({ length: PAGE }, (_, i) => values.get(`message/${id}/${n * PAGE + i}`) ?? []).flat()
    return [`messages/${id}/${n}`, encode(items.map(item => decode(item)))] as const
  })
  await write(page, id, [...pages, ...[...values].filter(([key]) => !key.startsWith('message/'))])
  const last = `/texts/main/${Math.floor((MESSAGES - PAGE) / TEXT_ROWS)}`
  for (const end = Date.now() + TIMEOUT_MS; (await exchange(page, [], last)).length === 0; await sleep(1000))
    if (Date.now() > end) throw new Error('the client has not stored the texts')
}

/** Searches everything, and types into the message field until that is done. */
async function measure(page: Page) {
  const devtools = await page.context().newCDPSession(page)
  const heap = async () => {
    await devtools.send('HeapProfiler.collectGarbage')
    const { usedSize, backingStorageSize } = await devtools.send('Runtime.getHeapUsage')
    return (usedSize + backingStorageSize) / 1e6
  }
  const results = page.getByRole('list', { name: 'Search results' }).getByRole('link')
  const before = await heap()
  const watched = await page.evaluateHandle(() => {
    const times = { start: 0, first: 0, end: 0, keys: [] as number[] }
    addEventListener('input', () => (times.start ||= performance.now()))
    addEventListener('keydown', ({ timeStamp }) =>
      requestAnimationFrame(() => times.keys.push(performance.now() - timeStamp)),
    )
    new MutationObserver(() => {
      if (document.querySelector('.results a')) times.first ||= performance.now()
      if (document.querySelector('.results-status')?.textContent.match(/^\d/)) times.end ||= performance.now()
    }).observe(document.body, { childList: true, characterData: true, subtree: true })
    return times
  })
  await page.getByRole('searchbox').fill(QUERY)
  await page.getByRole('textbox', { name: 'Message', exact: true }).focus()
  let halfway = 0
  do {
    await page.keyboard.type('abcd', { delay: 150 })
    if (!halfway && (await page.locator('.results a').count()) > MESSAGES / 20_000) halfway = await heap()
  } while (!(await watched.evaluate(times => times.end)))
  const { start, first, end, keys } = await watched.jsonValue()
  const found = await results.count()
  if (found !== Math.floor(MESSAGES / 10_000)) throw new Error(`the search has found ${found} messages`)
  keys.sort((a, b) => a - b)
  console.log(`  all results: ${((end - start) / 1000).toFixed(1)} s, during which ${keys.length} keys were pressed`)
  return [first - start, keys[Math.ceil(0.95 * keys.length) - 1] ?? NaN, Math.max(halfway, await heap()) - before]
}

async function report(page: Page): Promise<void> {
  console.log(`searching ${MESSAGES.toLocaleString('en')} messages in the chat app`)
  const figures = await measure(page)
  for (const [i, [name, target]] of Object.entries(TARGETS).entries()) {
    const figure = figures[i] ?? NaN
    console.log(`  ${name}: ${figure.toFixed(1)}, ${atMost(target, figure)}`)
  }
  await page.evaluate(() => me.close())
}

export async function search(): Promise<void> {
  const browser = await launch()
  const cluster = await Cluster.start({}, 1, '../web/build/demo')
  try {
    const page = await browser.newPage()
    page.setDefaultTimeout(TIMEOUT_MS)
    await page.goto(`${cluster.url}/?plain`)
    await page.getByRole('navigation').waitFor()
    const id = await page.evaluate(async () => (await me.create()).id)
    await page.evaluate(() => me.close())
    await fill(page, id)
    await report(page)
  } finally {
    await browser.close()
    await cluster.close()
  }
}
