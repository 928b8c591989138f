import { Deferred, type Lifetime } from './async.js'
import { CatbirdError, fromData, toData } from './errors.js'
import type { Patch, State } from './state.js'
import type { Change } from './types.js'

const MAX_QUEUED = 100
const MAX_FINISHED = 200

/** The stored queue of a conversation's changes, and the callers that wait for them. */
export class Outbox {
  readonly #waiters = new Map<string, Deferred>()

  constructor(
    private readonly state: State,
    private readonly lifetime: Lifetime,
    private readonly onQueued: () => void,
  ) {}

  get first(): Change | undefined {
    return this.state.current.outbox[0]
  }

  /** Queues a change unless its id was used before, and waits for its outcome. */
  async add(change: Change): Promise<void> {
    const { outbox, finished } = this.state.current
    const outcome = finished.find(f => f.id === change.id)
    if (outcome?.error) throw fromData(outcome.error)
    if (outcome) return
    const queued = outbox.some(c => c.id === change.id)
    if (!queued && outbox.length >= MAX_QUEUED) {
      throw new CatbirdError('QueueFull', `${MAX_QUEUED} changes are waiting to be sent`, { temporary: true })
    }
    const waiter = this.#waiters.get(change.id) ?? new Deferred()
    this.#waiters.set(change.id, waiter)
    if (!queued) await this.state.update({ outbox: [...outbox, change] })
    this.onQueued()
    await this.lifetime.during(
      () => waiter.promise,
      () => waiter.reject(this.lifetime.reason),
    )
  }

  /** Removes the first change, in the same write as `patch`. Reports whether a caller was waiting. */
  async finish(patch: Patch, error?: CatbirdError): Promise<boolean> {
    const [change, ...outbox] = this.state.current.outbox
    if (!change) return false
    const finished = [...this.state.current.finished, { id: change.id, error: error && toData(error) }].slice(
      -MAX_FINISHED,
    )
    await this.state.update({ ...patch, outbox, finished })
    const waiter = this.#waiters.get(change.id)
    if (error) waiter?.reject(error)
    else waiter?.resolve()
    return this.#waiters.delete(change.id)
  }
}
