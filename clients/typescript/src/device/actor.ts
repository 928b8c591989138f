import type { WorkerContext } from '../account/context.js'
import type { Entry } from '../api/api.js'
import { Deferred, Task } from '../base/async.js'
import { ignore } from '../base/errors.js'
import type { Loss } from '../mls/header.js'
import type { ArchivedConversation, Unconfirmed } from '../model/types.js'
import { previewWelcome, type Listed } from '../send/invitation.js'
import type { OutboxRequests } from '../state/outbox.js'
import type { Patch } from '../state/patch.js'
import type { Snapshot } from '../state/snapshot.js'
import { State, type StateView } from '../state/state.js'
import { Worker, type Host } from './worker.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'

const JOIN_PATIENCE_MS = 10_000

/**
 * One conversation, as the rest of the device sees it. Its methods only record what its task then applies:
 *
 * - A request needs only the store. The task runs it at once, even while a step waits for the network.
 * - An input says that the server has something new. A step fetches that when it is ready for it.
 */
export class Actor {
  readonly #state: State
  readonly #worker: Worker
  readonly #task = new Task(
    () => this.#state.mailbox.step(() => this.#step()),
    error => {
      this.context.report(error, this.id)
    },
  )
  /** Resolves after the next step that starts. */
  #nextStep?: Deferred

  constructor(
    private readonly context: WorkerContext,
    host: Host,
    readonly id: string,
  ) {
    this.#state = new State(context, id)
    this.#worker = new Worker(context, host, this.#state, this.#task)
  }

  get state(): StateView {
    return this.#state
  }

  get outbox(): OutboxRequests {
    return this.#worker.outbox
  }

  /** Reads the stored state. Call it before anything else. */
  load(): Promise<void> {
    return this.#state.load()
  }

  wake(): void {
    this.#task.wake()
  }

  /** Starts no further step. */
  stop(): void {
    this.#task.stop()
  }

  // Inputs

  /** The log has reached `seq`. Passing the entry saves a request. */
  noteEntry(seq: number, entry?: Entry): void {
    this.#worker.log.notify(seq, entry)
    this.wake()
  }

  /** The members have changed, or may have. */
  checkMembers(): void {
    this.#worker.checkMembers()
  }

  /** The devices of the members may have changed. The next change fetches them. */
  doubtDevices(): void {
    this.#worker.roster.invalidate()
  }

  // Requests

  /** Merges an entry of getConvos. `acceptedPredecessor` carries the consent over from a replaced conversation. */
  async observe(listed: Listed, acceptedPredecessor = false): Promise<void> {
    const { invitation } = this.#worker
    if (invitation.mustRenew(listed, acceptedPredecessor))
      await this.#consent().catch(ignore('NotMember', 'ConvoReplaced'))
    const preview = invitation.needsPreview(listed) ? await previewWelcome(this.context, this.id) : undefined
    await this.#state.mailbox.request(() => this.#worker.observe(listed, preview))
  }

  /** Accepts the invitation, and gives the device a moment to join. */
  async accept(): Promise<void> {
    const { info, holds } = this.state.current
    // Of an invitation that has ended, only the held messages are left. Accepting it allows their lookups.
    const ended = info.status === 'removed' && holds.length > 0
    await (ended ? this.noteAccepted() : this.#consent())
    const step = (this.#nextStep ??= new Deferred())
    this.wake()
    await this.context.lifetime.limit(
      JOIN_PATIENCE_MS,
      () => step.promise,
      () => undefined,
    )
    if (ended) await this.#ensure(current => (current.info.status === 'removed' ? membership.accepted(false) : []))
  }

  /** The account had accepted a conversation that it is no longer in. */
  noteAccepted(): Promise<void> {
    return this.#ensure(() => membership.accepted(true))
  }

  async approve(shown: Unconfirmed): Promise<void> {
    await this.#state.mailbox.request(() => this.#worker.guard.approve(shown))
  }

  /** Takes over what was proven in a predecessor. Reports whether that was new. */
  inherit(predecessor: Snapshot): Promise<boolean> {
    return this.#state.mailbox.request(() => this.#worker.guard.inherit(predecessor))
  }

  /** Makes the next commit report a loss in the predecessor. */
  async reportLoss(loss: Loss): Promise<void> {
    await this.#ensure(() => queue.reportLoss(loss))
    this.wake()
  }

  /** Takes from an archive what the device lacks. `isNew` says that it had no such conversation. */
  adopt(archived: ArchivedConversation, isNew: boolean): Promise<void> {
    return this.#ensure(current => membership.archived(current, archived, this.context.signer.did, isNew))
  }

  /** Stops the task and deletes the state. */
  delete(): Promise<void> {
    this.stop()
    return this.#state.delete()
  }

  // Others

  /** Returns the account that has added this one, according to the server. */
  async inviter(): Promise<string | undefined> {
    const { api, signer } = this.context
    const found = await api.call('getMembers', { convoId: this.id }).catch(ignore('NotMember', 'ConvoNotFound'))
    const own = found?.members.find(member => member.did === signer.did)
    return (own ? own.addedBy : this.#worker.roster.addedBy(signer.did))?.split('#')[0]
  }

  /** Runs the only step of a stopped actor, which reads the log and verifies the messages of `sender`. */
  readOnly(sender: string): Promise<void> {
    return this.#state.mailbox.step(() => this.#worker.readOnly(sender))
  }

  async #consent(): Promise<void> {
    await this.context.api.call('acceptConvo', { convoId: this.id })
    await this.#state.mailbox.request(() => this.#worker.invitation.noteAccepted())
  }

  #ensure(patchFor: (current: Snapshot) => Patch): Promise<void> {
    return this.#state.mailbox.request(() => this.#state.ensure(patchFor(this.#state.current)))
  }

  async #step(): Promise<void> {
    const step = this.#nextStep
    this.#nextStep = undefined
    try {
      await this.#worker.step()
    } finally {
      step?.resolve()
    }
  }
}
