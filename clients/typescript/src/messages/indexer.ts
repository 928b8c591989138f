// Turns messages into rows, and applies references to their targets, whichever comes first.
import {
  defer,
  erase,
  fold,
  mayDelete,
  sameSource,
  undo,
  withdraw,
  type Folded,
  type MessageRow,
  type Reference,
  type Source,
} from '../content/fold.js'
import { isChoice } from '../content/emoji.js'
import { kindOf } from '../content/kinds.js'
import { legacyId, mayHaveLegacyId } from '../content/legacy.js'
import { idOf, MAX_EMOJI_LENGTH, meaningOf, sentAt, sharedIdOf, type Meaning } from '../content/meaning.js'
import { summarize, SUMMARY_LENGTH } from '../content/summary.js'
import { uploadsIn, type Upload } from '../files/ref.js'
import type { LastMessage, MessageContent, MessageSummary } from '../model/types.js'
import { subjectsOf } from '../state/failed.js'
import { adminsFor } from '../state/review.js'
import type { Item } from '../state/snapshot.js'
import { isForEarlierMembers } from './earlier.js'
import { holdFiles } from './files.js'
import { compareSettings, timerIn } from './timers.js'
import type { Scrollback } from './scrollback.js'
import type { Location } from './messages.js'
import { followEdit, noteMention } from './mentions.js'
import { HIDDEN, MAIN, type Found, type ReferenceRow, type Row } from './rows.js'
import { listFor } from './runs.js'
import { arrive, leave } from './unread.js'

/** A read receipt covers at most this many messages. */
export const MAX_RECEIPT = 100
const MAX_REPETITIONS = 10
const MAX_CONTESTED = 100

/** A message or a reaction that still has its content. It has no `position` if it is imported or in a predecessor. */
export type Deletable = {
  sender: string
  typed: boolean
  imported: boolean
  position?: number
  /** For a message of a predecessor, the predecessor's admins. They may never have been admins in the successor. */
  earlierAdmins?: string[]
}

/** What the index needs of a message. It is small, however large the message is. */
export interface Fact extends Omit<Item, 'data' | 'id'>, Omit<Meaning, Exclude<keyof MessageContent, 'mentions'>> {
  id: string
  summary: MessageSummary
  /** The uploaded files that the message refers to. */
  uploads: Upload[]
  /** The message's shared id, or the id that it may have on a device where release 0.2 stored it. */
  alias?: string
}

/** Returns only the summary of a message. This is much faster than factOf(), which also computes the ids. */
export const summaryOf = (
  item: Item,
  content = meaningOf(item, 4 * SUMMARY_LENGTH),
): MessageSummary & Pick<LastMessage, 'firstSentAt'> => ({
  ...summarize(content),
  ...(item.firstSent !== undefined && { firstSentAt: new Date(sentAt(item)).toISOString() }),
})

export function factOf(item: Item, convoId: string, mayBePlain = mayHaveLegacyId(item)): Fact {
  const { seq, createdAt, sender, deviceId, late, byAdmin, unauthorized, erased, firstSent, typed, proof, standIn } =
    item
  const whole = meaningOf(item, 4 * SUMMARY_LENGTH)
  const { text: _text, files, read, custom: _custom, ...meaning } = whole
  const uploads = meaning.kind === 'message' ? uploadsIn(files, convoId) : []
  const short = { uploads, read: read?.slice(-MAX_RECEIPT) }
  const id = idOf(item, convoId)
  const mayBeLegacy = mayBePlain && !item.typed && item.id !== undefined
  const isShared = item.typed && meaning.kind === 'message'
  const alias = mayBeLegacy ? legacyId(sender, createdAt, convoId) : isShared ? sharedIdOf(item, convoId) : undefined
  // V8 is slow to add fields to an object that starts with a spread.
  return {
    id,
    alias,
    firstSent,
    typed,
    proof,
    standIn,
    deletes: item.deletes,
    seq,
    createdAt,
    sender,
    deviceId,
    late,
    // An admin's edit of another account's message counts only as a closing.
    byAdmin: meaning.kind === 'edit' && !kindOf(whole) ? undefined : byAdmin,
    unauthorized,
    erased,
    summary: summaryOf(item, whole),
    ...meaning,
    ...short,
  }
}

