// Applies edits, deletions, reactions and receipts to the message that they name. The functions are pure.
// Rows say where content is stored and hold none themselves, except for the emoji of reactions.
import { isChoice } from './emoji.js'
import { authorMark } from './mimi.js'
import { byArrival, inOrder, type Logged } from './order.js'

/** This many edits and the first version of a message fit into one call of deleteMessages. */
export const MAX_EDITS = 99
const MAX_REACTIONS_PER_SENDER = 20
const MAX_WAITING_PER_SENDER = MAX_EDITS + MAX_REACTIONS_PER_SENDER + 1

/** Where the content of a message is. */
export interface Source extends Logged {
  /** The position of a stored message, or the number of a page of imported ones. */
  position: number
  /** The place in the page. Only imported messages have it. */
  offset?: number
  /** The key of the change, for a message that is still in the outbox. */
  queued?: string
  /** Set if the message is in a successor of the row's conversation. */
  convoId?: string
}

export interface Reference {
  /** A withdrawal has the id of the reaction that it takes back. */
  kind: 'edit' | 'deletion' | 'reaction' | 'receipt' | 'withdrawal'
  id: string
  sender: string
  source: Source
  byAdmin?: boolean
  emoji?: string
  targetAuthor?: string
  /** Set for an edit whose content was erased, because it was not meant for this device. It outdates a share. */
  discarded?: true
}

export type Deleter = Pick<Reference, 'sender' | 'byAdmin'>

/** A message that the timeline shows. */
export interface MessageRow {
  kind: 'message'
  id: string
  sender: string
  source: Source
  replyTo?: string
  expiresAt?: number
  /** Set if only its sender's word shows that the id is this message's. See isMeant(). */
  standIn?: true
  /** Whether it was unread when it arrived. */
  unread?: boolean
  /** The later versions, oldest first. */
  edits?: Source[]
  /** Where the device has received the same message again, as a copy or a repetition. The field's name is stored. */
  copies?: Source[]
  reactions?: Reference[]
  /** The edits with which admins have closed the message of another account. They never change the message's text. */
  closings?: Reference[]
  /** When each account last withdrew a reaction that may have been a vote. The reaction itself is erased. */
  withdrawn?: Record<string, string>
  /** This account's votes that it has withdrawn after the closing. They still count, but their content is erased. */
  withdrawnLate?: Reference[]
  /** For a poll, a sharer's claim that its share, announced at the time `at`, had every vote up to `seq`. */
  allVotes?: { seq: number; at: string }
  /** Likewise, that the share had the latest edit. The message that announced the share expires. */
  shared?: { seq: number; at: string }
  /** The sharer's claim that it has left out messages next to this one. */
  leftOut?: LeftOut
  /** The order in which this account last took back each emoji, by markOf(). The reaction itself is erased. */
  undone?: [mark: number, order: number][]
  readBy?: string[]
  erased?: 'deleted' | 'expired'
  /** Set if another account has deleted it. The deletion may be in a successor, or cover many messages. */
  deletedByAdmin?: true
}

export type LeftOut = 'before' | 'after' | 'both'

/** The references to a message that the device does not have yet. */
export interface AwaitedRow {
  kind: 'awaited'
  id: string
  references: Reference[]
}

/** The new row, and the content that must leave the store. */
export interface Folded<Row> {
  row: Row
  erase: Source[]
}

export const sameSource = (a: Source, b: Source) =>
  a.position === b.position && a.offset === b.offset && a.convoId === b.convoId && a.queued === b.queued

const hasContent = ({ kind }: Reference) => kind === 'edit' || kind === 'reaction'

export const mayDelete = (deletion: Deleter, author: string) => deletion.sender === author || deletion.byAdmin === true

/** The edit that stands in for a first version can claim any id, so it gets nothing that names another author. */
export const isMeant = ({ standIn, sender }: MessageRow, targetAuthor?: string) =>
  !standIn || targetAuthor === undefined || targetAuthor === authorMark(sender)

/** Returns the same row if nothing changes, so a reference can be applied again after a crash. */
export function fold(row: MessageRow, reference: Reference, self?: string): Folded<MessageRow> {
  if (row.erased) return { row, erase: hasContent(reference) ? [reference.source] : [] }
  const unchanged = { row, erase: [] }
  switch (reference.kind) {
    case 'deletion':
      if (!mayDelete(reference, row.sender)) return unchanged
      return erase(reference.sender === row.sender ? row : { ...row, deletedByAdmin: true }, 'deleted')
    case 'edit':
      if (reference.discarded) return unchanged
      if (reference.sender === row.sender) return addEdit(row, reference.source)
      if (!reference.byAdmin || row.closings?.some(({ sender }) => sender === reference.sender)) return unchanged
      return { row: { ...row, closings: [...(row.closings ?? []), reference] }, erase: [] }
    case 'reaction': {
      const { targetAuthor, ...reaction } = reference
      if (!isMeant(row, targetAuthor)) return unchanged
      const { reactions = [] } = row
      const earlier = reactions.filter(other => other.sender === reference.sender)
      if (earlier.length >= MAX_REACTIONS_PER_SENDER || earlier.some(other => other.id === reference.id))
        return unchanged
      return { row: { ...row, reactions: [...reactions, reaction] }, erase: [] }
    }
    case 'withdrawal': {
      const { id, sender, source } = reference
      const vote = row.reactions?.find(other => other.id === id)
      if (vote && (vote.sender !== sender || !isChoice(vote.emoji))) return unchanged
      const closedAt = closingIn(row)?.at ?? source.at
      const counts = vote && sender === self && vote.source.at <= closedAt && closedAt < source.at
      if (counts && !row.withdrawnLate?.some(one => one.id === id))
        row = { ...row, withdrawnLate: [...(row.withdrawnLate ?? []), vote] }
      if (source.at <= (row.withdrawn?.[sender] ?? '')) return { row, erase: [] }
      return { row: { ...row, withdrawn: { ...row.withdrawn, [sender]: source.at } }, erase: [] }
    }
    case 'receipt': {
      const { readBy = [] } = row
      if (reference.sender === row.sender || readBy.includes(reference.sender)) return unchanged
      return { row: { ...row, readBy: [...readBy, reference.sender] }, erase: [] }
    }
  }
}

