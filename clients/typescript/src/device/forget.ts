import type { Context } from '../account/context.js'
import type { ConvoView } from '../api/api.js'
import type { WelcomeView } from '../api/methods.gen.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, ignore } from '../base/errors.js'
import { Serial } from '../base/serial.js'
import { repetitionKeysOf } from '../messages/duplicates.js'
import { Pages } from '../messages/pages.js'
import { hasSuccessor } from '../state/chain.js'
import { readRemnant, writeRemnant } from '../state/remnant.js'
import { cursorKey } from '../timeline/cursors.js'
import { attendanceKey } from '../timeline/passages.js'
import type { Follower } from '../messages/follower.js'
import type { Actor } from './actor.js'
import type { Actors } from './actors.js'

const RECORD = 'forgetting'

/** The records to delete for a conversation. The plan is stored first, so that a restart can finish the deletion. */
interface Plan {
  id: string
  messageCount: number
  keys: string[]
}

/** Deletes ended conversations from the store, and prevents the server's remaining data from bringing them back. */
export class Forgetting {
  readonly #queue = new Serial()
  /** The conversation whose records are being deleted. */
  #current?: { id: string; done: Promise<unknown> }
  /** The value of performance.now() when a conversation was last forgotten. */
  #at = -Infinity

  constructor(
    private readonly context: Context,
    private readonly actors: Actors,
    private readonly follower: Follower,
  ) {}

  /** Finishes a deletion that a crash has interrupted. */
  async resume(): Promise<void> {
    const plan = await this.context.records.get<Plan>(RECORD)
    if (plan) await this.#carryOut(plan)
  }

  /** Forgets a conversation and its predecessors. */
  forget(id: string): Promise<void> {
    const work = async () => {
      const actor = this.actors.find(id)
      if (!actor) return // The call was repeated.
      checkEnded(actor)
      for (const earlier of this.follower.scrollbacks.get(id)?.chain().toReversed() ?? []) {
        const done = this.#forgetOne(this.actors.get(earlier.id))
        this.#current = { id: earlier.id, done }
        await done.finally(() => (this.#current = undefined))
      }
    }
    return this.#queue.run(work)
  }

  /** Waits until the conversation's records can be written again. */
  async settled(id: string): Promise<void> {
    if (this.#current?.id === id) await this.#current.done.catch(() => undefined)
  }

  /** Reports whether a conversation is forgotten. Only a new membership or an archive brings it back. */
  async isForgotten(id: string): Promise<boolean> {
    return (await this.#remnantOf(id)) !== undefined
  }

  /** Leaves out the getConvos entries of forgotten conversations, unless the account has become a member again. */
  admit<T extends { view: ConvoView }>(entries: T[], requestedAt: number): Promise<T[]> {
    return this.#filter(entries, ({ view }) => this.#admits(view, requestedAt))
  }

  /** Leaves out the welcomes of forgotten conversations, unless a welcome is newer and the account has accepted it. */
  admitWelcomes(welcomes: WelcomeView[]): Promise<WelcomeView[]> {
    return this.#filter(welcomes, async ({ convoId, accepted, seq }) => {
      const remnant = await this.#remnantOf(convoId)
      return !remnant || (accepted && seq > remnant.seq)
    })
  }

  /** Starts over if a conversation is forgotten in the meantime. */
  async #filter<T>(all: T[], keeps: (item: T) => Promise<boolean>): Promise<T[]> {
    const [at, kept] = [this.#at, [] as T[]]
    for (const item of all) if (await keeps(item)) kept.push(item)
    return at === this.#at ? kept : this.#filter(kept, keeps)
  }

  async #admits({ id, members, replacedBy }: ConvoView, requestedAt: number): Promise<boolean> {
    const remnant = await this.#remnantOf(id)
    if (!remnant) return true
    if (remnant.wasReplaced && replacedBy !== undefined) return false
    const joinedAt = members?.find(member => member.did === this.context.signer.did)?.joinedAt
    if (requestedAt < this.#at) {
      this.actors.refetch(id) // The account may have left since.
    } else if (joinedAt !== undefined && joinedAt <= (remnant.left ?? '')) {
      // A restore has undone the departure.
      const input = { convoId: id, idempotencyKey: randomId() }
      await this.context.api.call('leaveConvo', input).catch(ignore('NotMember', 'ConvoNotFound'))
    } else {
      return true
    }
    return false
  }

  async #remnantOf(id: string) {
    await this.settled(id)
    return this.actors.find(id) ? undefined : readRemnant(this.context.records, id)
  }

  async #forgetOne(actor: Actor): Promise<void> {
    const { records } = this.context
    const { id, state } = actor
    const keys = await actor.end(() => {
      if (!hasSuccessor(state.current)) checkEnded(actor)
    })
    this.actors.drop(id)
    this.#at = performance.now()
    this.context.emit({ kind: 'forgotten', convoId: id })
    const indexKeys = await this.follower.release(id)
    const { messageCount } = state.current.info
    const plan = {
      id,
      messageCount,
      keys: [
        ...keys,
        cursorKey(id),
        attendanceKey(id),
        ...indexKeys,
        ...(await repetitionKeysOf(records, actor.messages)),
      ],
    }
    await writeRemnant(records, state.current, this.context.signer.did)
    await records.set(RECORD, plan)
    await this.#carryOut(plan)
  }

  async #carryOut({ id, messageCount, keys }: Plan): Promise<void> {
    const { records } = this.context
    await this.follower.forget(id)
    for (const key of keys) await records.delete(key)
    await new Pages(records, id).deleteAll(messageCount)
    await this.actors.unlist(id)
    await records.delete(RECORD)
  }
}

function checkEnded({ state }: Actor): void {
  const { status } = state.current.info
  if (status !== 'removed' && status !== 'replaced')
    throw new CatbirdError('InvalidRequest', 'the account is still in this conversation: call leave() first')
}
