import { awaitedKeys } from '../protection/rosterlog.js'
import type { Snapshot } from '../state/snapshot.js'
import type { TaskContext } from '../state/taskcontext.js'

/** How long a successor waits for a predecessor that makes no progress. */
const PATIENCE_MS = 30_000
const POLL_MS = 50

const isSettled = ({ info, rosterLog }: Snapshot) =>
  info.status === 'removed' || (info.status === 'replaced' && awaitedKeys(rosterLog).length === 0)

/** After a restore has undone the replacement, the predecessor's log has no end to wait for. */
const isUnlinked = ({ info, successor }: Snapshot, heir: string) => successor === heir && info.replacedBy === undefined

/** Lets a successor wait for the conversation that it replaces, which another task reads. */
export class Predecessor {
  #progress?: { seq: number; at: number }

  constructor(
    private readonly context: TaskContext,
    private readonly snapshotOf: (convoId: string) => Snapshot | undefined,
  ) {}

  /** Returns its state once the log is read to the end and the signers are looked up, or the patience has run out. */
  async settled(convoId: string, heir: string): Promise<Snapshot | undefined> {
    for (;;) {
      const before = this.snapshotOf(convoId)
      if (!before || isSettled(before) || isUnlinked(before, heir)) return before
      if (this.#progress?.seq !== before.seq) this.#progress = { seq: before.seq, at: performance.now() }
      if (performance.now() - this.#progress.at > PATIENCE_MS) return before
      await this.context.wait(async ({ lifetime }) => {
        await lifetime.sleep(POLL_MS)
        lifetime.throwIfEnded()
      })
    }
  }
}
