// Replies to a message exactly once, in its conversation or in that conversation's successor.
import { Deferred } from '../base/async.js'
import { CatbirdError, ignore } from '../base/errors.js'
import type { Draft } from '../content/compose.js'
import type { Conversation, Owner } from './conversation.js'

const SUCCESSOR_PATIENCE_MS = 20_000

/** @internal */
export interface Client {
  conversations(): Conversation[]
  on(event: 'change', listener: (conversation: Conversation) => void): () => void
  on(event: 'close', listener: () => void): () => void
}

/** The conversations whose successor did not arrive in time. The successor may not include this account. */
const overdue = new WeakSet<Conversation>()

/** @internal Returns NewMessage.reply for the message or the member event `causeId` in `origin`. */
export function replier(client: Client, owner: Owner, origin: Conversation, causeId: string, replyTo?: string) {
  let count = 0
  return async (draft: string | Draft): Promise<string> => {
    const id = `reply/${causeId}/${String(count++)}`
    const fields = { replyTo, ...(typeof draft === 'string' ? { text: draft } : draft) }
    // The server names the successors, and a faulty server could make them form a cycle.
    const tried = new Set<Conversation>()
    for (let chat: Conversation | undefined = origin; chat && !tried.has(chat);) {
      tried.add(chat)
      const posting = chat.info.replacedBy ? owner.call('earlierPost', chat.id, id) : chat.post(fields, { id })
      const sent = await posting.catch(ignore('ConvoReplaced'))
      if (sent) return sent
      await owner.call('discardPost', chat.id, id)
      chat = await successorOf(client, owner, chat)
    }
    throw new CatbirdError('ConvoReplaced', 'the conversation was replaced by one that this account has not joined')
  }
}

async function successorOf(client: Client, owner: Owner, chat: Conversation): Promise<Conversation | undefined> {
  // Both sides of the replacement must agree.
  const isSuccessor = ({ id, info }: Conversation) => id === chat.info.replacedBy && info.replaces === chat.id
  const find = () => client.conversations().find(other => isSuccessor(other) && other.info.accepted)
  if (find() ?? overdue.has(chat)) return find()
  const found = new Deferred()
  const off = client.on('change', () => {
    if (find()) found.resolve()
  })
  const giveUp = () => void overdue.add(chat)
  await owner.gateway.lifetime.limit(SUCCESSOR_PATIENCE_MS, () => found.promise, giveUp).finally(off)
  return find()
}
