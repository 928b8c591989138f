// Reads entries from the index, with the changes that are still in the outbox applied.
import { emojiKey } from '../content/emoji.js'
import {
  closingIn,
  fold,
  isMeant,
  undo,
  withdraw,
  type MessageRow,
  type Reference,
  type Source,
} from '../content/fold.js'
import type { Thread } from '../content/kind.js'
import { readKind } from '../content/kinds.js'
import { meaningOf, sentAt, type Meaning } from '../content/meaning.js'
import { pickContent } from '../content/message.js'
import { summarize } from '../content/summary.js'
import { isUnsent } from '../files/ref.js'
import { sizeOf } from '../files/uploader.js'
import { isDirect, lackingAny, versionsOf } from '../catchup/audience.js'
import { gapId, gapsOf, toGap } from '../messages/gaps.js'
import type { LastMessage } from '../model/types.js'
import { currentName, firstName } from '../state/renames.js'
import type { Item, Outgoing } from '../state/snapshot.js'
import type { Scrollback } from '../messages/scrollback.js'
import { factOf, locate, referenceOf, withdrawalOf, type Fact } from '../messages/indexer.js'
import { MAIN, type EventRow, type Found } from '../messages/rows.js'
import { contains } from '../messages/runs.js'
import { withGaps, type RankedGap, type RankedRow } from './between.js'
import type { MessageEntry, Place, Query, Slice, TimelineEntry } from './types.js'

/** A message, and the conversation that it is in. `change` is set until the server has it. */
export interface Message {
  owner: Scrollback
  row: MessageRow
  change?: Outgoing
  pendingChange?: MessageEntry['pendingChange']
}

interface Unsent {
  change: Outgoing
  item: Item
  fact: Fact
  source: Source
}

interface Walked extends RankedRow {
  place: Place
  owner: Scrollback
}

interface OwnedGap extends RankedGap {
  owner: Scrollback
}

/** Yields rows of a list from `start` on. The caller stops at the index `first`. */
export type RowsOf = (owner: Scrollback, list: string, start: number, first: number) => AsyncIterable<Found>

/** The time given to an edit in the outbox, so that it sorts after all edits that the server has. */
const END_OF_TIME = '9999-12-31T00:00:00.000Z'
const NOTHING: Meaning = { kind: 'message', text: '', files: [] }
const unsentCache = new WeakMap<Outgoing, Unsent>()

const keyOf = ({ owner, row }: Message) => firstName(owner.snapshot, row.id)

/** The data is cloned, so that the keys of the returned files do not share memory with the outbox. */
const contentIn = (item?: Item): Meaning =>
  item && !item.erased ? meaningOf(item.typed ? { ...item, data: item.data.slice() } : item) : NOTHING

function unsentIn(scrollback: Scrollback): Unsent[] {
  const { failed, outbox } = scrollback.snapshot
  return [...failed, ...outbox.filter(change => change.kind === 'send')].map((change: Outgoing) => {
    let unsent = unsentCache.get(change)
    if (!unsent) {
      const { data, key, typed, queuedAt = Date.now() } = change
      const createdAt = new Date(queuedAt).toISOString()
      const item: Item = {
        seq: 0,
        createdAt,
        sender: scrollback.did,
        deviceId: '',
        data,
        id: key,
        typed: typed && true,
      }
      const source = { position: -1, queued: key, seq: 0, at: createdAt }
      unsentCache.set(change, (unsent = { change, item, source, fact: factOf(item, scrollback.id) }))
    }
    return unsent
  })
}

/** Reads one conversation and its predecessors. It is valid until the index changes. */
export class View {
  readonly #chain: Scrollback[]
  readonly #unsent: Unsent[]
  readonly #members: Set<string>
  #messages?: Promise<Message[]>

  constructor(private readonly scrollback: Scrollback) {
    this.#chain = scrollback.chain()
    this.#members = new Set(scrollback.snapshot.info.members)
    this.#unsent = this.#chain.toReversed().flatMap(unsentIn)
  }

