import type { Context } from '../account/context.js'
import { Deferred } from '../base/async.js'
import type { Scrollback } from '../messages/scrollback.js'

/** A mark waits until no message has arrived for this long, but at most MAX_DELAY_MS. */
const QUIET_MS = 500
const MAX_DELAY_MS = 3000

/** The calls that share the next request. */
interface Batch {
  seq: number
  /** The messages for its receipt. */
  ids: string[]
  /** Whether it waits for the end of a burst. */
  waits: boolean
  since: number
  sent: Deferred
}

/** Sends the read position of one conversation to the server: one request at a time, and one for a burst of messages. */
export class Marks {
  #next?: Batch
  #sending = false
  #timer?: ReturnType<typeof setTimeout>
  /** The position that the server has acknowledged, which holds until its database may have been restored. */
  #acknowledged?: { seq: number; interruptions: number }

  constructor(
    private readonly context: Context,
    private readonly scrollback: Scrollback,
    private readonly sendReceipt: (ids: string[]) => void,
  ) {}

  /** Resolves when the server has stored a position of at least `seq`. */
  async mark(seq: number, ids: string[] = []): Promise<void> {
    const { api, lifetime } = this.context
    const isKnown = this.#acknowledged?.interruptions === api.interruptions && seq <= this.#acknowledged.seq
    if (isKnown && ids.length === 0) return
    // A caller that awaits the mark of each message in turn must not fall further behind.
    const waits = this.#next !== undefined || seq >= this.scrollback.state.stored.seq
    const batch = (this.#next ??= { seq, ids: [], waits, since: performance.now(), sent: new Deferred() })
    Object.assign(batch, { seq: Math.max(batch.seq, seq), waits })
    batch.ids.push(...ids)
    this.#schedule()
    await lifetime.during(
      () => batch.sent.promise,
      () => {
        clearTimeout(this.#timer)
        batch.sent.reject(lifetime.reason)
      },
    )
  }

  /** Queues the receipt that is waiting. */
  flushReceipt(): void {
    if (this.#next?.ids.length) this.sendReceipt(this.#next.ids.splice(0))
  }

  #schedule(): void {
    const batch = this.#next
    clearTimeout(this.#timer)
    if (!batch || this.#sending || this.context.lifetime.reason) return
    const dueAt = Math.min(this.scrollback.arrivedAt + QUIET_MS, batch.since + MAX_DELAY_MS)
    if (batch.waits && performance.now() < dueAt) {
      this.#timer = setTimeout(() => {
        this.#schedule()
      }, dueAt - performance.now())
      return
    }
    this.flushReceipt()
    this.#next = undefined
    this.#sending = true
    void this.#send(batch)
      .then(batch.sent.resolve, batch.sent.reject)
      .finally(() => {
        this.#sending = false
        this.#schedule()
      })
  }

  async #send({ seq, waits }: Batch): Promise<void> {
    const { context, scrollback } = this
    const { interruptions } = context.api
    const reached = Math.min(seq, scrollback.state.stored.seq) // The server stops at the end of its log.
    const input = { convoId: scrollback.id, seq }
    // A busy server lets a mark wait longer if it comes over the subscription.
    const isStored = waits && (await context.api.calls.updateRead(input))
    if (!isStored) await context.api.background(scrollback.id).call('updateRead', input)
    this.#acknowledged = { seq: reached, interruptions }
    const { reading } = scrollback.rows.progress
    if (!reading.unsent || reading.seq > seq) return
    reading.unsent = undefined
    scrollback.touch(false)
  }
}