export function referenceOf(fact: Fact, source: Source): Reference | undefined {
  const { kind, id, sender, byAdmin, order } = fact
  const { text } = fact.summary
  if (kind === 'message' || kind === 'unknown' || kind === 'timer') return undefined
  const reference = { kind, id, sender, source: order === undefined ? source : { ...source, signed: { order, id } } }
  if (kind !== 'reaction') return kind === 'receipt' ? reference : { ...reference, byAdmin }
  return text !== '' && text.length <= MAX_EMOJI_LENGTH
    ? { ...reference, emoji: text, targetAuthor: fact.targetAuthor }
    : undefined
}

export const withdrawalOf = ({ target = '', sender }: Fact, source: Source): Reference => ({
  kind: 'withdrawal',
  id: target,
  sender,
  source,
})

/** Adds a stored or an imported message to the index. */
export async function add(
  scrollback: Scrollback,
  fact: Fact,
  place: Pick<Source, 'position' | 'offset'>,
): Promise<void> {
  // If the index erased the message, it already has the row. Otherwise the message was erased before it was stored.
  if (fact.erased) return
  const { id, sender, kind, target, replyTo, standIn } = fact
  const source = { seq: fact.seq, at: fact.createdAt, ...place }
  const expiresAt = fact.expiresAt === undefined ? undefined : Date.parse(fact.expiresAt)
  const found = await findKnown(scrollback, fact, place)
  const known = found && isDisplacedBy(found.row, fact) ? await displace(scrollback, found, id) : found
  const isNew = !known || known.row.kind === 'awaited'
  if (known && 'erased' in known.row && known.row.erased) {
    scrollback.erase([source], known.row.erased)
    return
  }
  if (standIn && known && 'sender' in known.row && known.row.sender !== sender) {
    scrollback.erase([source], 'cleared')
    return
  }
  if (kind === 'message' || kind === 'unknown') {
    await holdFiles(scrollback, fact.uploads, place)
    if (isNew)
      await appendMessage(scrollback, fact, { kind: 'message', id, sender, source, replyTo, expiresAt, standIn })
    else if (await differs(scrollback, known, fact, place))
      await apply(scrollback, known, { kind: 'edit', id, sender, source })
    else addRepetition(scrollback, known, source)
  } else if (kind === 'timer') {
    if (source.offset === undefined) addTimer(scrollback, fact)
  } else {
    const isReaction = kind === 'reaction' || undefined
    const row: ReferenceRow = { kind: 'reference', id, sender, source, target, isReaction, expiresAt }
    if (isNew) scrollback.rows.append(HIDDEN, row)
    if (isNew && kind === 'deletion') await addDeleted(scrollback, fact, source)
    if (isNew && fact.reactedTo !== undefined) await refer(scrollback, fact.reactedTo, withdrawalOf(fact, source), fact)
    const reference = referenceOf(fact, source)
    if (reference) for (const named of fact.read ?? [target ?? '']) await refer(scrollback, named, reference, fact)
    if (isNew && sender === scrollback.did && source.offset === undefined) await noteChoice(scrollback, fact)
  }
  if (isNew) await applyAwaited(scrollback, id, known)
  if (isNew && fact.alias !== undefined) await addAlias(scrollback, { id, sender, source }, fact.alias)
}

/**
 * Reports whether a message proves that a row has taken its id. The id of a first version names its author, but the edit
 * that stands in for one can claim any id.
 */
export const isDisplacedBy = (
  row: Row | Pick<MessageRow, 'kind' | 'sender'>,
  { sender, typed, standIn, data }: Partial<Item>,
) => row.kind === 'message' && row.sender !== sender && typed && !standIn && data?.length !== 0

/** Adds the row of a deleted message, of which an archive has only the deletion. */
async function addDeleted(scrollback: Scrollback, { deletes, target: id, sender: by }: Fact, { position }: Source) {
  if (!deletes || id === undefined || (await locate(scrollback, id))) return
  const [awaited, { sender, createdAt: at }] = [await scrollback.rows.find(id), deletes]
  const source = { seq: 0, at, position, offset: -1 } // No content is stored there.
  const row: MessageRow = { kind: 'message', id, sender, source, erased: 'deleted' }
  scrollback.rows.append(
    await listFor(scrollback.rows, Date.parse(at)),
    by === sender ? row : { ...row, deletedByAdmin: true },
  )
  await applyAwaited(scrollback, id, awaited)
}

/** Hides a row, and returns what else has its id. */
export function displace(scrollback: Scrollback, found: Found, id: string): Promise<Found | undefined> {
  if (found.row.kind === 'message') {
    const { row, erase: sources } = erase(found.row, 'expired')
    leave(scrollback.rows.progress.reading, found)
    scrollback.erase(sources, 'cleared')
    scrollback.rows.rename({ ...found, row: { ...row, id: `displaced/${id}` } })
  }
  return scrollback.rows.find(id)
}

