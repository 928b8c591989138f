import { Deferred, type Lifetime } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, fromData, hasCode, toData } from '../base/errors.js'
import type { Change } from '../model/types.js'
import type { Outgoing, Patch, Queued, State } from './state.js'

const MAX_QUEUED = 100
const MAX_FINISHED = 200
const MAX_FAILED = 100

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
  async add(change: Change, retried = change.id): Promise<void> {
    const { outbox, finished, failed } = this.state.current
    const outcome = finished.find(f => f.id === change.id)
    if (outcome?.error) throw fromData(outcome.error)
    if (outcome) return
    const queued = outbox.some(c => c.id === change.id)
    if (!queued && outbox.length >= MAX_QUEUED) {
      throw new CatbirdError('QueueFull', `${MAX_QUEUED} changes are waiting to be sent`, { temporary: true })
    }
    const waiter = this.#waiters.get(change.id) ?? new Deferred()
    this.#waiters.set(change.id, waiter)
    if (!queued) {
      const entry = { ...change, key: randomId(), ...(change.kind === 'send' && { queuedAt: this.state.now() }) }
      await this.state.update({ outbox: [...outbox, entry], failed: failed.filter(c => c.id !== retried) })
    }
    this.onQueued()
    await this.lifetime.during(
      () => waiter.promise,
      () => waiter.reject(this.lifetime.reason),
    )
  }

  /** Queues a failed message again. It keeps its content, and so the id that other messages refer to. */
  retry({ id, data, typed }: Outgoing): Promise<void> {
    return this.add({ kind: 'send', id: randomId(), data, typed }, id)
  }

  discard({ key }: Outgoing): Promise<void> {
    return this.state.update({ failed: this.state.current.failed.filter(c => c.key !== key) })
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
      error?.temporary || hasCode(error, 'NotAccepted', 'NotProtected', 'QuotaExceeded', 'UnconfirmedMembers')
        ? []
        : [
            {
              id: change.id,
              error: error && toData(error),
              ...('messageId' in change && { messageId: change.messageId }),
            },
          ]
    const finished = [...this.state.current.finished, ...outcome].slice(-MAX_FINISHED)
    const kept = error && change.kind === 'send' && change.typed && !change.typed.silent
    const failed = kept && [...this.state.current.failed, { ...change, error: toData(error) }].slice(-MAX_FAILED)
    await this.state.update({
      ...patch,
      outbox: outbox.filter(c => c.key !== change.key),
      finished,
      ...(failed && { failed }),
    })
    const waiter = this.#waiters.get(change.id)
    if (error) waiter?.reject(error)
    else waiter?.resolve()
    return this.#waiters.delete(change.id)
  }
}
