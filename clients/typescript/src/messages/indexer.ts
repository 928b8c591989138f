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
import { legacyId } from '../content/legacy.js'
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
import type { History } from './history.js'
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

export function factOf(item: Item, convoId: string, mayBePlain = item.plain === true): Fact {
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
  return text !== '' && text.length <= MAX_EMOJI_LENGTH ? { ...reference, emoji: text } : undefined
}

export const withdrawalOf = ({ target = '', sender }: Fact, source: Source): Reference => ({
  kind: 'withdrawal',
  id: target,
  sender,
  source,
})

/** Adds a stored or an imported message to the index. */
export async function add(history: History, fact: Fact, place: Pick<Source, 'position' | 'offset'>): Promise<void> {
  // If the index erased the message, it already has the row. Otherwise the message was erased before it was stored.
  if (fact.erased) return
  const { id, sender, kind, target } = fact
  const source = { seq: fact.seq, at: fact.createdAt, ...place }
  const expiresAt = fact.expiresAt === undefined ? undefined : Date.parse(fact.expiresAt)
  const found = await findKnown(history, fact, place)
  const known = found && isDisplacedBy(found.row, fact) ? await displace(history, found, id) : found
  const isNew = !known || known.row.kind === 'awaited'
  if (known && 'erased' in known.row && known.row.erased) {
    history.erase([source], known.row.erased)
    return
  }
  if (kind === 'message' || kind === 'unknown') {
    await holdFiles(history, fact.uploads, place)
    if (isNew)
      await appendMessage(history, fact, { kind: 'message', id, sender, source, replyTo: fact.replyTo, expiresAt })
    else if (await differs(history, known, fact, place))
      await apply(history, known, { kind: 'edit', id, sender, source })
    else addRepetition(history, known, source)
  } else if (kind === 'timer') {
    if (source.offset === undefined) addTimer(history, fact)
  } else {
    const isReaction = kind === 'reaction' || undefined
    const row: ReferenceRow = { kind: 'reference', id, sender, source, target, isReaction, expiresAt }
    if (isNew) history.rows.append(HIDDEN, row)
    if (isNew && fact.reactedTo !== undefined) await refer(history, fact.reactedTo, withdrawalOf(fact, source), fact)
    const reference = referenceOf(fact, source)
    if (reference) for (const named of fact.read ?? [target ?? '']) await refer(history, named, reference, fact)
    if (isNew && sender === history.did && source.offset === undefined) await noteChoice(history, fact)
  }
  if (isNew) await applyAwaited(history, id, known)
  if (isNew && fact.alias !== undefined) await addAlias(history, { id, sender, source }, fact.alias)
}

/**
 * Reports whether a message proves that a row has taken its id. The id of a first version names its author, but the edit
 * that stands in for one can claim any id.
 */
export const isDisplacedBy = (row: Row, { sender, typed, standIn, data }: Partial<Item>) =>
  row.kind === 'message' && row.sender !== sender && typed && !standIn && data?.length !== 0

/** Hides a row, and returns what else has its id. */
function displace(history: History, found: Found, id: string): Promise<Found | undefined> {
  if (found.row.kind === 'message') {
    const { row, erase: sources } = erase(found.row, 'expired')
    history.erase(sources, 'cleared')
    history.rows.rename({ ...found, row: { ...row, id: `displaced/${id}` } })
  }
  return history.rows.find(id)
}

/** Notes the account's reaction, or its withdrawal, which may cross a choice that it has made on another device. */
async function noteChoice(history: History, fact: Fact): Promise<void> {
  const id = fact.kind === 'reaction' ? fact.target : fact.reactedTo
  const found = id === undefined ? undefined : await locate(history, id)
  if (found?.row.kind !== 'message' || found.row.erased) return
  const row = undo(found.row, fact)
  store(found.owner, found, { row, erase: [] }, 'deleted')
  const own = row.reactions?.filter(({ sender }) => sender === history.did).length ?? 0
  const { progress } = history.rows
  if (own > (row.undone ? 0 : 1))
    progress.contested = [...new Set(progress.contested).add(row.id)].slice(-MAX_CONTESTED)
}

/** Returns the row of a message that the device already has, possibly from release 0.2 or with other uploads. */
async function findKnown(history: History, fact: Fact, place: Location) {
  const { id, alias } = fact
  const { rows } = history
  const known = await rows.find(id)
  const other = alias === undefined || (known && known.row.kind !== 'awaited') ? undefined : await rows.find(alias)
  if (other?.row.kind !== 'message' || (await differs(history, other, fact, place))) return known
  // Release 0.2 gives the same id to two messages of one sender with the same time, so such an alias is no match.
  return other.row.id === alias || alias !== legacyIdOf(history, other.row) ? other : known
}

/**
 * Reports whether a message has different content than the known message with the same id. That is possible because
 * only the id of a typed message is derived from its content. If the device treated the second message as a repetition,
 * only newcomers would see its content.
 */
