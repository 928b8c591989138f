import type { WorkerContext } from '../account/context.js'
import type { ConvoView, Entry } from '../api/api.js'
import { backoff, Deferred, Task, within } from '../base/async.js'
import { CatbirdError, hasCode, ignore } from '../base/errors.js'
import { Messages, type MessagesView } from '../messages/messages.js'
import type { Loss } from '../mls/header.js'
import type { ArchivedConversation, Covered } from '../model/internal.js'
import type { Unconfirmed } from '../model/types.js'
import { encodeProfile, withHash } from '../protection/profile.js'
import type { Host } from '../send/host.js'
import { previewWelcome, type Listed } from '../send/invitation.js'
import { deleteByNotices } from '../send/lastdeletions.js'
import { settleLacks } from '../catchup/audience.js'
import { findOwn } from '../catchup/resend.js'
import { noteImported } from '../messages/coverage.js'
import { continuesHistory, predecessorOf, shownBefore } from '../state/chain.js'
import { importStamps, mayHaveMissed, noteImport } from '../state/review.js'
import type { OutboxRequests } from '../state/outbox.js'
import type { Patch } from '../state/patch.js'
import { shownProfile } from '../state/profiles.js'
import type { Remnant } from '../state/remnant.js'
import type { Snapshot } from '../state/snapshot.js'
import { acceptsPredecessor } from '../state/standing.js'
import { State, type StateView } from '../state/state.js'
import type { Archived } from '../timeline/types.js'
import { Bookmarks, fetchBookmark } from '../trust/bookmarks.js'
import { checkExpected, mayBeExpected, type Expected, type Groups } from '../trust/expected.js'
import { heldKeysOf } from '../trust/holds.js'
import { isIdle, type Known } from './known.js'
import { assemble, type Parts } from './parts.js'
import { Sync } from './sync.js'
import { Worker } from './worker.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'

const JOIN_PATIENCE_MS = 10_000
/** Frames of an archive that are imported within this time share one fetch of the notices. */
const IMPORT_PATIENCE_MS = 10_000
const DELETION_PATIENCE_MS = 20_000
/** The most steps that a caller waits for. One may not be enough, because the log can grow while it is read. */
const MAX_READINGS = 5
/** How long an idle conversation delays its step while the device starts, to leave the processor to urgent work. */
const IDLE_DELAY_MS = 1500

/**
 * One conversation, as the rest of the device sees it. Its methods only record what its task then applies:
 *
 * - A request needs only the store. The task runs it at once, even while a step waits for the network.
 * - An input says that the server has something new. A step fetches that when it is ready for it.
 */
