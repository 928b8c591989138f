// Finds the messages that a direct conversation offers to send again.
import type { MessageRow } from '../content/fold.js'
import { lackedBefore, lackedIn, maySendAgain } from '../state/delivery.js'
import type { History } from './history.js'
import { MAIN } from './rows.js'

/** Returns the account's messages in these ranges of positions, oldest first. */
async function ownIn({ rows, did }: History, ranges: [number, number][]): Promise<MessageRow[]> {
  const first = ranges[0]?.[0]
  const found: MessageRow[] = []
  if (first === undefined) return found
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind !== 'message') continue
    const { position } = row.source
    if (position < first) break
    if (row.sender === did && !row.erased && ranges.some(([start, end]) => start <= position && position < end))
      found.unshift(row)
  }
  return found
}

/** Returns the predecessors' messages that are on offer, oldest first. */
export async function lackedInPredecessors(history: History): Promise<MessageRow[]> {
  const found: MessageRow[] = []
  for (const earlier of history.chain().slice(1))
    found.unshift(...(await ownIn(earlier, lackedBefore(earlier.state.current, history.state.current))))
  return found
}

/** Returns the number of messages that sendAgain() would send, or undefined if there are none. */
export async function countToSendAgain(history: History): Promise<number | undefined> {
  const { current } = history.state
  if (!maySendAgain(current)) return undefined
  const count = (await lackedInPredecessors(history)).length + (await ownIn(history, lackedIn(current))).length
  return count > 0 ? count : undefined
}
