import { Deferred, type Lifetime } from './async.js'
import { randomId } from './bytes.js'
import { CatbirdError, fromData, hasCode, toData } from './errors.js'
import type { Patch, Queued, State } from './state.js'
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

  /** The next change. Those that the server has lost come first, but wait while the device cannot be in the group. */
  get first(): Queued | undefined {
    const { info, outbox, redo } = this.state.current
    const waiting = (info.status === 'removed' || info.status === 'broken') && redo[0]?.kind !== 'create'
    return (waiting ? undefined : redo[0]) ?? outbox[0]
  }

  find(key: string | undefined): Queued | undefined {
    const { outbox, redo } = this.state.current
    return outbox.find(c => c.key === key) ?? redo.find(c => c.key === key)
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
    if (!queued) await this.state.update({ outbox: [...outbox, { ...change, key: randomId() }] })
    this.onQueued()
    await this.lifetime.during(
      () => waiter.promise,
      () => waiter.reject(this.lifetime.reason),
    )
  }

  /** Removes a change, in the same write as `patch`. Reports whether a caller was waiting. */
  async finish(change: Queued, patch: Patch = {}, error?: CatbirdError): Promise<boolean> {
    const { outbox, redo, loss } = this.state.current
    if (change.lostAt) {
      // Members who never received the message must learn that it will not come.
      const untold = error && change.kind === 'resend' && loss?.notice === 'needless'
      await this.state.update({
        ...patch,
        redo: redo.filter(c => c.key !== change.key),
        ...(untold && { loss: { ...loss, notice: 'due' } }),
      })
      return false
    }
    // After an error that can pass, the same id can be tried again.
    const outcome =
      error?.temporary || hasCode(error, 'NotAccepted', 'NotProtected', 'UnconfirmedMembers')
        ? []
        : [{ id: change.id, error: error && toData(error) }]
    const finished = [...this.state.current.finished, ...outcome].slice(-MAX_FINISHED)
    await this.state.update({ ...patch, outbox: outbox.filter(c => c.key !== change.key), finished })
    const waiter = this.#waiters.get(change.id)
    if (error) waiter?.reject(error)
    else waiter?.resolve()
    return this.#waiters.delete(change.id)
  }
}
