import { AsyncLocalStorage } from 'node:async_hooks'
import type { Deferred } from '../../src/base/async.js'

/** Devices' clocks and timers run this much faster than real time, so that their timeouts fit into a test. */
const SPEED = 5

const current = new AsyncLocalStorage<Clock | undefined>()
const realNow = Date.now
const realElapsed = performance.now.bind(performance)
const realTimeout = globalThis.setTimeout

Date.now = () => current.getStore()?.now() ?? realNow()
performance.now = () => current.getStore()?.elapsed() ?? realElapsed()
globalThis.setTimeout = new Proxy(realTimeout, {
  apply(target, _, [callback, ms = 0, ...args]) {
    const clock = current.getStore()
    if (!clock) return target(callback, ms, ...args)
    const timer: NodeJS.Timeout = target(() => (clock.frozen ? timer.refresh() : callback(...args)), ms / SPEED)
    return timer
  },
})

/** The clock of one device. Code outside run() keeps the real time. */
export class Clock {
  #offsetMs = 0
  #lowestOffsetMs = 0
  /** No timer fires until this resolves. */
  frozen?: Deferred
  readonly #started = realNow()
  readonly #origin = realElapsed()

  get offsetMs(): number {
    return this.#offsetMs
  }

  set offsetMs(ms: number) {
    this.#offsetMs = ms
    this.#lowestOffsetMs = Math.min(this.#lowestOffsetMs, ms)
  }

  /** Whether it is ahead of an earlier setting. A device cannot tell that from sleep. */
  get isAhead(): boolean {
    return this.#offsetMs > this.#lowestOffsetMs
  }

  now(): number {
    return this.#started + (realNow() - this.#started) * SPEED + this.offsetMs
  }

  /** It starts at the real value, so that a call from outside run() sees no jump that grows with each seed. */
  elapsed(): number {
    return this.#origin + (realElapsed() - this.#origin) * SPEED
  }

  async awake(): Promise<void> {
    await this.frozen?.promise
  }

  /** Runs `work`, and everything that it starts, with this clock. */
  run<T>(work: () => T): T {
    return current.run(this, work)
  }
}

export const currentClock = () => current.getStore()
export const inRealTime = <T>(work: () => T): T => current.run(undefined, work)
