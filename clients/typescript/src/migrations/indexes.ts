// The second part of the migration to version 7. It needs the loaded indexes, so a device runs it when it opens, and a
// reader of notifications does not. Each step can be repeated, and long ones store how far they have come.
import type { MessageRow } from '../content/fold.js'
import { legacyId, withType } from '../content/legacy.js'
import { holdFiles } from '../messages/files.js'
import type { Follower } from '../messages/follower.js'
import { add, addAlias, applyAwaited, factOf } from '../messages/indexer.js'
import { Pages } from '../messages/pages.js'
import { HIDDEN, MAIN, type Found } from '../messages/rows.js'
import { BATCH, type Progress, type Scrollback } from '../messages/scrollback.js'
import { leave } from '../messages/unread.js'
import { HEADS } from '../store/heads.js'
import type { Records } from '../store/store.js'

/** This record exists until the indexes are converted. */
export const UNCONVERTED = `${HEADS}unconverted`

export interface OldProgress extends Progress {
  /** The number of rows that are still to be checked, by list. An index of release 0.3 lacks it. */
  unchecked?: Record<string, number>
  /** The files of the messages before this position and page have no holder. An index of release 0.3 lacks it. */
  unheld?: { position: number; page: number }
  /** The ids of the rows that release 0.4 has stored for gaps that are now computed. */
  computedGaps?: string[]
  /** Missing in an index of release 0.4 or earlier. */
  membersChecked?: true
  /** Set until hideFalseDepartures() has checked such an index. */
  doubtsDepartures?: true
}

/** Call it after the indexes are loaded, and before anything reads them. */
export async function convertIndexes(records: Records, follower: Follower): Promise<void> {
  if (!(await records.get(UNCONVERTED))) return
  for (const scrollback of follower.scrollbacks.values()) await markTyped(scrollback)
  for (const scrollback of follower.scrollbacks.values()) {
    await follower.exclusive(() => convertEvents(scrollback))
    while (hasUnchecked(scrollback)) await follower.read(scrollback, () => checkRows(scrollback))
  }
  await records.delete(UNCONVERTED)
}

/** Release 0.2 has stored typed messages as plain bytes, and release 0.3 has imported them like that. */
async function markTyped({ id, records, state, rows, contents }: Scrollback): Promise<void> {
  const { creator, info } = state.current
  const pages = new Pages(records, id)
  for (let position = 0; position < info.messageCount; position++) {
    const stored = await pages.read(position)
    if (stored.id !== undefined) break // Later releases have stored the rest.
    const item = withType(stored, id)
    // Release 0.2 had only plain groups, in which the creator can delete the messages of others.
    const byAdmin = (item.sender === creator && !info.direct) || undefined
    if (item !== stored) await pages.replace(position, { ...item, byAdmin })
  }
  for (let page = rows.progress.imports.first; page < rows.progress.imports.end; page++) {
    const stored = await contents.imported(page)
    const items = stored.map(item => withType(item, id))
    if (items.some((item, i) => item !== stored[i])) await records.set(contents.keyOf(page), items)
    contents.forget()
  }
}

async function convertEvents(scrollback: Scrollback): Promise<void> {
  const { rows } = scrollback
  const progress: OldProgress = rows.progress
  if (!progress.computedGaps && (progress.membersChecked || rows.count(MAIN) === 0)) return
  // The time of an event limits that of the next message, but the row of a gap has grown until that message.
  const at = new Date(scrollback.state.now()).toISOString()
  for (const id of progress.computedGaps ?? []) {
    const found = await rows.find(id)
    if (found?.row.kind === 'missing') rows.put({ ...found, row: { ...found.row, at, closed: true } })
  }
  delete progress.computedGaps
  if (!progress.membersChecked) progress.doubtsDepartures = true
  scrollback.touch()
  await scrollback.save()
}

function hasUnheld({ unheld, cleared, imports }: OldProgress): boolean {
  return !unheld || unheld.position > (cleared?.position ?? 0) || unheld.page > imports.first
}

function hasUnchecked({ rows, state }: Scrollback): boolean {
  const progress: OldProgress = rows.progress
  if (state.current.info.messageCount + progress.imports.end === 0) return false
  return hasUnheld(progress) || !progress.unchecked || Object.keys(progress.unchecked).length > 0
}

/** Checks some rows of an index that release 0.3 has built, newest first. */
async function checkRows(scrollback: Scrollback): Promise<void> {
  const { rows } = scrollback
  const progress: OldProgress = rows.progress
  if (hasUnheld(progress) || !progress.unchecked) {
    const shown = Object.keys(rows.lists).filter(list => list !== HIDDEN)
    progress.unchecked = Object.fromEntries(shown.map(list => [list, rows.count(list)]))
    progress.unheld = { position: 0, page: 0 }
  }
  const [list = HIDDEN, end = 0] = Object.entries(progress.unchecked)[0] ?? []
  const start = Math.max(0, end - BATCH)
  const ids: string[] = []
  for (let index = start; index < end; index++) {
    const row = await rows.get(list, index)
    if (row.kind === 'message') ids.push(legacyId(row.sender, row.source.at, scrollback.id))
  }
  await rows.prefetch(ids)
  for (let index = start; index < end; index++) {
    const row = await rows.get(list, index)
    if (row.kind === 'message' && !row.erased) await checkRow(scrollback, { list, index, row })
  }
  if (start > 0) progress.unchecked[list] = start
  else Reflect.deleteProperty(progress.unchecked, list)
  scrollback.touch()
}

/** Holds a message's files, and gives it the ids that it has on other devices. Those of release 0.2 differ. */
async function checkRow(scrollback: Scrollback, found: Found<MessageRow>): Promise<void> {
  const { rows } = scrollback
  const { row } = found
  const item = await scrollback.contents.read(row.source)
  if (!item || item.erased) return
  const alias = legacyId(row.sender, row.source.at, scrollback.id)
  if (!item.typed) return addAlias(scrollback, row, alias)
  const fact = factOf(item, scrollback.id)
  const known = fact.id === row.id ? undefined : await rows.find(fact.id)
  if ((fact.kind === 'message' || fact.kind === 'unknown') && (!known || known.row.kind === 'awaited')) {
    await holdFiles(scrollback, fact.uploads, row.source)
    if (fact.id === row.id) return
    const expiresAt = fact.expiresAt === undefined ? undefined : Date.parse(fact.expiresAt)
    const typed = { ...row, id: fact.id, replyTo: fact.replyTo, expiresAt }
    rows.rename({ ...found, row: typed })
    await applyAwaited(scrollback, fact.id, known)
    await addAlias(scrollback, typed, alias)
  } else {
    // It is an edit, a reaction or the like, or an archive has brought the typed form.
    leave(rows.progress.reading, found)
    rows.put({ ...found, row: { ...row, erased: 'expired' } })
    await add(scrollback, fact, { position: row.source.position, offset: row.source.offset })
  }
}
