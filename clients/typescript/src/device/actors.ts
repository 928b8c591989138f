import type { WorkerContext } from '../account/context.js'
import { CatbirdError } from '../base/errors.js'
import type { Loss } from '../mls/header.js'
import type { Change } from '../model/changes.js'
import type { ArchivedConversation } from '../model/internal.js'
import { checkEquals } from '../protection/pair.js'
import type { Host } from '../send/host.js'
import { readRemnant, type Remnant } from '../state/remnant.js'
import type { Follower } from '../messages/follower.js'
import { Actor } from './actor.js'
import { Forgetting } from './forget.js'

const CONCURRENT_BOOKMARKS = 4

/** The conversations of a device, and their stored index. */
export class Actors implements Host {
  readonly forgetting: Forgetting
  readonly #dropped = new Set<string>()
  readonly #actors = new Map<string, Actor>()
  /** The conversation whose timeline was read last. */
  #shown?: string
  /** Set from a connect until its listing ends. The listing usually shows that no members need to be fetched. */
  #awaitsListing = false

  constructor(
    private readonly context: WorkerContext,
    private readonly follower: Follower,
    readonly refetch: Host['refetch'],
    readonly newcomersTo: Host['newcomersTo'],
  ) {
    this.forgetting = new Forgetting(context, this, follower)
  }

  async load(): Promise<void> {
    await this.forgetting.resume()
    const { records } = this.context
    const ids = (await records.get<string[]>('conversations')) ?? []
    for (const prefix of ['conversation/', 'part/conversation/']) await records.preload(prefix)
    await Promise.all(ids.map(id => this.#add(id).load()))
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
    let added = false
    for (const id of ids.filter(id => !this.#actors.has(id))) added = (await this.#admit(id)) || added
    if (added) await this.#saveIndex()
  }

  /** Stops routing to a conversation. It stays in the stored index until unlist(). */
  drop(id: string): void {
    this.#actors.delete(id)
    this.#dropped.add(id)
  }

  async unlist(id: string): Promise<void> {
    const { records } = this.context
    if (this.#dropped.delete(id)) return this.#saveIndex()
    const stored = (await records.get<string[]>('conversations')) ?? [] // The device is starting.
    await records.set(
      'conversations',
      stored.filter(other => other !== id),
    )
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
      if (!this.#actors.has(convoId)) this.#add(convoId)
      const queued = this.#saveIndex().then(() => this.get(convoId).outbox.queue(change))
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

  /** The user is looking at the conversation. */
  noteShown(convoId: string): void {
    this.#shown = convoId
    if (!this.#awaitsListing) this.find(convoId)?.reviewDevices()
  }

  /** The device has missed events, so the devices of any member may have changed. */
  noteConnected(): void {
    for (const actor of this.all()) actor.doubtDevices()
    this.#awaitsListing = true
  }

  /** The listing has ended, with or without success. */
  noteListed(): void {
    this.#awaitsListing = false
    this.find(this.#shown)?.reviewDevices()
  }

  /** Finishes the queued changes, and stores the bookmarks that are not due yet. */
  async windUp(): Promise<void> {
    await this.context.lifetime.saved()
    // A change that is stuck must not hold up the bookmarks.
    await Promise.all([this.#saveBookmarks(), ...this.all().map(actor => actor.drained())])
    await this.#saveBookmarks()
  }

  async reportLoss(convoId: string, loss: Loss): Promise<void> {
    if (await this.forgetting.isForgotten(convoId)) return
    await this.ensure([convoId])
    await this.get(convoId).reportLoss(loss)
  }

  wake(convoId: string): void {
    this.find(convoId)?.wake()
  }

  messagesOf(convoId: string) {
    return this.find(convoId)?.messages
  }

  readonly snapshotOf = (convoId: string) => this.find(convoId)?.state.current

  /** Adds a conversation from an archive, or completes a removed one. */
  async adopt(archived: ArchivedConversation): Promise<void> {
    const isNew = await this.#admit(archived.id)
    await this.get(archived.id).adopt(archived)
    if (isNew) await this.#saveIndex()
  }

  /** Adds a conversation, with its remnant if it was forgotten. Returns false if the device already has it. */
  async #admit(id: string): Promise<boolean> {
    if (this.#actors.has(id)) return false
    await this.forgetting.settled(id)
    const remnant = await readRemnant(this.context.records, id)
    if (this.#actors.has(id)) return false
    this.#add(id, remnant)
    return true
  }

  #add(id: string, remnant?: Remnant): Actor {
    const actor = new Actor(this.context, this, id, remnant)
    this.#actors.set(id, actor)
    this.follower.follow(actor.messages)
    return actor
  }

  async #saveBookmarks(): Promise<void> {
    const queue = this.all()
    const save = async () => {
      for (let actor; (actor = queue.pop());) await actor.saveBookmark()
    }
    await Promise.all(Array.from({ length: CONCURRENT_BOOKMARKS }, save))
  }

  #saveIndex(): Promise<void> {
    return this.context.records.set('conversations', [...this.#actors.keys(), ...this.#dropped])
  }
}
