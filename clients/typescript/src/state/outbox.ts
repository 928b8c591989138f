import { Deferred, type Lifetime } from '../base/async.js'
import { equal, randomId, toUtf8 } from '../base/bytes.js'
import { CatbirdError, fromData, hasCode, toData } from '../base/errors.js'
import { composeDeletion } from '../content/compose.js'
import { isClosing } from '../content/kinds.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { decodeContent } from '../content/mimi.js'
import type { Change, Intent } from '../model/changes.js'
import { noteFailure } from './failed.js'
import { lazily, patchQueue, type Patch } from './patch.js'
import { hasUnsentFiles, Renamer, type Rename } from './renames.js'
import type { Outgoing, Queued, Snapshot } from './snapshot.js'
import type { State } from './state.js'
import { afterStep, proceed, purgedUntil } from './steps.js'

const MAX_QUEUED = 100
const MAX_FINISHED = 200

export const isDeletion = (change?: Queued): change is Outgoing =>
  change?.kind === 'send' && change.typed?.deletes !== undefined

/** Shows that a change is stored. `outcome` settles when the change has been sent or has failed. */
export type Ticket = { outcome: Promise<void> }

/** What code outside the conversation's task can use. Each method records a request. */
export type OutboxRequests = Pick<Outbox, 'add' | 'queue' | 'retry' | 'discard' | 'cancel' | 'revise'>

/** The stored queue of a conversation's changes, and the callers that wait for them. */
export class Outbox {
  readonly #waiters = new Map<string, Deferred>()

  constructor(
    private readonly state: State,
    private readonly lifetime: Lifetime,
    private readonly onQueued: () => void,
    /** Returns what is stored together with a new change. */
    private readonly noteChange: (change: Change) => { patch?: Patch; asOf?: Queued['asOf'] },
  ) {}

  /**
   * The next change to send. Changes that the server has lost come first, but wait while the device cannot be in the
   * group. A removal overtakes lost messages, and a deletion overtakes a message that waits for an upload.
   */
  get first(): Queued | undefined {
    const { info, outbox, redo } = this.state.current
    const waiting = (info.status === 'removed' || info.status === 'broken') && redo[0]?.kind !== 'create'
    if (outbox[0]?.kind === 'remove' && redo[0]?.kind === 'resend') return outbox[0]
    const isUploading = outbox[0]?.kind === 'send' && hasUnsentFiles(outbox[0])
    return (waiting ? undefined : redo[0]) ?? (isUploading ? outbox.find(isDeletion) : undefined) ?? outbox[0]
  }

  get isLeaving(): boolean {
    return this.state.current.outbox.some(({ kind }) => kind === 'leave')
  }

  find(key: string | undefined): Queued | undefined {
    const { outbox, redo } = this.state.current
    return outbox.find(c => c.key === key) ?? redo.find(c => c.key === key)
  }

  /** Queues a change unless its id was used before, and waits for its outcome. */
  async add(change: Change): Promise<void> {
    await (
      await this.queue(change)
    ).outcome
  }

