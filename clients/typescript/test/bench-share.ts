// Compares the time in Chromium until a newcomer has the pin and the first screen of shared history with the time to
// open the same chat again. The first is counted from when the user accepts the invitation, and the second from the
// client's start. The sharer has imported the messages, of up to 60 authors. MEMBERS, MESSAGES and ROUNDS set other
// numbers.
import * as current from '@catbird/client'
import { randomId } from '../src/base/bytes.js'
import { composeMessage } from '../src/content/compose.js'
import { contentId, roomUri } from '../src/content/mimi.js'
import { signProof } from '../src/protection/proof.js'
import type { Archived } from '../src/timeline/types.js'
import { launchTab, open } from './bench-browser.js'
import { median, report, setting } from './bench-figures.js'
import { openOnline } from './bench-stores.js'
import type { Cluster } from './support/cluster.js'
import { largeGroup } from './support/largegroup.js'

declare const me: current.Catbird

const AUTHORS = 60
const SCREEN = 30
const BATCH = 5000
const PATIENCE_MS = 600_000

/** Gives the chat `count` messages with proofs, and pins the first. */
async function fillChat(sharer: current.Catbird, chat: current.Conversation, count: number): Promise<void> {
  const engine = await current.tsMls()
  const { id: convoId, info } = chat
  const signers = await Promise.all(info.members.slice(0, AUTHORS).map(did => engine.createSigner(did, 'earlier')))
  const start = Date.now() - 1000 * (count + 3600)
  let pin: string | undefined
  for (let n = 0; n < count;) {
    const messages: Archived[] = []
    for (; messages.length < BATCH && n < count; n++) {
      const signer = signers[n % signers.length]!
      const { did: sender, deviceId, signatureKey: key } = signer
      const { data } = composeMessage({ did: sender, convoId }, { text: `Who is coming on day ${String(n)}?` })
      const [id, time] = [contentId(data, sender, roomUri(convoId)), start + 1000 * n]
      const proof = { key, bytes: (await signProof(engine, signer, id, time))! }
      messages.push({ seq: 0, createdAt: new Date(time).toISOString(), sender, deviceId, data, typed: true, proof })
      pin ??= id
    }
    await sharer.gateway.call('importMessages', { ...info, covers: [] }, messages)
  }
  await chat.pin(pin!)
}

/** Runs in the page. Returns the times at which the device had the invitation, and the screen. */
async function firstScreen({ last, screen }: { last: string; screen: number }) {
  const until = <T>(event: 'change' | 'timeline', find: () => T | Promise<T>) =>
    new Promise<NonNullable<T>>(resolve => {
      const check = async () => {
        const found = await find()
        if (!found) return
        stop()
        resolve(found)
      }
      const stop = me.on(event, () => void check())
      void check()
    })
  const chat = await until('change', () => me.conversations().find(({ info }) => info.status === 'active'))
  const invitedAt = performance.now()
  if (!chat.info.accepted) await chat.accept()
  const timeline = await chat.timeline()
  await new Promise<void>(resolve => {
    const check = () => {
      const messages = timeline.entries.filter(entry => entry.kind === 'message')
      if (messages.length >= screen && messages.at(-1)?.text === last) resolve()
    }
    timeline.subscribe(check)
    check()
  })
  await until('timeline', () => chat.entry(chat.info.pins?.[0] ?? ''))
  return { invitedAt, shownAt: performance.now() }
}

async function measure(cluster: Cluster, size: number, count: number): Promise<void> {
  const sharer = await openOnline(current, cluster, `did:plc:${randomId()}`)
  const tab = await launchTab(cluster, 'current')
  try {
    const chat = sharer.conversation((await largeGroup(cluster, sharer, size - 1)).convoId)
    await chat.setProfile({ history: true })
    await fillChat(sharer, chat, count)
    const wanted = { last: `Who is coming on day ${String(count - 1)}?`, screen: SCREEN }
    const visit = async (did: string) => {
      await tab.loadAsNew()
      const startedAt = await tab.page.evaluate(() => performance.now())
      await open(tab.page, did, { online: true })
      const timeout = setTimeout(() => void tab.page.close(), PATIENCE_MS)
      const { invitedAt, shownAt } = await tab.page.evaluate(firstScreen, wanted).finally(() => clearTimeout(timeout))
      await tab.measure(() => Promise.resolve()) // The rest of the share arrives.
      await tab.page.evaluate(() => me.close())
      return { before: invitedAt - startedAt, history: shownAt - invitedAt, all: shownAt - startedAt }
    }
    type Visits = Awaited<ReturnType<typeof visit>>[]
    const [first, again]: [Visits, Visits] = [[], []]
    for (let round = 0; round < setting('ROUNDS', 3, 1); round++) {
      const did = `did:plc:${randomId()}`
      await open(tab.page, did, { online: true })
      await tab.page.evaluate(() => me.close())
      const from = chat.info.messageCount
      await chat.add(did)
      await chat.messages({ from, signal: AbortSignal.timeout(PATIENCE_MS) }).next() // It announces the share.
      first.push(await visit(did))
      await visit(did) // The first reopening builds the search index, for which the newcomer's visit was too short.
      again.push(await visit(did))
      await chat.remove(did)
    }
    const name = `the first screen of history, with ${size.toLocaleString('en')} members and ${count.toLocaleString('en')} messages, in ms`
    report(name, ['opening the chat', again.map(({ all }) => all)], ['a newcomer', first.map(one => one.history)], 2)
    console.log(`  the invitation showed ${median(first.map(({ before }) => before)).toFixed()} ms after the start`)
  } finally {
    await tab.close()
    await sharer.close()
  }
}

export const share = (cluster: Cluster) => measure(cluster, setting('MEMBERS', 60, 4), setting('MESSAGES', 1000, 100))

export const largeShare = (cluster: Cluster) =>
  measure(cluster, setting('MEMBERS', 1000, 5), setting('MESSAGES', 100_000, 100))
