// Finds or creates the one conversation of two accounts. See docs/protocol.md.
import type { WorkerContext } from '../account/context.js'
import { listBlocks } from '../api/blocks.js'
import { backoff, Task } from '../base/async.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, ignore, toError } from '../base/errors.js'
import { strangersIn } from '../protection/pair.js'
import { hasSuccessor, predecessorOf, successorOf } from '../state/chain.js'
import { shownInfo } from '../state/standing.js'
import type { Actor } from './actor.js'
import type { Actors } from './actors.js'
import type { Listing } from './listing.js'

const MAX_ATTEMPTS = 10
/** How long the server may take before the stored conversation is used without its answer. */
const PATIENCE_MS = 2000
/** How many attempts wait for the invitation to a successor, which follows the replacement. */
const SUCCESSOR_ATTEMPTS = 4

/** The direct conversations of a device. */
export class Directs {
  readonly #running = new Map<string, Promise<string>>()
  /** Leaves direct conversations with blocked accounts. A device that was killed can leave them open. */
  readonly reviewBlocks = new Task(
    () => this.#endBlocked(),
    error => {
      this.context.report(error)
    },
  )

  constructor(
    private readonly context: WorkerContext,
    private readonly actors: Actors,
    private readonly listing: Listing,
  ) {}

  /** Returns the id of the conversation with `did`. Concurrent calls share one search. */
  find(did: string): Promise<string> {
    const running = this.#running.get(did) ?? this.#search(did).finally(() => this.#running.delete(did))
    this.#running.set(did, running)
    return running
  }

  /** Leaves the conversations with a blocked account, except the invitations that the block hides. */
  async end(did: string): Promise<void> {
    const { api } = this.context
    const leaveKnown = () => {
      const open = this.#outlastingBlock().filter(({ state }) => state.current.info.directWith === did)
      return Promise.all(open.map(({ id }) => this.actors.change(id, { kind: 'leave', id: randomId(), urgent: true })))
    }
    await leaveKnown()
    if (did.includes('#')) return
    // Another device may have started or accepted a conversation with the account.
    const { convoId } = await api.call('getDirect', { did })
    if (convoId) await this.listing.fetch(convoId).then(leaveKnown)
  }

  /** Leaves without using the outbox, where the change could wait until after the block has ended. */
  async #endBlocked(): Promise<void> {
    // Predecessors come first, because end() finds them only through their successor.
    const rank = ({ state }: Actor) => (hasSuccessor(state.current) ? 0 : 1)
    const open = this.#outlastingBlock().sort((a, b) => rank(a) - rank(b))
    const blocked = new Set(open.length > 0 ? await listBlocks(this.context.api.background()) : [])
    for (const actor of open) {
      const { info, outbox } = actor.state.current
      const isEnding = info.status === 'removed' || outbox.some(({ kind }) => kind === 'leave')
      if (isEnding || !blocked.has(info.directWith ?? '')) continue
      await this.context.api
        .call('leaveConvo', { convoId: actor.id, idempotencyKey: randomId() }, 1)
        .catch(ignore('NotMember', 'ConvoNotFound'))
      actor.checkMembers()
    }
  }

  /** Returns the direct conversations that the server keeps open after a block. */
  #outlastingBlock(): Actor[] {
    return this.actors.all().filter(({ state }) => {
      const { info, outbox } = state.current
      // A queued message accepts an invitation, and no block hides a successor.
      const isVisible = info.accepted || predecessorOf(state.current) !== undefined || outbox.length > 0
      return info.directWith !== undefined && info.status !== 'removed' && isVisible
    })
  }

  async #search(did: string): Promise<string> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const id = await this.#try(did, attempt).catch(
        ignore('DirectConvoExists', 'NotMember', 'ConvoNotFound', 'ConvoReplaced'),
      )
      if (id) return id
      await this.context.lifetime.sleep(backoff(attempt, 1000))
    }
    throw new CatbirdError('Unavailable', `the conversation with ${did} is not ready yet`, { temporary: true })
  }

  /** Returns undefined, or throws, if another device or account has changed something in the meantime. */
  async #try(did: string, attempt: number): Promise<string | undefined> {
    const known = this.#stored(did)
    const answer = known ? await this.#askBriefly(did) : await this.context.api.call('getDirect', { did })
    if (!answer) return known?.id
    if (answer.convoId) return this.#enter(answer.convoId, did)
    if (attempt < SUCCESSOR_ATTEMPTS && this.#awaitsSuccessor(did)) return undefined
    if ((await listBlocks(this.context.api)).includes(did))
      throw new CatbirdError('NotAuthorized', `you have blocked ${did}; unblock the account first`)
    const { accepted, status } = known?.state.current.info ?? {}
    if (!known || !accepted || status === 'broken') return this.#create(did)
    // The other account has left, or a restore has lost the conversation, which this device then creates again.
    await this.actors.change(known.id, { kind: 'add', id: randomId(), dids: [did] })
    return known.id
  }

  /** Returns undefined if the server cannot be reached. */
  #askBriefly(did: string) {
    const { api, lifetime } = this.context
    const ask = () =>
      api.call('getDirect', { did }, 1).catch((error: unknown) => {
        if (!toError(error).temporary) throw error
        return undefined
      })
    return lifetime.limit(PATIENCE_MS, ask, () => undefined)
  }

  #with(did: string): Actor[] {
    return this.actors.all().filter(({ state }) => {
      const { direct, directWith, members } = state.current.info
      return direct && directWith === did && members.length > 0
    })
  }

  /** Returns the newest open conversation with `did`, preferably one that the account has not left. */
  #stored(did: string): Actor | undefined {
    const open = this.#with(did)
      .filter(({ state }) => state.current.info.status !== 'removed' && !hasSuccessor(state.current))
      .reverse()
    return open.find(({ state }) => state.current.info.members.includes(did)) ?? open[0]
  }

  #awaitsSuccessor(did: string): boolean {
    return this.#with(did).some(({ state }) => {
      if (!hasSuccessor(state.current) || !state.current.info.members.includes(did)) return false
      const successor = this.actors.find(successorOf(state.current))?.state.current
      return !successor?.group && successor?.info.status !== 'removed'
    })
  }

  async #create(did: string): Promise<string> {
    const id = randomId()
    await this.actors.change(id, { kind: 'create', id, name: '', dids: [did], directWith: did })
    return id
  }

  /** Accepts the conversation that the server has named, and checks who is in its group. */
  async #enter(id: string, did: string): Promise<string | undefined> {
    const { actors } = this
    const isReady = (actor?: Actor) => {
      if (!actor) return false
      const { group } = actor.state.current
      const info = shownInfo(actor.state.current, this.context.signer.did)
      return info.direct && info.accepted && info.members.includes(did) && (group ?? info.status === 'broken')
    }
    if (!isReady(actors.find(id))) await this.listing.fetch(id)
    const actor = actors.find(id)
    if (!actor || actor.state.current.info.members.length === 0) return undefined
    this.#check(actor, did)
    if (!isReady(actor)) await actor.accept(did)
    this.#check(actor, did)
    return isReady(actor) ? id : undefined
  }

  #check({ id, state }: Actor, did: string): void {
    const { info, group } = state.current
    if (info.directWith !== did || !info.direct || strangersIn(group, did, this.context.signer.did).length > 0)
      throw new CatbirdError('UnconfirmedMembers', `the server names ${id}, which is not only between you and ${did}`)
  }
}
