import type { Task } from '../base/async.js'
import { ignore, toError, type CatbirdError } from '../base/errors.js'
import type { Loss } from '../mls/header.js'
import type { Joiner } from '../receive/joiner.js'
import type { Log } from '../receive/log.js'
import { successorOf } from '../state/chain.js'
import { dropGroup, publicState } from '../state/epochs.js'
import { mayHaveHistory, mayHaveMissed, unwatch, watch } from '../state/review.js'
import type { Outbox } from '../state/outbox.js'
import { amend } from '../state/queue.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Guard } from '../trust/guard.js'
import type { Holds } from '../trust/holds.js'
import type { ServerList } from '../trust/serverlist.js'
import type { Starts } from '../trust/starts.js'
import type { Trust } from '../trust/trust.js'
import * as membership from '../state/membership.js'
import type { Of } from './requests/parts.js'

// Timers stand still while a computer sleeps.
const MAX_SLEEP_MS = 3_600_000

interface Parts {
  guard: Guard
  holds: Holds
  joiner: Joiner
  log: Log
  outbox: Outbox
  serverList: ServerList
  starts: Starts
  task: Task
  trust: Trust
  reportLoss(convoId: string, loss: Loss): Promise<void>
}

/** Ends a device's part in a conversation that its account has left, or that was replaced. */
export class Departure {
  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly parts: Parts,
  ) {}

  /** Reads everything that the account may still read. Afterwards the device's keys are of no use. */
  async readToEnd(): Promise<void> {
    this.parts.log.doubt()
    await this.parts.log.catchUp()
    const { lastSeq } = this.parts.log // Any welcome up to here is found below. A later one must not be skipped.
    await this.parts.joiner.readWithWelcomes()
    if (!this.state.current.group) await this.parts.log.skipTo(lastSeq + 1)
    await this.parts.guard.settle()
  }

  /** Marks the conversation as removed. Returns false if the account is a member again, or this device can make it one. */
  async endMembership(): Promise<boolean> {
    await this.#learnConsent()
    await this.readToEnd().catch(ignore('NotAccepted'))
    if (this.parts.outbox.first?.kind === 'create' && this.parts.outbox.first.lostAt) return false
    if ((await this.parts.serverList.refresh().catch(ignore('NotMember', 'ConvoNotFound'))) !== undefined) {
      this.parts.task.wake()
      return false
    }
    await this.state.ensure(membership.locked(false))
    await this.end('removed')
    return true
  }

  /**
   * The server announces nothing to a former member, which therefore looks at the log and the notices from time to time.
   * Returns true if the account has been a member since. A store that is restored from a copy gets no welcome for that.
   */
  async watch(): Promise<boolean> {
    const { context, state } = this
    const [{ info, watched, wasAccepted }, now] = [state.current, state.now()]
    if (info.status !== 'removed') return state.ensure(watched && unwatch()).then(() => false)
    if (!context.online || (!wasAccepted && !mayHaveHistory(state.current))) return false
    const { since, next } = watched ?? { since: now, next: now }
    const hasUnread = now >= next && (await this.parts.log.hasUnread())
    if (now >= next) await state.update(watch(since, now), mayHaveMissed(state.current, context.signer.did))
    this.parts.task.wakeWithin(Math.min((state.current.watched?.next ?? next) - now, MAX_SLEEP_MS))
    return hasUnread
  }

  /** Deletes the group's keys. */
  async end(status: 'removed' | 'replaced'): Promise<void> {
    const { current } = this.state
    if (current.info.status === status) return this.state.ensure(membership.ended(current, status))
    const { info, loss, redo } = current
    // Lost messages cannot be repeated in a read-only conversation.
    const successor = status === 'replaced' ? successorOf(current) : undefined
    if (successor && loss && (loss.notice === 'due' || redo.some(c => c.kind === 'resend')))
      await this.context.wait(() => this.parts.reportLoss(successor, loss))
    if (status === 'replaced')
      await this.parts.guard.startInTime() // The successor starts from this roster.
    else if (!this.parts.outbox.isLeaving) await this.parts.guard.finishStart() // Leaving discards the roster.
    await this.parts.holds.awaken(true)
    // Nobody is removed from a direct conversation. But a block hides a plain one, whose messages must then stay.
    const isDeclined = status === 'removed' && info.direct && !info.accepted && (info.protected || current.left)
    if (isDeclined) await this.parts.holds.discard()
    await this.state.update(
      status === 'removed' && this.parts.starts.noteEnd(),
      this.parts.trust.clear(),
      dropGroup(current),
      publicState(undefined),
      membership.ended(this.state.current, status),
    )
  }

  // MLS does not let a member commit its own removal. The next sender removes the unlisted leaves.
  async leave(change: Of<'leave'>): Promise<void> {
    const { context, state } = this
    const notMember = ignore('NotMember', 'ConvoNotFound')
    const joinedAt = () => this.parts.serverList.joinedAt(context.signer.did)
    const isMember = (await this.parts.serverList.refresh().catch(notMember)) !== undefined
    // The server names the inviter only to a member.
    const block = change.block === true ? this.parts.serverList.addedBy(state.self)?.split('#')[0] : change.block
    if (block !== change.block) await state.update(amend(state.current, change, { block }))
    if (isMember) {
      const left = membership.left(joinedAt())
      await context.api.call('leaveConvo', { convoId: state.id, idempotencyKey: change.id }).catch(notMember)
      await state.update(left)
    }
    // The server answers a repeated request from its records. A membership that began since the first one goes on.
    if (!(await this.endMembership()) && joinedAt() === state.current.left)
      await state.update(membership.left(undefined))
    const refusal = block === undefined || block === state.self ? undefined : await this.#block(block)
    await this.parts.outbox.finish(change, change.lostAt ? [] : this.parts.guard.noteLeave(), refusal)
  }

  /** Returns the server's refusal, if any. */
  #block(did: string): Promise<CatbirdError | undefined> {
    return this.context.api.call('blockAccount', { did }).then(
      () => undefined,
      (cause: unknown) => {
        if (toError(cause).temporary) throw cause
        return toError(cause)
      },
    )
  }

  /** Another device may have accepted while this one was away. After a removal, only the welcome tells. */
  async #learnConsent(): Promise<void> {
    const { context, state } = this
    const { accepted, status } = state.current.info
    if (accepted || status === 'removed') return
    const found = await context.api
      .call('getWelcome', { convoId: state.id, deviceId: context.signer.deviceId, afterSeq: 0 })
      .catch(ignore('WelcomeNotFound', 'NotMember', 'ConvoNotFound'))
    if (found?.accepted) await state.ensure(membership.accepted(true))
  }
}
