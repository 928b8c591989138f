// One stream of the new messages of all conversations. The device keeps its cursors.
import { Deferred, Task } from '../base/async.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import type { Draft } from '../content/compose.js'
import { holdLock } from '../device/election.js'
import type { Message } from '../model/types.js'
import type { Conversation, Owner } from './conversation.js'
import { toMessage } from './message.js'
import { replier, type Client } from './reply.js'

const DECISION_TIMEOUT_MS = 30_000

export interface NewMessage extends Message {
  /** The conversation in which it was sent, or its latest successor that this device has joined. */
  conversation: Conversation
  /** The conversation in which it was sent, and to which `index` and `seq` refer. */
  convoId: string
  /**
   * Posts an answer, and returns its id. If the message comes again, the same calls send nothing more.
   * It follows a conversation that is replaced.
   */
  reply: (draft: string | Draft) => Promise<string>
}

export interface NewMessageOptions {
  /** Decides which invitations to accept. It is called for each, and again when its `info` changes or it has thrown. */
  accept?: (invitation: Conversation) => boolean | Promise<boolean>
  /** Also yields this account's messages, edits, deletions, reactions, receipts and erased messages. */
  all?: boolean
  /** Ends the stream once the message in hand is handled. */
  signal?: AbortSignal
}

/** The reader of each client. */
const readers = new WeakMap<Client, { signal?: AbortSignal; done: Deferred }>()

/** @internal `sharedName` is that of the store. */
export async function* newMessages(
  client: Client,
  owner: Owner,
  sharedName: string | undefined,
  { accept, all = false, signal }: NewMessageOptions,
): AsyncGenerator<NewMessage, void> {
  if (accept !== undefined && typeof accept !== 'function')
    throw new CatbirdError('InvalidRequest', 'accept must be a function, such as () => true')
  if (signal !== undefined && !('aborted' in Object(signal)))
    throw new CatbirdError('InvalidRequest', 'signal must be the signal of an AbortController')
  const earlier = readers.get(client)
  if (earlier && !earlier.signal?.aborted)
    throw new CatbirdError('InvalidRequest', 'messages() has one cursor, and is already being read')
  earlier?.done.resolve()
  const reader = { signal, done: new Deferred() }
  readers.set(client, reader)
  const { lifetime } = owner.link
  let changed = new Deferred()
  const wake = () => {
    changed.resolve()
  }
  const stops = [client.on('change', wake), client.on('close', wake), client.on('close', reader.done.resolve)]
  if (accept) stops.push(acceptInvitations(client, owner, accept, signal))
  signal?.addEventListener('abort', wake)
  const isAborted = () => signal?.aborted === true
  let hasTurn = sharedName === undefined
  if (sharedName !== undefined)
    void holdLock(`${sharedName}/messages`, reader.done.promise, () => {
      hasTurn = true
      wake()
    })
  try {
    while (!isAborted()) {
      lifetime.throwIfEnded()
      changed = new Deferred()
      const next = hasTurn ? await owner.call('nextMessage', all) : undefined
      lifetime.throwIfEnded()
      const conversation = next && client.conversations().find(({ id }) => id === next.continuesIn)
      if (isAborted()) return
      if (!conversation) {
        await changed.promise
        continue
      }
      const { item, convoId, index } = next
      const message = toMessage(item, convoId, index)
      const origin = client.conversations().find(({ id }) => id === convoId) ?? conversation
      yield { ...message, convoId, conversation, reply: replier(client, owner, origin, message.id) }
      await owner.call('messageHandled', { convoId, index, id: message.id })
    }
  } catch (error) {
    const reason = lifetime.reason ?? error
    if (!hasCode(reason, 'Closed')) throw reason
  } finally {
    if (readers.get(client) === reader) readers.delete(client)
    reader.done.resolve()
    for (const stop of stops) stop()
    signal?.removeEventListener('abort', wake)
  }
}

const isInvitation = ({ info }: Conversation) =>
  !info.accepted && info.status !== 'removed' && info.replacedBy === undefined

/** The app's decision may depend on something that is down for a while. */
function askAgain(cause: unknown): never {
  throw new CatbirdError('Unexpected', `accept has failed: ${String(cause)}`, { cause, temporary: true })
}

/** It works beside the stream, so that neither delays the other. Returns a function that stops it. */
function acceptInvitations(
  client: Client,
  owner: Owner,
  decide: NonNullable<NewMessageOptions['accept']>,
  signal?: AbortSignal,
): () => void {
  const { lifetime } = owner.link
  const due = new Set<Conversation>()
  let stopped = false
  const isRunning = () => !stopped && !signal?.aborted && !lifetime.reason
  async function work() {
    let failure: CatbirdError | undefined
    for (const chat of [...due]) {
      due.delete(chat)
      if (!isRunning() || !isInvitation(chat)) continue
      try {
        const { info } = chat
        const wanted = await lifetime.limit(DECISION_TIMEOUT_MS, async () => decide(chat)).catch(askAgain)
        // The decision is about what the app has seen.
        if (wanted && chat.info === info && isRunning()) await chat.accept()
      } catch (cause) {
        const error = toError(cause)
        if (isRunning()) owner.report(error, chat)
        if (error.temporary) due.add(chat)
        if (error.temporary) failure = error
      }
    }
    if (failure) throw failure
  }
  const task = new Task(work, () => undefined)
  const note = (chat: Conversation) => {
    if (!isInvitation(chat)) return
    due.add(chat)
    task.wake()
  }
  const off = client.on('change', note)
  client.conversations().forEach(note)
  return () => {
    stopped = true
    off()
    task.stop()
  }
}
