// Applies purges to the index: to the rows that it has, and to those that arrive later.
import type { Reference, Source } from '../content/fold.js'
import { sentAt } from '../content/meaning.js'
import { purgeIn, purgePrefix, purgeTarget } from '../content/purge.js'
import type { Scrollback } from './scrollback.js'
import { deleteRow, type Deletable, type Fact } from './indexer.js'
import { MAIN, type Found } from './rows.js'

const MAX_PURGES = 1000

/** A purge that an admin has sent. */
export interface Purge {
  target: string
  by: string
}

/** Call it for each message that was added to the index. */
export async function followPurges(scrollback: Scrollback, fact: Fact, isImported: boolean): Promise<void> {
  const stated = fact.kind === 'deletion' && fact.byAdmin ? purgeIn(fact.target) : undefined
  if (stated) {
    // A purge never covers what is written after it.
    const until = Math.min(stated.until, Date.parse(fact.createdAt))
    const purge = { target: purgeTarget(stated.prefix, until), by: fact.sender }
    const { progress } = scrollback.rows
    const others = progress.purges?.filter(({ target, by }) => target !== purge.target || by !== purge.by) ?? []
    progress.purges = [...others, purge].slice(-MAX_PURGES)
    for (const owner of scrollback.chain()) await sweep(scrollback, owner, purge)
    return
  }
  // The server could backdate a new message. So a purge covers only those later ones that are known to be older.
  const isOlder = isImported || fact.late === true || fact.firstSent !== undefined
  for (const from of [...(isOlder ? [scrollback] : []), ...scrollback.successors()]) {
    const purge = from.rows.progress.purges?.find(covering(fact.sender, sentAt(fact)))
    if (!purge) continue
    const found = await scrollback.rows.find(fact.kind === 'edit' ? (fact.target ?? '') : fact.id)
    if (found) await eraseCovered(from, scrollback, found, purge)
  }
}

/**
 * Describes what the notice of a purge would delete, or returns undefined if the index has that purge. Only an admin
 * can send one, so it has no author.
 */
export async function findPurgeable({ rows }: Scrollback, target: string): Promise<Deletable | undefined> {
  if (rows.progress.purges?.some(known => known.target === target)) return undefined
  const purgeable = { sender: '', typed: false, imported: false }
  const until = purgeIn(target)?.until ?? 0
  // The signer must still have been an admin when the device got the last message of that time.
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1))
    if (row.kind === 'message' && Date.parse(row.source.at) <= until)
      return { ...purgeable, position: row.source.position }
  return purgeable
}

function covering(sender: string, time: number): (purge: Purge) => boolean {
  const target = purgeTarget(purgePrefix(sender), Math.max(time, 0))
  const { prefix } = purgeIn(target) ?? {}
  return purge => purge.target >= target && purgeIn(purge.target)?.prefix === prefix
}

async function sweep(from: Scrollback, owner: Scrollback, purge: Purge): Promise<void> {
  const isAuthor = new Map<string, boolean>()
  const wrote = ({ sender }: { sender: string }) =>
    isAuthor.get(sender) ?? isAuthor.set(sender, covering(sender, 0)(purge)).get(sender)
  for (const [list, { count }] of Object.entries(owner.rows.lists)) {
    for (let index = 0; index < count; index++) {
      const row = await owner.rows.get(list, index)
      if (row.kind === 'awaited' ? row.references.some(wrote) : 'sender' in row && wrote(row))
        await eraseCovered(from, owner, { list, index, row }, purge)
    }
  }
}

/** Erases a message or a reaction, or the edits of a message that the device lacks, if the purge covers them. */
async function eraseCovered(from: Scrollback, owner: Scrollback, found: Found, purge: Purge): Promise<void> {
  const isCovered = async ({ sender, source }: { sender: string; source: Source }) => {
    const item = await owner.holderOf(source)?.contents.read(source)
    return item !== undefined && covering(sender, sentAt(item))(purge)
  }
  const { row } = found
  if (row.kind === 'awaited') {
    const kept: Reference[] = []
    for (const reference of row.references)
      if (reference.kind === 'edit' && (await isCovered(reference))) owner.erase([reference.source], 'deleted')
      else kept.push(reference)
    owner.rows.put({ ...found, row: { ...row, references: kept } })
  } else if ('source' in row && !row.erased && (await isCovered(row))) {
    const deletion = {
      kind: 'deletion',
      id: purge.target,
      sender: purge.by,
      source: row.source,
      byAdmin: true,
    } as const
    await deleteRow(from, owner, found, deletion)
  }
}
