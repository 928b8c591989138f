import type { WorkerContext } from '../account/context.js'
import type { Task } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, hasCode, ignore, toError } from '../base/errors.js'
import type { Group } from '../mls/engine.js'
import type { Loss } from '../mls/header.js'
import type { Change } from '../model/types.js'
import { awaitedKeys } from '../protection/rosterlog.js'
import { Entries } from '../receive/entries.js'
import { Erasures } from '../receive/erasures.js'
import { Joiner } from '../receive/joiner.js'
import { Log } from '../receive/log.js'
import { Notices } from '../receive/notices.js'
import { Rejoins } from '../receive/rejoins.js'
import { Stamps } from '../receive/stamps.js'
import { Amendments } from '../send/amendments.js'
import { Copies } from '../send/copies.js'
import { Departure } from '../send/departure.js'
import { evict } from '../send/evictions.js'
import { Handover } from '../send/handover.js'
import type { Host } from '../send/host.js'
import { Invitation, type Listed, type Preview } from '../send/invitation.js'
import { Latecomers } from '../send/latecomers.js'
import { Refusals } from '../send/refusals.js'
import { moveBack, replace } from '../send/replacement.js'
import { Requests } from '../send/requests.js'
import { Submitter } from '../send/submitter.js'
import { Upkeep } from '../send/upkeep.js'
import { Uploads } from '../send/uploads.js'
import { repairBy } from '../state/epochs.js'
import { listedIn } from '../state/info.js'
import { Outbox } from '../state/outbox.js'
import { isKeyUnused, postponeIfLate, timeToRotation } from '../state/rotation.js'
import type { Queued } from '../state/snapshot.js'
import { isEstablished } from '../state/standing.js'
import type { State } from '../state/state.js'
import { taskContext, type TaskContext } from '../state/taskcontext.js'
import { Guard } from '../trust/guard.js'
import { Holds } from '../trust/holds.js'
import { Predecessor } from '../trust/predecessor.js'
import { Roster } from '../trust/roster.js'
import { Starts } from '../trust/starts.js'
import { Trust } from '../trust/trust.js'
import { Writers } from '../trust/writers.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'

/** How often one message waits for other devices to rejoin. */
const MAX_DELAYS = 3
// Timers stand still while a computer sleeps.
const MAX_SLEEP_MS = 3_600_000

/**
 * Decides what the task of a conversation does next. A change takes three steps:
 *
 *  1. Prepare: turn the first change of the outbox into a request, and store it as pending.
 *  2. Submit: repeat that request until the server stores or refuses it.
 *  3. Apply: read the log up to the request's entry. If another commit came first, start over.
 *
 * Each step starts from stored state, so the process can be killed at any point.
 */
export class Worker {
  readonly roster: Roster
  readonly outbox: Outbox
  readonly log: Log
  readonly guard: Guard
  readonly starts: Starts
  readonly invitation: Invitation
  private readonly context: TaskContext
  readonly #trust: Trust
  readonly #departure: Departure
  readonly #handover: Handover
  readonly #rejoins = new Rejoins()
  readonly #upkeep: Upkeep
  readonly #holds: Holds
  readonly #erasures: Erasures
  readonly #notices: Notices
  readonly #joiner: Joiner
  readonly #latecomers: Latecomers
  readonly #requests: Requests
  readonly #submitter: Submitter
  readonly #refusals: Refusals
  readonly #uploads: Uploads
  readonly #copies: Copies
  #checkMembers = false
  /** Whether an event has left it to getMembers to show if the entry of getConvos has changed. */
  #checkListing = false
  #checkReplacement = false
  #delayed = 0
  #repairAt?: number

