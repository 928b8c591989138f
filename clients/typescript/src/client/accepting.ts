// Accepts the invitations that a bot wants.
import { Task } from '../base/async.js'
import { CatbirdError, toError } from '../base/errors.js'
import type { Conversation, Owner } from './conversation.js'
import type { Client } from './reply.js'

const DECISION_TIMEOUT_MS = 30_000

const isInvitation = ({ info }: Conversation) =>
  !info.accepted && info.status !== 'removed' && info.replacedBy === undefined

/** The app's decision may depend on something that is down for a while. */
function askAgain(cause: unknown): never {
  throw new CatbirdError('Unexpected', `accept has failed: ${String(cause)}`, { cause, temporary: true })
}

/** @internal It works beside the stream, so that neither delays the other. Returns a function that stops it. */
export function acceptInvitations(
  client: Client,
  owner: Owner,
  decide: (invitation: Conversation) => boolean | Promise<boolean>,
  signal?: AbortSignal,
): () => void {
  const { lifetime } = owner.gateway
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