/** Notes the account's reaction, or its withdrawal, which may cross a choice that it has made on another device. */
async function noteChoice(scrollback: Scrollback, fact: Fact): Promise<void> {
  const id = fact.kind === 'reaction' ? fact.target : fact.reactedTo
  const found = id === undefined ? undefined : await locate(scrollback, id)
  if (found?.row.kind !== 'message' || found.row.erased) return
  const row = undo(found.row, fact)
  store(found.owner, found, { row, erase: [] }, 'deleted')
  const own = row.reactions?.filter(({ sender }) => sender === scrollback.did).length ?? 0
  const { progress } = scrollback.rows
  if (own > (row.undone ? 0 : 1))
    progress.contested = [...new Set(progress.contested).add(row.id)].slice(-MAX_CONTESTED)
}

/** Returns the row of a message that the device already has, possibly from release 0.2 or with other uploads. */
async function findKnown(scrollback: Scrollback, fact: Fact, place: Location) {
  const { id, alias } = fact
  const { rows } = scrollback
  const known = await rows.find(id)
  const other = alias === undefined || (known && known.row.kind !== 'awaited') ? undefined : await rows.find(alias)
  if (other?.row.kind !== 'message' || (await differs(scrollback, other, fact, place))) return known
  // Release 0.2 gives the same id to two messages of one sender with the same time, so such an alias is no match.
  return other.row.id === alias || alias !== legacyIdOf(scrollback, other.row) ? other : known
}

/**
 * Reports whether a message has different content than the known message with the same id. That is possible because
 * only the id of a typed message is derived from its content. If the device treated the second message as a repetition,
 * only newcomers would see its content.
 */
async function differs({ contents }: Scrollback, { row }: Found, fact: Fact, place: Location): Promise<boolean> {
  if (row.kind !== 'message' || (fact.typed && row.id === fact.id)) return false
  const [first, second] = [await contents.read(row.source), await contents.read(place)]
  return first !== undefined && second !== undefined && !first.erased && !second.erased && said(first) !== said(second)
}

/** Returns the content for a comparison, without the parts that differ when the same draft is uploaded twice. */
function said(item: Item): string {
  const { text, custom, files } = meaningOf(item)
  return JSON.stringify([text, custom, files.map(({ name, type, size }) => [name, type, size])])
}

type Identity = Pick<MessageRow, 'id' | 'sender' | 'source'>

const legacyIdOf = (scrollback: Scrollback, { sender, source }: Identity) => legacyId(sender, source.at, scrollback.id)

/** Lets the message also be found by a second id. */
export async function addAlias(scrollback: Scrollback, row: Identity, alias: string): Promise<void> {
  const { id, sender, source } = row
  const known = await scrollback.rows.find(alias)
  if (known && known.row.kind !== 'awaited') return
  scrollback.rows.append(HIDDEN, { kind: 'reference', id: alias, sender, source, target: id, isAlias: true })
  await applyAwaited(scrollback, alias, known)
}

/** Returns the other ids of a stored or an imported message. */
export async function otherIds(scrollback: Scrollback, row: MessageRow): Promise<string[]> {
  const legacy = legacyIdOf(scrollback, row)
  const isKnown = legacy !== row.id && (await scrollback.rows.find(legacy))?.row.id === row.id
  const item = await scrollback.contents.read(row.source)
  return [isKnown ? legacy : undefined, item && sharedIdOf(item, scrollback.id)].flatMap(id => id ?? [])
}

/** Adds a timeline entry for a timer setting, but only if the setting is the latest one and changes the duration. */
function addTimer(scrollback: Scrollback, fact: Fact): void {
  const timer = timerIn(fact, fact)
  const before = scrollback.chain().find(({ rows }) => rows.progress.timer)?.rows.progress.timer
  if (!timer || (before && compareSettings(before, timer) >= 0)) return
  const { order, seconds } = timer
  scrollback.rows.progress.timer = { order, seconds }
  if (seconds === (before?.seconds ?? 0)) return
  const { unproven } = scrollback.state.current.timers?.find(known => compareSettings(known, timer) === 0) ?? {}
  const by = { did: fact.sender, ...(unproven && { unverified: unproven }) }
  scrollback.rows.append(MAIN, { kind: 'timer', id: fact.id, at: fact.createdAt, ...by, seconds })
}

