// Moves the messages of a conversation out of the store and into it, for archives.
import { CatbirdError } from '../base/errors.js'
import { withType } from '../content/legacy.js'
import { hasExpired, idOf, meaningOf, sentAt } from '../content/meaning.js'
import { pointerIn } from '../content/pointer.js'
import { gapsOf, MAX_GAPS, toGap } from '../messages/gaps.js'
import { blocksOf, type Bound } from '../messages/blocks.js'
import type { Covered } from '../model/internal.js'
import { coverageOf } from '../messages/coverage.js'
import { shownProfile } from '../state/profiles.js'
import type { Item } from '../state/snapshot.js'
import { put } from '../store/store.js'
import type { Scrollback } from '../messages/scrollback.js'
import { isDisplacedBy, locate } from '../messages/indexer.js'
import type { Archived, ArchivedPage, Outline } from './types.js'

const EXPORT_PAGE = { messages: 500, bytes: 4 << 20 }
/** Showing or erasing one imported message reads its whole page. */
const IMPORT_PAGE = { messages: 128, bytes: 128 << 10 }

const OPTIONAL = 'id typed byAdmin missedBy stamped firstSent keptFor proof sharedBy votesUpTo standIn deletes'.split(
  ' ',
)

/** Leaves out the fields that concern only one device. */
function archived({ seq, createdAt, sender, deviceId, data, ...rest }: Archived): Archived {
  const kept = Object.entries<unknown>(rest).filter(
    ([name, value]) => OPTIONAL.includes(name) && value !== undefined && value !== false,
  )
  return { seq, createdAt, sender, deviceId, data, ...Object.fromEntries(kept) }
}

/**
 * Adds what an import needs of the message that an item refers to, which may be gone by then: its lifetime, or for a
 * deletion its place.
 */
async function withTarget(scrollback: Scrollback, item: Item): Promise<Item> {
  if (!item.typed) return item
  const { kind, expiresAt, target } = meaningOf(item)
  const { owner, row } =
    (target === undefined || expiresAt !== undefined ? undefined : await locate(scrollback, target)) ?? {}
  if (row?.kind !== 'message') return item
  if (row.expiresAt === undefined) {
    const isDeleted = kind === 'deletion' && owner === scrollback && row.id === target && row.erased === 'deleted'
    const isItsDeletion = isDeleted && (item.sender !== row.sender) === (row.deletedByAdmin === true)
    return isItsDeletion ? { ...item, deletes: { sender: row.sender, createdAt: row.source.at } } : item
  }
  return { ...item, keptFor: Math.max(1, Math.ceil((row.expiresAt - sentAt(item)) / 1000)) }
}

/**
 * Returns the next page of an export. The cursor holds the next page of imported messages, the next position, and the
 * first and last seq of the disappearing messages that were left out. With `until`, the last page has that range as
 * `leftOut`, and no `closing`.
 */
export async function exportPage(
  scrollback: Scrollback,
  cursor = '0.0.0.0',
  disappearing = false,
  until?: Bound,
): Promise<ArchivedPage> {
  if (!/^\d{1,15}(\.\d{1,15}){3}$/.test(cursor))
    throw new CatbirdError('InvalidRequest', 'the cursor is not from an export')
  const { imports, cleared, position: end } = scrollback.rows.progress
  const start = cleared?.position ?? 0
  let [page = 0, position = 0, fromSeq = 0, toSeq = 0] = cursor.split('.').map(Number)
  page = Math.max(page, imports.first)
  position = Math.max(position, start)
  const messages: Archived[] = []
  const hasPages = () => page < Math.min(imports.end, until?.page ?? Infinity)
  const hasMore = () => hasPages() || position < Math.min(end, until?.position ?? Infinity)
  for (let seen = 0, bytes = 0; hasMore() && seen < EXPORT_PAGE.messages && bytes < EXPORT_PAGE.bytes;) {
    const items = hasPages() ? await scrollback.contents.imported(page++) : [await scrollback.messages.read(position++)]
    for (const item of items) {
      seen++
      bytes += item.data.length
      // A message that announces a share is left out, and does not count as missing from the archive.
      if (item.erased || pointerIn(item)) continue
      const message = archived(await withTarget(scrollback, item))
      if (disappearing || meaningOf(message, 0).expiresAt === undefined) messages.push(message)
      else [fromSeq, toSeq] = [Math.min(fromSeq || Infinity, item.seq), Math.max(toSeq, item.seq)]
    }
  }
  const total = imports.messages + end - start
  if (hasMore()) return { messages, total, cursor: [page, position, fromSeq, toSeq].join('.') }
  const leftOut = toSeq > 0 ? { fromSeq, toSeq } : undefined
  return until ? { messages, total, leftOut } : { messages, total, closing: await closingOf(scrollback, leftOut) }
}

