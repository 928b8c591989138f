// Decides which of the account's messages a group can get again, and who would read them for the first time.
import type { MessageRow } from '../content/fold.js'
import { idOf, meaningOf } from '../content/meaning.js'
import type { CopyOffer } from '../model/types.js'
import { both, minus, union } from '../protection/extension.js'
import { joinedAfter, lackingAny, lacksIn, REACH } from './audience.js'
import type { History } from './history.js'
import { locate } from './indexer.js'

export const MAX_AT_ONCE = 20
/** A deletion must find every copy on the server. */
const MAX_COPIES = 10

/** Returns the positions of those versions of a message that its own conversation has stored. */
export const positionsOf = ({ source, edits = [] }: MessageRow): number[] =>
  [source, ...edits].flatMap(({ position, offset, convoId }) => ((offset ?? convoId) === undefined ? [position] : []))

/** Describes an own message that still shows. It has a `position` only if it can be sent as it is. */
export async function findCopyable(history: History, id: string) {
  const { owner, row } = (await locate(history, id)) ?? {}
  if (row?.kind !== 'message' || row.sender !== history.did || row.erased || history.isOverdue(row)) return undefined
  const { state } = history
  const { position, offset, at } = row.source
  const item = owner === history && offset === undefined ? await history.messages.read(position) : undefined
  const versions = owner === history ? positionsOf(row) : []
  // The device does not know who was there for a message that it has imported, or got as a copy.
  if (!item || item.firstSent !== undefined)
    return { row, versions, newcomers: minus(state.current.info.members, [history.did]) }
  const isRecent =
    Date.parse(at) > state.now() - REACH.ms && state.current.info.messageCount - position <= REACH.messages
  const copies = ((await history.contents.marksOf(row.source))?.length ?? 1) - 1
  const isFit = item.typed && isRecent && !row.edits?.length && copies < MAX_COPIES
  return { row, versions, newcomers: joinedAfter(state.current, position, item), ...(isFit && { position }) }
}

/** Yields the ids of the messages that a member may lack, newest first. */
async function* lackedIds({ state, messages, id }: History): AsyncGenerator<string, void> {
  const positions = new Set(lacksIn(state.current).flatMap(lack => lack.positions))
  for (const position of [...positions].sort((a, b) => b - a)) {
    const item = await messages.read(position)
    if (Date.parse(item.createdAt) < state.now() - REACH.ms) return
    if (!item.erased) yield meaningOf(item, 0).target ?? idOf(item, id)
  }
}

/** Returns the offer for these messages, or for the newest ones that a member may lack. */
export async function offerCopies(history: History, wanted?: string[]): Promise<CopyOffer> {
  const { current } = history.state
  const offer: CopyOffer = { ids: [], anew: [], mayLack: [], newcomers: [] }
  for await (const id of wanted?.toReversed() ?? lackedIds(history)) {
    const found = await findCopyable(history, id)
    if (!found || [...offer.ids, ...offer.anew].includes(found.row.id)) continue
    const list = 'position' in found ? offer.ids : offer.anew
    list.unshift(found.row.id)
    offer.mayLack = union(offer.mayLack, lackingAny(current, found.versions))
    offer.newcomers = union(offer.newcomers, both(found.newcomers, current.info.members))
    if (offer.ids.length + offer.anew.length === MAX_AT_ONCE) break
  }
  return offer
}
