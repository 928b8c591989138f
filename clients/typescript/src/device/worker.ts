import { CatbirdError, hasCode, toError } from '../base/errors.js'
import { addsBack } from '../send/addback.js'
import { evict } from '../send/evictions.js'
import { Refusals } from '../send/refusals.js'
import { replace } from '../send/replacement.js'
import { hasSuccessor, successorOf } from '../state/chain.js'
import type { Queued } from '../state/snapshot.js'
import * as membership from '../state/membership.js'
import { stepLocked } from './locked.js'
import { Maintenance } from './maintenance.js'
import type { Parts } from './parts.js'
import { stepsOf } from './steps.js'
import type { Sync } from './sync.js'

/** How often one message waits for other devices to rejoin. */
const MAX_DELAYS = 3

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
  readonly #refusals: Refusals
  readonly #maintenance: Maintenance
  #delayed = 0

  constructor(
    private readonly parts: Parts,
    private readonly sync: Sync,
  ) {
    const checkMembers = () => sync.checkMembers()
    this.#refusals = new Refusals(parts.context, parts.state, { ...parts, checkMembers, sync: () => sync.run() })
    this.#maintenance = new Maintenance(parts, sync)
  }

  async step(): Promise<void> {
    const { host, state, task, uploads } = this.parts
    uploads.review()
    try {
      if (!state.current.locked) await this.#run()
      else if (await stepLocked(this.parts, this.sync, this.#refusals)) task.wake()
    } catch (error) {
      if (!hasCode(error, 'NotAccepted')) throw error
      // The account was added again, or a restore has undone its consent.
      await state.update(membership.locked(true))
      this.sync.checkMembers()
      host.refetch(state.id)
    }
  }

  async #run(): Promise<void> {
    const { context, departure, guard, holds, log, notices, outbox, requests, serverList, state, task, uploads } =
      this.parts
    await holds.review()
    const { group, repair, info, outbox: queued } = state.current
    const obstructed =
      this.#refusals.keepsLosing || !group || repair === 'rejoin' || queued.some(c => c.eviction === 'started')
    if (obstructed && info.accepted && !hasSuccessor(state.current)) await evict(context, state, outbox, serverList)
    const { pending } = state.current
    // A removal can overtake the change that is being sent.
    const change = outbox.find(pending?.completes) ?? outbox.first
    let waiting = false
    try {
      if (pending) await this.#submit()
      else if (change) waiting = !(await this.#prepare(change))
      else await this.#maintenance.run()
    } catch (cause) {
      const error = toError(cause)
      if (addsBack(pending) && !state.current.pending) {
        this.parts.addBack.refused(hasCode(error, 'EpochMismatch'))
        return task.wake() // The message goes ahead without those devices.
      }
      // A change never fails while the server may have stored it.
      if (error.temporary || state.current.pending || error.code === 'NotAccepted') throw error
      if (pending?.next) requests.commits.commitRefused()
      if (hasCode(error, 'EpochMismatch', 'KeyPackageNotFound') && (await this.#refusals.retryAfterConflict())) return
      if (pending && uploads.mayHaveExpired(error, change)) return task.wake()
      const refused = pending?.next && hasCode(error, 'InvalidCommit', 'NotAuthorized')
      const mayBeStale = group ? guard.charter() : pending?.request.method === 'commit'
      if (refused && mayBeStale && (await serverList.mayExplainRefusal())) return task.wake()
      // The edit may still be sent, and the failed entry must not bring back the earlier text.
      if (change && error.code !== 'OutcomeUnknown') await outbox.applyEdit(change)
      await this.#refusals.fail(error, change)
    } finally {
      if (!context.lifetime.reason) await holds.review()
      if (!context.lifetime.reason) await log.reviewMissing(task)
    }
    const moved = change !== outbox.first
    if (moved) this.#delayed = 0
    if (moved) this.#refusals.resetConflicts()
    if (this.#isBehind || (!waiting && (pending || change || moved || state.current.pending))) task.wake()
    else if (await departure.watch()) this.sync.checkMembers()
    else await notices.review()
  }

  /** Whether the log has entries that the device has not read. Notices must wait, as they delete only read messages. */
  get #isBehind(): boolean {
    const { log, state } = this.parts
    const { group, info, seq } = state.current
    return group !== undefined && info.status === 'active' && seq < log.lastSeq
  }

  async #submit(): Promise<void> {
    const { rejoins, state, submitter } = this.parts
    const { group, repair, pending } = state.current
    await submitter.submit()
    const rejoined = pending?.request.method === 'commit' && (!group || repair === 'rejoin')
    if (rejoined && state.current.group && !state.current.repair) {
      rejoins.rejoined()
    }
  }

  /** Takes the next step for a change. Returns false if it has to wait; the task is then woken in time. */
  async #prepare(change: Queued): Promise<boolean> {
    const { context, earlierSends, invitation, log, outbox, rejoins, requests, state, uploads } = this.parts
    if (change.kind === 'create') return requests.joining.create(change).then(() => true)
    // Without live events, the device does not notice an interruption, and checks the log before each request.
    if (!context.online) await context.wait(async device => device.connecting)
    if (!context.online) log.doubt()
    await log.confirm()
    if (change !== outbox.first) return true
    const steps = await stepsOf(this.parts, change)
    if (steps) return outbox.expand(change, steps).then(() => true)
    const { accepted, status } = state.current.info
    const isOpen = status === 'active' || status === 'joining'
    // Whatever the user does with an invitation, other than declining it, accepts it.
    if (!accepted && isOpen && !hasSuccessor(state.current) && change.kind !== 'leave') await invitation.accept()
    const mustAnnounce = state.current.loss?.notice === 'due' && isOpen && (accepted || state.current.lostConsent)
    if (change.kind === 'leave' && !mustAnnounce) return this.#leave(change).then(() => true)
    if (change.kind === 'replace') return this.#replace(change).then(() => true)

    await this.sync.run()
    const { group, info, pending, repair } = state.current
    if (change !== outbox.first || pending) return true
    if (info.status === 'removed')
      throw new CatbirdError('NotMember', 'the account is not a member of this conversation')
    if (info.status === 'replaced' && change.kind !== 'leave')
      throw new CatbirdError('ConvoReplaced', `the conversation was replaced by ${successorOf(state.current)}`)
    if (!group || repair === 'rejoin' || !info.accepted) return true // The device is still joining.
    if (change.kind === 'send' && (await earlierSends.wasDeleted(change))) return outbox.drop(change).then(() => true)
    if (await outbox.applyEdit(change)) return true
    if (change.kind === 'send' && !(await uploads.areReady(change))) return false
    const grace = change.kind === 'send' && this.#delayed < MAX_DELAYS ? rejoins.takeGrace() : 0
    if (grace > 0) {
      this.#delayed++
      return context.wait(({ lifetime }) => lifetime.sleep(grace)).then(() => true)
    }
    switch (change.kind) {
      case 'send':
      case 'resend':
      case 'sendAgain':
        return requests.messages.send(group, change)
      case 'add':
        return requests.joining.add(group, change)
      case 'configure':
        return requests.members.configure(group, change)
      case 'remove':
        return requests.members.remove(group, change).then(() => true)
      default:
        return requests.commits.updateKeys(group, change.kind === 'updateKeys' ? change : undefined).then(() => true)
    }
  }

  async #leave(change: Extract<Queued, { kind: 'leave' }>): Promise<void> {
    const { departure, handover } = this.parts
    const handsOver = await handover.prepare(change.key).catch((cause: unknown) => {
      if (toError(cause).temporary || hasCode(cause, 'EpochMismatch')) throw cause
      return false
    })
    if (!handsOver) await departure.leave(change)
  }

  async #replace(change: Extract<Queued, { kind: 'replace' }>): Promise<void> {
    const { context, departure, host, log, outbox, serverList, state } = this.parts
    await serverList.refresh()
    try {
      await replace(context, state, host, change)
    } catch (error) {
      // The server refuses a plain successor once the group is protected. The next attempt needs to have read the
      // commit that protected it.
      if (hasCode(error, 'InvalidRequest')) {
        log.doubt()
        await log.catchUp()
      }
      throw error
    }
    await departure.readToEnd()
    await departure.end('replaced')
    await outbox.finish(change)
  }
}
