// Fits the checked messages of a share into what the device has. The index must be up to date.
import type { MessageRow } from '../../content/fold.js'
import { sentAt } from '../../content/meaning.js'
import { closingIn } from '../../content/poll.js'
import type { History } from '../../messages/history.js'
import { locate } from '../../messages/indexer.js'
import type { Item } from '../../state/snapshot.js'
import type { Checked } from './check.js'
import { isPoll } from './choose.js'

/**
 * Returns the threads to import. If the device already has a message from the log or an archive, it takes the thread
 * only if the message is from before the device last joined, and the device has missed something since. A poll that was
 * closed before that join stays unchanged.
 */
export async function threadsToTake(
  history: History,
  threads: Checked[],
  joinedAt: number,
  hasAllSince: (row: MessageRow) => Promise<boolean>,
): Promise<Checked[]> {
  await history.rows.prefetch(threads.map(({ id }) => id))
  const mayTake = async ({ id, items, hasAllVotes }: Checked) => {
    const { owner, row } = (await locate(history, id)) ?? {}
    if (!row) return true
    if (owner !== history || row.kind !== 'message' || row.erased || (items.length === 1 && !hasAllVotes)) return false
    const first = await history.contents.read(row.source)
    if (!first || first.sharedBy !== undefined) return first !== undefined
    const closing = closingIn(row.edits?.filter(({ seq }) => seq > 0))
    if (closing && Date.parse(closing.at) <= joinedAt && (await isPoll(history, row))) return false
    return sentAt(first) <= joinedAt && !(await hasAllSince(row))
  }
  const taken: Checked[] = []
  for (const thread of threads) if (await mayTake(thread)) taken.push(thread)
  return taken
}

/** Returns what to import, oldest first. */
export const itemsOf = (threads: Checked[]): Item[] =>
  threads.flatMap(({ items }) => items).sort((a, b) => Date.parse(a.createdAt) - Date.parse(b.createdAt))

/** Notes which of the polls have all votes up to `seq`. */
export async function noteAllVotes(history: History, threads: Checked[], seq: number, at: string): Promise<void> {
  for (const { id } of threads.filter(thread => thread.hasAllVotes)) {
    const found = await history.rows.find(id)
    if (found?.row.kind !== 'message') continue
    const { source } = found.row
    history.rows.put({ ...found, row: { ...found.row, allVotes: { seq, at } } })
    // The mark is stored with the imported message, so that archives include it.
    if (source.offset !== undefined) await history.contents.amend(source, { votesUpTo: seq })
    history.touch()
  }
}