export async function findDeletable(scrollback: Scrollback, ids: string[]): Promise<(Deletable | undefined)[]> {
  for (const { rows } of scrollback.chain()) await rows.prefetch(ids)
  const failed = scrollback
    .chain()
    .flatMap(({ state, did, id }) => state.current.failed.flatMap(c => subjectsOf(c, did, id)))
  const all: (Deletable | undefined)[] = []
  for (const id of ids) {
    const { owner, row } = (await locate(scrollback, id)) ?? {}
    const isLive = (row?.kind === 'message' || (row?.kind === 'reference' && row.isReaction === true)) && !row.erased
    const item = isLive ? await owner?.contents.read(row.source) : undefined
    if (isLive) {
      // An id of release 0.2 does not count as typed, because the server can compute it.
      const typed = item?.typed === true && id !== legacyIdOf(owner ?? scrollback, row)
      const imported = row.source.offset !== undefined
      const position = owner === scrollback && !imported ? row.source.position : undefined
      const earlierAdmins = owner && owner !== scrollback ? adminsOf(owner, row) : []
      all.push({ sender: row.sender, typed, imported, position, earlierAdmins })
    } else if (!row && failed.includes(id)) {
      all.push({ sender: scrollback.did, typed: true, imported: false })
    } else {
      all.push(row ? undefined : await findEdited(scrollback, id))
    }
  }
  return all
}

/** Finds an edit of a message that the device lacks. The edit has the whole text, so a deletion must erase it. */
async function findEdited({ rows }: Scrollback, id: string): Promise<Deletable | undefined> {
  const { row } = (await rows.find(id)) ?? {}
  const edit = row?.kind === 'awaited' ? row.references.find(one => one.kind === 'edit' && !one.discarded) : undefined
  return edit && { sender: edit.sender, typed: false, imported: false, position: edit.source.position }
}

async function appendMessage(scrollback: Scrollback, fact: Fact, row: MessageRow): Promise<void> {
  const { progress } = scrollback.rows
  const time = Date.parse(fact.createdAt)
  progress.activeAt = Math.max(progress.activeAt, time)
  if (row.standIn) progress.pinsChecked = undefined
  if (row.source.offset === undefined) {
    const unread = arrive(progress.reading, { own: fact.sender === scrollback.did, ...fact })
    if (unread && fact.firstSent === undefined && fact.mentions?.includes(scrollback.did))
      noteMention(progress.reading, row.id)
    scrollback.rows.append(MAIN, unread ? { unread, ...row } : row)
    return
  }
  scrollback.rows.append(await listFor(scrollback.rows, time), row)
}

function addRepetition(scrollback: Scrollback, found: Found, source: Source): void {
  const { row } = found
  if (row.kind !== 'message' || sameSource(row.source, source)) return
  const { copies: repetitions = [] } = row
  if (repetitions.length >= MAX_REPETITIONS) scrollback.erase([source], 'cleared')
  else scrollback.rows.put({ ...found, row: { ...row, copies: [...repetitions, source] } })
}

const adminsOf = ({ state, did }: Scrollback, row: Row) =>
  adminsFor(state.current, did, 'source' in row && row.source.offset === undefined ? row.source.position : undefined)

/** Adapts a reference whose target is in a predecessor. An admin of only the successor has no rights there. */
function carry(reference: Reference, from: Scrollback, to: Scrollback, { row }: Found): Reference {
  if (from === to) return reference
  const admins = [...to.state.current.info.admins, ...adminsOf(to, row)]
  const byAdmin = reference.byAdmin && admins.includes(reference.sender)
  return { ...reference, byAdmin, source: { convoId: from.id, ...reference.source } }
}

/** Returns the message or the reference with this id, from the conversation or a predecessor. */
export async function locate(scrollback: Scrollback, id: string): Promise<(Found & { owner: Scrollback }) | undefined> {
  for (const owner of scrollback.chain()) {
    const found = await owner.rows.find(id)
    if (found && found.row.kind !== 'awaited') return { ...found, owner }
  }
  return undefined
}

/** Reports whether the account's message in `owner` is erased, or would be if the device had it. */
export async function isOwnErased(scrollback: Scrollback, owner: Scrollback, id: string): Promise<boolean> {
  const found = (await locate(owner, id)) ?? (await scrollback.rows.find(id))
  if (found?.row.kind !== 'awaited') return found?.row.kind === 'message' && found.row.erased !== undefined
  return found.row.references.some(
    reference => reference.kind === 'deletion' && mayDelete(carry(reference, scrollback, owner, found), scrollback.did),
  )
}

