// Measures the size of the chat app, the time to load it, and the time from Enter to the message in the other window.
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import type { Page } from 'playwright-core'
import { Deferred } from '../src/base/async.js'
import { BRIEF } from './bench-figures.js'
import { launch, openChat, send } from './support/browser.js'
import { Cluster } from './support/cluster.js'

const PAUSE_MS = 500
const [LOADS, MESSAGES] = BRIEF ? [1, 2] : [9, 100]

async function measure(name: string, count: number, sample: () => Promise<number>) {
  const samples: number[] = []
  while (samples.length < count) samples.push(await sample())
  samples.sort((a, b) => a - b)
  const at = (quantile: number) => samples[Math.ceil(quantile * count) - 1]?.toFixed()
  console.log(`${name}: p50 ${at(0.5)} ms, ${count < 100 ? 'max' : 'p99'} ${at(0.99)} ms (${count} samples)`)
}

async function readyTime(page: Page) {
  const time = await page.evaluate(() => performance.getEntriesByName('ready')[0]!.startTime)
  await page.close()
  return time
}

export async function page(): Promise<void> {
  const scripts = readdirSync('../web/dist').filter(name => name.endsWith('.js'))
  const bundle = Buffer.concat(scripts.map(name => readFileSync(`../web/dist/${name}`)))
  console.log(`bundle: ${bundle.length} bytes minified, ${gzipSync(bundle).length} with gzip`)

  const browser = await launch()
  const cluster = await Cluster.start({}, 3, '../web/build/demo')
  try {
    const context = await browser.newContext()
    const bobUrl = `${cluster.url}/?user=bob`
    const alice = await openChat(context, cluster.url)
    await (await openChat(context, bobUrl)).close()
    await measure('load to ready, known device', LOADS, async () => readyTime(await openChat(context, bobUrl)))

    const bob = await openChat(context, bobUrl)
    let shown = new Deferred<number>()
    await bob.exposeFunction('shown', (time: number) => shown.resolve(time))
    await bob.evaluate(() => {
      const log = document.querySelector('[role=log]')!
      let next = 0
      new MutationObserver(() => {
        if (!log.textContent.includes(`Climbing on day ${next}?`)) return
        next++
        void (window as unknown as { shown(time: number): Promise<void> }).shown(Date.now())
      }).observe(log, { childList: true, subtree: true })
    })
    let sent = 0
    await alice.evaluate(`addEventListener('keydown', () => (window.pressed = Date.now()))`)
    await measure('Enter to the DOM of the other window', MESSAGES, async () => {
      shown = new Deferred()
      // The window follows new messages only while somebody is at it, and has the time to read them.
      await bob.keyboard.press('Shift')
      await sleep(PAUSE_MS)
      await send(alice, `Climbing on day ${sent++}?`)
      const timer = setTimeout(() => shown.reject(new Error('the other window does not show the message')), 60_000)
      const shownAt = await shown.promise
      clearTimeout(timer)
      return shownAt - (await alice.evaluate<number>('pressed'))
    })
    await measure('load to ready, new device', LOADS, async () =>
      readyTime(await openChat(await browser.newContext(), bobUrl)),
    )
  } finally {
    await browser.close()
    await cluster.close()
  }
}