async function differs({ contents }: History, { row }: Found, fact: Fact, place: Location): Promise<boolean> {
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

const legacyIdOf = (history: History, { sender, source }: Identity) => legacyId(sender, source.at, history.id)

/** Lets the message also be found by a second id, by default the one that release 0.2 has given it. */
export async function addAlias(history: History, row: Identity, alias = legacyIdOf(history, row)): Promise<void> {
  const { id, sender, source } = row
  const known = await history.rows.find(alias)
  if (known && known.row.kind !== 'awaited') return
  history.rows.append(HIDDEN, { kind: 'reference', id: alias, sender, source, target: id, isAlias: true })
  await applyAwaited(history, alias, known)
}

/** Returns the other ids of a stored or an imported message. */
export async function otherIds(history: History, row: MessageRow): Promise<string[]> {
  const legacy = legacyIdOf(history, row)
  const isKnown = legacy !== row.id && (await history.rows.find(legacy))?.row.id === row.id
  const item = await history.contents.read(row.source)
  return [isKnown ? legacy : undefined, item && sharedIdOf(item, history.id)].flatMap(id => id ?? [])
}

/** Adds a timeline entry for a timer setting, but only if the setting is the latest one and changes the duration. */
function addTimer(history: History, fact: Fact): void {
  const timer = timerIn(fact, fact)
  const before = history.chain().find(({ rows }) => rows.progress.timer)?.rows.progress.timer
  if (!timer || (before && compareSettings(before, timer) >= 0)) return
  const { order, seconds } = timer
  history.rows.progress.timer = { order, seconds }
  if (seconds === (before?.seconds ?? 0)) return
  const { unproven } = history.state.current.timers?.find(known => compareSettings(known, timer) === 0) ?? {}
  const by = { did: fact.sender, ...(unproven && { unverified: unproven }) }
  history.rows.append(MAIN, { kind: 'timer', id: fact.id, at: fact.createdAt, ...by, seconds })
}

export async function findDeletable(history: History, ids: string[]): Promise<(Deletable | undefined)[]> {
  for (const { rows } of history.chain()) await rows.prefetch(ids)
  const failed = history
    .chain()
    .flatMap(({ state, did, id }) => state.current.failed.flatMap(c => subjectsOf(c, did, id)))
  const all: (Deletable | undefined)[] = []
  for (const id of ids) {
    const { owner, row } = (await locate(history, id)) ?? {}
    const isLive = (row?.kind === 'message' || (row?.kind === 'reference' && row.isReaction === true)) && !row.erased
    const item = isLive ? await owner?.contents.read(row.source) : undefined
    if (isLive) {
      // An id of release 0.2 does not count as typed, because the server can compute it.
      const typed = item?.typed === true && id !== legacyIdOf(owner ?? history, row)
      const imported = row.source.offset !== undefined
      const position = owner === history && !imported ? row.source.position : undefined
      const earlierAdmins = owner && owner !== history ? adminsOf(owner, row) : []
      all.push({ sender: row.sender, typed, imported, position, earlierAdmins })
    } else if (!row && failed.includes(id)) {
      all.push({ sender: history.did, typed: true, imported: false })
    } else {
      all.push(row ? undefined : await findEdited(history, id))
    }
  }
  return all
}

/** Finds an edit of a message that the device lacks. The edit has the whole text, so a deletion must erase it. */
async function findEdited({ rows }: History, id: string): Promise<Deletable | undefined> {
  const { row } = (await rows.find(id)) ?? {}
  const edit = row?.kind === 'awaited' ? row.references.find(one => one.kind === 'edit' && !one.discarded) : undefined
  return edit && { sender: edit.sender, typed: false, imported: false, position: edit.source.position }
}

async function appendMessage(history: History, fact: Fact, row: MessageRow): Promise<void> {
  const { progress } = history.rows
  const time = Date.parse(fact.createdAt)
  progress.activeAt = Math.max(progress.activeAt, time)
  if (row.source.offset === undefined) {
    const unread = arrive(progress.reading, { own: fact.sender === history.did, ...fact })
    if (unread && fact.firstSent === undefined && fact.mentions?.includes(history.did))
      noteMention(progress.reading, row.id)
    history.rows.append(MAIN, unread ? { unread, ...row } : row)
    return
  }
  history.rows.append(await listFor(history.rows, time), row)
}

function addRepetition(history: History, found: Found, source: Source): void {
  const { row } = found
  if (row.kind !== 'message' || sameSource(row.source, source)) return
  const { copies: repetitions = [] } = row
  if (repetitions.length >= MAX_REPETITIONS) history.erase([source], 'cleared')
  else history.rows.put({ ...found, row: { ...row, copies: [...repetitions, source] } })
}

const adminsOf = ({ state, did }: History, row: Row) =>
  adminsFor(state.current, did, 'source' in row && row.source.offset === undefined ? row.source.position : undefined)

/** Adapts a reference whose target is in a predecessor. An admin of only the successor has no rights there. */
function carry(reference: Reference, from: History, to: History, { row }: Found): Reference {
  if (from === to) return reference
  const admins = [...to.state.current.info.admins, ...adminsOf(to, row)]
  const byAdmin = reference.byAdmin && admins.includes(reference.sender)
  return { ...reference, byAdmin, source: { convoId: from.id, ...reference.source } }
}

/** Returns the message or the reference with this id, from the conversation or a predecessor. */
export async function locate(history: History, id: string): Promise<(Found & { owner: History }) | undefined> {
  for (const owner of history.chain()) {
    const found = await owner.rows.find(id)
    if (found && found.row.kind !== 'awaited') return { ...found, owner }
  }
  return undefined
}

/** Reports whether the account's message in `owner` is erased, or would be if the device had it. */
export async function isOwnErased(history: History, owner: History, id: string): Promise<boolean> {
  const found = (await locate(owner, id)) ?? (await history.rows.find(id))
  if (found?.row.kind !== 'awaited') return found?.row.kind === 'message' && found.row.erased !== undefined
  return found.row.references.some(
    reference => reference.kind === 'deletion' && mayDelete(carry(reference, history, owner, found), history.did),
  )
}

/** Applies a deletion that was sent in `from` to a row of `owner`. */
export const deleteRow = (from: History, owner: History, found: Found, deletion: Reference) =>
  apply(owner, found, carry(deletion, from, owner, found))

/** Reports whether an edit that has yet to be sent has lost to a later one, or its message is gone. */
export async function isOutdated(history: History, { target = '', order = Infinity }: Meaning): Promise<boolean> {
  const { row } = (await locate(history, target)) ?? {}
  return row?.kind === 'message' && (row.erased === 'deleted' || (row.edits?.at(-1)?.signed?.order ?? 0) > order)
}

async function refer(history: History, target: string, reference: Reference, fact: Fact): Promise<void> {
  const found = await locate(history, target)
  if (found) return apply(found.owner, found, carry(reference, history, found.owner, found))
  const isReceivedEdit = reference.kind === 'edit' && reference.source.offset === undefined
  // An edit that has a proof is kept, because a share may still bring its message.
  if (isReceivedEdit && !fact.proof && isForEarlierMembers(history, fact, fact.targetSent)) {
    history.erase([reference.source], 'cleared')
    reference = { ...reference, discarded: true }
  }
  const awaited =
    (await history.rows.find(target)) ??
    history.rows.append<Row>(HIDDEN, { kind: 'awaited', id: target, references: [] })
  if (awaited.row.kind === 'awaited') store(history, awaited, defer(awaited.row, reference), 'deleted')
}

export async function applyAwaited(history: History, id: string, own?: Found): Promise<void> {
  for (const from of [history, ...history.successors()]) {
    const awaited = from === history ? own : await from.rows.find(id)
    if (awaited?.row.kind !== 'awaited') continue
    for (const reference of awaited.row.references) {
      const found = await history.rows.find(id)
      if (found) await apply(history, found, carry(reference, from, history, found))
    }
    if (from === history) history.rows.put({ ...awaited, row: { ...awaited.row, references: [] } })
  }
}

async function apply(history: History, found: Found, reference: Reference): Promise<void> {
  const { row } = found
  if (row.kind === 'message') {
    const folded = fold(row, reference)
    if (reference.kind === 'edit') await followEdit(history, found, folded.row)
    store(history, found, folded, row.erased ?? 'deleted')
  } else if (row.kind === 'reference' && row.isReaction && reference.kind === 'deletion' && !row.erased) {
    // Only the voter can withdraw a vote.
    const item = reference.sender === row.sender ? undefined : await history.contents.read(row.source)
    if (mayDelete(reference, row.sender) && !(item && isChoice(meaningOf(item).text)))
      await retract(history, { ...found, row }, 'deleted')
  }
}

function store(history: History, found: Found, { row, erase }: Folded<Row>, why: 'deleted' | 'expired'): void {
  history.erase(erase, why)
  if (row === found.row) return
  if (row.kind === 'message' && row.erased) leave(history.rows.progress.reading, found)
  history.rows.put({ list: found.list, index: found.index, row })
  history.touch()
}

const disappearsWith = ({ expiresAt, edits }: MessageRow, id: string) =>
  expiresAt !== undefined && edits?.at(-1)?.signed?.id === id

async function retract(history: History, found: Found<ReferenceRow>, why: 'deleted' | 'expired'): Promise<void> {
  const { row } = found
  store(history, found, { row: { ...row, erased: why }, erase: [row.source] }, why)
  for (const owner of history.chain()) {
    const target = await owner.rows.find(row.target ?? '')
    // The message disappears with its edit. Otherwise the server could restore an older version by expiring the edit.
    if (target?.row.kind === 'message' && disappearsWith(target.row, row.id))
      store(owner, target, erase(target.row, why), why)
    else if (target?.row.kind === 'message' || target?.row.kind === 'awaited')
      store(owner, target, { row: withdraw(target.row, row.id, row.source), erase: [] }, why)
  }
}

export async function expire(history: History, found: Found): Promise<void> {
  const { row } = found
  if (row.kind === 'message') store(history, found, erase(row, 'expired'), 'expired')
  else if (row.kind === 'reference') await retract(history, { ...found, row }, 'expired')
}
