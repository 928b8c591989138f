// Decides whether a conversation has messages that no member would send again to a new device of this account.
import type { History } from '../messages/history.js'
import { MAIN } from '../messages/rows.js'
import { audienceIn, limitsOf, MAX_LACKED } from './audience.js'

/**
 * Only its author sends a message again, and only while it is recent, this account has not answered it, and nobody
 * has joined since. A disappearing message does not count, because it is in no backup either.
 */
export async function hasIrreplaceable({ rows, did, state }: History): Promise<boolean> {
  const { members, status } = state.current.info
  const { imports } = rows.progress
  if (imports.end > imports.first) return true
  const authors = status === 'removed' || status === 'replaced' ? [] : members.filter(member => member !== did)
  const since = state.now() - limitsOf(state.current).ms
  const lastJoin = audienceIn(state.current).joined.at(-1)?.[1] ?? 0
  let newer = 0
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind !== 'message' || row.erased || row.expiresAt !== undefined) continue
    if (row.source.position < lastJoin) return true
    if (!authors.includes(row.sender) || Date.parse(row.source.at) < since || ++newer > MAX_LACKED) return true
  }
  return false
}