  constructor(
    device: WorkerContext,
    private readonly host: Host,
    private readonly state: State,
    private readonly task: Task,
  ) {
    const context = (this.context = taskContext(device, state))
    const trust = (this.#trust = new Trust(device, state, task))
    const predecessor = new Predecessor(context, id => host.stateOf(id)?.current)
    const starts = (this.starts = new Starts(context, state, trust, task, predecessor))
    const guard = (this.guard = new Guard(context, state, trust, starts, task))
    const noteChange = (change: Change) => guard.noteChange(change)
    const outbox = (this.outbox = new Outbox(state, device.lifetime, () => task.wake(), noteChange))
    const writers = new Writers(device.signer.did, state, id => host.stateOf(id)?.current)
    const readTimers = () => this.#notices.readTimers(true)
    const holds = (this.#holds = new Holds(device, state, trust, guard, writers, task, readTimers))
    const roster = (this.roster = new Roster(context, state, trust, guard, task))
    this.invitation = new Invitation(context, state, starts)
    const erasures = (this.#erasures = new Erasures(context, state))
    // The deletion may have missed an edit or a repetition.
    state.onOwnDeleted = position => erasures.queue(position).then(() => task.wake())
    const stamps = new Stamps(context, state)
    const notices = (this.#notices = new Notices(context, state, holds, stamps, task, id => host.stateOf(id)?.current))
    const entries = new Entries(context, state, outbox, trust, holds, guard, this.#rejoins, erasures, notices)
    const log = (this.log = new Log(context, state, entries, holds))
    const joiner = (this.#joiner = new Joiner(context, state, log, entries, guard))
    this.#latecomers = new Latecomers(context, roster, task)
    const parts = { roster, outbox, guard, amendments: new Amendments(context, state, roster, guard) }
    this.#requests = new Requests(context, state, { ...parts, stamps, latecomers: this.#latecomers }, task)
    this.#handover = new Handover(device.signer.did, state, { ...parts, requests: this.#requests })
    this.#upkeep = new Upkeep(context, state, { ...parts, requests: this.#requests }, task)
    const reportLoss = (convoId: string, loss: Loss) => host.reportLoss(convoId, loss)
    this.#departure = new Departure(context, state, { ...parts, holds, starts, log, task, joiner, trust, reportLoss })
    this.#refusals = new Refusals(context, state, {
      ...parts,
      departure: this.#departure,
      host,
      log,
      notices,
      task,
      checkMembers: () => this.checkMembers(),
      sync: () => this.#sync(),
    })
    this.#uploads = new Uploads(device, state.id, outbox, task)
    this.#copies = new Copies(state, notices)
    this.#submitter = new Submitter(context, state, log, entries, joiner, outbox, erasures, stamps)
  }

  /** Makes the next step fetch the members. */
  checkMembers(): void {
    this.#checkMembers = true
    this.#rejoins.reset()
    this.roster.invalidate()
    this.task.wake()
  }

  /** Fetches the members unless they are up to date, so that the app can warn before the user writes. */
  reviewDevices(): void {
    const { group, info } = this.state.current
    if (!this.context.online || !group || info.status !== 'active' || !this.roster.isStale) return
    this.#checkMembers = true
    this.task.wake()
  }

  /** The members or other properties have changed. Usually it is the members, and then one request is enough. */
  noteChanged(membersOnly: boolean): void {
    this.checkMembers()
    if (membersOnly && isEstablished(this.state.current, this.context.signer.did)) this.#checkListing = true
    else this.host.refetch(this.state.id)
  }

  /** Merges an entry of getConvos into the state. */
  async observe(entry: Listed, preview?: Preview): Promise<void> {
    const { state } = this
    const { view, asOf } = entry
    this.#checkReplacement ||= state.current.info.replacedBy !== undefined && view.replacedBy === undefined
    await this.invitation.observe(entry, preview)
    await this.#notices.observe(view, asOf.time)
    this.log.observe(view, asOf.interruptions)
    const known = listedIn(state.current)
    const listed = view.members?.map(m => m.did) ?? known
    if (state.current.info.status === 'removed' || listed.join() !== known.join()) this.checkMembers()
    else this.task.wake()
  }

  /** Reads the log once and verifies the messages of `sender`. It sends nothing. */
  async readOnly(sender: string): Promise<void> {
    const { state } = this
    if (state.current.group) await this.log.fetch()
    await this.#joiner.readWithWelcomes()
    await this.guard.settle()
    await this.#holds.awaken(true)
    await this.#holds.review()
    const { holds, rosterLog } = state.current
    const held = holds.flatMap(hold => (hold.sender.did === sender ? [hold.sender] : []))
    const keys = held.length > 0 ? [...held, ...awaitedKeys(rosterLog)] : []
    await this.context.wait(({ lookups }) => Promise.allSettled(keys.map(key => lookups.verify(key))))
    await this.guard.settle()
    await this.guard.finishStart()
    await this.#holds.review()
    if (state.current.info.replacedBy) await state.ensure(membership.ended(state.current, 'replaced'))
  }

  async step(): Promise<void> {
    this.#uploads.review()
    try {
      await (this.state.current.locked ? this.#runLocked() : this.#run())
    } catch (error) {
      if (!hasCode(error, 'NotAccepted')) throw error
      // The account was added again, or a restore has undone its consent.
      await this.state.update(membership.locked(true))
      this.checkMembers()
      this.host.refetch(this.state.id)
    }
  }

  /** Takes the next step for an invitation to a protected conversation. */
  async #runLocked(): Promise<void> {
    const { state } = this
    if (this.#checkListing) this.host.refetch(state.id)
    this.#checkListing = false
    if (this.#checkReplacement) await this.#undoLostReplacement()
    const change = this.outbox.first
    const notMember = ignore('NotMember', 'ConvoNotFound', 'ConvoReplaced')
    if (change?.kind === 'leave') await this.#departure.leave(change)
    else if (change?.kind === 'send' || change?.lostAt || state.current.lostConsent) {
      // If that fails, the usual steps find out why.
      try {
        await this.invitation.accept().catch(notMember)
      } catch (error) {
        if (!change || change.lostAt || !hasCode(error, 'QuotaExceeded')) throw error
        await this.#refusals.fail(toError(error), change)
        return this.task.wake()
      }
      if (state.current.locked && state.current.info.replacedBy) await this.#refuseLocked(change)
      else await state.update(membership.locked(false))
    } else if (this.#checkMembers) {
      this.#checkMembers = false
      const epoch = await this.roster.refresh().catch((error: unknown) => {
        this.#checkMembers ||= toError(error).temporary
        return notMember(error)
      })
      if (epoch === undefined) await this.#departure.endMembership()
    } else if (state.current.info.accepted) {
      return // The next entry of getConvos decides.
    } else if (change) {
      await this.#refuseLocked(change)
    } else {
      return state.ensure(
        state.current.info.replacedBy ? membership.ended(state.current, 'replaced') : membership.active(),
      )
    }
    this.task.wake()
  }

  async #refuseLocked(change?: Queued): Promise<void> {
    const { replacedBy } = this.state.current.info
    const error = replacedBy
      ? new CatbirdError('ConvoReplaced', `the conversation was replaced by ${replacedBy}`)
      : new CatbirdError('NotAccepted', 'accept the invitation first')
    const patch = [queue.unstage(), membership.consentLost(false)]
    await (change ? this.outbox.finish(change, patch, error) : this.state.update(patch))
  }

  async #run(): Promise<void> {
    const { state } = this
    await this.#holds.review()
    const { group, repair, info, outbox } = state.current
    const obstructed =
      this.#refusals.hasConflicts || !group || repair === 'rejoin' || outbox.some(c => c.eviction === 'started')
    if (obstructed && info.accepted && !info.replacedBy) await evict(this.context, state, this.outbox, this.roster)
    const { pending } = state.current
    // A removal can overtake the change that is being sent.
    const change = this.outbox.find(pending?.completes) ?? this.outbox.first
    let waiting = false
    try {
      if (pending) await this.#submit()
      else if (change) waiting = !(await this.#prepare(change))
      else await this.#maintain()
    } catch (cause) {
      const error = toError(cause)
      // A change never fails while the server may have stored it.
      if (error.temporary || state.current.pending || error.code === 'NotAccepted') throw error
      if (pending?.next) this.#requests.commitRefused()
      if (hasCode(error, 'EpochMismatch', 'KeyPackageNotFound') && (await this.#refusals.retryAfterConflict())) return
      if (pending && this.#uploads.mayHaveExpired(error, change)) return this.task.wake()
      const refused = pending?.next && hasCode(error, 'InvalidCommit', 'NotAuthorized')
      const mayBeStale = group ? this.guard.charter() : pending?.request.method === 'commit'
      if (refused && mayBeStale && (await this.roster.mayExplainRefusal())) return this.task.wake()
      await this.#refusals.fail(error, change)
    } finally {
      if (!this.context.lifetime.reason) await this.#holds.review()
      if (!this.context.lifetime.reason) await this.log.reviewMissing(this.task)
    }
    const moved = change !== this.outbox.first
    if (moved) this.#delayed = 0
    if (moved) this.#refusals.resetConflicts()
    if (this.#isBehind || (!waiting && (pending || change || moved || state.current.pending))) this.task.wake()
    else if (await this.#departure.watch()) this.checkMembers()
    else await this.#notices.review()
  }

  /** Whether entries were announced during this step. A notice deletes only what the device has read. */
  get #isBehind(): boolean {
    const { group, info, seq } = this.state.current
    return group !== undefined && info.status === 'active' && seq < this.log.lastSeq
  }

  async #submit(): Promise<void> {
    const { group, repair, pending } = this.state.current
    await this.#submitter.submit()
    const rejoined = pending?.request.method === 'commit' && (!group || repair === 'rejoin')
    if (rejoined && this.state.current.group && !this.state.current.repair) {
      this.#rejoins.rejoined()
    }
  }

  /** Brings the device up to date. It may leave an external commit pending. */
  async #sync(): Promise<void> {
    const { state } = this
    if (this.#checkReplacement) await this.#undoLostReplacement()
    if (this.#checkMembers) await this.#refreshMembers()
    if (state.current.info.status === 'removed') return
    await this.log.catchUp()
    if (state.current.info.status === 'replaced') return this.guard.settle() // The successor may wait for a lookup.
    if (this.outbox.first?.kind === 'create') return
    if (state.current.info.replacedBy) return this.#departure.readToEnd().then(() => this.#departure.end('replaced'))
    await this.#joiner.readWithWelcomes()
    await this.roster.noteDepartures()
    const { group } = state.current
    if (group && this.log.isCurrent) await this.#trust.dropRevoked(group.peers)
    if (group) this.#trust.prefetch(group.peers)
    await this.guard.settle()
    await this.#notices.readTimers()
    if (state.current.lostConsent) await this.invitation.accept() // A restore may have undone that.
    // Only an entry of getConvos, which names the creator, shows whether the conversation is an invitation.
    if (!state.current.info.accepted) return state.ensure(state.current.creator !== undefined && membership.active())
    if (!group || (state.current.repair === 'rejoin' && this.outbox.first)) await this.#rejoin()
  }

  async #refreshMembers(): Promise<void> {
    const { context, state } = this
    this.#checkMembers = false
    let mustList = this.#checkListing
    this.#checkListing = false
    try {
      // A restore must be noticed first: the earlier list shows which lost additions to repeat.
      if (!state.current.group || !this.log.isCurrent) await this.log.confirm()
      if (await this.roster.update()) mustList = false
    } catch (error) {
      this.#checkMembers ||= toError(error).temporary
      throw error
    } finally {
      if (mustList) this.host.refetch(state.id)
    }
    const { left, redo } = state.current
    if (!left || redo.some(change => change.kind === 'leave')) return
    // The server lists the same membership that this device has ended, so it has lost that.
    const lost = (this.roster.joinedAt(context.signer.did) ?? '') <= left
    const leave: Queued = { kind: 'leave', id: randomId(), key: randomId(), lostAt: left }
    await state.update(lost ? queue.repeat(state.current, [leave], 'last') : membership.left(undefined))
  }

  /** If a restore has undone the replacement, members who never learned of it still write here. */
  async #undoLostReplacement(): Promise<void> {
    const { conversations } = await this.context.api.call('getConvos', { convoId: this.state.id })
    this.#checkReplacement = false
    const view = conversations.find(({ id }) => id === this.state.id)
    if (!view || view.replacedBy) return
    const { context, state } = this
    const deletions = await moveBack(context, state, id => this.host.stateOf(id))
    await state.ensure(
      membership.notReplaced(state.current),
      deletions.length > 0 && queue.repeat(state.current, deletions, 'last'),
    )
  }

  /** Prepares an external commit. A device that has keys reads on with them until its commit is in the log. */
  async #rejoin(): Promise<void> {
    const { context, state } = this
    const { wait } = this.#rejoins
    if (wait > 0 && !this.outbox.first) return this.task.wakeWithin(wait)
    await this.roster.refresh()
    if (state.current.seq > 0) await context.wait(({ registration }) => registration.recheckRecord())
    try {
      await this.#requests.join(this.#joiner)
    } catch (error) {
      if (!state.current.group || !hasCode(error, 'GroupBroken')) throw error
      await state.update(repairBy('commit'))
    }
  }

  /** Does what is due while the outbox is empty. */
  async #maintain(): Promise<void> {
    const { context, state } = this
    await this.#sync()
    await this.#erasures.eraseQueued()
    const { group, pending, info, repair, loss } = state.current
    if (!group || pending || this.outbox.first || !context.online || !info.accepted) return
    const leaves = group.peers.length + 1
    if (repair === 'rejoin' || loss?.notice === 'due') {
      // Many devices have the same reason at the same time, and the first one's commit usually serves them all.
      this.#repairAt ??= performance.now() + Math.random() * Math.min(leaves * 250, 60_000)
      if (performance.now() < this.#repairAt) return this.task.wakeWithin(this.#repairAt - performance.now())
      return repair === 'rejoin' ? this.#rejoin() : this.#updateKeys(group)
    }
    this.#repairAt = undefined
    if (await this.#upkeep.run(group)) return
    if (await this.#latecomers.awaitCommit(group)) return this.#updateKeys(group)
    if (isKeyUnused(state.current)) return
    const postponed = postponeIfLate(state.current, leaves)
    if (postponed) await state.update(postponed)
    const wait = timeToRotation(state.current)
    if (wait > 0) this.task.wakeWithin(Math.min(wait, MAX_SLEEP_MS))
    else await this.#updateKeys(group)
  }

  async #updateKeys(group: Group): Promise<void> {
    await this.log.confirm()
    if (this.state.current.group === group) await this.#requests.updateKeys(group)
    else this.task.wake()
  }

  /** Takes the next step for a change. Returns false if it has to wait; the task is then woken in time. */
  async #prepare(change: Queued): Promise<boolean> {
    const { state } = this
    if (change.kind === 'create') return this.#requests.create(change).then(() => true)
    // Without live events, the device does not notice an interruption, and checks the log before each request.
    if (!this.context.online) await this.context.wait(async device => device.connecting)
    if (!this.context.online) this.log.doubt()
    await this.log.confirm()
    if (change !== this.outbox.first) return true
    const { accepted, status, replacedBy } = state.current.info
    const isOpen = status === 'active' || status === 'joining'
    // Whatever the user does with an invitation, other than declining it, accepts it.
    if (!accepted && isOpen && !replacedBy && change.kind !== 'leave') await this.invitation.accept()
    const mustAnnounce = state.current.loss?.notice === 'due' && isOpen && (accepted || state.current.lostConsent)
    if (change.kind === 'leave' && !mustAnnounce) return this.#leave(change).then(() => true)
    if (change.kind === 'replace') return this.#replace(change).then(() => true)

    await this.#sync()
    const { group, info, pending, repair } = state.current
    if (change !== this.outbox.first || pending) return true
    if (info.status === 'removed')
      throw new CatbirdError('NotMember', 'the account is not a member of this conversation')
    if (info.status === 'replaced' && change.kind !== 'leave')
      throw new CatbirdError('ConvoReplaced', `the conversation was replaced by ${info.replacedBy}`)
    if (!group || repair === 'rejoin' || !info.accepted) return true // The device is still joining.
    if (change.kind === 'send' && (await this.#copies.wasDeleted(change)))
      return this.outbox.drop(change).then(() => true)
    if (change.kind === 'send' && !(await this.#uploads.areReady(change))) return false
    const grace = change.kind === 'send' && this.#delayed < MAX_DELAYS ? this.#rejoins.takeGrace() : 0
    if (grace > 0) {
      this.#delayed++
      return this.context.wait(({ lifetime }) => lifetime.sleep(grace)).then(() => true)
    }
    switch (change.kind) {
      case 'send':
      case 'resend':
      case 'sendAgain':
        return this.#requests.send(group, change)
      case 'add':
        return this.#requests.add(group, change)
      case 'configure':
        return this.#requests.configure(group, change)
      case 'remove':
        return this.#requests.remove(group, change).then(() => true)
      default:
        return this.#requests.updateKeys(group, change.kind === 'updateKeys' ? change : undefined).then(() => true)
    }
  }

  async #leave(change: Queued): Promise<void> {
    const handsOver = await this.#handover.prepare(change.key).catch((cause: unknown) => {
      if (toError(cause).temporary || hasCode(cause, 'EpochMismatch')) throw cause
      return false
    })
    if (!handsOver) await this.#departure.leave(change)
  }

  async #replace(change: Extract<Queued, { kind: 'replace' }>): Promise<void> {
    await this.roster.refresh()
    try {
      await replace(this.context, this.state, this.host, change)
    } catch (error) {
      // The server refuses a plain successor once the group is protected. The next attempt needs that commit.
      if (hasCode(error, 'InvalidRequest')) {
        this.log.doubt()
        await this.log.catchUp()
      }
      throw error
    }
    await this.#departure.readToEnd()
    await this.#departure.end('replaced')
    await this.outbox.finish(change)
  }
}
