// What a timeline has of the people who leave it: their messages, and who has removed them.
import type { Scrollback } from '../messages/scrollback.js'
import type { Departure } from './types.js'
import { newestRows } from './view.js'

/** Returns the ids of an account's messages that are not erased, newest first. */
export async function messagesOf(scrollback: Scrollback, did: string, until = Infinity): Promise<string[]> {
  const ids: string[] = []
  for await (const { row } of newestRows(scrollback))
    if (row.kind === 'message' && row.sender === did && !row.erased && Date.parse(row.source.at) <= until)
      ids.push(row.id)
  return ids
}

/** Returns the last departure of each account that has not returned since. */
export async function departuresIn(scrollback: Scrollback): Promise<Departure[]> {
  const settled = new Set(scrollback.state.current.info.members)
  const departures: Departure[] = []
  for await (const { row } of newestRows(scrollback)) {
    if ((row.kind !== 'left' && row.kind !== 'joined') || settled.has(row.did)) continue
    settled.add(row.did)
    if (row.kind === 'left') departures.push({ did: row.did, ...(row.by !== undefined && { by: row.by }) })
  }
  return departures
}
