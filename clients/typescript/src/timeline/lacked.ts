import { lackedIn, maySendAgain } from '../state/delivery.js'
import type { History } from './history.js'
import { MAIN } from './rows.js'

/** Returns the number of messages that sendAgain() would send, or undefined if there are none. */
export async function countToSendAgain({ rows, state, did }: History): Promise<number | undefined> {
  const lacked = lackedIn(state.current)
  const first = lacked[0]?.[0]
  if (first === undefined || !maySendAgain(state.current)) return undefined
  let count = 0
  for await (const { row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (row.kind !== 'message') continue
    const { position } = row.source
    if (position < first) break
    if (row.sender === did && !row.erased && lacked.some(([start, end]) => start <= position && position < end)) count++
  }
  return count > 0 ? count : undefined
}
