// Decides which of the account's messages can be sent again for a member's new device. A direct conversation is treated
// as a group of two. A copy never reaches a new reader: it is sent only if nobody has joined since the original.
import { CatbirdError } from '../base/errors.js'
import { readKind } from '../content/kinds.js'
import { hasExpired, idOf, meaningOf } from '../content/meaning.js'
import type { Scrollback } from '../messages/scrollback.js'
import { MAIN } from '../messages/rows.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Leaf } from '../mls/engine.js'
import type { Summary } from '../model/internal.js'
import type { CopyOffer } from '../model/types.js'
import { union } from '../protection/extension.js'
import type { Item, Queued } from '../state/snapshot.js'
import { isDirect, lackingAny, lacksIn, limitsOf, MAX_LACKED, mayBeCopied, versionsOf } from './audience.js'
import { findOriginal, newcomersSince } from './newcomers.js'
import { membersIn } from './spans.js'

/** Describes one of this account's messages, or returns undefined if the timeline no longer shows it. */
export async function findOwn(scrollback: Scrollback, id: string) {
  const original = await findOriginal(scrollback, id)
  if (!original) return undefined
  const { owner, row, item } = original
  if (row.sender !== scrollback.did || row.erased || scrollback.isOverdue(row)) return undefined
  const { state } = scrollback
  const limits = limitsOf(state.current)
  const versions = owner === scrollback ? versionsOf(row) : []
  const isWitnessed = owner === scrollback && original.isWitnessed
  const isFit =
    isWitnessed &&
    mayBeCopied(state.current, item) &&
    // A missing version means that the latest edit is imported. A copy of the first version alone would be outdated.
    versions.length === (row.edits?.length ? 2 : 1) &&
    Date.parse(row.source.at) > state.now() - limits.ms &&
    state.current.info.messageCount - row.source.position <= limits.messages &&
    (limits.copies === Infinity || ((await scrollback.contents.marksOf(row.source)) ?? []).length <= limits.copies)
  return { id: row.id, item, versions, isWitnessed, isFit, newcomers: newcomersSince(scrollback, original) }
}

/** Yields the ids of the messages that a member may lack, newest first. */
async function* lackedIds({ state, messages, id }: Scrollback): AsyncGenerator<string, void> {
  const positions = new Set(lacksIn(state.current).flatMap(lack => lack.positions))
  const limits = limitsOf(state.current)
  for (const position of [...positions].sort((a, b) => b - a)) {
    if (state.current.info.messageCount - position > limits.messages) return
    const item = await messages.read(position)
    if (Date.parse(item.createdAt) < state.now() - limits.ms) return
    if (!item.erased) yield meaningOf(item, 0).target ?? idOf(item, id)
  }
}

/** Returns the offer for these messages, or for the newest ones that a member may lack. */
export async function offerAgain(scrollback: Scrollback, wanted?: string[], most?: number): Promise<CopyOffer> {
  const { current } = scrollback.state
  const offer: CopyOffer = { ids: [], anew: [], mayLack: [], newcomers: [] }
  for await (const id of wanted?.toReversed() ?? lackedIds(scrollback)) {
    const own = await findOwn(scrollback, id)
    if (!own || offer.ids.includes(own.id) || offer.anew.includes(own.id)) continue
    const lacking = lackingAny(current, own.versions)
    if (!wanted && (lacking.length === 0 || !own.isWitnessed)) continue
    if (own.isFit && own.newcomers.length === 0) offer.ids.unshift(own.id)
    // Posted anew, it would lose the state that its reactions have given it.
    else if (readKind(meaningOf(own.item))) continue
    else offer.anew.unshift(own.id)
    offer.mayLack = union(offer.mayLack, lacking)
    offer.newcomers = union(offer.newcomers, own.newcomers)
    if (offer.ids.length + offer.anew.length === (most ?? limitsOf(current).atOnce)) break
  }
  return offer
}

