import type { TaskContext } from '../messages/taskcontext.js'
import { awaitedKeys } from '../protection/rosterlog.js'
import { replacementState } from '../state/chain.js'
import type { Snapshot } from '../state/snapshot.js'
import type { StateView } from '../state/state.js'

/** How long a successor waits for a predecessor that makes no progress. */
const PATIENCE_MS = 30_000

const isSettled = ({ info, rosterLog }: Snapshot) =>
  info.status === 'removed' || (info.status === 'replaced' && awaitedKeys(rosterLog).length === 0)

/** Lets a successor wait for the conversation that it replaces, which another task reads. */
export class Predecessor {
  #progress?: { seq: number; at: number }

  constructor(
    private readonly context: TaskContext,
    private readonly stateOf: (convoId: string) => Pick<StateView, 'current' | 'nextStored'> | undefined,
  ) {}

  /** Returns its state once the log is read to the end and the signers are looked up, or the patience has run out. */
  async settled(convoId: string, heir: Snapshot): Promise<Snapshot | undefined> {
    for (;;) {
      const state = this.stateOf(convoId)
      if (!state) return undefined
      const before = state.current
      // After a restore has undone the replacement, the log has no end to wait for.
      if (isSettled(before) || replacementState(before, heir) === 'undone') return before
      if (this.#progress?.seq !== before.seq) this.#progress = { seq: before.seq, at: performance.now() }
      const left = this.#progress.at + PATIENCE_MS - performance.now()
      if (left <= 0) return before
      const stored = () => state.nextStored()
      await this.context.wait(({ lifetime }) => lifetime.limit(left, stored, () => undefined))
    }
  }
}
