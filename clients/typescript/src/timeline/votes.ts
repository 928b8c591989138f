import { gapsOf } from '../messages/gaps.js'
import type { History } from '../messages/history.js'
import { MAIN } from '../messages/rows.js'
import { lastHeldKeysOf } from '../trust/holds.js'
import type { Item } from '../state/snapshot.js'
import type { Message } from './view.js'

/** Reports whether the device has received everything since a message was first sent, and so all reactions to it. */
export async function hasAllSince(history: History, { owner, row, change }: Message): Promise<boolean> {
  if (change) return true
  if (row.erased || history.snapshot.info.status !== 'active') return false
  const start = await startOf(owner, row)
  if (!start) return false
  const chain = history.chain()
  for (const later of chain.slice(0, chain.indexOf(owner) + 1)) {
    const seq = later === owner ? start.seq : 0
    const hasGap = gapsOf(later.snapshot).some(gap =>
      // A restored server uses the seqs again.
      gap.reason === 'restored' && later === owner && row.source.offset === undefined
        ? gap.position > row.source.position
        : gap.toSeq > seq,
    )
    if (hasGap || (await holdsAny(later, start.at)) || (await wasAway(later, start.at, row.allVotes?.at))) return false
  }
  return true
}

/**
 * Returns the log entry after which the device must have received everything to have all votes. Returns undefined for a
 * copy, or a shared poll, that came without its votes.
 */
async function startOf(
  owner: History,
  { source, allVotes }: Message['row'],
): Promise<{ seq: number; at: string } | undefined> {
  const { firstSent, sharedBy, votesUpTo } = (await owner.contents.read(source)) ?? {}
  const seq = allVotes?.seq ?? votesUpTo
  if (seq !== undefined) return { seq, at: source.at }
  return (sharedBy ?? firstSent) === undefined ? source : undefined
}

async function holdsAny({ snapshot, records }: History, since: string): Promise<boolean> {
  const last = await Promise.all(lastHeldKeysOf(snapshot).map(key => records.get<Item>(key)))
  return last.some(item => !item || item.createdAt >= since)
}

/**
 * Reports whether the account was out of the group since then, and no later share has filled that time. No gap shows
 * the messages between two memberships.
 */
async function wasAway({ rows, did }: History, since: string, sharedAt = ''): Promise<boolean> {
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind === 'message' && row.source.at <= since) break
    if (row.kind === 'left' && row.did === did) return row.at > sharedAt
  }
  return false
}
