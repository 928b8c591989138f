import { Deferred } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import type { Turn } from '../base/lane.js'

const MAX_REQUESTS = 10_000

type Job = { phase: 'request' | 'step'; run: () => Promise<void> }

/** Shares the processor and the store with the steps of other conversations. */
interface Turns {
  take(): Turn
  mustYield(): boolean
}

/**
 * The one writer of a conversation. It runs requests and steps in the order of their arrival, one at a time.
 *
 * A request uses only the store. A step may use the network, and passes each such wait to wait(), which runs the
 * requests that arrive in the meantime. So no request waits for the network, and the state changes under a step only
 * where it calls wait() or serve(). A step needs a turn, which it gives up while it waits.
 */
export class Mailbox {
  readonly #jobs: Job[] = []
  #phase: Job['phase'] | 'idle' | 'waiting' = 'idle'
  #arrival?: Deferred
  #closed?: Error
  #turn?: Turn

  constructor(private readonly turns?: Turns) {}

  /** Records work that needs no network, and settles like it. The work must not await another request. */
  request<T>(work: () => T | Promise<T>): Promise<T> {
    if (this.#jobs.length < MAX_REQUESTS) return this.#add('request', work)
    return Promise.reject(new CatbirdError('QueueFull', 'too many calls are waiting', { temporary: true }))
  }

  /** Records work that may use the network. Call it again only after the result has settled. */
  step(work: () => Promise<void>): Promise<void> {
    return this.#add('step', async () => {
      try {
        await this.#takeTurn()
        await work()
      } finally {
        this.#endTurn()
      }
    })
  }

  /** Lets a step await anything that may be slow. `work` must not change the state, other than by requests. */
  async wait<T>(work: Promise<T>): Promise<T> {
    this.#endTurn()
    await this.#serveUntil(work)
    await this.#takeTurn()
    return work
  }

  /** Lets a step run the requests that have arrived, and pause for the user's change in another conversation. */
  serve(): Promise<void> {
    return this.turns?.mustYield() ? this.wait(Promise.resolve()) : this.#serve()
  }

  /** Throws if no request and no step is running. */
  checkWriter(): void {
    if (this.#closed) throw this.#closed
    if (this.#phase === 'idle' || this.#phase === 'waiting')
      throw new Error('only a request or a step can change a conversation')
  }

  /** Fails all later work with `reason`, and the current step when its wait ends. */
  close(reason: Error): void {
    this.#closed = reason
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  async #takeTurn(): Promise<void> {
    this.#endTurn()
    this.#turn = this.turns?.take()
    if (this.#turn?.ready) await this.#serveUntil(this.#turn.ready)
  }

  #endTurn(): void {
    this.#turn?.end()
    this.#turn = undefined
  }

  async #serveUntil(work: Promise<unknown>): Promise<void> {
    const outcome = { known: false }
    const settle = () => {
      outcome.known = true
      this.#arrival?.resolve()
    }
    work.then(settle, settle)
    for (;;) {
      await this.#serve()
      if (outcome.known) return
      if (this.#jobs.length > 0) continue
      this.#phase = 'waiting'
      await (this.#arrival = new Deferred()).promise
      this.#phase = 'step'
    }
  }

  async #serve(): Promise<void> {
    if (this.#phase !== 'step') throw new Error('only a running step can wait')
    await this.#drain('step')
    if (this.#closed) throw this.#closed
  }

  #add<T>(phase: Job['phase'], work: () => T | Promise<T>): Promise<T> {
    const result = new Deferred<T>()
    const run = async () => {
      if (this.#closed) throw this.#closed
      return work()
    }
    this.#jobs.push({ phase, run: () => run().then(result.resolve, result.reject) })
    if (this.#phase === 'idle') void this.#drain('idle')
    else this.#arrival?.resolve()
    return result.promise
  }

  async #drain(afterwards: 'idle' | 'step'): Promise<void> {
    for (let job; (job = this.#jobs.shift());) {
      this.#phase = job.phase
      await job.run()
    }
    this.#phase = afterwards
  }
}
