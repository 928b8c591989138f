// One stream of the new messages of all conversations. The device keeps its cursors.
import { Deferred } from '../base/async.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import type { Draft } from '../content/compose.js'
import { holdLock } from '../device/election.js'
import type { Message } from '../model/types.js'
import type { Handled, Next, NextPassage } from '../timeline/types.js'
import { acceptInvitations } from './accepting.js'
import type { Conversation, Owner } from './conversation.js'
import { watchMembers, type MemberEvent } from './members.js'
import { toMessage } from './message.js'
import { replier, type Client } from './reply.js'

/** If the device already has an edit, `text` and `typed` are the latest. A later edit does not bring it again. */
export interface NewMessage extends Message {
  /** The conversation in which it was sent, or its latest successor that this device has joined. */
  conversation: Conversation
  /** The conversation in which it was sent, and to which `index` and `seq` refer. */
  convoId: string
  /** Posts an answer, and returns its id. If the message comes again, the same calls send nothing more. */
  reply: (draft: string | Draft) => Promise<string>
}

export interface NewMessageOptions {
  /** Decides whether to accept an invitation. Check `info.invitedBy`, unless anybody may use your bot. */
  accept?: (invitation: Conversation) => boolean | Promise<boolean>
  /** Also yields own and erased messages, edits, deletions, reactions, receipts and timers, with their first text. */
  all?: boolean
  /** Ends the stream once the current message is handled. */
  signal?: AbortSignal
}

/** @internal */
export type Incoming = NewMessage | MemberEvent

/** @internal With `members`, the reader also returns joins and departures. */
export type ReaderOptions = NewMessageOptions & { members?: boolean }

/** @internal */
export const isMessage = (incoming: Incoming): incoming is NewMessage => 'index' in incoming

const handleOf = (incoming: Incoming): Handled => ({
  convoId: incoming.convoId,
  id: incoming.id,
  ...(isMessage(incoming) && { index: incoming.index }),
})

/** The reader of each client. Once its `signal` is aborted, another one may take its place. */
const readers = new WeakMap<Client, { signal?: AbortSignal; done: Deferred }>()

/** @internal The one reader of a device's cursors. */
export class Reader {
  readonly #done = new Deferred()
  readonly #stops: (() => void)[]
  #changed = new Deferred()
  #hasTurn = false
  #isClosed = false
  #failure?: CatbirdError

  /** `sharedName` is the store's `sharedName`. */
  constructor(
    private readonly client: Client,
    private readonly owner: Owner,
    sharedName: string | undefined,
    private readonly options: ReaderOptions,
    /** Lets another reader start once the signal aborts. An app may abandon a generator, which never calls close(). */
    endsWithSignal: boolean,
  ) {
    const { accept, signal } = options
    if (accept !== undefined && typeof accept !== 'function')
      throw new CatbirdError('InvalidRequest', 'accept must be a function, such as () => true')
    if (signal !== undefined && !('aborted' in (Object(signal) as object)))
      throw new CatbirdError('InvalidRequest', 'signal must be the signal of an AbortController')
    const earlier = readers.get(client)
    if (earlier && !earlier.signal?.aborted)
      throw new CatbirdError('InvalidRequest', 'messages() has one cursor, and is already being read')
    earlier?.done.resolve()
    readers.set(client, { signal: endsWithSignal ? signal : undefined, done: this.#done })
    this.#stops = [
      client.on('change', this.wake),
      client.on('close', this.wake),
      client.on('close', this.#done.resolve),
    ]
    if (accept) this.#stops.push(acceptInvitations(client, owner, accept, signal))
    signal?.addEventListener('abort', this.wake)
    const takeTurn = () => {
      this.#hasTurn = true
      if (options.members && !this.#isClosed) this.#stops.push(watchMembers(client, owner, this.wake))
      this.wake()
    }
    if (sharedName === undefined) takeTurn()
    else void holdLock(`${sharedName}/messages`, this.#done.promise, takeTurn)
  }

  /** Makes next() look again. */
  readonly wake = (): void => {
    this.#changed.resolve()
  }

  /** Makes next() throw. */
  fail(error: unknown): void {
    this.#failure ??= toError(error)
    this.wake()
  }

  /**
   * Waits for a message. The conversations in `busy` wait, and so do their predecessors and successors.
   * Returns undefined once the signal is aborted, and throws when the client stops.
   */
  async next(busy: ReadonlySet<string> = new Set()): Promise<Incoming | undefined> {
    const { owner } = this
    const { all = false, members = false, signal } = this.options
    const isAborted = () => signal?.aborted === true
    while (!isAborted()) {
      owner.gateway.lifetime.throwIfEnded()
      if (this.#failure) throw this.#failure
      this.#changed = new Deferred()
      const next = this.#hasTurn ? await owner.call('nextMessage', all, [...busy], members) : undefined
      owner.gateway.lifetime.throwIfEnded()
      const message = next && this.#toIncoming(next)
      if (isAborted()) break
      if (message) return message
      await this.#changed.promise
    }
    return undefined
  }

  /** Returns the message that already waits behind another, unless the signal is aborted. It moves no cursor. */
  async after(incoming: Incoming): Promise<Incoming | undefined> {
    const { all = false, signal } = this.options
    const next = await this.owner.call('messageAfter', handleOf(incoming), all)
    return next && !signal?.aborted ? this.#toIncoming(next) : undefined
  }

  #toIncoming(next: Next | NextPassage): Incoming | undefined {
    const { client, owner } = this
    const { convoId, continuesIn } = next
    const find = (wanted: string) => client.conversations().find(({ id }) => id === wanted)
    const conversation = find(continuesIn)
    if (!conversation) return undefined
    const origin = find(convoId) ?? conversation
    if ('did' in next) {
      const { kind, did, id } = next
      return { kind, did, id, convoId, conversation, reply: replier(client, owner, origin, id) }
    }
    const message = toMessage(next.item, convoId, next.index, next.edit)
    return { ...message, convoId, conversation, reply: replier(client, owner, origin, message.id, message.id) }
  }

  /** Moves the cursor past the message. */
  handled(incoming: Incoming): Promise<void> {
    return this.owner.call('messageHandled', handleOf(incoming))
  }

  /** Throws the reason why reading has failed, unless the app has closed the client. */
  throwUnlessClosed(error: unknown): void {
    const reason = this.owner.gateway.lifetime.reason ?? error
    if (!hasCode(reason, 'Closed')) throw reason
  }

  close(): void {
    this.#isClosed = true
    if (readers.get(this.client)?.done === this.#done) readers.delete(this.client)
    this.#done.resolve()
    for (const stop of this.#stops) stop()
    this.options.signal?.removeEventListener('abort', this.wake)
  }
}

/** @internal `sharedName` is the store's `sharedName`. */
export async function* newMessages(
  client: Client,
  owner: Owner,
  sharedName: string | undefined,
  { accept, all, signal }: NewMessageOptions,
): AsyncGenerator<NewMessage, void> {
  const reader = new Reader(client, owner, sharedName, { accept, all, signal }, true)
  try {
    for (let message; (message = await reader.next());) {
      if (isMessage(message)) yield { ...message }
      await reader.handled(message)
    }
  } catch (error) {
    reader.throwUnlessClosed(error)
  } finally {
    reader.close()
  }
}
