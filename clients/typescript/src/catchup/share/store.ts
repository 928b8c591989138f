// Fits the checked messages of a share into what the device has. The index must be up to date.
import type { History } from '../../messages/history.js'
import { locate } from '../../messages/indexer.js'
import type { Item } from '../../state/snapshot.js'
import type { Checked } from './check.js'

/** Returns what to import, oldest first. A share changes no message that the device has from the log or an archive. */
export async function itemsToImport(history: History, threads: Checked[]): Promise<Item[]> {
  await history.rows.prefetch(threads.map(({ id }) => id))
  const items: Item[] = []
  for (const thread of threads) {
    const { owner, row } = (await locate(history, thread.id)) ?? {}
    const isShared = owner === history && row?.kind === 'message' && (await history.contents.read(row.source))?.sharedBy
    if (!row || isShared) items.push(...thread.items)
  }
  return items.sort((a, b) => Date.parse(a.createdAt) - Date.parse(b.createdAt))
}

/** Notes which of the imported polls have all votes up to `seq`. */
export async function noteAllVotes(history: History, threads: Checked[], seq: number): Promise<void> {
  for (const { id } of threads.filter(thread => thread.hasAllVotes)) {
    const row = (await history.rows.find(id))?.row
    if (row?.kind !== 'message' || !(await history.contents.read(row.source))?.sharedBy) continue
    await history.contents.amend(row.source, { votesUpTo: seq })
    history.touch()
  }
}
