import { isWorthRepeating, MAX_ATTEMPTS } from './api.js'
import type { WorkerContext } from './context.js'
import type { Entries } from './entries.js'
import { CatbirdError, toError } from './errors.js'
import type { Joiner } from './joiner.js'
import type { Log } from './log.js'
import type { Outbox } from './outbox.js'
import type { Mark, Pending, State } from './state.js'

/** The server has refused the request, or stored it. For a message, it says where. */
type Outcome = { refusal?: CatbirdError; stored?: Mark }

/** Sends the pending request until its outcome is known, and then reads the log up to its entry. */
export class Submitter {
  constructor(
    private readonly context: WorkerContext,
    private readonly state: State,
    private readonly log: Log,
    private readonly entries: Entries,
    private readonly joiner: Joiner,
    private readonly outbox: Outbox,
  ) {}

  /** Throws the server's refusal once the request is no longer pending, or a temporary error while it still is. */
  async submit(): Promise<void> {
    const { log, state } = this
    const outcome = await this.#repeat()
    if (!outcome) return
    // Check the log even after a refusal: the idempotency key of an earlier attempt may have expired.
    if (state.current.pending && !state.current.group) await this.joiner.findOwnCommit(state.current.pending)
    await log.catchUp()
    if (state.current.pending) {
      log.doubt()
      await log.catchUp()
    }
    const { pending } = state.current
    if (!pending) return

    const { refusal, stored } = outcome
    if (stored && pending.mayHaveExpired) return this.entries.applyOwn(pending, stored, {})
    if (stored && state.current.group)
      throw new CatbirdError('Unavailable', 'the server has lost a message that it had stored', { temporary: true })
    if (stored) return this.entries.applyOwn(pending, stored, {}).then(() => state.updateInfo({ status: 'joining' }))
    // If the commit succeeded, its entry is no longer readable. It must not be sent again.
    const change = refusal ? undefined : this.outbox.find(pending.completes)
    await (change ? this.outbox.finish(change, { pending: undefined }) : state.update({ pending: undefined }))
    if (refusal) throw refusal
  }

  /** Returns undefined if reading the log has settled the request. */
  async #repeat(): Promise<Outcome | undefined> {
    const { context, state } = this
    for (let attempt = 1; ; attempt++) {
      // After an interruption, the server may have lost earlier changes, which must be repeated first.
      await this.log.confirm()
      const { pending } = state.current
      if (!pending) return undefined
      if (pending.mayHaveExpired && !pending.next) {
        const message = 'the message may have been delivered, but has expired since; it is not sent again'
        return { refusal: new CatbirdError('OutcomeUnknown', message) }
      }
      try {
        return await this.#send(pending)
      } catch (cause) {
        const error = toError(cause)
        if (!error.temporary) return { refusal: error }
        if (attempt >= MAX_ATTEMPTS || !isWorthRepeating(error)) throw error
        await context.api.pause(error, attempt)
      }
    }
  }

  async #send({ request, message }: Pending): Promise<Outcome> {
    const { api, signer } = this.context
    if (request.method !== 'send' && request.method !== 'sendMessage') {
      await api.call(request.method, request.input, 1)
      return {}
    }
    const { epoch, idempotencyKey } = request.method === 'send' ? request : request.input
    const ciphertext = { $bytes: message }
    const input = { convoId: this.state.id, epoch, idempotencyKey, ciphertext }
    const { seq, receivedAt: createdAt } = await api.call('sendMessage', input, 1)
    this.log.notify(seq, { seq, epoch, createdAt, sender: signer.did, messageType: 'app', ciphertext })
    return { stored: { seq, createdAt } }
  }
}
