// With more changed conversations than this, listing all of them needs fewer requests.
import type { Context } from '../account/context.js'
import { Task } from '../base/async.js'
import type { Timelines } from '../timeline/timelines.js'
import type { Actors } from './actors.js'

const MAX_FETCHED_SINGLY = 100

/** Fetches the account's conversations from the server, and passes each entry to its actor. */
export class Listing {
  readonly #task = new Task(
    () => this.#fetchChanged(),
    error => {
      this.context.report(error)
    },
  )
  /** The conversations to fetch, or undefined if events may have been lost and all of them must be listed. */
  #changed?: Set<string>

  constructor(
    private readonly context: Context,
    private readonly actors: Actors,
    private readonly timelines: Timelines,
  ) {}

  /** Fetches one conversation in the background, or without an id, all of them. */
  refetch(convoId?: string): void {
    if (convoId === undefined || (this.#changed?.add(convoId).size ?? 0) > MAX_FETCHED_SINGLY) this.#changed = undefined
    this.#task.wake()
  }

  /** Fetches one conversation now. */
  async fetch(convoId: string): Promise<void> {
    await this.#fetchPage({ convoId })
  }

  stop(): void {
    this.#task.stop()
  }

  async #fetchChanged(): Promise<void> {
    const changed = this.#changed
    this.#changed = new Set()
    try {
      let allKnown = changed !== undefined
      if (!changed) await this.#listAll()
      for (const convoId of changed ?? []) {
        await this.#fetchPage({ convoId })
        allKnown &&= this.actors.find(convoId) !== undefined
      }
      if (!allKnown) await this.#findPastInvitations()
    } catch (error) {
      this.#changed = undefined
      throw error
    }
  }

  async #listAll(): Promise<void> {
    const unlisted = new Set(this.actors.all().filter(({ state }) => state.current.info.status !== 'removed'))
    let cursor: string | undefined
    do {
      const page = await this.#fetchPage({ limit: 100, cursor })
      for (const view of page.conversations) unlisted.delete(this.actors.get(view.id))
      cursor = page.cursor
    } while (cursor)
    for (const actor of unlisted) actor.checkMembers()
  }

  async #fetchPage(query: { convoId?: string; limit?: number; cursor?: string }) {
    const asOf = { interruptions: this.context.api.interruptions, time: performance.now() }
    const page = await this.context.api.call('getConvos', query)
    await this.actors.ensure(page.conversations.map(view => view.id))
    for (const view of page.conversations) {
      const acceptedPredecessor = this.actors.find(view.replaces)?.state.current.info.accepted
      await this.#inherit(view.replaces, view.id)
      await this.#inherit(view.id, view.replacedBy)
      this.timelines.observe(view)
      await this.actors.get(view.id).observe({ view, asOf }, acceptedPredecessor)
    }
    return page
  }

  /** The server must not be able to bring in a reader through a successor, whichever side it links, and in whatever order. */
  async #inherit(predecessor?: string, successor?: string): Promise<void> {
    const before = this.actors.find(predecessor)?.state.current
    if (!before?.proven || successor === undefined) return
    await this.actors.ensure([successor])
    const actor = this.actors.get(successor)
    if (!(await actor.inherit(before))) return
    const later = this.actors.all().filter(other => other.state.current.info.replaces === successor)
    for (const id of [actor.state.current.info.replacedBy, ...later.map(other => other.id)])
      await this.#inherit(successor, id)
  }

  /** Finds the conversations to which the account was added, and from which it was removed, while this device was away. */
  async #findPastInvitations(): Promise<void> {
    const { actors, context } = this
    const { deviceId } = context.signer
    let cursor: string | undefined
    do {
      const page = await context.api.call('getWelcomes', { deviceId, former: true, limit: 100, cursor })
      const ids = page.welcomes.map(welcome => welcome.convoId)
      const past = ids.filter(id => (actors.find(id)?.state.current.info.status ?? 'removed') === 'removed')
      await actors.ensure(past)
      for (const { convoId, accepted } of page.welcomes)
        if (accepted && past.includes(convoId)) await actors.get(convoId).noteAccepted()
      for (const id of past) actors.get(id).checkMembers()
      cursor = page.cursor
    } while (cursor)
  }
}
