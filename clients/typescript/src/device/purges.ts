import type { WorkerContext } from '../account/context.js'
import { randomId } from '../base/bytes.js'
import { hasCode, ignore, toError } from '../base/errors.js'
import { owePurge, settlePurge } from '../state/queue.js'
import type { Purge } from '../state/snapshot.js'
import type { Timelines } from '../timeline/timelines.js'
import type { Actor } from './actor.js'
import type { Actors } from './actors.js'

/** How many deletions are queued at once. The outbox holds at most 100 changes. */
const DELETED_TOGETHER = 40
/** A purge waits 30 seconds at most for messages that are held. */
const HELD_CHECKS = 120
const HELD_CHECK_MS = 250

/** Deletes all messages of an account. The request is stored, so the work goes on after a restart. */
export class Purges {
  constructor(
    private readonly context: WorkerContext,
    private readonly actors: Actors,
    private readonly timelines: Timelines,
  ) {}

  /** Continues the purges that an earlier run has not finished. */
  resume(): void {
    for (const actor of this.actors.all())
      for (const purge of actor.state.current.purges ?? [])
        this.#run(actor, purge).catch((error: unknown) => {
          if (!this.context.lifetime.reason) this.context.report(error, actor.id)
        })
  }

  /** With `removes`, the caller has just queued the removal of the account. */
  async start(convoId: string, did: string, removes: boolean): Promise<void> {
    const actor = this.actors.get(convoId)
    const store = async () => {
      const purge = { did, removes, rows: await this.timelines.countRows(convoId) }
      await actor.update(current => owePurge(current, purge))
      return purge
    }
    await this.#run(actor, await this.context.lifetime.saving(store()))
  }

  async #run(actor: Actor, purge: Purge): Promise<void> {
    const { lifetime } = this.context
    const settle = () => actor.update(current => settlePurge(current, purge))
    try {
      await Promise.all([this.#deleteStored(actor, purge), this.#awaitRemoval(actor, purge)])
      for (let n = 0; n < HELD_CHECKS && actor.state.current.info.held > 0 && !lifetime.reason; n++)
        await lifetime.sleep(HELD_CHECK_MS)
      await this.#deleteStored(actor, purge)
    } catch (error) {
      if (!lifetime.reason && !toError(error).temporary && !hasCode(error, 'ConvoNotFound')) await settle()
      throw error
    }
    lifetime.throwIfEnded()
    await settle()
  }

  /** Waits for the account's queued removal. It ignores errors, which go to the caller that queued the removal. */
  async #awaitRemoval({ outbox, state }: Actor, { did }: Purge): Promise<void> {
    const removal = state.current.outbox.find(change => change.kind === 'remove' && change.did === did)
    if (removal?.kind === 'remove') await outbox.add(removal).catch(() => undefined)
  }

  async #deleteStored({ id }: Actor, purge: Purge): Promise<void> {
    const ids = await this.timelines.toPurge(id, purge)
    const remove = (target: string) =>
      this.timelines.act(id, randomId(), { kind: 'delete', target }).catch(ignore('MessageNotFound'))
    for (let at = 0; at < ids.length; at += DELETED_TOGETHER)
      await Promise.all(ids.slice(at, at + DELETED_TOGETHER).map(remove))
  }
}
