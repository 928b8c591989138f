// What a timeline has of the people who leave it: their messages, and who has removed them.
import type { History } from '../messages/history.js'
import { MAIN } from '../messages/rows.js'
import type { Purge } from '../state/snapshot.js'
import type { Departure } from './types.js'
import { newestRows } from './view.js'

/** Returns the ids of an account's messages that are not erased, newest first. */
export async function messagesOf(history: History, did: string): Promise<string[]> {
  const ids: string[] = []
  for await (const { row } of newestRows(history))
    if (row.kind === 'message' && row.sender === did && !row.erased) ids.push(row.id)
  return ids
}

/** Like messagesOf, but a message that arrived after the request counts only if it precedes the account's removal. */
export async function toPurge(history: History, { did, rows, removes }: Purge): Promise<string[]> {
  let ids: string[] = []
  let hasGone = !history.state.current.info.members.includes(did)
  for await (const { owner, place, row } of newestRows(history)) {
    const isLater = owner === history && place.list === MAIN && place.index >= rows
    if (isLater && row.kind === 'joined' && row.did === did) [ids, hasGone] = [[], true]
    if (row.kind === 'message' && row.sender === did && !row.erased && (!isLater || (removes && hasGone)))
      ids.push(row.id)
  }
  return ids
}

/** Returns the last departure of each account that has not returned since. */
export async function departuresIn(history: History): Promise<Departure[]> {
  const settled = new Set(history.state.current.info.members)
  const departures: Departure[] = []
  for await (const { row } of newestRows(history)) {
    if ((row.kind !== 'left' && row.kind !== 'joined') || settled.has(row.did)) continue
    settled.add(row.did)
    if (row.kind === 'left') departures.push({ did: row.did, ...(row.by !== undefined && { by: row.by }) })
  }
  return departures
}