export class Actor {
  readonly #state: State
  readonly #parts: Parts
  readonly #sync: Sync
  readonly #worker: Worker
  readonly #bookmarks: Bookmarks
  readonly #task = new Task(
    () => this.#state.mailbox.step(() => this.#step()),
    error => {
      this.context.report(error, this.id)
    },
  )
  /** Resolves after the next step that starts. */
  #nextStep?: Deferred
  #bookmarkFailures = 0
  #inviterFailures = 0
  #willRefetch = false
  /** The sources of the roster at the end of the last step. */
  #basis: unknown[] = []

  constructor(
    private readonly context: WorkerContext,
    private readonly host: Host,
    readonly id: string,
    remnant?: Remnant,
  ) {
    this.#state = new State(context, id, remnant)
    this.#parts = assemble(context, host, this.#state, new Messages(context, this.#state), this.#task)
    this.#sync = new Sync(this.#parts)
    this.#worker = new Worker(this.#parts, this.#sync)
    this.#bookmarks = new Bookmarks(context, this.#state)
  }

  get state(): StateView {
    return this.#state
  }

  get messages(): MessagesView {
    return this.#parts.context.messages
  }

  get outbox(): OutboxRequests {
    return this.#parts.outbox
  }

  /** Whether the roster has proof for every account that can read the current epoch. */
  get mayEncrypt(): boolean {
    return this.#parts.guard.objection('message') === undefined
  }

  /** Whether the device knows nothing about the conversation yet, not even its entry in getConvos. */
  get isUnlisted(): boolean {
    const { creator, group, outbox, seq } = this.state.current
    return creator === undefined && !group && seq === 0 && outbox.length === 0
  }

  get wantsBookmark(): boolean {
    return this.#parts.starts.wantsBookmark
  }

  /** Reads the stored state. Call it before anything else. */
  async load(): Promise<void> {
    await this.#state.load()
    this.#parts.context.messages.showGaps()
  }

  wake(): void {
    this.#task.wake()
  }

  /**
   * Like wake(), but delays the step of an idle conversation. Urgent conversations then go first, and one step serves
   * both the device's start and its first connect.
   */
  wakeSoon(): void {
    if (isIdle(this.state.current, this.state.self)) this.#task.wakeWithin(IDLE_DELAY_MS)
    else this.wake()
  }

  /** Starts no further step. */
  stop(): void {
    this.#task.stop()
    this.#bookmarks.stop()
  }

  // Inputs

  /** The log has reached `seq`. Passing the entry saves a request. */
  noteEntry(seq: number, entry?: Entry): void {
    this.#parts.log.notify(seq, entry)
    this.wake()
  }

  /** The server had nothing to add to `known`, which was sent when api.interruptions had the given value. */
  noteUnchanged({ sent, epoch }: Known, interruptions: number): void {
    const { log, trust } = this.#parts
    log.compare(sent, interruptions)
    if (interruptions === this.context.api.interruptions) trust.members.noteListed({ ...sent, epoch })
    if (log.isRead) this.wakeSoon()
    else this.wake()
  }

  /** The members have changed, or may have. */
  checkMembers(): void {
    this.#sync.checkMembers()
  }

  /** The server has announced a change of the members or of other properties. */
  noteChanged(membersOnly: boolean): void {
    this.#sync.noteChanged(membersOnly)
  }

  /** The devices of the members may have changed. The next change fetches them. */
  doubtDevices(): void {
    this.#parts.trust.members.noteConnected()
  }

  /** The user is looking at the conversation. */
  reviewDevices(): void {
    this.#sync.reviewDevices()
  }

  // Requests

  /** Fetches the account's bookmark if the roster needs it. Call it before observe(), so that no invitation shows. */
  async loadBookmark({ accepted, protected: guarded }: Pick<ConvoView, 'accepted' | 'protected'>): Promise<void> {
    if (!accepted || !(guarded === true || this.state.current.info.protected) || !this.wantsBookmark) return
    try {
      const vouched = await fetchBookmark(this.context, this.id)
      this.#bookmarkFailures = 0
      if (vouched) await this.#ensure(() => this.#parts.starts.noteVouched(vouched))
    } catch (error) {
      // A signer that cannot be checked now must not hold up the other conversations.
      if (!hasCode(error, 'IdentityUnavailable')) throw error
      this.#refetchLater(this.#bookmarkFailures++)
    }
  }

  /** Fetches the conversation's entry again after a backoff. Further failures in the meantime share the timer. */
  #refetchLater(failures: number): void {
    if (this.#willRefetch) return
    this.#willRefetch = true
    void this.context.lifetime.sleep(backoff(failures + 3, 600_000)).then(() => {
      this.#willRefetch = false
      this.host.refetch(this.id)
    })
  }

  /** Accepts an invitation on the server if it is expected, and so needs no answer from the user. */
  async #acceptExpected(view: ConvoView, groups?: Groups): Promise<Expected | undefined> {
    const { context } = this
    const { offer: seed, seq } = this.state.current
    // The stored welcome is preferred, because any member can sign a later one that adds the device back.
    const welcomed = seed
      ? { grants: seed.grants, by: seed.by, seq: seed.seq ?? 0 }
      : (await previewWelcome(context, this.id, seq)).welcomed
    try {
      const isRepeated = seed?.by !== undefined && this.#inviterFailures === 0
      const expected = welcomed && (await checkExpected(context, this.id, welcomed, groups, isRepeated))
      // The user may have answered in the meantime.
      if (!expected || !mayBeExpected(context, this.state.current, view)) return undefined
      if (!view.accepted) await context.api.call('acceptConvo', { convoId: this.id })
      return expected
    } catch (error) {
      if (hasCode(error, 'IdentityUnavailable')) this.#refetchLater(this.#inviterFailures++)
      else if (!hasCode(error, 'NotMember', 'ConvoNotFound', 'ConvoReplaced', 'QuotaExceeded')) throw error
      return undefined
    }
  }

  /** Merges an entry of getConvos. `carriesConsent` says that the account has accepted a neighbor in the chain. */
  async observe(listed: Listed, carriesConsent = false, groups?: Groups): Promise<void> {
    const { invitation } = this.#parts
    if (invitation.mustRenew(listed, carriesConsent)) await this.#consent().catch(ignore('NotMember', 'ConvoReplaced'))
    const expected =
      mayBeExpected(this.context, this.state.current, listed.view) && (await this.#acceptExpected(listed.view, groups))
    const preview = expected
      ? { expected, welcomed: expected }
      : invitation.needsWelcome(listed)
        ? await previewWelcome(this.context, this.id)
        : undefined
    await this.#state.mailbox.request(() => this.#sync.observe(listed, preview))
  }

  /**
   * Accepts the invitation, and waits briefly for the device to join. With `directWith`, it accepts only a direct
   * conversation with that account.
   */
  accept(directWith?: string): Promise<void> {
    const accepted = this.#accept(directWith)
    this.#state.attend(accepted)
    return accepted
  }

  async #accept(directWith?: string): Promise<void> {
    const { info, holds, offer: seed } = this.state.current
    const { starts } = this.#parts
    // An ended invitation has only its held messages left. Accepting it allows their senders' keys to be looked up.
    const ended = info.status === 'removed' && holds.length > 0
    if (info.status !== 'removed')
      await this.#ensure(() => (directWith === undefined ? starts.noteAcceptance(true) : starts.noteDirect(directWith)))
    if (ended && seed) {
      const isGenuine = !seed.by || (await this.context.lookups.hasSigned(seed.by).catch(() => true))
      await this.#ensure(() => starts.noteLateAcceptance(seed, !isGenuine))
    }
    await (ended ? this.noteAccepted() : this.#consent())
    await this.#awaitStep(() => this.saveBookmark())
    if (ended) await this.#ensure(current => (current.info.status === 'removed' ? membership.accepted(false) : []))
  }

  /**
   * Records that the account had accepted a conversation that it is no longer in. getConvos does not list such a
   * conversation, so the device also schedules a check for timers that it has missed.
   */
  noteAccepted(): Promise<void> {
    return this.#ensure(current => [membership.accepted(true), mayHaveMissed(current, this.context.signer.did)])
  }

  async approve(shown: Unconfirmed): Promise<void> {
    await this.#state.mailbox.request(() => this.#parts.guard.approve(shown))
  }

  /** Whether the conversation can still become the successor of another one. */
  get isNew(): boolean {
    return this.#parts.starts.isNew
  }

  /** Makes this the successor of a replaced conversation, if it can still become that. */
  inherit(predecessor: Actor): Promise<void> {
    return this.#ensure(() => this.#parts.starts.notePredecessor(predecessor.state.current))
  }

  /** Shows a replaced conversation's messages before this one's, if this one is new and has no predecessor yet. */
  continueHistory(predecessor: string): Promise<void> {
    return this.#ensure(current =>
      this.isNew && predecessorOf(current) === undefined ? continuesHistory(predecessor) : [],
    )
  }

  /** Takes the members that a neighbor in the chain has lost out of the roster. */
  loseMembers(dids: string[]): Promise<void> {
    return this.#ensure(() => this.#parts.guard.noteGone(dids))
  }

  /** Waits until the task has read the log up to its last known entry, but not for long. */
  catchUp(): Promise<void> {
    return this.#awaitStep()
  }

  /** Like catchUp, and also waits for a join, which takes one step to prepare its commit and one to submit it. */
  catchUpAndJoin(): Promise<void> {
    return this.#awaitStep(async () => {
      for (let n = 0; n < MAX_READINGS && this.#state.current.info.status === 'joining'; n++) await this.#awaitStep()
    })
  }

  /**
   * Waits briefly for the device to read the whole log, and reports whether it has. By default it relies on live events
   * to know where the log ends. With `isFinal`, it first sends the outbox, and then asks the server.
   */
  readToEnd(isFinal = false): Promise<boolean> {
    const { log } = this.#parts
    const read = async () => {
      await (isFinal ? this.drained() : this.context.connecting)
      if (!isFinal && !this.context.online) return false
      if (isFinal) log.doubt()
      for (let n = 0; n < MAX_READINGS && !log.isRead; n++) {
        if (!log.isCurrent) log.doubt() // A connect during the previous step has outdated what that step has read.
        await this.#awaitStep()
      }
      return log.isRead
    }
    return this.context.lifetime.limit(JOIN_PATIENCE_MS, read, () => false)
  }

  /** Makes the next commit report a loss in the predecessor. */
  async reportLoss(loss: Loss): Promise<void> {
    await this.#ensure(() => queue.reportLoss(loss))
    this.wake()
  }

  /** Takes from an archive what the device lacks. */
  adopt(archived: ArchivedConversation): Promise<void> {
    const profile = archived.profile ? withHash(archived.profile) : encodeProfile(archived)
    return this.#ensure(current => [
      membership.archived(current, archived, this.context.signer.did),
      this.#parts.guard.noteArchived(profile),
    ])
  }

  /** Shows the profile that an archive has brought for the predecessor, unless the device has one. */
  adoptProfileOf(predecessor: Actor): Promise<void> {
    const profile = shownProfile(predecessor.state.current, this.context.signer.did)
    return this.#ensure(({ spareProfile }) => (profile && !spareProfile ? this.#parts.guard.noteArchived(profile) : []))
  }

  /** Closes the gaps that an archive has filled, and adds the archive's own gaps. */
  async noteImported(covers: Covered[], gaps: ArchivedConversation['gaps'] = []): Promise<void> {
    if (covers.length + gaps.length > 0) await this.#ensure(current => noteImported(current, covers, gaps))
  }

  /** Keeps the stamps of an archive's deletions, to pass them on after a restore. */
  keepStamps(messages: Archived[]): Promise<void> {
    return this.#ensure(current => importStamps(current, messages))
  }

  async skipSendAgain(ids?: string[]): Promise<void> {
    const positions: number[] = []
    for (const id of ids ?? [])
      positions.push(...((await this.messages.index?.read(scrollback => findOwn(scrollback, id)))?.versions ?? []))
    await this.#ensure(current => settleLacks(current, ids && positions))
  }

  /**
   * Schedules a check for imported messages that were deleted after the archive was made. With `hasMore`, the import
   * continues, so the check is delayed.
   */
  async doubtImported(hasMore = false): Promise<void> {
    await this.#ensure(current => noteImport(current, this.context.signer.did))
    // Only a request for the members can show that the account has left a successor that was never listed.
    if (this.state.current.info.members.length === 0) this.checkMembers()
    else if (hasMore) this.#task.wakeWithin(IMPORT_PATIENCE_MS)
    else this.wake()
  }

  /** Applies the patch that `patchFor` returns for the current state, and stores the result. */
  update(patchFor: (current: Snapshot) => Patch): Promise<void> {
    return this.#ensure(patchFor)
  }

  /** Stops the task and deletes the state. */
  delete(): Promise<void> {
    this.stop()
    return this.#state.delete()
  }

  /** Stops the conversation for good, unless `check` throws. Returns the keys of its state and its held messages. */
  end(check: () => void): Promise<string[]> {
    return this.#state.mailbox.request(() => {
      check()
      this.stop()
      const reason = new CatbirdError('ConvoNotFound', `this device has forgotten the conversation ${this.id}`)
      this.#state.mailbox.close(reason)
      this.#parts.outbox.abandon(reason)
      return [...this.#state.keys, ...heldKeysOf(this.state.current)]
    })
  }

  // Others

  /** Returns the account that has added this one, according to the server. */
  async inviter(): Promise<string | undefined> {
    const { api, signer } = this.context
    const found = await api.call('getMembers', { convoId: this.id }).catch(ignore('NotMember', 'ConvoNotFound'))
    const own = found?.members.find(member => member.did === signer.did)
    return (own ? own.addedBy : this.#parts.serverList.addedBy(signer.did))?.split('#')[0]
  }

  drained(): Promise<void> {
    return this.#parts.outbox.drained()
  }

  /** Waits for the queued deletions. For any that are stuck, it stores the notice without sending the message. */
  async deletionsSent(): Promise<void> {
    await this.#parts.outbox.deletionsSent(DELETION_PATIENCE_MS)
    await within(DELETION_PATIENCE_MS, deleteByNotices(this.context, this.messages)).catch((error: unknown) => {
      this.context.report(error, this.id)
    })
  }

  /** Stores the bookmark before it is due. After a failure, the background task stores it when it is due. */
  saveBookmark(): Promise<void> {
    return this.#bookmarks.save(true).catch(() => undefined)
  }

  /** Runs the only step of a stopped actor, which reads the log and verifies the messages of `sender`. */
  readOnly(sender: string, beforeEntry?: Parts['log']['beforeEntry']): Promise<void> {
    this.#parts.log.beforeEntry = beforeEntry
    return this.#state.mailbox.step(() => this.#sync.readOnly(sender))
  }

  /** Like readOnly, for the entries that a push carries. It returns false if the device lacks a commit. */
  async readPushed(sender: string, entries: Entry[]): Promise<boolean> {
    let isRead = false
    await this.#state.mailbox.step(async () => {
      isRead = await this.#sync.readPushed(sender, entries)
    })
    return isRead
  }

  /** Waits for the next step and then for `more`, but not for long. */
  async #awaitStep(more?: () => Promise<void>): Promise<void> {
    const step = (this.#nextStep ??= new Deferred())
    this.wake()
    await this.context.lifetime.limit(
      JOIN_PATIENCE_MS,
      () => step.promise.then(more),
      () => undefined,
    )
  }

  async #consent(): Promise<void> {
    await this.context.api.call('acceptConvo', { convoId: this.id })
    await this.#state.mailbox.request(() => this.#parts.invitation.noteAccepted())
  }

  #ensure(patchFor: (current: Snapshot) => Patch): Promise<void> {
    return this.#state.mailbox.request(() => this.#state.ensure(patchFor(this.#state.current)))
  }

  async #step(): Promise<void> {
    const step = this.#nextStep
    const wantedBookmark = this.wantsBookmark
    this.#nextStep = undefined
    try {
      await this.#worker.step()
    } finally {
      // The roster has ended, and another device may already have accepted a new invitation and stored a bookmark.
      if (this.wantsBookmark && !wantedBookmark && this.state.current.group) this.host.refetch(this.id)
      this.#reviewPredecessor()
      this.#passOnRoster()
      this.#bookmarks.review()
      step?.resolve()
    }
  }

  /** Wakes the predecessors whose held messages may wait for this roster. */
  #passOnRoster(): void {
    const { rosterLog, offer: seed, vouched } = this.state.current
    const basis = [rosterLog, seed, vouched]
    if (basis.every((source, i) => source === this.#basis[i])) return
    this.#basis = basis
    for (const { info } of shownBefore(this.state.current, this.host.snapshotOf)) if (info.held) this.host.wake(info.id)
  }

  /** Fetches the predecessor's entry again once the successor is accepted, which accepts the predecessor too. */
  #reviewPredecessor(): void {
    const { current } = this.state
    const before = shownBefore(current, this.host.snapshotOf)[0]?.info
    const isOpen = before && before.status !== 'removed' && !before.accepted
    if (isOpen && acceptsPredecessor(current, before.id, this.context.signer.did)) this.host.refetch(before.id)
  }
}
