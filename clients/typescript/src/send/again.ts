// Chooses the messages that sendAgain() sends, one at a time.
import { hasExpired, meaningOf } from '../content/meaning.js'
import { lackedIn } from '../state/delivery.js'
import type { Item } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../state/taskcontext.js'

/** Reports whether a stored message is one of the account's that still has something to show. */
export function isWorthSending(state: State, item: Item, position: number, self: string): boolean {
  const meaning = meaningOf(item, 0)
  const isDoomed = state.current.outbox.some(c => c.kind === 'send' && c.typed?.erases?.includes(position))
  const isOwn = item.sender === self && item.id !== undefined
  const isGone = item.erased !== undefined || isDoomed || hasExpired(meaning, state.now())
  return isOwn && !isGone && (meaning.kind === 'message' || meaning.kind === 'edit')
}

/** The device may have missed the deletion, or be holding it. */
async function isDeletedAtServer({ api }: TaskContext, convoId: string, { seq, createdAt }: Item): Promise<boolean> {
  const page = await api.call('getMessages', { convoId, sinceSeq: seq - 1, limit: 1, markRead: false, deleted: true })
  return page.deleted?.some(entry => entry.seq === seq && entry.createdAt === createdAt) === true
}

/** Returns the position of the next message before `end` that the other account lacks. */
export async function nextToSendAgain(context: TaskContext, state: State, end: number): Promise<number | undefined> {
  await context.wait(async () => state.watcher?.caughtUp()) // The log may have had a deletion.
  for (const [start, stop] of lackedIn(state.current)) {
    for (let position = start; position < Math.min(stop, end); position++) {
      const item = await state.readMessage(position)
      if (!isWorthSending(state, item, position, context.signer.did)) continue
      if (!(await isDeletedAtServer(context, state.id, item))) return position
    }
  }
  return undefined
}
