import type { WorkerContext } from '../account/context.js'
import { CatbirdError } from '../base/errors.js'
import { Actor } from '../device/actor.js'
import type { Host } from '../send/host.js'
import type { Snapshot } from '../state/snapshot.js'

/** A notification must appear within seconds. */
const MAX_SEARCHED = 500

const refuse = () => Promise.reject(new CatbirdError('Unexpected', 'a notification must not change a conversation'))

/** The conversations that a notification has loaded from its view of the store. None of them runs in the background. */
export class StoppedActors implements Host {
  readonly change = refuse
  readonly reportLoss = refuse
  readonly newcomersTo = refuse
  readonly refetch = () => undefined
  readonly wake = () => undefined
  readonly forgetting = { isForgotten: () => Promise.resolve(false) }
  readonly #actors = new Map<string, Actor>()

  constructor(private readonly context: WorkerContext) {}

  async load(id: string): Promise<Actor> {
    await this.ensure([id])
    return this.get(id)
  }

  async ensure(ids: string[]): Promise<void> {
    for (const id of ids.filter(id => !this.#actors.has(id))) {
      const actor = new Actor(this.context, this, id)
      actor.stop()
      await actor.load()
      this.#actors.set(id, actor)
    }
  }

  /** Loads the conversations of the store one by one. */
  async *stored(): AsyncGenerator<Snapshot, void> {
    const ids = (await this.context.records.get<string[]>('conversations')) ?? []
    for (const id of ids.slice(0, MAX_SEARCHED)) yield (await this.load(id)).state.current
  }

  find(id: string | undefined): Actor | undefined {
    return id === undefined ? undefined : this.#actors.get(id)
  }

  get(id: string): Actor {
    const actor = this.#actors.get(id)
    if (!actor) throw new CatbirdError('ConvoNotFound', `the notification has not loaded the conversation ${id}`)
    return actor
  }

  messagesOf(id: string) {
    return this.find(id)?.messages
  }

  readonly snapshotOf = (id: string) => this.find(id)?.state.current
}
