// Compares the CPU time of Chromium in a group of 200 with that of release 0.7, as bench-browser.ts does. Each version
// has its own group. Every round starts in a new page, from a copy of the same store.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type * as current from '@catbird/client'
import type * as push from '@catbird/client/push'
import { randomId } from '../src/base/bytes.js'
import { stretchFor } from '../src/state/rotation.js'
import { fill, launchTab, open, type Tab } from './bench-browser.js'
import { BRIEF, inTurns, moduleOf, report, reportVersions, setting, VERSIONS, type Version } from './bench-figures.js'
import { openOnline, type Values } from './bench-stores.js'
import type { Cluster } from './support/cluster.js'
import { largeGroup } from './support/largegroup.js'
import { importClient } from './support/released.js'

declare const client: typeof current & typeof push
declare const me: current.Catbird
declare const token: (did: string) => Promise<string>

const ROUNDS = setting('ROUNDS', 3, 1)
const [LARGE, LARGEST] = BRIEF ? [5, 10] : [200, 1000]
const MESSAGES_PER_DAY = BRIEF ? 3 : 100
const WRITERS = 60
/** The mean time between a device's key updates in a small group. */
const INTERVAL_DAYS = 5

type Posted = push.PushFields & { text: string }

/** A member whose app is closed while its group goes on. */
class Absentee {
  readonly #posted: Posted[] = []
  #dueUpdates = 0.5

  private constructor(
    readonly tab: Tab,
    private readonly device: { did: string; values: Values; open: () => Promise<current.Catbird> },
    private readonly group: Awaited<ReturnType<typeof largeGroup>>,
    private readonly updatesPerDay: number,
  ) {}

  static async start(cluster: Cluster, version: Version, size: number): Promise<Absentee> {
    const client = await importClient(moduleOf(version))
    const [did, values] = [`did:plc:${randomId()}`, new Map<string, Uint8Array>()]
    const device = { did, values, open: () => openOnline(client, cluster, did, values) }
    const creator = await device.open()
    const group = await largeGroup(cluster, creator, size).finally(() => creator.close())
    await group.updateKeys(size - 1) // Each member's update after its welcome fills the tree.
    const days = INTERVAL_DAYS * stretchFor(size)
    return new Absentee(await launchTab(cluster, version, true), device, group, size / days)
  }

  /** Brings the store up to date. */
  async visit(): Promise<void> {
    const { text } = await this.#post()
    const me = await this.device.open()
    const deadline = Date.now() + 600_000
    while (me.inbox()[0]?.info.lastMessage?.text !== text) {
      assert.ok(Date.now() < deadline, 'the device does not catch up')
      await sleep(100)
    }
    await sleep(2000) // It looks up the members in the background.
    await me.close()
  }

  /** Spreads the key updates of these days evenly before the messages. */
  async pass(days: number, messages = days * MESSAGES_PER_DAY): Promise<void> {
    for (let i = 0; i < messages; i++) {
      this.#dueUpdates += (days * this.updatesPerDay) / messages
      for (; this.#dueUpdates >= 1; this.#dueUpdates--) await this.group.updateKeys()
      await this.#post()
    }
  }

  /** Measures the notification of the last message. With `follows`, the messages before it have had theirs. */
  async notification(follows: boolean): Promise<number> {
    await this.#reset()
    if (follows) {
      await this.#notify(this.#posted.at(-3)) // It stands for the day's many short ones.
      await this.tab.loadAsNew()
      await this.#notify(this.#posted.at(-2))
    }
    await this.tab.load()
    return this.tab.measure(() => this.#notify(this.#posted.at(-1)))
  }

  /** Measures the time until the conversation shows its last message. */
  async opening(): Promise<number> {
    const { page } = this.tab
    await this.#reset()
    const time = await this.tab.measure(async () => {
      await open(page, this.device.did, { online: true })
      await page.evaluate(
        async ({ convoId, text }) => {
          const chat = me.conversation(convoId)
          await new Promise<void>((resolve, reject) => {
            setTimeout(reject, 600_000, new Error('the device does not catch up'))
            me.on('change', () => {
              if (chat.info.lastMessage?.text === text) resolve()
            })
          })
          await chat.timeline()
        },
        this.#posted.at(-1) ?? assert.fail(),
      )
    })
    const info = await page.evaluate(id => me.conversation(id).info, this.group.convoId)
    assert.deepEqual([info.protected, info.messageCount, info.gaps], [true, this.#posted.length, []])
    await page.evaluate(() => me.close())
    return time
  }

  async #post(): Promise<Posted> {
    const text = `Who is coming on day ${String(this.#posted.length)}?`
    const posted = { ...(await this.group.post(text, this.#posted.length % WRITERS)), text }
    this.#posted.push(posted)
    return posted
  }

  async #reset(): Promise<void> {
    const { did, values } = this.device
    for (const name of [did, 'push']) await this.tab.page.evaluate(name => client.indexedDBStore(name).wipe?.(), name)
    await fill(this.tab.page, did, values)
    await this.tab.load()
  }

  async #notify(posted: Posted = assert.fail()): Promise<void> {
    const shown = await this.tab.page.evaluate(
      ({ did, posted }) => {
        const stores = { store: client.indexedDBStore(did), pushStore: client.indexedDBStore('push') }
        const identity = { verify: () => Promise.resolve(true) }
        const options = { service: location.origin, did, deviceId: 'web', token: () => token(did), identity, ...stores }
        return client.readNotification(options, posted, { timeoutMs: 600_000 })
      },
      { did: this.device.did, posted },
    )
    assert.equal(shown?.text, posted.text)
  }
}

export async function large(cluster: Cluster): Promise<void> {
  const pair: Absentee[] = []
  const compare = async (name: string, rounds: number, measure: (member: Absentee) => Promise<number>) => {
    reportVersions(
      `${name}, with ${String(LARGE)} members, CPU time in Chromium in ms`,
      await inTurns(pair, rounds, measure),
    )
  }
  try {
    for (const version of VERSIONS) pair.push(await Absentee.start(cluster, version, LARGE))
    for (const member of pair) await member.visit().then(() => member.pass(7, 1))
    await compare('the first notification after a week with only key updates', ROUNDS, member =>
      member.notification(false),
    )

    for (const member of pair) await member.visit().then(() => member.pass(1))
    // This figure is short, and so needs more rounds.
    await compare('the last notification of a lively day', BRIEF ? 1 : 3 * ROUNDS, member => member.notification(true))

    for (const member of pair) await member.pass(6)
    await compare('opening the app after a lively week', ROUNDS, member => member.opening())
  } finally {
    for (const { tab } of pair) await tab.close()
  }
}

export async function largest(cluster: Cluster): Promise<void> {
  const pair: Absentee[] = []
  try {
    for (const size of [LARGE, LARGEST]) pair.push(await Absentee.start(cluster, 'current', size))
    for (const member of pair) await member.visit().then(() => member.pass(7))
    const [base = [], measured = []] = await inTurns(pair, ROUNDS, member => member.opening())
    const name = 'opening the app after a lively week, CPU time in Chromium in ms'
    report(name, [`${String(LARGE)} members`, base], [`${String(LARGEST)} members`, measured], 4)
  } finally {
    for (const { tab } of pair) await tab.close()
  }
}