  /** Like add, but resolves as soon as the change is stored. It replaces the failed message with the id `retried`. */
  queue(change: Change, retried = change.id): Promise<Ticket> {
    const queued = this.state.mailbox.request(async () => {
      const { outbox, finished, failed } = this.state.current
      const earlier = finished.find(f => f.id === change.id)
      if (earlier?.error) throw fromData(earlier.error)
      if (earlier) return { outcome: Promise.resolve() }
      if (!outbox.some(c => c.id === change.id)) {
        if (outbox.length >= MAX_QUEUED)
          throw new CatbirdError('QueueFull', `${MAX_QUEUED} changes are waiting to be sent`, { temporary: true })
        const { patch, asOf } = this.noteChange(change)
        const renamer = new Renamer(this.state.current, this.state.self)
        const entry = renamer.update({
          ...change,
          key: randomId(),
          ...(asOf && { asOf }),
          ...(change.kind === 'send' && { queuedAt: this.state.now(), shareable: mayShare(this.state.current) }),
        })
        await this.state.update(
          patch,
          renamer.patch,
          patchQueue({ outbox: enqueue(this.state.current, entry), failed: failed.filter(c => c.id !== retried) }),
        )
      }
      this.state.announceStored(change.id)
      this.onQueued()
      return { outcome: this.#outcomeOf(change.id) }
    })
    this.state.attend(queued.then(ticket => ticket.outcome))
    return this.lifetime.saving(queued)
  }

  /** Queues a failed message again. It keeps its content, and so the id that other messages refer to. */
  retry({ id, data, typed, next, messageId, supersedes }: Outgoing): Promise<Ticket> {
    return this.queue({ kind: 'send', id: randomId(), data, typed, next, messageId, supersedes }, id)
  }

  /** Removes a failed message, or without one, all of them. */
  discard(message?: Outgoing): Promise<void> {
    return this.state.mailbox.request(async () => {
      const { failed } = this.state.current
      const rest = message ? failed.filter(c => c.key !== message.key) : []
      if (rest.length < failed.length) await this.state.update(patchQueue({ failed: rest }))
    })
  }

  /** Resolves once every change that is queued now has an outcome. */
  async drained(): Promise<void> {
    await Promise.allSettled(this.state.current.outbox.map(({ id }) => this.#outcomeOf(id)))
  }

  /** Resolves once no deletion is queued or planned, or no step has finished for `patience` milliseconds. */
  async deletionsSent(patience: number): Promise<void> {
    const deletes = (change: Queued) =>
      isDeletion(change) || [change, ...(change.next ?? [])].some(({ kind }) => kind === 'purge' || kind === 'delete')
    for (let moves = true; moves && this.state.current.outbox.some(deletes);) {
      const { outbox } = this.state.current
      const next = Promise.race(outbox.map(({ id }) => this.#outcomeOf(id).catch(() => undefined)))
      moves = await this.lifetime.limit(
        patience,
        () => next.then(() => !this.lifetime.reason),
        () => outbox.some(({ key }) => !this.find(key)),
      )
    }
  }

  /**
   * Cancels an unsent message with its edits and reactions, and resolves the calls that wait for them. Returns false if
   * somebody may already have the message, which then needs a deletion.
   */
  cancel({ key }: Outgoing): Promise<boolean> {
    return this.state.mailbox.request(async () => {
      const { outbox, pending, trail } = this.state.current
      const message = outbox.find(change => change.key === key)
      if (message?.kind !== 'send') return false
      await this.#dropReferences(message)
      const isPending = pending?.completes === key || message.canceled === true
      const marked = this.state.current.outbox.map(c => (c === message ? { ...c, canceled: true as const } : c))
      await (isPending ? this.state.update(patchQueue({ outbox: marked })) : this.#end(message))
      this.onQueued()
      return !isPending && trail?.attempt?.key !== key && message.mayRepeatSince === undefined
    })
  }

  /** Finishes a message without sending it, and its edits and reactions too. */
  async drop(message: Outgoing): Promise<void> {
    await this.#dropReferences(message)
    await this.#end(message)
  }

  async #dropReferences(message: Outgoing): Promise<void> {
    for (const { change, kind } of this.#referencesTo(message)) if (kind !== 'deletion') await this.finish(change)
  }

  #referencesTo(message: Outgoing) {
    const id = idOf(this.#raw(message), this.state.id)
    return this.state.current.outbox.flatMap(change => {
      if (change.kind !== 'send' || !change.typed?.silent) return []
      const meaning = meaningOf(this.#raw(change))
      return meaning.target === id ? { ...meaning, change } : []
    })
  }

  #raw({ key, data, typed }: Outgoing) {
    return { sender: this.state.self, createdAt: '', id: key, data, typed: typed && (true as const) }
  }

  /**
   * Gives a message the content of its last queued edit, so that the earlier text reaches nobody. The edit is still sent.
   * Returns false if nothing changes. The log must show that the server does not have the message.
   */
  async applyEdit({ key }: Queued): Promise<boolean> {
    const message = this.find(key)
    if (message?.kind !== 'send' || message.typed?.silent) return false
    const edit = this.#referencesTo(message).findLast(({ kind }) => kind === 'edit')
    if (!edit || isClosing(meaningOf(this.#raw(message)), edit)) return false
    const isApplied = message.typed
      ? equal(decodeContent(message.data).salt, decodeContent(edit.change.data).salt)
      : equal(message.data, toUtf8(edit.text))
    if (!isApplied) await this.#revise(message, edit.change.data)
    return !isApplied
  }

  /** Gives files the URLs of their uploads. */
  rename(urls: Rename[]): Promise<void> {
    return this.state.update(new Renamer(this.state.current, this.state.self, urls).updateAll())
  }

  /** Replaces the content of a message that still waits for its files. Returns undefined if it is too late for that. */
  revise({ key }: Outgoing, { data }: Pick<Outgoing, 'data'>): Promise<Ticket | undefined> {
    const revised = this.state.mailbox.request(async () => {
      const change = this.find(key)
      if (change?.kind !== 'send' || !hasUnsentFiles(change)) return undefined
      await this.#revise(change, data)
      return { outcome: this.#outcomeOf(change.id) }
    })
    return this.lifetime.saving(revised)
  }

  #revise(message: Outgoing, data: Uint8Array): Promise<void> {
    const { current, id: convoId, self: did } = this.state
    const [renamer, at] = [new Renamer(current, did), current.outbox.indexOf(message)]
    const revised: Queued[] = [renamer.revise(message, data)]
    if (message.maybeLost && message.typed) {
      // Members may have read the message before a restore lost it, and would show it beside the one with the new id.
      const deletion = composeDeletion({ did, convoId }, { replaces: idOf(this.#raw(message), convoId) })
      revised.unshift({ kind: 'send', id: randomId(), key: randomId(), queuedAt: message.queuedAt, ...deletion })
    }
    return this.state.update(renamer.updateAll(current.outbox.toSpliced(at, 1, ...revised), at + revised.length - 1))
  }

  /** Rejects the calls that wait, because the conversation is gone. */
  abandon(reason: CatbirdError): void {
    for (const waiter of this.#waiters.values()) waiter.reject(reason)
  }

  #outcomeOf(id: string): Promise<void> {
    const waiter = this.#waiters.get(id) ?? new Deferred()
    this.#waiters.set(id, waiter)
    const outcome = this.lifetime.during(
      () => waiter.promise,
      () => waiter.reject(this.lifetime.reason),
    )
    outcome.catch(() => undefined) // The caller may await it later, or never.
    return outcome
  }

  /** Replaces a change with the steps that carry it out. Its later steps follow them. */
  async expand(change: Queued, steps: Intent[]): Promise<void> {
    const [first, ...rest] = [...steps, ...(change.next ?? [])]
    await (first ? this.state.update(proceed(this.state.current, change, [first, ...rest])) : this.#end(change))
  }

  /**
   * Ends a step, in the same write as `patch`. The change goes on with its next step, or else leaves the outbox.
   * Returns false if it has ended while no caller was waiting.
   */
  async finish(known: Queued, patch: Patch = [], refusal?: CatbirdError): Promise<boolean> {
    const found = this.find(known.key) ?? known // The change may have been revised.
    if (found.lostAt) return this.#end(found, patch, refusal)
    const { change, error } = afterStep(found, refusal)
    const [first, ...rest] = change.next ?? []
    if (error || !first) return this.#end(change, patch, error)
    // A purge ends at the entry of its removal, so that it spares what the account writes after a return.
    const now = refusal ? this.state.now() : undefined
    const stepIn = (current: Snapshot): Intent =>
      first.kind === 'purge' ? { ...first, until: purgedUntil(current, now), removed: true } : first
    await this.state.update(
      patch,
      lazily(current => proceed(current, change, [stepIn(current), ...rest])),
    )
    this.onQueued()
    return true
  }

  async #end(change: Queued, patch: Patch = [], refusal?: CatbirdError): Promise<boolean> {
    const { outbox, redo, loss } = this.state.current
    const error = refusal && change.maybeLost ? unknownOutcome(refusal) : refusal
    if (change.lostAt) {
      // Members who never received the message must learn that it will not come.
      const untold = error && change.kind === 'resend' && loss?.notice === 'needless'
      await this.state.update(
        patch,
        patchQueue({
          redo: redo.filter(c => c.key !== change.key),
          ...(untold && { loss: { ...loss, notice: 'due' } }),
        }),
      )
      return false
    }
    // An error that may go away is not recorded, so that the same id can be tried again.
    const outcome =
      error?.temporary || hasCode(error, 'NotAccepted', 'NotProtected', 'QuotaExceeded', 'UnconfirmedMembers')
        ? []
        : [
            {
              id: change.id,
              error: error && toData(error),
              ...(change.messageId !== undefined && { messageId: change.messageId }),
              ...(change.leftOut && { leftOut: change.leftOut }),
            },
          ]
    const finished = [...this.state.current.finished, ...outcome].slice(-MAX_FINISHED)
    const rest = { outbox: outbox.filter(c => c.key !== change.key), finished }
    const failure = error && change.kind === 'send' && { change, error, isAwaited: this.#waiters.has(change.id) }
    await this.state.update(
      patch,
      patchQueue(rest),
      failure && noteFailure({ ...this.state.current, ...rest }, this.state.self, failure),
    )
    const waiter = this.#waiters.get(change.id)
    if (error) waiter?.reject(error)
    else waiter?.resolve()
    return this.#waiters.delete(change.id)
  }
}

/** A device that has yet to join knows no setting, so only the one at the time of encryption decides. */
const mayShare = ({ info, group, profile }: Snapshot) => info.history ?? ((group ?? profile) ? undefined : true)

function unknownOutcome(cause: CatbirdError): CatbirdError {
  const message = `the message may have been delivered before a restore, and cannot be sent again: ${cause.message}`
  return new CatbirdError('OutcomeUnknown', message, { cause })
}

/**
 * Returns the outbox with the change added. A removal overtakes the waiting changes, so that the removed account reads
 * none of them. The roster then drops a waiting addition of that account. A plain conversation has no roster, so there
 * the removal stays behind such an addition.
 */
function enqueue({ outbox, rosterLog }: Snapshot, change: Queued): Queued[] {
  if (change.kind === 'leave' && change.urgent) {
    const ahead = outbox.filter(other => other.kind === 'create' || other.canceled === true || isDeletion(other))
    return [...ahead, change, ...outbox.filter(other => !ahead.includes(other))]
  }
  if (change.kind !== 'remove') return [...outbox, change]
  const staysAhead = (other: Queued) =>
    other.kind === 'add'
      ? !rosterLog && other.dids.includes(change.did)
      : ['create', 'remove', 'leave'].includes(other.kind)
  const place = outbox.map(staysAhead).lastIndexOf(true) + 1
  return [...outbox.slice(0, place), change, ...outbox.slice(place)]
}
