import type { Group } from '../mls/engine.js'
import { isKeyUnused, postponeIfLate, timeToRotation } from '../state/rotation.js'
import type { Parts } from './parts.js'
import type { Sync } from './sync.js'

// The longest single wait, because timers stand still while a computer sleeps.
const MAX_SLEEP_MS = 3_600_000

/** Does what is due in a conversation while its outbox is empty: repairs, copies, commits for others, and new keys. */
export class Maintenance {
  #repairAt?: number

  constructor(
    private readonly parts: Parts,
    private readonly sync: Sync,
  ) {}

  async run(): Promise<void> {
    const { context, erasures, outbox, redelivery, state, task, upkeep } = this.parts
    await this.sync.run()
    await erasures.eraseQueued()
    const { group, pending, info, repair, loss } = state.current
    if (!group || pending || outbox.first || !context.online || !info.accepted) return
    const leaves = group.peers.length + 1
    if (repair === 'rejoin' || loss?.notice === 'due') {
      // Many devices need this repair at once, and one commit usually serves them all, so each waits a random time.
      this.#repairAt ??= performance.now() + Math.random() * Math.min(leaves * 250, 60_000)
      if (performance.now() < this.#repairAt) task.wakeWithin(this.#repairAt - performance.now())
      else await (repair === 'rejoin' ? this.sync.rejoin() : this.#updateKeys(group))
      return
    }
    this.#repairAt = undefined
    if ((await redelivery.run()) || (await upkeep.run(group))) return
    if (isKeyUnused(state.current)) return
    const postponed = postponeIfLate(state.current, leaves)
    if (postponed) await state.update(postponed)
    const wait = timeToRotation(state.current)
    if (wait > 0) task.wakeWithin(Math.min(wait, MAX_SLEEP_MS))
    else await this.#updateKeys(group)
  }

  async #updateKeys(group: Group): Promise<void> {
    const { log, requests, state, task } = this.parts
    await log.confirm()
    if (state.current.group === group) await requests.commits.updateKeys(group)
    else task.wake()
  }
}