/** Returns the order for a new edit or reaction of `did`, which is higher than that of all its others in the row. */
export function nextOrder({ edits = [], reactions = [], undone = [] }: MessageRow, did: string, now: number): number {
  const sources = [...edits, ...reactions.filter(({ sender }) => sender === did).map(({ source }) => source)]
  const orders = [...sources.map(({ signed }) => signed?.order ?? 0), ...undone.map(([, order]) => order)]
  return Math.min(Math.max(now, ...orders.map(order => order + 1)), Number.MAX_SAFE_INTEGER)
}

/** Returns the edit that closed a message. It is the first to arrive, because the author could forge the signed order. */
export function closingIn({ edits = [], closings = [] }: MessageRow): (Source & { by?: string }) | undefined {
  return [...edits, ...closings.map(({ sender, source }) => ({ ...source, by: sender }))].sort(byArrival).at(0)
}

/** Records that this account has taken back an emoji. */
export function undo(row: MessageRow, { undoes: mark, order }: { undoes?: number; order?: number }): MessageRow {
  const { undone = [] } = row
  if (mark === undefined || order === undefined) return row
  if (undone.some(([other, known]) => other === mark && known >= order)) return row
  const others = undone.filter(([other]) => other !== mark).slice(1 - MAX_REACTIONS_PER_SENDER)
  return { ...row, undone: [...others, [mark, order]] }
}

function addEdit(row: MessageRow, source: Source): Folded<MessageRow> {
  const { edits = [] } = row
  if (edits.some(edit => sameSource(edit, source))) return { row, erase: [] }
  const all = inOrder([...edits, source])
  return { row: { ...row, edits: all.slice(-MAX_EDITS) }, erase: all.slice(0, -MAX_EDITS) }
}

/** Permanently erases all versions of a message and its reactions. */
export function erase(row: MessageRow, why: 'deleted' | 'expired'): Folded<MessageRow> {
  const { edits = [], copies: repetitions = [], reactions = [], closings = [] } = row
  const { withdrawn: _withdrawn, withdrawnLate: _late, undone: _undone, closings: _closings, ...rest } = row
  return {
    row: { ...rest, erased: why, reactions: undefined, readBy: undefined, copies: undefined, replyTo: undefined },
    erase: row.erased
      ? []
      : [row.source, ...edits, ...repetitions, ...[...reactions, ...closings].map(one => one.source)],
  }
}

/** Removes a reaction that was taken back, or a reaction or an edit that has expired. */
export function withdraw<Row extends MessageRow | AwaitedRow>(row: Row, id: string, source: Source): Row {
  if (row.kind === 'awaited')
    return { ...row, references: row.references.filter(other => other.id !== id || other.kind === 'withdrawal') }
  return {
    ...row,
    reactions: row.reactions?.filter(reaction => reaction.id !== id),
    edits: row.edits?.filter(edit =>
      edit.signed ? edit.signed.id !== id : edit.at !== source.at || edit.seq !== source.seq,
    ),
  }
}

/** Keeps a reference until its target arrives. An edit is erased at once if a waiting deletion covers it. */
export function defer(row: AwaitedRow, reference: Reference): Folded<AwaitedRow> {
  const earlier = row.references.filter(other => other.sender === reference.sender)
  const isSingular = hasContent(reference) || reference.kind === 'withdrawal'
  const isRepeated = earlier.some(other =>
    isSingular
      ? sameSource(other.source, reference.source)
      : other.kind === reference.kind && other.byAdmin === reference.byAdmin,
  )
  if (isRepeated || (isSingular && earlier.length >= MAX_WAITING_PER_SENDER)) return { row, erase: [] }
  const all = [...row.references, reference]
  const deletions = all.filter(other => other.kind === 'deletion')
  const covered = all.filter(other => other.kind === 'edit' && deletions.some(d => mayDelete(d, other.sender)))
  return {
    row: { ...row, references: all.filter(other => !covered.includes(other)) },
    erase: covered.map(edit => edit.source),
  }
}
