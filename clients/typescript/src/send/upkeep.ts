import type { Task } from '../base/async.js'
import type { Group } from '../mls/engine.js'
import { both } from '../protection/extension.js'
import { listedIn } from '../state/info.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Guard } from '../trust/guard.js'
import type { ServerList } from '../trust/serverlist.js'
import type { Amendments } from './amendments.js'
import type { Requests } from './requests.js'

/** Makes the commits that protection needs while the outbox is empty: upgrades, successions, requests and answers. */
export class Upkeep {
  #dueAt?: number

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly parts: { serverList: ServerList; guard: Guard; amendments: Amendments; requests: Requests },
    private readonly task: Task,
  ) {}

  /** Reports whether it has prepared a commit. Otherwise it wakes the task when one is due. */
  async run(group: Group): Promise<boolean> {
    const { serverList, guard, amendments, requests } = this.parts
    const charter = guard.charter(group)
    if (!charter) {
      const wait = await requests.protection.upgrade(group)
      if (wait > 0 && wait < Infinity) this.task.wakeWithin(wait)
      return wait === 0
    }
    const orphaned = both(charter.admins, listedIn(this.state.current)).length === 0
    const succeeds = orphaned && serverList.admins[0] === this.context.signer.did
    const { answer } = amendments
    if (!succeeds && !answer && !requests.commits.mustAskForProfile) {
      this.#dueAt = undefined
      return false
    }
    // Many devices have the same reason at the same time, and the first one's commit usually serves them all.
    this.#dueAt ??= performance.now() + (succeeds ? 0 : Math.random() * Math.min(group.peers.length * 250, 60_000))
    if (performance.now() < this.#dueAt) {
      this.task.wakeWithin(this.#dueAt - performance.now())
      return false
    }
    if (answer && !succeeds) await requests.profile.answer(group, answer)
    else await requests.commits.updateKeys(group)
    if (this.state.current.pending) this.#dueAt = undefined
    return this.state.current.pending !== undefined
  }
}
