import { isWorthRepeating, MAX_ATTEMPTS } from '../api/api.js'
import type { Input } from '../api/http.js'
import { backoff } from '../base/async.js'
import { CatbirdError, hasCode, ignore, toError } from '../base/errors.js'
import { meaningOf } from '../content/meaning.js'
import { uploadsIn } from '../files/ref.js'
import type { Sending } from '../model/changes.js'
import type { Entries } from '../receive/entries.js'
import { deleteIfAllowed, deletePurged, type Erasures } from '../receive/erasures.js'
import type { Joiner } from '../receive/joiner.js'
import type { Log } from '../receive/log.js'
import { putNotice } from '../receive/putnotice.js'
import type { Stamps } from '../receive/stamps.js'
import { keysMayBeUsed } from '../state/epochs.js'
import * as membership from '../state/membership.js'
import type { Outbox } from '../state/outbox.js'
import * as queue from '../state/queue.js'
import type { Mark, Pending } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { isTombstone } from '../state/tombstones.js'
import { addsBack } from './addback.js'
import { describeEdit } from './edits.js'
import { ensureEvicted } from './evictions.js'

/** The server has refused the request, or stored it. For a message, `stored` is its log entry. */
type Outcome = { refusal?: CatbirdError; stored?: Mark }

/** Sends the pending request until its outcome is known, and then reads the log up to its entry. */
export class Submitter {
  /** The commits in a row that the server has acknowledged, but that its log lacks. */
  #vanished = 0

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly log: Log,
    private readonly entries: Entries,
    private readonly joiner: Joiner,
    private readonly outbox: Outbox,
    private readonly erasures: Erasures,
    private readonly stamps: Stamps,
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
    if (!pending) return void (this.#vanished = 0)

    const { refusal, stored } = outcome
    if (stored && (pending.mayHaveExpired || isTombstone(state.current, stored)))
      return this.entries.applyOwn(pending, stored, [])
    if (stored && state.current.group)
      throw new CatbirdError('Unavailable', 'the server has lost a message that it had stored', { temporary: true })
    if (stored) return this.entries.applyOwn(pending, stored, []).then(() => state.ensure(membership.joining()))
    // If the commit succeeded, its entry is no longer readable. It must not be sent again.
    const change = refusal ? undefined : this.outbox.find(pending.completes)
    await (change ? this.outbox.finish(change, queue.unstage()) : state.update(queue.unstage()))
    if (refusal) throw refusal
    // The pause prevents a busy loop, because the next step has the same reason to commit.
    if (!change) await this.context.wait(({ lifetime }) => lifetime.sleep(backoff(++this.#vanished)))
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
      if (this.outbox.find(pending.completes)?.canceled) {
        // An earlier attempt may still arrive. After the next commit it is in the log, or the server refuses it.
        await state.update(queue.unstage(), keysMayBeUsed(state.current))
        return undefined
      }
      try {
        return await this.#send(pending)
      } catch (cause) {
        const error = toError(cause)
        if (!error.temporary) return { refusal: error }
        // Give up adding devices at once, because the message behind this commit must not wait for a rate limit.
        if (attempt === 1 && addsBack(pending) && hasCode(error, 'RateLimitExceeded', 'KeyPackageLimit'))
          return { refusal: error }
        if (attempt >= MAX_ATTEMPTS || !isWorthRepeating(error)) throw error
        await context.wait(({ api }) => api.pause(error, attempt))
      }
    }
  }

  async #send({ request, message, completes, position }: Pending): Promise<Outcome> {
    const { api, signer } = this.context
    if (request.method !== 'send' && request.method !== 'sendMessage') {
      await ensureEvicted(this.context, this.state.id, this.outbox.find(completes))
      await api.call(request.method, request.input, 1)
      return {}
    }
    const { epoch, idempotencyKey } = request.method === 'send' ? request : request.input
    const ciphertext = { $bytes: message }
    const input = { convoId: this.state.id, epoch, idempotencyKey, ciphertext }
    const sending = request.method === 'send' ? request.sending : undefined
    const change = this.outbox.find(completes)
    const edit = sending?.silent && change?.kind === 'send' ? await describeEdit(this.context, change.data) : undefined
    const { seq, receivedAt: createdAt } = await (sending
      ? this.#sendTyped({ ...input, ...edit }, sending, change?.kind === 'resend' ? change.position : position)
      : api.call('sendMessage', input, 1))
    this.log.notify(seq, { seq, epoch, createdAt, sender: signer.did, messageType: 'app', ciphertext })
    return { stored: { seq, createdAt } }
  }

  /** `repeated` is the position of a message that is sent again. */
  async #sendTyped(message: Input<'sendMessage'>, sending: Sending, repeated?: number) {
    const { api } = this.context
    const { silent, expiresIn, attachments = [], erases = [], erasesElsewhere = [], deletes, timer } = sending
    // The account may have lost the necessary right since it sent the original.
    const unlessRepeated = ignore(...(repeated === undefined ? [] : ['NotAuthorized']))
    // The server also lets a former member erase a vote, but would then refuse the message.
    if (
      deletes !== undefined &&
      (await this.context.wait(async () => this.context.messages.index?.isClosedVote(deletes)))
    )
      await api.call('getMembers', { convoId: this.state.id }, 1)
    // Erase first. A restore that brings the messages back then also loses the deletion, and the device detects that.
    if (erases.length > 0) await this.erasures.erase(erases).catch(unlessRepeated)
    for (const entry of erasesElsewhere) await this.context.wait(device => deleteIfAllowed(device.api, entry))
    if (sending.purges)
      await this.context.wait(device => deletePurged(device.api, this.context.messages, sending)).catch(unlessRepeated)
    await this.context.wait(device => device.api.session.accessToken())
    if (deletes !== undefined) await this.stamps.ensureStored(deletes)
    if (timer) await putNotice(this.context, this.state.id, { kind: 'timer', ...timer }).catch(unlessRepeated)
    const notify = repeated === undefined ? sending.notify : undefined
    const input = { ...message, silent, expiresIn, ...(notify && { notify }) }
    const send = (ids: string[]) =>
      api.call('sendMessage', { ...input, ...(ids.length > 0 && { attachments: ids }) }, 1)
    try {
      return await send(api.session.features.includes('attachments') ? attachments : [])
    } catch (error) {
      if (!hasCode(error, 'UploadNotFound') || repeated === undefined) throw error
      const item = await this.context.messages.read(repeated)
      const files = uploadsIn(meaningOf(item, 0).files, this.state.id)
      return send(await this.context.wait(({ uploader }) => uploader.renew(files)))
    }
  }
}
