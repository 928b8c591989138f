// Chooses the messages that sendAgain() sends, one at a time.
import { CatbirdError } from '../base/errors.js'
import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import { lackedIn, positionsIn } from '../messages/delivery.js'
import type { Location } from '../messages/messages.js'
import { offeredIn } from '../messages/offered.js'
import type { Notices } from '../receive/notices.js'
import type { Item } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'

/** Reports whether a message is one of the account's that still has something to show. */
export function isWorthSending(state: State, item: Item, self: string): boolean {
  const meaning = meaningOf(item, 0)
  const subject = meaning.target ?? idOf(item, state.id)
  const isDoomed = state.current.outbox.some(c => c.kind === 'send' && c.typed?.deletes === subject)
  const isOwn = item.sender === self && item.id !== undefined
  const isGone = item.erased !== undefined || isDoomed || hasExpired(meaning, state.now())
  return isOwn && !isGone && (meaning.kind === 'message' || meaning.kind === 'edit')
}

/** The device may have missed the deletion, or be holding it. */
async function isDeletedAtServer({ api }: TaskContext, convoId: string, { seq, createdAt }: Item): Promise<boolean> {
  const page = await api.call('getMessages', { convoId, sinceSeq: seq - 1, limit: 1, markRead: false, deleted: true })
  return page.deleted?.some(entry => entry.seq === seq && entry.createdAt === createdAt) === true
}

/** Returns the next message that the other account lacks: an imported one, or else one before the position `end`. */
export async function nextToSendAgain(context: TaskContext, state: State, end: number): Promise<Location | undefined> {
  // This also applies the deletions that the log has had.
  const named = (await context.wait(async () => context.messages.index?.findOwn(offeredIn(state.current).lacked))) ?? []
  const all: Location[] = [...named, ...positionsIn(lackedIn(state.current)).map(position => ({ position }))]
  const imported = all.filter(({ offset }) => offset !== undefined)
  const stored = all.filter(({ position, offset }) => offset === undefined && position < end)
  for (const location of [...imported, ...stored.sort((a, b) => a.position - b.position)]) {
    const item = await context.messages.readAt(location)
    if (!item || !isWorthSending(state, item, context.signer.did)) continue
    if (!(await isDeletedAtServer(context, state.id, item))) return location
  }
  return undefined
}

/** Returns the message that a group gets again, unless it was edited or deleted since the user asked. */
export async function copyToSend(
  context: TaskContext,
  notices: Notices,
  { id, newcomers }: { id: string; newcomers: string[] },
): Promise<Location | undefined> {
  const found = await context.wait(async () => context.messages.index?.findCopyable(id))
  if (!found || !('position' in found) || found.position === undefined) return undefined
  const dids = found.newcomers.filter(did => !newcomers.includes(did))
  if (dids.length > 0)
    throw new CatbirdError('NotAuthorized', 'somebody has joined since the offer, and would read the message', { dids })
  const item = await context.messages.read(found.position)
  if (await isDeletedAtServer(context, context.messages.state.id, item)) return undefined
  const noticed = await notices.findDeleted(new Map([[found.row.id, { typed: true }]]))
  return noticed.length > 0 ? undefined : { position: found.position }
}