export const outlineOf = async (scrollback: Scrollback): Promise<Outline> => ({
  activeAt: scrollback.rows.progress.activeAt,
  blocks: blocksOf(scrollback.rows.progress),
  closing: await closingOf(scrollback),
})

async function closingOf(scrollback: Scrollback, leftOut?: Covered): Promise<Outline['closing']> {
  const { snapshot, state, did } = scrollback
  const { cleared, position: end } = scrollback.rows.progress
  const start = cleared?.position ?? 0
  const clearedTo = cleared && (start < end ? (await scrollback.messages.read(start)).seq - 1 : snapshot.seq)
  const profile = shownProfile(state.current, did)
  const gaps = gapsOf(snapshot, cleared).slice(-MAX_GAPS).map(toGap)
  const covers = coverageOf(snapshot, clearedTo, leftOut ? [leftOut] : [])
  return { covers, gaps, ...(profile?.hash && { profile: profile.bytes }) }
}

/** Returns the range of the log that a part of an archive of release 0.3 is assumed to cover. */
export function spanOf(messages: Archived[]): Covered[] {
  const [first, last] = [messages[0], messages.at(-1)]
  return first && last && first.seq <= last.seq ? [{ fromSeq: first.seq, toSeq: last.seq, until: last.createdAt }] : []
}

export function checkArchived(messages: Archived[]): void {
  for (const { seq, createdAt, sender, deviceId, data, id = '' } of messages) {
    const hasTexts = [createdAt, sender, deviceId, id].every(text => typeof text === 'string' && text.length <= 1024)
    if (!hasTexts || !Number.isSafeInteger(seq) || Number.isNaN(Date.parse(createdAt)) || !(data instanceof Uint8Array))
      throw new CatbirdError('InvalidRequest', 'the archive has a malformed message')
  }
}

/** Stores the messages that the index lacks. The index must be up to date, and indexes them in its next steps. */
export async function importPage(scrollback: Scrollback, messages: Archived[], now: number): Promise<void> {
  const { rows, contents } = scrollback
  const typed = messages.map(message => withType(archived(message), scrollback.id))
  const byId = new Map<string, (typeof typed)[number]>()
  for (const message of typed) {
    // The first version has the message's place. A later one with its id is a copy, unless it shows the first to be false.
    const id = idOf(message, scrollback.id)
    const first = byId.get(id)
    if (!first || isDisplacedBy({ kind: 'message', sender: first.sender }, message)) byId.set(id, message)
  }
  await rows.prefetch([...byId.keys()])
  const pages: { items: Item[]; bytes: number }[] = []
  for (const [messageId, message] of byId) {
    const known = await rows.find(messageId)
    const isKnown = known && known.row.kind !== 'awaited' && !isDisplacedBy(known.row, message)
    if (isKnown || hasExpired(meaningOf(message, 0), now)) continue
    let page = pages.at(-1)
    if (!page || page.items.length >= IMPORT_PAGE.messages || page.bytes + message.data.length > IMPORT_PAGE.bytes)
      pages.push((page = { items: [], bytes: 0 }))
    page.items.push({ ...message, messageId })
    page.bytes += message.data.length
  }
  if (pages.length === 0) return
  const { imports } = rows.progress
  const writes = pages.map(({ items }) => put(contents.keyOf(imports.end++), items))
  imports.messages += pages.reduce((sum, { items }) => sum + items.length, 0)
  scrollback.touch()
  await scrollback.save(true, writes)
}
