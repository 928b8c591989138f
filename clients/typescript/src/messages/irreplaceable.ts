// Decides whether a conversation has messages that no member would send again to a new device of this account.
import { REACH } from './audience.js'
import type { History } from './history.js'
import { MAX_OFFERED } from './offered.js'
import { MAIN } from './rows.js'

/**
 * Only its author sends a message again, and only while it is recent and this account has not answered it. A
 * disappearing message does not count, because it is in no backup either.
 */
export async function hasIrreplaceable({ rows, did, state }: History): Promise<boolean> {
  const { members, status, directWith } = state.current.info
  const { imports } = rows.progress
  if (imports.end > imports.first) return true
  const authors = status === 'removed' || status === 'replaced' ? [] : members.filter(member => member !== did)
  const since = directWith === undefined ? state.now() - REACH.ms : 0
  let newer = 0
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind !== 'message' || row.erased || row.expiresAt !== undefined) continue
    if (!authors.includes(row.sender) || Date.parse(row.source.at) < since || ++newer > MAX_OFFERED) return true
  }
  return false
}
