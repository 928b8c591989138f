// Compares the CPU time of Chromium in a group of 200 with that of release 0.5, as bench-browser.ts does. Each release
// has its own group, with its own rate of key updates. Every round starts in a new page, from a copy of the same store.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import * as current from '@catbird/client'
import type * as push from '@catbird/client/push'
import { randomId } from '../src/base/bytes.js'
import { stretchFor } from '../src/state/rotation.js'
import { fill, launchTab, open, report, type Tab, type Version } from './bench-browser.js'
import { openOnline, type Values } from './bench-stores.js'
import type { Cluster } from './support/cluster.js'
import { largeGroup } from './support/largegroup.js'
import { importClient, releasedUrl, RELEASES } from './support/released.js'

declare const client: typeof current & typeof push
declare const me: current.Catbird
declare const token: (did: string) => Promise<string>

const ROUNDS = Number(process.env.ROUNDS ?? 3)
const MESSAGES_PER_DAY = 100
const WRITERS = 60
/** The mean time between a device's key updates in release 0.5, and in a small group. */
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
    const client = version === 'current' ? current : await importClient(releasedUrl(RELEASES['0.5']))
    const [did, values] = [`did:plc:${randomId()}`, new Map<string, Uint8Array>()]
    const device = { did, values, open: () => openOnline(client, cluster, did, values) }
    const creator = await device.open()
    const group = await largeGroup(cluster, creator, size).finally(() => creator.close())
    await group.updateKeys(size - 1) // Each member's update after its welcome fills the tree.
    const days = INTERVAL_DAYS * (version === 'current' ? stretchFor(size) : 1)
    return new Absentee(await launchTab(cluster, version, '0.5', true), device, group, size / days)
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

/** Measures the members in turns. */
async function inTurns(
  members: Absentee[],
  round: (member: Absentee) => Promise<number>,
  rounds = ROUNDS,
): Promise<number[][]> {
  const times = members.map((): number[] => [])
  for (let i = 0; i < rounds; i++) for (const [at, member] of members.entries()) times[at]?.push(await round(member))
  return times
}

export async function large(cluster: Cluster): Promise<void> {
  const pair: Absentee[] = []
  const compare = (name: string, required: number, goal: number, [released = [], now = []]: number[][]) => {
    report({ name: `${name}, with 200 members`, required, goal }, ['release 0.5', released], ['current', now])
  }
  try {
    for (const version of ['released', 'current'] as const) pair.push(await Absentee.start(cluster, version, 200))
    for (const member of pair) await member.visit().then(() => member.pass(7, 1))
    const first = await inTurns(pair, member => member.notification(false))
    compare('the first notification after a week with only key updates', 0.15, 0.05, first)

    for (const member of pair) await member.visit().then(() => member.pass(1))
    // Release 0.5 keeps nothing from an earlier notification. This figure is short, and so needs more rounds.
    const last = await inTurns(pair, member => member.notification(member !== pair[0]), 3 * ROUNDS)
    compare('the last notification of a lively day', 0.05, 0.02, last)

    for (const member of pair) await member.pass(6)
    compare('opening the app after a lively week', 0.2, 0.05, await inTurns(pair, member => member.opening()))
  } finally {
    for (const { tab } of pair) await tab.close()
  }
}

export async function largest(cluster: Cluster): Promise<void> {
  const pair: Absentee[] = []
  try {
    for (const size of [200, 1000]) pair.push(await Absentee.start(cluster, 'current', size))
    for (const member of pair) await member.visit().then(() => member.pass(7))
    const [base = [], measured = []] = await inTurns(pair, member => member.opening())
    const figure = { name: 'opening the app after a lively week', required: 4, goal: 1.5 }
    report(figure, ['200 members', base], ['1,000 members', measured])
  } finally {
    for (const { tab } of pair) await tab.close()
  }
}
