import { Task, within } from '../base/async.js'
import { BoundedMap } from '../base/boundedmap.js'
import type { DeviceKey } from '../mls/engine.js'
import type { Context } from './context.js'
import { fingerprint, PATIENCE_MS } from './lookups.js'
import type { Verdict } from './verdicts.js'

const DAY_MS = 86_400_000
/** The pause between the daily lookups, many of which are due after a long time offline. */
const PAUSE_MS = 250
const RETRY_MS = 5 * 60_000
// Timers stand still while a computer sleeps.
const MAX_SLEEP_MS = 30 * 60_000
/** Conversations report the same change at different times. */
const SAME_CHANGE_MS = 10 * 60_000
const MAX_CHANGES = 10_000
const CONCURRENT_ACCOUNTS = 4

/** A conversation that relies on verified keys. */
export interface KeyHolder {
  /** Returns the verified keys of the group. */
  verifiedPeers(): DeviceKey[]
  has(device: DeviceKey): boolean
  /** Called when one of those keys is rejected. */
  wake(): void
}

// A time that is more than a day away was stored before the clock was set back.
const isTooFar = ({ dueAt }: Verdict) => dueAt > Date.now() + DAY_MS
const isDue = (verdict: Verdict) => verdict.verified && (verdict.dueAt <= Date.now() || isTooFar(verdict))

/** Looks up verified keys again, once for all conversations: daily, and when an account's devices change. */
export class Rechecks {
  readonly #watchers = new Set<KeyHolder>()
  readonly #daily: Task
  readonly #changes = new BoundedMap<string, number>(MAX_CHANGES)
  /** The accounts whose devices have changed. `started` is set once the lookups may miss a further change. */
  readonly #urgent = new Map<string, { done: Promise<void>; since: number; started: boolean }>()
  readonly #lanes = Array.from({ length: CONCURRENT_ACCOUNTS }, () => Promise.resolve())
  #nextScan = 0

  constructor(private readonly context: Pick<Context, 'lifetime' | 'lookups' | 'report'>) {
    this.#daily = new Task(
      () => this.#scan(),
      error => {
        context.report(error)
      },
    )
    context.lookups.verdicts.onRevoked = device => {
      for (const watcher of this.#watchers) if (watcher.has(device)) watcher.wake()
    }
  }

  /** Call it whenever the conversation is active. That also notices if the computer has slept. */
  watch(watcher: KeyHolder): void {
    if (
      this.#watchers.has(watcher) &&
      Math.abs(this.#nextScan - Date.now()) <= MAX_SLEEP_MS &&
      Date.now() < this.#nextScan
    )
      return
    this.#watchers.add(watcher)
    this.#daily.wakeWithin(PAUSE_MS)
  }

  unwatch(watcher: KeyHolder): void {
    this.#watchers.delete(watcher)
  }

  stop(): void {
    this.#daily.stop()
  }

  /** Looks up the account's keys now, unless the same `change` has recently caused that. */
  request(did: string, change: string): void {
    const name = `${did} ${change}`
    if (performance.now() < (this.#changes.get(name) ?? -Infinity) + SAME_CHANGE_MS) return
    this.#changes.set(name, performance.now())
    if (this.#urgent.get(did)?.started === false) return
    const run = async () => {
      entry.started = true
      await this.#checkAccount(did).catch((error: unknown) => {
        this.context.report(error)
      })
      if (this.#urgent.get(did) === entry) this.#urgent.delete(did)
    }
    const entry = {
      done: (this.#lanes.shift() ?? Promise.resolve()).then(run),
      since: performance.now(),
      started: false,
    }
    this.#lanes.push(entry.done)
    this.#urgent.set(did, entry)
  }

  /** Waits briefly for the requested lookups of these devices' accounts. */
  async settle(peers: DeviceKey[]): Promise<void> {
    for (const [did, { done, since }] of [...this.#urgent]) {
      const patience = since + PATIENCE_MS - performance.now()
      if (patience > 0 && peers.some(peer => peer.did === did)) await within(patience, done, () => undefined)
    }
  }

  async #checkAccount(did: string): Promise<void> {
    const { verdicts } = this.context.lookups
    const keys = (await verdicts.of(did)).filter(key => key.verified || key.retired)
    const due = keys.map(async key => {
      await verdicts.put(key, { dueAt: 0 }) // in case the process ends
      // A key that has left all groups is checked too. Otherwise it could return as a verified one during an outage.
      if (key.verified || [...this.#watchers].some(watcher => watcher.has(key))) await this.#check(key)
    })
    await Promise.all(due)
  }

  async #scan(): Promise<void> {
    const { lifetime, lookups } = this.context
    this.#nextScan = Date.now() + MAX_SLEEP_MS
    const keys = new Map(
      [...this.#watchers].flatMap(w => w.verifiedPeers().map(key => [fingerprint(key), key] as const)),
    )
    let sleep = MAX_SLEEP_MS
    for (const key of await this.#longestOverdueFirst([...keys.values()])) {
      if (lifetime.reason) return
      const verdict = await lookups.verdicts.find(key)
      if (!verdict?.verified || this.#urgent.has(key.did)) continue
      if (isDue(verdict)) {
        await this.#check(key)
        await lifetime.sleep(PAUSE_MS)
      } else {
        sleep = Math.min(sleep, verdict.dueAt - Date.now())
      }
    }
    this.#daily.wakeWithin(sleep)
  }

  /** A visit may end after a few lookups, and the next one must go on with the others. */
  async #longestOverdueFirst(keys: DeviceKey[]): Promise<DeviceKey[]> {
    const { verdicts } = this.context.lookups
    const dated = keys.map(async key => {
      const verdict = await verdicts.find(key)
      if (!verdict) await verdicts.put(key, {}) // Older stores have verified keys without a verdict.
      return { key, dueAt: !verdict || isTooFar(verdict) ? 0 : verdict.dueAt }
    })
    return (await Promise.all(dated)).sort((a, b) => a.dueAt - b.dueAt).map(({ key }) => key)
  }

  /** Returns early if the host is slow. A key that cannot be checked stays verified. */
  async #check(key: DeviceKey): Promise<void> {
    const { lookups } = this.context
    const retry = async () => {
      const delay = RETRY_MS * (1 + Math.random())
      await lookups.verdicts.put(key, { dueAt: Date.now() + delay })
      this.#daily.wakeWithin(delay)
    }
    const answered = lookups.askAndRecord(key).then(
      () => true,
      () => false,
    )
    if (!(await within(PATIENCE_MS, answered, () => false))) await retry()
  }
}