/** Applies a deletion that was sent in `from` to a row of `owner`. */
export const deleteRow = (from: Scrollback, owner: Scrollback, found: Found, deletion: Reference) =>
  apply(owner, found, carry(deletion, from, owner, found))

async function refer(scrollback: Scrollback, target: string, reference: Reference, fact: Fact): Promise<void> {
  const found = await locate(scrollback, target)
  if (found) return apply(found.owner, found, carry(reference, scrollback, found.owner, found))
  const isReceivedEdit = reference.kind === 'edit' && reference.source.offset === undefined
  // An edit that has a proof is kept, because a share may still bring its message.
  if (isReceivedEdit && !fact.proof && isForEarlierMembers(scrollback, fact, fact.targetSent)) {
    scrollback.erase([reference.source], 'cleared')
    reference = { ...reference, discarded: true }
  }
  const awaited =
    (await scrollback.rows.find(target)) ??
    scrollback.rows.append<Row>(HIDDEN, { kind: 'awaited', id: target, references: [] })
  if (awaited.row.kind === 'awaited') store(scrollback, awaited, defer(awaited.row, reference), 'deleted')
}

export async function applyAwaited(scrollback: Scrollback, id: string, own?: Found): Promise<void> {
  for (const from of [scrollback, ...scrollback.successors()]) {
    const awaited = from === scrollback ? own : await from.rows.find(id)
    if (awaited?.row.kind !== 'awaited') continue
    for (const reference of awaited.row.references) {
      const found = await scrollback.rows.find(id)
      if (found) await apply(scrollback, found, carry(reference, from, scrollback, found))
    }
    if (from === scrollback) scrollback.rows.put({ ...awaited, row: { ...awaited.row, references: [] } })
  }
}

async function apply(scrollback: Scrollback, found: Found, reference: Reference): Promise<void> {
  const { row } = found
  if (row.kind === 'message') {
    const folded = fold(row, reference, scrollback.did)
    if (reference.kind === 'edit') await followEdit(scrollback, found, folded.row)
    store(scrollback, found, folded, row.erased ?? 'deleted')
  } else if (row.kind === 'reference' && row.isReaction && reference.kind === 'deletion' && !row.erased) {
    // Only the voter can withdraw a vote.
    const item = reference.sender === row.sender ? undefined : await scrollback.contents.read(row.source)
    // A deletion from a notice does not name the poll.
    const poll = reference.sender === row.sender ? await locate(scrollback, row.target ?? '') : undefined
    if (poll) await apply(poll.owner, poll, { ...reference, kind: 'withdrawal', id: row.id })
    if (mayDelete(reference, row.sender) && !(item && isChoice(meaningOf(item).text)))
      await retract(scrollback, { ...found, row }, 'deleted')
  }
}

function store(scrollback: Scrollback, found: Found, { row, erase }: Folded<Row>, why: 'deleted' | 'expired'): void {
  scrollback.erase(erase, why)
  if (row === found.row) return
  if (row.kind === 'message' && row.erased) leave(scrollback.rows.progress.reading, found)
  scrollback.rows.put({ list: found.list, index: found.index, row })
  scrollback.touch()
}

const disappearsWith = ({ expiresAt, edits }: MessageRow, id: string) =>
  expiresAt !== undefined && edits?.at(-1)?.signed?.id === id

async function retract(scrollback: Scrollback, found: Found<ReferenceRow>, why: 'deleted' | 'expired'): Promise<void> {
  const { row } = found
  store(scrollback, found, { row: { ...row, erased: why }, erase: [row.source] }, why)
  for (const owner of scrollback.chain()) {
    const target = await owner.rows.find(row.target ?? '')
    // The message disappears with its edit. Otherwise the server could restore an older version by expiring the edit.
    if (target?.row.kind === 'message' && disappearsWith(target.row, row.id))
      store(owner, target, erase(target.row, why), why)
    else if (target?.row.kind === 'message' || target?.row.kind === 'awaited')
      store(owner, target, { row: withdraw(target.row, row.id, row.source), erase: [] }, why)
  }
}

export async function expire(scrollback: Scrollback, found: Found): Promise<void> {
  const { row } = found
  if (row.kind === 'message') store(scrollback, found, erase(row, 'expired'), 'expired')
  else if (row.kind === 'reference') await retract(scrollback, { ...found, row }, 'expired')
}
