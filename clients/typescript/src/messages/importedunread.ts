// Finds the unread messages among the imported ones. An archive may be old, so this relies on the server's count.
import type { MessageRow } from '../content/fold.js'
import { coverageOf } from './coverage.js'
import type { Scrollback } from './scrollback.js'
import { mentionsAccount, noteMention } from './mentions.js'
import { MAIN, type Found } from './rows.js'
import type { Counted } from './unread.js'

const MAX_UNREAD = 5000

/** Yields the stored and imported messages of other accounts after `seq`, newest first. */
async function* messagesAfter({ rows, ranges, did }: Scrollback, seq: number): AsyncGenerator<Found<MessageRow>, void> {
  for (const { list, from = 0, to = rows.count(list) } of ranges.toReversed()) {
    for await (const { index, row } of rows.walk(list, to - 1, -1)) {
      if (index < from) break
      if (row.kind !== 'message') continue
      if (row.source.seq <= seq) return
      if (row.sender !== did && !row.erased) yield { list, index, row }
    }
  }
}

/** Takes the newest `count` messages as the unread ones. Each log entry that the device lacks counts as one of them. */
async function findUnread(scrollback: Scrollback, { lastSeq, count }: Counted): Promise<MessageRow[]> {
  const { snapshot } = scrollback
  const { seq: readSeq } = scrollback.rows.progress.reading
  const unread: MessageRow[] = []
  if ((snapshot.imported?.at(-1)?.toSeq ?? 0) <= readSeq) return unread
  const covered = coverageOf(snapshot)
  const lackedAfter = (seq: number) =>
    covered.reduce(
      (lacked, { fromSeq, toSeq }) => lacked - Math.max(0, Math.min(toSeq, lastSeq) - Math.max(fromSeq - 1, seq)),
      lastSeq - seq,
    )
  let left = count
  for await (const { list, row } of messagesAfter(scrollback, readSeq)) {
    const { seq } = row.source
    if (unread.length >= MAX_UNREAD || (seq <= lastSeq && left-- <= lackedAfter(seq))) break
    // A higher seq is from before a restore of the server, and no read mark could reach it.
    if (list !== MAIN && seq <= snapshot.seq) unread.push(row)
  }
  return unread.reverse()
}

/** Marks as many imported messages as unread as the server's count requires. Reports whether anything has changed. */
export async function countImported(scrollback: Scrollback, counted: Counted): Promise<boolean> {
  const { reading } = scrollback.rows.progress
  const before = new Set(reading.imported)
  const unread = await findUnread(scrollback, counted)
  const added = unread.filter(({ source }) => !before.has(source.seq))
  for (const row of added) if (await mentionsAccount(scrollback, row)) noteMention(reading, row.id)
  reading.imported = unread.length > 0 ? unread.map(({ source }) => source.seq) : undefined
  return added.length > 0 || unread.length !== before.size
}

/** Returns the ids of the newest `wanted` unread imported messages up to `seq`, for a receipt. */
export async function unreadImportedUpTo(scrollback: Scrollback, seq: number, wanted: number): Promise<string[]> {
  const [first] = scrollback.rows.progress.reading.imported ?? []
  const ids: string[] = []
  if (first === undefined || first > seq || wanted === 0) return ids
  for await (const { list, row } of messagesAfter(scrollback, first - 1))
    if (list !== MAIN && row.source.seq <= seq && ids.unshift(row.id) >= wanted) break
  return ids
}
