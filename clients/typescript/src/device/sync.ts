import type { Context } from '../account/context.js'
import { PATIENCE_MS } from '../account/lookups.js'
import type { Entry } from '../api/api.js'
import { within } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { hasCode, ignore, toError } from '../base/errors.js'
import { awaitedKeys } from '../protection/rosterlog.js'
import type { Listed, Preview } from '../send/invitation.js'
import { moveBack } from '../send/replacement.js'
import { hasSuccessor, notReplaced } from '../state/chain.js'
import { repairBy } from '../state/epochs.js'
import { listedIn } from '../state/info.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'
import type { Queued } from '../state/snapshot.js'
import { isEstablished } from '../state/standing.js'
import type { Parts } from './parts.js'

const PDS_CHECK_MS = 3000

const isPdsUp = ({ lookups, signer }: Context) => within(PATIENCE_MS, lookups.ask(signer)).catch(() => false)

/** Brings a conversation up to date with the server: its members, its log, and the device's place in its group. */
export class Sync {
  #checkMembers = false
  /** Whether to fetch the entry of getConvos too, if getMembers shows a change of the creator or the consent. */
  #checkListing = false
  #checkReplacement = false
  /** Whether the device could not look up its own key when it last joined. */
  #wasPdsDown = false

  constructor(private readonly parts: Parts) {}

  /** Makes the next step fetch the members. */
  checkMembers(): void {
    const { rejoins, serverList, task } = this.parts
    this.#checkMembers = true
    rejoins.reset()
    serverList.invalidate()
    task.wake()
  }

  /** Fetches the members unless they are up to date, so that the app can warn before the user writes. */
  reviewDevices(): void {
    const { context, serverList, state, task } = this.parts
    const { group, info } = state.current
    if (!context.online || !group || info.status !== 'active' || !serverList.isStale) return
    this.#checkMembers = true
    task.wake()
  }

  /** The members or other properties have changed. Usually it is the members, and then one request is enough. */
  noteChanged(membersOnly: boolean): void {
    const { host, state } = this.parts
    this.checkMembers()
    if (membersOnly && isEstablished(state.current, state.self)) this.#checkListing = true
    else host.refetch(state.id)
  }

  /** Merges an entry of getConvos into the state. */
  async observe(entry: Listed, preview?: Preview): Promise<void> {
    const { context, invitation, log, notices, state, task, trust } = this.parts
    const { view, asOf } = entry
    this.#checkReplacement ||= hasSuccessor(state.current) && view.replacedBy === undefined
    await invitation.observe(entry, preview)
    await notices.observe(view, asOf.time)
    log.observe(view, asOf.interruptions, entry.ahead)
    if (asOf.interruptions === context.api.interruptions) trust.members.noteListed(view)
    const known = listedIn(state.current)
    const listed = view.members?.map(m => m.did) ?? known
    if (state.current.info.status === 'removed' || listed.join() !== known.join()) {
      this.checkMembers()
      return
    }
    if (view.members && isEstablished(state.current, state.self)) await state.ensure(membership.tagged(view.membersTag))
    task.wake()
  }

  /** Fetches what is due, and joins the group if necessary. It may leave an external commit pending. */
  async run(): Promise<void> {
    const { departure, guard, invitation, joiner, log, notices, outbox, serverList, state, trust } = this.parts
    await this.#undoLostReplacement()
    if (this.#checkMembers) await this.#refreshMembers()
    if (state.current.info.status === 'removed') return
    await log.catchUp()
    if (state.current.info.status === 'replaced') return guard.settle() // The successor may wait for a lookup.
    if (outbox.first?.kind === 'create') return
    if (hasSuccessor(state.current)) return departure.readToEnd().then(() => departure.end('replaced'))
    await joiner.readWithWelcomes()
    await serverList.noteDepartures()
    const { group } = state.current
    if (group && log.isCurrent) await trust.dropRevoked(group.peers)
    if (group) trust.prefetch(group.peers)
    await guard.settle()
    await notices.readTimers()
    if (state.current.lostConsent) await invitation.accept() // A restore may have undone the acceptance.
    // Only an entry of getConvos, which names the creator, shows whether the conversation is an invitation.
    if (!state.current.info.accepted) return state.ensure(state.current.creator !== undefined && membership.active())
    if (!group || (state.current.repair === 'rejoin' && outbox.first)) await this.rejoin()
  }

  /** Reads the log once and verifies the messages of `sender`. It sends nothing. */
  async readOnly(sender: string): Promise<void> {
    const { joiner, log, state } = this.parts
    if (state.current.group) await log.fetch()
    await joiner.readWithWelcomes()
    await this.#verify(sender)
  }

  /** Like readOnly, for the entries that a push carries. It returns false if the device lacks a commit. */
  async readPushed(sender: string, entries: Entry[]): Promise<boolean> {
    if (!(await this.parts.log.applyPushed(entries))) return false
    await this.#verify(sender)
    return true
  }

  async #verify(sender: string): Promise<void> {
    const { context, guard, holds, state } = this.parts
    await guard.settle()
    await holds.awaken(true)
    await holds.review()
    const held = state.current.holds.flatMap(hold => (hold.sender.did === sender ? [hold.sender] : []))
    const keys = held.length > 0 ? [...held, ...awaitedKeys(state.current.rosterLog)] : []
    await context.wait(({ lookups }) => Promise.allSettled(keys.map(key => lookups.verify(key))))
    await guard.settle()
    await guard.finishStart()
    await holds.review()
    if (hasSuccessor(state.current)) await state.ensure(membership.ended(state.current, 'replaced'))
  }

