import type { WorkerContext } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import type { Input, Output } from '../api/http.js'
import { Deferred, Task } from '../base/async.js'
import { CatbirdError, ignore } from '../base/errors.js'
import type { Listed } from '../send/invitation.js'
import { acceptsPredecessor, isEstablished, isInvited } from '../state/standing.js'
import type { Timelines } from '../timeline/timelines.js'
import type { Groups } from '../trust/expected.js'
import type { Actors } from './actors.js'
import { knownOf, type Known } from './known.js'
import { isSuccessor, ReplacementChecker, MAX_PREDECESSORS } from './replacements.js'
import { fetchUpdates } from './updates.js'

// With more changed conversations than this, listing all of them needs fewer requests.
const MAX_FETCHED_SINGLY = 100
/** How long loaded() waits without progress. */
const PATIENCE_MS = { online: 30_000, offline: 10_000 }

/** Fetches the account's conversations from the server, and passes each entry to its actor. */
export class Listing {
  readonly #task = new Task(
    () => this.#fetchChanged(),
    error => {
      this.context.report(error)
    },
  )
  readonly #replacements: ReplacementChecker
  /** The conversations to fetch, or undefined if events may have been lost and all of them must be listed. */
  #changed?: Set<string>
  /** Resolves after the first complete listing. Until then, each failure rejects and replaces it. */
  #listed = new Deferred()
  #hasListed = false
  #observed = 0
  /** The conversations that the last complete listing lacked. Their actors find out whether the account was removed. */
  #unlisted: string[] = []
  readonly #groups: Groups = {
    all: () => this.actors.all().map(({ state }) => state.current),
    read: async convoId => {
      const view = (await this.#fetchPage({ convoId }, 1)).conversations.find(({ id }) => id === convoId)
      const actor = view && this.actors.find(convoId)
      await actor?.catchUp()
      return view && actor && { view, snapshot: actor.state.current }
    },
  }

  constructor(
    private readonly context: WorkerContext,
    private readonly actors: Actors,
    private readonly timelines: Timelines,
    /** Is called after each complete listing. */
    private readonly onListed: () => void,
  ) {
    this.#replacements = new ReplacementChecker(context, actors)
  }

  /** Fetches one conversation in the background, or without an id, all of them. */
  refetch(convoId?: string): void {
    if (convoId === undefined || (this.#changed?.add(convoId).size ?? 0) > MAX_FETCHED_SINGLY) this.#changed = undefined
    this.#task.wake()
  }

  /** Fetches one conversation now. */
  async fetch(convoId: string): Promise<void> {
    this.context.api.pace.focus(convoId)
    await this.#fetchPage({ convoId })
  }

  /** Waits until the device has the conversations that the server lists, and has checked those that it does not. */
  async loaded(): Promise<void> {
    await this.#awaitListing()
    const unlisted = this.#unlisted.flatMap(id => this.actors.find(id) ?? [])
    await Promise.all(unlisted.filter(({ state }) => state.current.info.status !== 'removed').map(a => a.catchUp()))
  }

  stop(): void {
    this.#task.stop()
  }

  /** Waits until all conversations have been listed once, and until those that the device is creating exist. */
  async #awaitListing(): Promise<void> {
    // A connection starts the listing, but HTTP may work without one.
    if (!this.#hasListed && !this.context.online) this.refetch()
    const creations = this.actors.all().flatMap(({ state, outbox }) => {
      const [first] = state.current.outbox
      return first?.kind === 'create' ? [outbox.add(first).catch(() => undefined)] : []
    })
    const done = Promise.all([this.#listed.promise, ...creations]).then(() => true)
    for (let observed = -1, online = false; observed < this.#observed || (!online && this.context.online);) {
      observed = this.#observed
      online = this.context.online
      if (
        await this.context.lifetime.limit(
          PATIENCE_MS[online ? 'online' : 'offline'],
          () => done,
          () => false,
        )
      )
        return
    }
    throw new CatbirdError('TimedOut', 'the server has not listed the conversations', { temporary: true })
  }

  async #fetchChanged(): Promise<void> {
    const changed = this.#changed
    this.#changed = new Set()
    try {
      let allKnown = changed !== undefined
      if (!changed)
        await this.#listAll().finally(() => {
          this.actors.noteListed()
        })
      for (const convoId of changed ?? []) {
        const hasMembers = this.#isEstablished(convoId) || this.#isInvited(convoId)
        await this.#fetchPage({ convoId, members: hasMembers ? false : undefined })
        allKnown &&= this.actors.find(convoId) !== undefined
      }
      if (!allKnown) await this.#findPastInvitations()
    } catch (error) {
      this.#changed = undefined
      if (!this.#hasListed) {
        this.#listed.reject(error)
        this.#listed = new Deferred()
      }
      throw error
    }
  }

  async #listAll(): Promise<void> {
    const unlisted = new Set(
      this.actors.all().flatMap(({ id, state }) => (state.current.info.status === 'removed' ? [] : [id])),
    )
    await this.#applyUpdates(unlisted)
    this.#unlisted = [...unlisted]
    for (const id of unlisted) this.actors.find(id)?.checkMembers()
    for (const actor of this.actors.all()) if (actor.state.current.info.status === 'removed') actor.wake()
    this.#hasListed = true
    this.#listed.resolve()
    this.onListed()
  }

  /** Applies getUpdates, and removes the listed conversations from `unlisted`. */
  async #applyUpdates(unlisted: Set<string>): Promise<void> {
    const { actors, context } = this
    for (let cursor: string | undefined; ;) {
      const updates = await fetchUpdates(context, (after, limit) => this.#describe(after, limit), cursor)
      for (const known of updates.unchanged) {
        const actor = actors.find(known.sent.convoId)
        actor?.noteUnchanged(known, updates.asOf.interruptions)
        if (actor) this.timelines.noteUnchanged(known.sent)
        unlisted.delete(known.sent.convoId)
      }
      if (!this.#hasListed) this.#observed++
      const usable = updates.changed.filter(({ view }) => {
        unlisted.delete(view.id)
        const isUsable = view.members !== undefined || this.#needsNoMembers(view)
        if (!isUsable) this.refetch(view.id)
        return isUsable
      })
      const observed = await this.#observeAll(usable, updates.asOf.time, 0)
      if (!(cursor = updates.cursor)) return
      // The entries stay in memory until they are applied, so the next page waits for those of this one.
      const last = observed.findLast(({ ahead }) => ahead)
      await actors.find(last?.view.id)?.catchUp()
    }
  }

  #describe(after: string, limit: number): Known[] {
    const known: Known[] = []
    const rest = this.actors.all().filter(({ id }) => id > after)
    for (const { id, state, wantsBookmark } of rest.sort((a, b) => (a.id < b.id ? -1 : 1))) {
      const { current, self } = state
      const awaitsEntry = wantsBookmark && (current.guarded === true || current.info.protected)
      const one = knownOf(current, self, awaitsEntry ? undefined : this.timelines.expectedUnread(id))
      if (one && known.push(one) === limit) break
    }
    return known
  }

  async #fetchPage(query: Input<'getConvos'>, depth = 0): Promise<Output<'getConvos'>> {
    const asOf = { interruptions: this.context.api.interruptions, time: performance.now() }
    const page = await this.context.api.background(query.convoId).call('getConvos', query)
    if (query.members === false && !page.conversations.every(view => this.#needsNoMembers(view)))
      return this.#fetchPage({ convoId: query.convoId }, depth)
    const entries = page.conversations.map(view => ({ view, asOf }))
    return { ...page, conversations: (await this.#observeAll(entries, asOf.time, depth)).map(({ view }) => view) }
  }

  /** Returns the entries that do not belong to a forgotten conversation. */
  async #observeAll(entries: Listed[], requestedAt: number, depth: number): Promise<Listed[]> {
    const admitted = await this.actors.forgetting.admit(entries, requestedAt)
    await this.actors.ensure(admitted.map(({ view }) => view.id))
    // The app may forget a conversation in the meantime.
    for (const entry of admitted) await this.#observe(entry, depth).catch(ignore('ConvoNotFound'))
    return admitted
  }

  /**
   * Reports whether an entry can be applied without its members. It cannot if the account has been invited again or has
   * accepted, or if the conversation's protection has changed.
   */
  #needsNoMembers({ id, accepted, protected: guarded }: ConvoView): boolean {
    const isSame = accepted ? this.#isEstablished(id) : this.#isInvited(id)
    return isSame && guarded === this.actors.get(id).state.current.guarded
  }

  #isEstablished(convoId: string): boolean {
    const actor = this.actors.find(convoId)
    return actor !== undefined && isEstablished(actor.state.current, this.context.signer.did)
  }

  #isInvited(convoId: string): boolean {
    const actor = this.actors.find(convoId)
    return actor !== undefined && isInvited(actor.state.current)
  }

  async #observe(entry: Listed, depth: number): Promise<void> {
    const { view } = entry
    if (!this.#hasListed) this.#observed++
    const actor = this.actors.get(view.id)
    // The predecessor's entry is fetched first, because applying it binds the successor.
    if (view.replaces !== undefined && !isSuccessor(view.replaces, actor) && actor.isNew && depth < MAX_PREDECESSORS)
      await this.#fetchPage({ convoId: view.replaces }, depth + 1)
    await actor.loadBookmark(view)
    const neighbors = await this.#replacements.check(actor, view)
    this.timelines.observe(view)
    const wasUnlisted = actor.state.current.creator === undefined
    const successor = this.actors.snapshotOf(neighbors.replacedBy ?? '')
    const carriesConsent =
      this.actors.find(neighbors.replaces)?.state.current.info.accepted === true ||
      (successor !== undefined && acceptsPredecessor(successor, view.id, this.context.signer.did))
    await actor.observe(
      { ...entry, view: { ...view, ...neighbors } },
      carriesConsent,
      depth === 0 ? this.#groups : undefined,
    )
    // An archive was imported before the conversation was listed, and the successor may have deleted imported messages.
    if (wasUnlisted && actor.state.current.hasImports) await this.actors.find(neighbors.replacedBy)?.doubtImported()
  }

  /** Finds the conversations to which the account was added, and from which it was removed, while this device was away. */
  async #findPastInvitations(): Promise<void> {
    const { actors, context } = this
    const { deviceId } = context.signer
    let cursor: string | undefined
    do {
      const page = await context.api.background().call('getWelcomes', { deviceId, former: true, limit: 100, cursor })
      const ids = (await actors.forgetting.admitWelcomes(page.welcomes)).map(welcome => welcome.convoId)
      const past = ids.filter(id => (actors.find(id)?.state.current.info.status ?? 'removed') === 'removed')
      await actors.ensure(past)
      for (const { convoId, accepted } of page.welcomes)
        if (accepted && past.includes(convoId)) await actors.get(convoId).noteAccepted()
      for (const id of past) actors.get(id).checkMembers()
      cursor = page.cursor
    } while (cursor)
  }
}
