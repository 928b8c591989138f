// Corrects an index that release 0.3 has built, where messages of release 0.2 have other ids than on other devices.
import type { MessageRow } from '../content/fold.js'
import { legacyId } from '../content/legacy.js'
import type { Scrollback } from './scrollback.js'
import { add, addAlias, applyAwaited, factOf } from './indexer.js'
import { HIDDEN, type Found } from './rows.js'
import { leave } from './unread.js'

/** The rows that are still to be checked, by list. */
export type Unchecked = Record<string, number>

export const allRows = ({ rows }: Scrollback): Unchecked =>
  Object.fromEntries(
    Object.entries(rows.lists).flatMap(([name, { count }]) => (name === HIDDEN ? [] : [[name, count]])),
  )

/** Checks up to `limit` rows, newest first, and takes them off `unchecked`. */
export async function repair(scrollback: Scrollback, unchecked: Unchecked, limit: number): Promise<void> {
  const [list = HIDDEN, end = 0] = Object.entries(unchecked)[0] ?? []
  const start = Math.max(0, end - limit)
  const batch: Found<MessageRow>[] = []
  for (let index = start; index < end; index++) {
    const row = await scrollback.rows.get(list, index)
    if (row.kind === 'message' && !row.erased) batch.push({ list, index, row })
  }
  await scrollback.rows.prefetch(batch.map(({ row }) => legacyId(row.sender, row.source.at, scrollback.id)))
  for (const { index } of batch) {
    const row = await scrollback.rows.get(list, index) // An earlier one may have changed it.
    if (row.kind === 'message' && !row.erased) await repairRow(scrollback, { list, index, row })
  }
  if (start > 0) unchecked[list] = start
  else Reflect.deleteProperty(unchecked, list)
}

async function repairRow(scrollback: Scrollback, found: Found<MessageRow>): Promise<void> {
  const { rows } = scrollback
  const { row } = found
  const item = await scrollback.contents.read(row.source)
  if (!item || item.erased) return
  if (!item.typed) return addAlias(scrollback, row)
  const fact = factOf(item, scrollback.id)
  if (fact.id === row.id) return
  const known = await rows.find(fact.id)
  if ((fact.kind === 'message' || fact.kind === 'unknown') && (!known || known.row.kind === 'awaited')) {
    const expiresAt = fact.expiresAt === undefined ? undefined : Date.parse(fact.expiresAt)
    const typed = { ...row, id: fact.id, replyTo: fact.replyTo, expiresAt }
    rows.rename({ ...found, row: typed })
    await applyAwaited(scrollback, fact.id, known)
    await addAlias(scrollback, typed)
  } else {
    // It is an edit, a reaction or the like, or an archive has brought the typed form.
    leave(rows.progress.reading, found)
    rows.put({ ...found, row: { ...row, erased: 'expired' } })
    await add(scrollback, fact, { position: row.source.position, offset: row.source.offset })
  }
}