  async slice(query: Query): Promise<Slice> {
    const { from, back, count, known } = await this.#centered(query)
    const { id: convoId, rows } = this.scrollback
    const end: Place = { convoId, generation: rows.generation, list: MAIN, index: rows.count(MAIN) }
    const unsent = await this.#unsentMessages()
    let start = from && this.#isValid(from) ? from : end
    let left = start === end ? back - unsent.length : back
    const slice: Slice = { items: [], hasOlder: false, hasNewer: false }
    for await (const { place } of this.#walk({ ...start, index: start.index - 1 }, -1)) {
      slice.hasOlder = left-- <= 0
      if (slice.hasOlder) break
      start = place
    }
    const push = async (place: Place, message: Message) => {
      const version = await this.#versionOf(message)
      const key = keyOf(message)
      const entry = known[key] === version ? undefined : await this.entryOf(message)
      slice.items.push({ key, version, place, entry })
    }
    const walked: Walked[] = []
    for await (const next of this.#walk(start, 1)) {
      slice.hasNewer = walked.length >= count
      if (slice.hasNewer) break
      walked.push(next)
    }
    const all = await this.#withGaps(walked, start, !slice.hasNewer)
    for (const [i, item] of all.entries()) {
      if ('gap' in item) {
        slice.items.push(gapItem(item, all.slice(0, i).findLast(isRow), all.slice(i).find(isRow), end, known))
        continue
      }
      const { place, owner, row } = item
      if (row.kind === 'message') await push(place, this.#withUnsent({ owner, row }))
      else if (row.kind !== 'awaited' && row.kind !== 'reference') slice.items.push(eventItem(place, row, known))
    }
    for (const message of slice.hasNewer ? [] : unsent) await push(end, message)
    return slice
  }

  /**
   * Yields all messages, or those before the row `before`, newest first. Unsent messages have no place. It yields
   * nothing if the history was cleared since `before` was read.
   */
  async *newestFirst(rowsOf: RowsOf, before?: Place): AsyncGenerator<{ message: Message; place?: Place }, void> {
    if (!before) for (const message of (await this.#unsentMessages()).toReversed()) yield { message }
    else if (!this.#isValid(before)) return
    const start = before ?? { convoId: this.scrollback.id, list: MAIN, index: this.scrollback.rows.count(MAIN) }
    for await (const { place, owner, row } of walk(this.#chain, { ...start, index: start.index - 1 }, -1, rowsOf))
      if (row.kind === 'message') yield { place, message: this.#withUnsent({ owner, row }) }
  }

  /** Returns the stored messages whose text an edit in the outbox replaces. */
  async editedInOutbox(): Promise<(Found & { owner: Scrollback })[]> {
    const found = []
    for (const { fact } of this.#unsent)
      if (fact.kind === 'edit' && fact.target !== undefined)
        found.push((await locate(this.scrollback, fact.target)) ?? [])
    return found.flat()
  }

  /** Returns a stored, pending or failed message, even an expired one. With `byEstimate`, an overdue one is expired. */
  async find(known: string, byEstimate = true): Promise<Message | undefined> {
    const id = this.#chain.reduce((name, owner) => currentName(owner.snapshot, name), known)
    const found = await locate(this.scrollback, id)
    if (found?.row.kind !== 'message') return (await this.#unsentMessages()).find(message => message.row.id === id)
    const { owner, row } = found
    return this.#withUnsent({ owner, row: byEstimate && owner.isOverdue(row) ? { ...row, erased: 'expired' } : row })
  }

  async entryOf(message: Message): Promise<MessageEntry> {
    const { owner, row, change, pendingChange } = message
    const item = await this.#latestOf(message)
    const content = contentIn(item)
    const { kind, text, files } = content
    const sent = row.sender === owner.did && !change && !row.erased && (await missesOf(message))
    const first = item && row.edits?.length && !change ? await owner.contents.read(row.source) : item
    const progress = this.#progressOf(message)
    const folded = await this.stateOf(message, row.edits?.length ? undefined : content)
    const error = change?.error && { code: change.error.code, message: change.error.message }
    return {
      kind: 'message',
      key: keyOf(message),
      id: row.id,
      convoId: owner.id,
      at: row.source.at,
      ...(!change && { seq: row.source.seq }),
      sender: row.sender,
      ...(item?.deviceId && { deviceId: item.deviceId }),
      own: row.sender === owner.did,
      status: error ? 'failed' : change ? 'pending' : 'sent',
      ...(error && { error }),
      ...(pendingChange && { pendingChange }),
      ...sent,
      ...(first?.firstSent !== undefined && { firstSentAt: new Date(sentAt(first)).toISOString() }),
      ...(first?.sharedBy !== undefined && { sharedBy: first.sharedBy, ...(row.leftOut && { leftOut: row.leftOut }) }),
      ...pickContent(content),
      ...(progress && { progress }),
      ...(row.replyTo !== undefined && {
        replyTo: await this.#quote(row.replyTo, first === item ? content : contentIn(first)),
      }),
      edited: !row.erased && (row.edits?.length ?? 0) > 0,
      deleted: row.erased !== undefined,
      ...(row.deletedByAdmin && { deletedByAdmin: true }),
      unsupported: kind === 'unknown' || (kind === 'edit' && text === '' && files.length === 0),
      ...(row.expiresAt !== undefined && { expiresAt: new Date(row.expiresAt).toISOString() }),
      reactions: groupReactions(row.reactions ?? []),
      ...(folded && { [folded.name]: folded.state }),
      readBy: [...(row.readBy ?? [])],
    }
  }

  /** Returns the latest version. */
  async contentOf(message: Message): Promise<Meaning> {
    return contentIn(await this.#latestOf(message))
  }

  /** Returns the message's kind and state, if it has any. Pass `first` if its first version has already been read. */
  async stateOf(message: Message, first?: Meaning) {
    const { row } = message
    const found = readKind(first ?? contentIn(await this.#itemAt(message, row.source)))
    if (!found) return undefined
    const source = closingIn(row)
    const closing = source && { ...contentIn(await this.#itemAt(message, source)), ...source }
    const reactions = [...(row.reactions ?? []), ...(row.withdrawnLate ?? [])]
    const thread: Thread = { reactions, withdrawn: row.withdrawn, closing, members: [...this.#members] }
    return { ...found, thread, state: found.kind.fold(found.state, thread) }
  }

  #latestOf(message: Message): Promise<Item | undefined> {
    return this.#itemAt(message, message.row.edits?.at(-1) ?? message.row.source)
  }

  async #itemAt({ owner, row }: Message, source: Source): Promise<Item | undefined> {
    if (row.erased) return undefined
    return source.queued === undefined
      ? owner.holderOf(source)?.contents.read(source)
      : this.#unsent.find(({ change }) => change.key === source.queued)?.item
  }

  async #withGaps(rows: Walked[], start: Place, isEnd: boolean): Promise<(Walked | OwnedGap)[]> {
    const gaps = this.#chain
      .toReversed()
      .flatMap((owner, rank) => gapsOf(owner.snapshot, owner.rows.progress.cleared).map(gap => ({ owner, rank, gap })))
    if (gaps.length === 0) return rows
    for await (const previous of this.#walk({ ...start, index: start.index - 1 }, -1))
      if (previous.row.kind === 'message') return withGaps(rows, gaps, { previous, isEnd })
    return withGaps(rows, gaps, { isEnd })
  }

  #isValid({ convoId, generation }: Place): boolean {
    return this.#chain.some(owner => owner.id === convoId && owner.rows.generation === generation)
  }

  async #centered(query: Query): Promise<Query> {
    const found = query.around === undefined ? undefined : await locate(this.scrollback, query.around)
    if (found?.row.kind !== 'message') return query
    const { owner, list, index } = found
    const from = { convoId: owner.id, generation: owner.rows.generation, list, index }
    return { ...query, from, back: Math.floor(query.count / 2) }
  }

  async #quote(id: string, { targetAuthor }: Meaning): Promise<MessageEntry['replyTo']> {
    const quoted = await this.find(id)
    if (!quoted || !isMeant(quoted.row, targetAuthor)) return { id }
    const { sender, erased } = quoted.row
    if (erased) return { id, sender }
    const { files, ...summary } = summarize(await this.contentOf(quoted))
    return { id, sender, ...summary, ...(files > 0 && { files }) }
  }

  /** Returns a text that changes whenever the entry does. */
  async #versionOf(message: Message): Promise<string> {
    const { owner, row, change } = message
    const content = (of?: MessageRow) => of && (of.erased ?? of.edits?.at(-1) ?? 0)
    const quoted = row.replyTo === undefined ? undefined : await this.find(row.replyTo)
    const reactions = row.reactions?.map(({ id, sender }) => [id.slice(0, 16), this.#members.has(sender)])
    return JSON.stringify([
      content(row),
      content(quoted?.row),
      reactions,
      row.withdrawn,
      row.edits?.length,
      row.closings?.length,
      row.readBy?.length,
      row.copies?.length,
      change?.key,
      change?.error,
      message.pendingChange,
      row.sender === owner.did && owner.messages.redelivered,
      row.sender === owner.did && lackingAny(owner.state.current, versionsOf(row)),
      row.id.slice(0, 16),
      row.allVotes,
      row.leftOut,
      this.#progressOf(message),
    ])
  }

  #progressOf({ owner, change }: Message): MessageEntry['progress'] {
    if (!change || change.error) return undefined
    const uploads = this.#unsent.find(unsent => unsent.change === change)?.fact.uploads ?? []
    const waiting = uploads.filter(({ id }) => isUnsent(id))
    const progress = owner.uploads.get(change.key)
    return progress ? { ...progress } : waiting.length > 0 ? { done: 0, total: sizeOf(waiting) } : undefined
  }

  #unsentMessages(): Promise<Message[]> {
    return (this.#messages ??= this.#listUnsent())
  }

  async #listUnsent(): Promise<Message[]> {
    const messages: Message[] = []
    for (const owner of this.#chain.toReversed()) {
      for (const { change, fact, source } of unsentIn(owner)) {
        const { kind, id, sender, replyTo } = fact
        // A message whose outcome was unknown may have arrived after all.
        if ((kind !== 'message' && kind !== 'unknown') || (await locate(owner, id))) continue
        messages.push(this.#withUnsent({ owner, change, row: { kind: 'message', id, sender, source, replyTo } }))
      }
    }
    return messages
  }

  #withUnsent(message: Message): Message {
    let { row, pendingChange } = message
    for (const { fact, source } of this.#unsent) {
      const reference = referenceOf({ ...fact, byAdmin: true }, { ...source, at: END_OF_TIME })
      if (!reference || fact.target === undefined) continue
      const isTarget = fact.target === row.id
      if (isTarget && (fact.kind === 'edit' || fact.kind === 'deletion')) pendingChange = fact.kind
      else if (isTarget || row.reactions?.some(({ id }) => id === fact.target)) pendingChange ??= 'reaction'
      if (fact.reactedTo === row.id) row = undo(fold(row, withdrawalOf(fact, reference.source), fact.sender).row, fact)
      row = isTarget ? fold(row, reference).row : withdraw(row, fact.target, source)
    }
    return { ...message, row, pendingChange }
  }

  #walk(start: Place, step: 1 | -1) {
    return walk(this.#chain, start, step)
  }
}

/** Returns who cannot read a message as it is now. A member needs both its first version and its latest edit. */
async function missesOf({
  owner,
  row,
}: Message): Promise<Pick<MessageEntry, 'missedBy' | 'partlyMissedBy' | 'mayLack'>> {
  const edit = row.edits?.findLast(source => source.queued === undefined)
  const first = await owner.contents.read(row.copies?.at(-1) ?? row.source)
  const versions = [first, edit && (await owner.holderOf(edit)?.contents.read(edit))]
  const all = (field: 'missedBy' | 'partlyMissedBy') => [...new Set(versions.flatMap(item => item?.[field] ?? []))]
  const missedBy = all('missedBy')
  const partlyMissedBy = all('partlyMissedBy').filter(did => !missedBy.includes(did))
  const mayLack = isDirect(owner.state.current) ? [] : lackingAny(owner.state.current, versionsOf(row))
  return {
    ...(mayLack.length > 0 && { mayLack }),
    ...(missedBy.length > 0 && { missedBy }),
    ...(partlyMissedBy.length > 0 && { partlyMissedBy }),
  }
}

/** Yields the rows that are shown, across imports and predecessors. */
async function* walk(
  chain: Scrollback[],
  start: Omit<Place, 'generation'>,
  step: 1 | -1,
  rowsOf: RowsOf = ({ rows }, list, begin) => rows.walk(list, begin, step),
): AsyncGenerator<Walked, void> {
  const ranges = chain.toReversed().flatMap((owner, rank) => owner.ranges.map(range => ({ owner, rank, ...range })))
  // A walk backwards starts just before a known row, which may be the first of its range.
  const anchor = step > 0 ? start.index : start.index + 1
  const first = ranges.findIndex(
    range => range.owner.id === start.convoId && contains(range, { ...start, index: anchor }),
  )
  for (let at = first, next; (next = ranges[at]); at += step) {
    const { owner, rank, list, from = 0, to = owner.rows.count(list) } = next
    const begin = at === first ? start.index : step > 0 ? from : to - 1
    for await (const { index, row } of rowsOf(owner, list, begin, from)) {
      if (index < from || index >= to) break
      if (row.kind === 'message' && owner.isOverdue(row)) continue
      const place: Place = { convoId: owner.id, generation: owner.rows.generation, list, index }
      yield { place, owner, rank, row }
    }
  }
}

const isRow = (item: Walked | OwnedGap) => 'row' in item

const timeOf = ({ row }: Walked) => Date.parse('source' in row ? row.source.at : 'at' in row ? row.at : '')

/** A gap has the time of the next row, so that the entries stay in the order of their times. */
function gapItem(
  { owner, gap }: OwnedGap,
  previous: Walked | undefined,
  next: Walked | undefined,
  end: Place,
  known: Query['known'],
): Slice['items'][number] {
  const time = next ? timeOf(next) : Math.max(gap.at, previous ? timeOf(previous) : 0)
  const at = time > 0 ? new Date(time).toISOString() : owner.snapshot.info.activeAt
  const place = next?.place ?? end
  return {
    ...eventItem({ ...place, convoId: owner.id }, { kind: 'missing', id: gapId(gap), at, gap: toGap(gap) }, known),
    place,
    isGap: true,
  }
}

function eventItem(place: Place, { id, ...event }: EventRow, known: Query['known']): Slice['items'][number] {
  const key = `${place.convoId}/${id}`
  const version = event.kind === 'missing' ? JSON.stringify([event.gap, event.at]) : ''
  const entry: TimelineEntry = structuredClone({ ...event, key })
  return { key, version, place, entry: known[key] === version ? undefined : entry }
}

function groupReactions(reactions: Reference[]): MessageEntry['reactions'] {
  const groups = new Map<string, { emoji: string; senders: string[] }>()
  for (const { emoji = '', sender } of reactions) {
    const group = groups.get(emojiKey(emoji)) ?? { emoji, senders: [] }
    if (!group.senders.includes(sender)) group.senders.push(sender)
    groups.set(emojiKey(emoji), group)
  }
  return [...groups.values()]
}

/** Yields the stored rows of a conversation and its predecessors, newest first. */
export const newestRows = (scrollback: Scrollback) =>
  walk(scrollback.chain(), { convoId: scrollback.id, list: MAIN, index: scrollback.rows.count(MAIN) - 1 }, -1)

/** Returns the newest message that the server has stored and that is not deleted. */
export async function lastMessageOf(scrollback: Scrollback): Promise<LastMessage | undefined> {
  for await (const { owner, row } of newestRows(scrollback)) {
    if (row.kind !== 'message' || row.erased) continue
    const source = row.edits?.at(-1) ?? row.source
    const summary = (await owner.holderOf(source)?.summaryAt(source)) ?? summarize(NOTHING)
    return { id: row.id, sender: row.sender, ...summary, at: row.source.at }
  }
  return undefined
}
