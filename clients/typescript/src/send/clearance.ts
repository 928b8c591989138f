import type { Task } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import { removedSince } from '../protection/roster.js'
import type { Outbox } from '../state/outbox.js'
import type { Queued } from '../state/snapshot.js'
import { isNeverPlain } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { Guard } from '../trust/guard.js'

/** How long a change waits for the lookups that can confirm a member, and otherwise for a bookmark or a removal. */
const LOOKUP_PATIENCE_MS = 30_000
const PROOF_PATIENCE_MS = 5000
/** How long a change of the profile waits for a member to pass the current one on. */
const PROFILE_PATIENCE_MS = 15_000

export type Purpose = Parameters<Guard['objection']>[0]

/** Checks a change against the roster before it is encrypted. */
export class Clearance {
  #doubtSince?: number
  #awaited?: { change: Queued; until: number }

  constructor(
    private readonly state: State,
    private readonly guard: Guard,
    private readonly outbox: Outbox,
    private readonly task: Task,
  ) {}

  /**
   * Throws if the group must not receive this. It first returns false for a while, to wait for the proof, or because
   * `upgrade` has prepared a commit towards protection.
   */
  async check(purpose: Purpose, upgrade: () => Promise<boolean>): Promise<boolean> {
    const { guard, outbox } = this
    const change = outbox.first
    await guard.settle()
    const objection = guard.objection(purpose)
    if (!objection) this.#doubtSince = undefined
    if (!objection) return true
    if (await upgrade()) return false
    const patience = guard.awaitsLookup ? LOOKUP_PATIENCE_MS : PROOF_PATIENCE_MS
    const wait = (this.#doubtSince ??= performance.now()) + patience - performance.now()
    const isOvertaken = change?.kind === 'remove' || change !== outbox.first
    if (!isOvertaken && (wait <= 0 || !isNeverPlain(this.state.current))) throw objection
    this.task.wakeWithin(isOvertaken ? 0 : wait)
    return false
  }

  /** Wakes the task when the change has waited long enough for the profile, and then throws. */
  awaitProfile(change: Queued): void {
    if (this.#awaited?.change !== change) this.#awaited = { change, until: performance.now() + PROFILE_PATIENCE_MS }
    const wait = this.#awaited.until - performance.now()
    const cure = 'try again when another member has been online, or set name, description and picture together'
    if (wait <= 0) throw new CatbirdError('ProfileMissing', `this device lacks the current profile: ${cure}`)
    this.task.wakeWithin(wait)
  }

  /** Returns the accounts of an addition that nobody has removed since. It throws if the caller cannot know of that. */
  stillWanted({ dids, asOf, lostAt }: Extract<Queued, { kind: 'create' | 'add' }>): string[] {
    return [...new Set(dids)].filter(did => {
      const wasInState = !lostAt && asOf?.present.includes(did) === true
      const by = removedSince(this.guard.roster, did, asOf?.time ?? 1, wasInState)
      if (by === 'commit' && !lostAt)
        throw new CatbirdError('NotAuthorized', `${did} was removed in the meantime; add it again if you mean to`)
      return by === undefined
    })
  }
}
