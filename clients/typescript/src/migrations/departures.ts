// Hides the false departures that release 0.4 has stored. It compared the group with a stale list, and then showed a
// new member as added, gone and added again. The last of these is false if no commit has made that addition.
import type { Context } from '../account/context.js'
import type { Api } from '../api/api.js'
import { toHex, toUtf8 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { minus } from '../protection/extension.js'
import { accountsIn } from '../state/turnover.js'
import type { Follower } from '../messages/follower.js'
import { BATCH, type Scrollback } from '../messages/scrollback.js'
import { MAIN, type Found, type MemberRow } from '../messages/rows.js'
import type { OldProgress } from './indexes.js'

const MAX_COMMITS = 2000
/** A row has the device's estimate of the server's time. */
const CLOCK_ERROR_MS = 60_000

/** Returns each pair of a departure and an addition for which none of the times in `additions` is left. */
export function disprovedAmong<R extends { row: MemberRow }>(rows: R[], additions: Map<string, number[]>): R[] {
  const departures = new Map<string, R>()
  const used = new Map<string, number>()
  return rows.flatMap(found => {
    const { kind, did, at } = found.row
    const [departure, next] = [departures.get(did), used.get(did) ?? 0]
    if (kind === 'left') departures.set(did, found)
    else departures.delete(did)
    if (kind === 'left') return []
    if ((additions.get(did)?.[next] ?? Infinity) > Date.parse(at) + CLOCK_ERROR_MS)
      return departure ? [departure, found] : []
    used.set(did, next + 1)
    return []
  })
}

/** Checks each index of release 0.4 once. It needs the server, so it runs after each listing of the conversations. */
export async function hideFalseDepartures({ api }: Context, follower: Follower): Promise<void> {
  for (const scrollback of follower.scrollbacks.values())
    if ((scrollback.rows.progress as OldProgress).doubtsDepartures)
      await hideDisproved(api, follower, scrollback).catch(ignore('NotMember', 'ConvoNotFound', 'ConvoReplaced'))
}

/** It does nothing until the index has all the members of the group. */
async function hideDisproved(api: Api, follower: Follower, scrollback: Scrollback): Promise<void> {
  const { rows, did: self } = scrollback
  const { generation, progress } = rows
  const { group, departed = [] } = scrollback.snapshot
  if (!group || minus(accountsIn(group, self), [...departed, ...(progress.members ?? [])]).length > 0) return

  const changes: Found<MemberRow>[] = []
  const readSome = async (start: number) => {
    for (let index = start; index < Math.min(start + BATCH, rows.count(MAIN)); index++) {
      const row = await rows.get(MAIN, index)
      if (row.kind === 'joined' || row.kind === 'left') changes.push({ list: MAIN, index, row })
    }
  }
  for (let start = 0; start < rows.count(MAIN); start += BATCH)
    await follower.read(scrollback, () => readSome(start), 1)
  const suspects = new Set(disprovedAmong(changes, new Map()).map(({ row }) => row.did))
  const additions = suspects.size > 0 ? await fetchAdditions(api, scrollback, [...suspects]) : undefined

  const hide = () => {
    if (additions && rows.generation === generation)
      for (const found of disprovedAmong(changes, additions))
        rows.put({ ...found, row: { ...found.row, closed: true } })
    delete (progress as OldProgress).doubtsDepartures
    scrollback.touch()
  }
  await follower.read(scrollback, hide, 1)
}

/** Returns when the accounts were added after this one, or undefined if the server lacks a commit of that time. */
async function fetchAdditions(api: Api, { id: convoId, did: self, state }: Scrollback, dids: string[]) {
  const additions = new Map(dids.map((did): [string, number[]] => [did, []]))
  const end = state.current.group?.epoch ?? Infinity
  let last = 0
  for (let count = 0; last < end;) {
    const { commits } = await api.background().call('getCommits', { convoId, fromEpoch: last + 1 })
    count += commits.length
    if (commits.length === 0 || count > MAX_COMMITS) return undefined
    for (const { epoch, sender, commitData, createdAt } of commits) {
      // Commits are not encrypted. They have the credentials of their signer and of the devices that they add.
      const hex = toHex(bytesOf(commitData))
      const adds = (did: string) => did !== sender && hex.includes(toHex(toUtf8(`${did}#`)))
      if (epoch !== last + 1 && (last > 0 || !adds(self))) return undefined
      if (last > 0) for (const did of dids.filter(adds)) additions.get(did)?.push(Date.parse(createdAt))
      last = epoch
    }
  }
  return additions
}
