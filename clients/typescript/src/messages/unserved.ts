import { both } from '../protection/extension.js'
import type { History } from './history.js'
import { locate } from './indexer.js'

/** Returns the members whom this device has seen joining after a message, and after all its copies. */
export async function joinedSinceLastCopy(history: History, id: string): Promise<string[]> {
  const { owner, row } = (await locate(history, id)) ?? {}
  if (row?.kind !== 'message' || row.erased) return []
  const { audience, info } = history.state.current
  const sent =
    owner === history ? [row.source, ...(row.copies ?? []), ...((await owner.contents.marksOf(row.source)) ?? [])] : []
  const joined = audience?.joined.filter(([, , after]) => sent.every(({ seq }) => seq <= after)) ?? []
  return both(
    joined.map(([did]) => did),
    info.members,
  )
}
