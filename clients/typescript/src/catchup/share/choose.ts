// Chooses what a share has: the pins, the open polls, and then the newest messages.
import type { MessageRow, Source } from '../../content/fold.js'
import { meaningOf } from '../../content/meaning.js'
import { closingIn, readPoll } from '../../content/poll.js'
import type { History } from '../../messages/history.js'
import { locate } from '../../messages/indexer.js'
import { MAIN, type Row } from '../../messages/rows.js'
import { sharesHistory } from '../../protection/extras.js'
import { mayHaveProof } from '../../protection/proof.js'
import { MAX_BYTES, MAX_ENTRIES, sizeOf, type Share, type Signed, type Thread } from './file.js'

/** How many of the newest messages are considered, so that choosing does not take longer as the history grows. */
const REACH = 5000
const MAX_POLLS = 20

async function signedAt({ contents }: History, source: Source): Promise<Signed | undefined> {
  const item = source.convoId === undefined ? await contents.read(source) : undefined
  if (!item?.proof || !mayHaveProof(meaningOf(item, 0))) return undefined
  const { sender: did, deviceId, proof, data } = item
  const position = source.offset === undefined ? source.position : undefined
  return { author: { did, deviceId, signatureKey: proof.key }, proof: proof.bytes, data, position, seq: source.seq }
}

/** Returns the first version of a message and its latest edit, or undefined if a share cannot have it. */
async function versionsOf(history: History, row: MessageRow, members: Set<string>): Promise<Signed[] | undefined> {
  if (row.erased || !members.has(row.sender)) return undefined
  const { edits = [] } = row
  const edit = edits.length > 1 && (await isPoll(history, row)) ? closingIn(edits) : edits.at(-1)
  const versions: Signed[] = []
  for (const source of edit ? [row.source, edit] : [row.source]) {
    const signed = await signedAt(history, source)
    if (!signed) return undefined
    versions.push(signed)
  }
  return versions
}

/** Returns the pins that the device shows. A pin has no `versions` if this device cannot share its message. */
export async function signedPins(history: History): Promise<{ id: string; versions?: Signed[] }[]> {
  const { pins = [], members } = history.state.current.info
  const shown = []
  for (const id of pins) {
    const { owner, row } = (await locate(history, id)) ?? {}
    if (row?.kind !== 'message' || row.erased) continue
    shown.push({ id, versions: owner === history ? await versionsOf(history, row, new Set(members)) : undefined })
  }
  return shown
}

/**
 * Reports whether members who joined after a message should have received it in a share: the message is pinned or
 * recent, it can be shared, and the group's `history` setting has been on ever since.
 */
export async function isShared(history: History, row: MessageRow): Promise<boolean> {
  const { info } = history.state.current
  if (!sharesHistory(info) || !(await versionsOf(history, row, new Set(info.members)))) return false
  let left = info.pins?.includes(row.id) ? Infinity : MAX_ENTRIES
  for await (const { row: later } of history.rows.walk(MAIN, history.rows.count(MAIN) - 1, -1)) {
    if (later.id === row.id) break
    if (later.kind === 'history' || left-- === 0) return false
  }
  return true
}

export async function isPoll({ contents }: History, row: MessageRow): Promise<boolean> {
  const item = row.erased ? undefined : await contents.read(row.source)
  return item?.proof !== undefined && readPoll(meaningOf(item)) !== undefined
}

const isOpenPoll = async (history: History, row: MessageRow) => !row.edits?.length && isPoll(history, row)

/** The index must be up to date. `hasAllVotes` says whether this device has all votes of a poll. */
export async function chooseShare(
  history: History,
  newestFirst: AsyncIterable<{ owner: History; row: Row }>,
  hasAllVotes: (row: MessageRow) => Promise<boolean>,
): Promise<Share> {
  const { info, seq } = history.snapshot
  const members = new Set(info.members)
  const [pinned, polls, newest] = [[], [], []] as [MessageRow[], MessageRow[], MessageRow[]]
  for (const id of info.pins ?? []) {
    const row = (await history.rows.find(id))?.row
    if (row?.kind === 'message') pinned.push(row)
  }
  for await (const { owner, row } of newestFirst) {
    if (owner !== history || newest.length === REACH) break
    if (row.kind !== 'message') continue
    if (polls.length < MAX_POLLS && (await isOpenPoll(history, row))) polls.push(row)
    newest.push(row)
  }

  const threads: Thread[] = []
  const room = { entries: MAX_ENTRIES, bytes: MAX_BYTES }
  const take = (entries: Signed[]) => {
    const bytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0)
    if (entries.length > room.entries || bytes > room.bytes) return false
    room.entries -= entries.length
    room.bytes -= bytes
    return true
  }
  for (const row of new Map([...pinned, ...polls, ...newest].map(row => [row.id, row])).values()) {
    if (room.entries === 0) break
    const versions = await versionsOf(history, row, members)
    if (!versions || !take(versions)) continue
    const present = row.reactions?.filter(({ sender }) => members.has(sender)) ?? []
    const reactions: Signed[] = []
    for (const { source } of present) reactions.push(...[(await signedAt(history, source)) ?? []].flat())
    const fits = take(reactions)
    const isWhole = fits && reactions.length === present.length && (await isOpenPoll(history, row))
    threads.push({
      entries: [...versions, ...(fits ? reactions : [])],
      hasAllVotes: isWhole && (await hasAllVotes(row)),
    })
  }
  return { seq, threads }
}
