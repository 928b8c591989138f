import { fingerprint } from '../account/lookups.js'
import { backoff, type Task } from '../base/async.js'
import { fromBase64, randomId } from '../base/bytes.js'
import { firstOwed, forgetOwed, returnedLeaves, settleOwed } from '../catchup/dropped.js'
import type { TaskContext } from '../messages/taskcontext.js'
import * as queue from '../state/queue.js'
import type { State } from '../state/state.js'
import type { Guard } from '../trust/guard.js'
import type { Trust } from '../trust/trust.js'

/** After this many attempts, a message is left to the user's offer, so that the later ones can go. */
const MAX_ATTEMPTS = 8
const PAUSE_MS = 250

/**
 * Reports whether a lookup has just verified each key that has returned. An attestation or an earlier lookup is not
 * enough, because a server and a thief could bring back a revoked key during an outage.
 */
export async function areReturnedVerified({ lookups, messages }: TaskContext): Promise<boolean> {
  const standings = await Promise.all(returnedLeaves(messages.state.current).map(leaf => lookups.recent(leaf)))
  return standings.length > 0 && standings.every(standing => standing === 'current')
}

/** Queues the copies for devices that were dropped and have returned. It runs while the outbox is empty. */
export class Redelivery {
  #lookedUp = new Set<string>()
  #tried = { from: -1, attempts: 0, dueAt: 0 }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly guard: Guard,
    private readonly task: Task,
  ) {}

  /** Reports whether it has queued them. Otherwise it wakes the task when they may be due. */
  async run(): Promise<boolean> {
    const { context, state, task } = this
    const { group, info, spans } = state.current
    const owed = spans.filter(span => span.owed !== undefined)
    const isWithdrawn = await Promise.all(
      owed.map(({ did, key = '' }) => context.lookups.isWithdrawn(did, fromBase64(key))),
    )
    // A member without a leaf leaves a plain group without a commit.
    const withdrawn = owed.filter(
      ({ did }, i) => isWithdrawn[i] === true || (!group?.extension && !info.members.includes(did)),
    )
    if (withdrawn.length > 0) await state.update(forgetOwed(state.current, withdrawn))
    if (!(await this.#lookUp()) || this.guard.objection('message')) return false

    const from = firstOwed(state.current)
    const { attempts = 0, dueAt = 0 } = this.#tried.from === from ? this.#tried : {}
    if (performance.now() < dueAt) {
      task.wakeWithin(dueAt - performance.now())
      return false
    }
    this.#tried = { from, attempts: attempts + 1, dueAt: performance.now() + backoff(attempts + 3, 300_000) }
    await state.update(
      attempts >= MAX_ATTEMPTS && settleOwed(state.current, from + 1),
      queue.append(state.current, { kind: 'sendAgain', id: randomId(), key: randomId(), ids: [], forReturned: true }),
    )
    return true
  }

  /** Reports whether the keys that have returned are verified, and otherwise starts their lookups. */
  async #lookUp(): Promise<boolean> {
    const { context, state, task } = this
    const leaves = returnedLeaves(state.current)
    const earlier = this.#lookedUp
    this.#lookedUp = new Set(leaves.map(fingerprint))
    if (leaves.length === 0) return false
    if (await areReturnedVerified(context)) {
      for (const leaf of leaves) await this.trust.accept(leaf)
      return true
    }
    const { lookups } = context
    for (const leaf of leaves) {
      // A device returns as soon as its PDS does.
      if (!earlier.has(fingerprint(leaf))) lookups.endBackoff(leaf, true)
      if ((await lookups.recent(leaf)) === 'current') continue
      // The step does not wait, because a PDS that hangs would delay every message.
      const wake = () => {
        task.wakeWithin(Math.max(PAUSE_MS, lookups.retryIn(leaf)))
      }
      lookups.verify(leaf).then(wake, wake)
    }
    return false
  }
}
