import type { WorkerContext } from '../account/context.js'
import { CatbirdError } from '../base/errors.js'
import type { Loss } from '../mls/header.js'
import type { ArchivedConversation, Change } from '../model/types.js'
import { checkEquals } from '../protection/pair.js'
import type { Follower } from '../timeline/follower.js'
import { Actor } from './actor.js'
import type { Host } from './worker.js'

/** The conversations of a device, and their stored index. */
export class Actors implements Host {
  readonly #actors = new Map<string, Actor>()

  constructor(
    private readonly context: WorkerContext,
    private readonly follower: Follower,
    readonly refetch: (convoId: string) => void,
  ) {}

  async load(): Promise<void> {
    for (const id of (await this.context.records.get<string[]>('conversations')) ?? []) await this.#add(id).load()
  }

  all(): Actor[] {
    return [...this.#actors.values()]
  }

  find(id: string | undefined): Actor | undefined {
    return id === undefined ? undefined : this.#actors.get(id)
  }

  /** Like find, but throws ConvoNotFound. */
  get(id: string): Actor {
    const actor = this.#actors.get(id)
    if (!actor) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${id}`)
    return actor
  }

  /** Adds the conversations that the device lacks. */
  async ensure(ids: string[]): Promise<void> {
    const known = this.#actors.size
    for (const id of ids) if (!this.#actors.has(id)) this.#add(id)
    if (this.#actors.size > known) await this.#saveIndex()
  }

  /** Queues a change and waits for its outcome. A conversation that cannot be created is forgotten. */
  async change(convoId: string, change: Change): Promise<void> {
    if (change.kind !== 'create') {
      const { outbox, state } = this.get(convoId)
      checkEquals(state.current.info, change, this.context.signer.did)
      return outbox.add(change)
    }
    const { lifetime } = this.context
    try {
      const queued = this.ensure([convoId]).then(() => this.get(convoId).outbox.queue(change))
      await (
        await lifetime.saving(queued)
      ).outcome
    } catch (error) {
      lifetime.throwIfEnded()
      const actor = this.#actors.get(convoId)
      if (!actor) throw error
      this.#actors.delete(convoId)
      await Promise.all([actor.delete(), this.follower.forget(convoId)])
      await this.#saveIndex()
      throw error
    }
  }

  async reportLoss(convoId: string, loss: Loss): Promise<void> {
    await this.ensure([convoId])
    await this.get(convoId).reportLoss(loss)
  }

  timersOf(convoId: string) {
    return this.find(convoId)?.state.current.timers
  }

  /** Adds a conversation from an archive, or completes a removed one. */
  async adopt(archived: ArchivedConversation): Promise<void> {
    const known = this.#actors.get(archived.id)
    await (known ?? this.#add(archived.id)).adopt(archived, !known)
    if (!known) await this.#saveIndex()
  }

  #add(id: string): Actor {
    const actor = new Actor(this.context, this, id)
    this.#actors.set(id, actor)
    this.follower.follow(actor.state)
    return actor
  }

  #saveIndex(): Promise<void> {
    return this.context.records.set('conversations', [...this.#actors.keys()])
  }
}