  /** Runs a step for an invitation whose log is locked. It does everything except fetch the members. */
  async runLocked(): Promise<void> {
    const { host, state } = this.parts
    if (this.#checkListing) host.refetch(state.id)
    this.#checkListing = false
    await this.#undoLostReplacement()
  }

  /** Fetches the members of a locked invitation if that is due, and reports whether it did. */
  async refreshLocked(): Promise<boolean> {
    const { departure, serverList } = this.parts
    if (!this.#checkMembers) return false
    this.#checkMembers = false
    const epoch = await serverList
      .refresh()
      .catch(ignore('NotMember', 'ConvoNotFound', 'ConvoReplaced'))
      .catch((error: unknown) => {
        this.#checkMembers ||= toError(error).temporary
        throw error
      })
    if (epoch === undefined) await departure.endMembership()
    return true
  }

  /** Prepares an external commit. A device that still has keys reads the log with them until its commit appears. */
  async rejoin(): Promise<void> {
    const { context, joiner, outbox, rejoins, requests, serverList, state, task } = this.parts
    // Others drop a device that they cannot look up. That reason is gone as soon as its PDS answers again.
    if (this.#wasPdsDown && rejoins.wait > 0 && !outbox.first && (await context.wait(isPdsUp))) rejoins.endWait()
    const { wait } = rejoins
    if (wait > 0 && !outbox.first) {
      task.wakeWithin(this.#wasPdsDown ? Math.min(wait, PDS_CHECK_MS) : wait)
      return
    }
    await serverList.refresh()
    if (state.current.seq > 0) {
      const [isUp] = await context.wait(device => Promise.all([isPdsUp(device), device.registration.recheckRecord()]))
      this.#wasPdsDown = !isUp
    }
    try {
      await requests.joining.join(joiner)
    } catch (error) {
      if (!state.current.group || !hasCode(error, 'GroupBroken')) throw error
      await state.update(repairBy('commit'))
    }
  }

  async #refreshMembers(): Promise<void> {
    const { host, log, serverList, state } = this.parts
    this.#checkMembers = false
    let mustList = this.#checkListing
    this.#checkListing = false
    try {
      // A restore must be detected before the members are replaced: the old list shows which lost additions to repeat.
      if (!state.current.group || !log.isCurrent) await log.confirm()
      if (await serverList.update()) mustList = false
    } catch (error) {
      this.#checkMembers ||= toError(error).temporary
      throw error
    } finally {
      if (mustList) host.refetch(state.id)
    }
    const { left, redo } = state.current
    if (!left || redo.some(change => change.kind === 'leave')) return
    // If the server still lists the membership that this device has ended, a restore has lost the departure.
    const lost = (serverList.joinedAt(state.self) ?? '') <= left
    const leave: Queued = { kind: 'leave', id: randomId(), key: randomId(), lostAt: left }
    await state.update(lost ? queue.repeat(state.current, [leave], 'last') : membership.left(undefined))
  }

  /** Reopens the conversation if a restore has undone its replacement, because some members may still write to it. */
  async #undoLostReplacement(): Promise<void> {
    const { context, host, state } = this.parts
    if (!this.#checkReplacement) return
    const { conversations } = await context.api.call('getConvos', { convoId: state.id })
    this.#checkReplacement = false
    const view = conversations.find(({ id }) => id === state.id)
    if (!view || view.replacedBy) return
    const deletions = await moveBack(context, state, host)
    await state.ensure(
      notReplaced(state.current),
      deletions.length > 0 && queue.repeat(state.current, deletions, 'last'),
    )
  }
}