/** Returns what `info` shows of the offer. */
export async function summarizeOffer(scrollback: Scrollback): Promise<Pick<Summary, 'toSendAgain' | 'mayLack'>> {
  const { current } = scrollback.state
  const nothing = { toSendAgain: undefined, mayLack: undefined }
  if (!isDirect(current)) {
    const { mayLack } = await offerAgain(scrollback, undefined, 1)
    return mayLack.length > 0 ? { ...nothing, mayLack: lacksIn(current).map(({ did }) => did) } : nothing
  }
  if (current.outbox.some(({ kind }) => kind === 'sendAgain')) return nothing
  const { ids } = await offerAgain(scrollback)
  return ids.length > 0 ? { ...nothing, toSendAgain: ids.length } : nothing
}

/**
 * Reports whether a conversation has messages that no member would send again to a new device of this account. Only
 * its author sends a message again, and only while it is recent, this account has not answered it, and nobody has
 * joined since. A disappearing message does not count, because it is in no backup either.
 */
export async function hasIrreplaceable({ rows, did, state }: Scrollback): Promise<boolean> {
  const { members, status } = state.current.info
  const { imports } = rows.progress
  if (imports.end > imports.first) return true
  const authors = status === 'removed' || status === 'replaced' ? [] : members.filter(member => member !== did)
  const since = state.now() - limitsOf(state.current).ms
  const lastJoin = Math.max(0, ...membersIn(state.current).map(({ from }) => from))
  let newer = 0
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind !== 'message' || row.erased || row.expiresAt !== undefined) continue
    if (row.source.position < lastJoin) return true
    if (!authors.includes(row.sender) || Date.parse(row.source.at) < since || ++newer > MAX_LACKED) return true
  }
  return false
}

export interface Notices {
  findDeleted(messages: Map<string, { typed: boolean }>): Promise<string[]>
}

/** A stored entry to send again. With `standIn`, that edit is sent in the place of its content. */
export interface Copy {
  position: number
  item: Item
  standIn?: Item
  /** The only leaves that may open it, if the group has others that must not. */
  sealedFor?: Leaf[]
}

/**
 * Reports whether an entry has expired, or its message was or will be deleted. It asks the server, because the device
 * may have missed the deletion or be holding it.
 */
export async function isWithdrawn({ api, messages }: TaskContext, notices: Notices, position: number) {
  const { state } = messages
  const item = await messages.read(position)
  const meaning = meaningOf(item, 0)
  const id = (meaning.kind === 'edit' ? meaning.target : undefined) ?? idOf(item, state.id)
  const query = { convoId: state.id, sinceSeq: item.seq - 1, limit: 1, markRead: false, deleted: true }
  const { deleted = [] } = await api.call('getMessages', query)
  if (deleted.some(({ seq, createdAt }) => seq === item.seq && createdAt === item.createdAt)) return true
  const noticed = await notices.findDeleted(new Map([[id, { typed: item.typed === true }]]))
  // The message is read again, because it may have been deleted during the wait.
  const { erased } = await messages.read(position)
  const isDoomed = state.current.outbox.some(change => change.kind === 'send' && change.typed?.deletes === id)
  return noticed.length > 0 || erased !== undefined || isDoomed || hasExpired(meaning, state.now())
}

/**
 * Returns the next version to send of the change's first message. If there is none, it returns the positions of the
 * versions that no longer need sending. Call it right before encrypting: it throws NotAuthorized if a current member
 * has joined since the message.
 */
export async function nextCopy(
  context: TaskContext,
  notices: Notices,
  { ids: [id = ''], sent = [] }: Extract<Queued, { kind: 'sendAgain' }>,
): Promise<Copy | { settled: number[] }> {
  const { messages } = context
  // Reading the index also applies the deletions that have arrived in the log.
  const own = await context.wait(async () => messages.index?.read(scrollback => findOwn(scrollback, id)))
  if (!own?.isWitnessed) return { settled: [] }
  const dids = own.newcomers
  if (dids.length > 0)
    throw new CatbirdError('NotAuthorized', 'somebody has joined since the message, and would read it', { dids })
  // Once the copy of a message is sent, its edit follows, even if the message has now reached the limit of copies.
  if (!own.isFit && sent.length === 0) return { settled: [] }
  const position = own.versions.find(version => !sent.includes(version))
  if (position === undefined) return { settled: own.versions }
  const item = await messages.read(position)
  return (await isWithdrawn(context, notices, position)) ? { settled: own.versions } : { position, item }
}
