import { gapsOf } from '../messages/gaps.js'
import type { History } from '../messages/history.js'
import { MAIN } from '../messages/rows.js'
import type { Message } from './view.js'

/** Reports whether the device has received everything since a message was first sent, and so all reactions to it. */
export async function hasAllSince(history: History, { owner, row, change }: Message): Promise<boolean> {
  if (change) return true
  if (row.erased || history.snapshot.info.status !== 'active') return false
  if ((await owner.contents.read(row.source))?.firstSent !== undefined) return false
  const chain = history.chain()
  for (const later of chain.slice(0, chain.indexOf(owner) + 1)) {
    const seq = later === owner ? row.source.seq : 0
    const hasGap = gapsOf(later.snapshot).some(gap =>
      // A restored server uses the seqs again.
      gap.reason === 'restored' && later === owner && row.source.offset === undefined
        ? gap.position > row.source.position
        : gap.toSeq > seq,
    )
    if (hasGap || later.snapshot.info.held > 0 || (await wasAway(later, row.source.at))) return false
  }
  return true
}

/** What was sent between two memberships is in no gap. */
async function wasAway({ rows, did }: History, since: string): Promise<boolean> {
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind === 'message' && row.source.at <= since) break
    if (row.kind === 'left' && row.did === did) return true
  }
  return false
}
