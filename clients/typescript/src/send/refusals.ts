import { backoff, type Task } from '../base/async.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import type { Log } from '../receive/log.js'
import type { Notices } from '../receive/notices.js'
import { hasSuccessor } from '../state/chain.js'
import { repairBy } from '../state/epochs.js'
import type { Outbox } from '../state/outbox.js'
import type { Queued } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Guard } from '../trust/guard.js'
import type { ServerList } from '../trust/serverlist.js'
import type { Departure } from './departure.js'
import { evict } from './evictions.js'
import type { Host } from './host.js'
import { removeFromSuccessor } from './lostremoval.js'
import { moveOn, movesOn } from './replacement.js'
import * as membership from '../state/membership.js'

/** The limit for conflicts in a row that reading the log does not explain. */
const MAX_CONFLICTS = 100
const CONFLICTS_UNTIL_REJOIN = 5
/** Honest members win a race now and then, and an eviction looks to them as if the account had left by itself. */
const CONFLICTS_UNTIL_EVICTION = 3
/** How long a change waits for the successor of a replaced conversation. */
const SUCCESSOR_PATIENCE_MS = 20_000

/** `ofChange` leaves out the commits that the device has made by itself, while its outbox was empty. */
const NO_CONFLICTS = { total: 0, ofChange: 0, unexplained: 0, seq: 0 }

interface Parts {
  departure: Departure
  guard: Guard
  host: Host
  log: Log
  notices: Notices
  outbox: Outbox
  serverList: ServerList
  task: Task
  checkMembers(): void
  sync(): Promise<void>
}

/** Decides what becomes of a refused change: it is tried again, moves to the successor, or fails. */
export class Refusals {
  #conflicts = NO_CONFLICTS
  #movingSince?: number

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly parts: Parts,
  ) {}

  /** Whether the current change keeps losing the race for the next epoch. */
  get keepsLosing(): boolean {
    return this.#conflicts.ofChange >= CONFLICTS_UNTIL_EVICTION
  }

  /** Starts the count for the next change. */
  resetConflicts(): void {
    this.#conflicts = NO_CONFLICTS
  }

  /** Reports whether to try again. Losing a race is never final, because the winner has made progress. */
  async retryAfterConflict(): Promise<boolean> {
    const { state } = this
    this.parts.log.doubt()
    await this.parts.log.catchUp()
    const { total, ofChange, unexplained, seq } = this.#conflicts
    const { group, seq: now } = state.current
    this.#conflicts = {
      total: total + 1,
      ofChange: this.parts.outbox.first ? ofChange + 1 : 0,
      unexplained: now === seq ? unexplained + 1 : 0,
      seq: now,
    }
    if (this.#conflicts.unexplained >= MAX_CONFLICTS) return false
    if (this.#conflicts.unexplained === CONFLICTS_UNTIL_REJOIN && group) await state.update(repairBy('rejoin'))
    if (total > 0) await this.context.wait(({ lifetime }) => lifetime.sleep(backoff(total, 5000)))
    this.parts.task.wake()
    return true
  }

  /** Ends the change with the error, unless there is another way to make it. */
  async fail(error: CatbirdError, change?: Queued): Promise<void> {
    const { departure, guard, host, notices, outbox, serverList } = this.parts
    if (hasCode(error, 'NotMember', 'ConvoNotFound')) {
      if (!(await departure.endMembership()) || change?.lostAt || change?.kind === 'leave') return
      if (change && (await notices.deleteLate(change))) {
        await outbox.finish(change)
        return
      }
    } else if (hasCode(error, 'GroupBroken')) {
      await this.state.ensure(membership.broken())
      if (change?.kind === 'remove' && !change.lostAt) {
        await evict(this.context, this.state, outbox, serverList)
        if (outbox.find(change.key)?.eviction) {
          await outbox.finish(change, guard.noteRemovalOnce(change.did))
          return
        }
      }
      if (change?.lostAt || change?.kind === 'leave') return
    } else if (hasCode(error, 'ConvoReplaced')) {
      if (!hasSuccessor(this.state.current)) host.refetch(this.state.id)
      if (change?.kind === 'send' && (await movesOn(this.context, change)))
        return this.#moveOn(change, error, () => moveOn(this.context, this.state, host, change))
      if (change?.kind === 'remove' && change.lostAt)
        return this.#moveOn(change, error, () => removeFromSuccessor(this.context, this.state, host, change))
    } else if (hasCode(error, 'ConvoAlreadyExists') && change?.lostAt) {
      await outbox.finish(change) // Another device has created it again.
      this.parts.checkMembers()
      return
    } else if (!change) {
      throw error
    }
    if (change && outbox.find(change.key) && !(await outbox.finish(change, [], error)))
      this.context.report(error, this.state.id)
  }

  async #moveOn(change: Queued, refusal: CatbirdError, move: () => Promise<void>): Promise<void> {
    const { notices, outbox } = this.parts
    if (hasSuccessor(this.state.current)) await this.parts.sync() // The successor waits for the end of this log.
    const error = await move().then(
      () => undefined,
      (cause: unknown) => toError(cause),
    )
    // The device may not know the successor yet, or the account is still to be added to it.
    const isOverdue = performance.now() - (this.#movingSince ??= performance.now()) > SUCCESSOR_PATIENCE_MS
    if (error && (error.temporary || !isOverdue))
      throw new CatbirdError('Unavailable', error.message, { cause: error, temporary: true })
    const failure = error && !(await notices.deleteLate(change)) ? refusal : undefined
    if (!(await outbox.finish(change, [], failure)) && failure) this.context.report(failure, this.state.id)
  }
}
