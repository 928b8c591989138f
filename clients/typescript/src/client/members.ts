// Makes the device look for joins and departures while a bot handles them.
import { Task } from '../base/async.js'
import type { Conversation, Owner } from './conversation.js'
import type { NewMessage } from './incoming.js'
import type { Client } from './reply.js'

/** How often the device checks whose members are due for a review. Only a conversation that is due causes a request. */
const REVIEW_MS = 1000

/**
 * Another account has joined or left. There is none for a declined invitation, an unconfirmed member, or those who were
 * there before the first call with `onMember`. An acceptance can take 30 seconds to show, and longer with many open
 * invitations. Check `conversation.info.members` before you greet somebody who may have left again.
 */
export interface MemberEvent {
  /** `joined` follows the account's acceptance. `left` also covers a removal. */
  kind: 'joined' | 'left'
  did: string
  /** It stays the same if the event comes again. */
  id: string
  /** The conversation in which it has happened, or its latest successor that this device has joined. */
  conversation: Conversation
  /** The conversation in which it has happened. */
  convoId: string
  /** Posts a message, and returns its id. If the event comes again, the same calls send nothing more. */
  reply: NewMessage['reply']
}

/**
 * @internal Reviews the members independently of the message stream, so that neither delays the other. Returns a
 * function that stops the reviews.
 */
export function watchMembers(client: Client, owner: Owner, onEvents: () => void): () => void {
  const task: Task = new Task(
    async () => {
      task.wakeWithin(REVIEW_MS)
      if (await owner.call('reviewMembers')) onEvents()
    },
    // Only a client that has stopped fails here, which also ends the stream.
    onEvents,
  )
  const off = client.on('change', () => {
    task.wake()
  })
  task.wake()
  return () => {
    off()
    task.stop()
  }
}
