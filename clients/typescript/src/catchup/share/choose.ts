// Chooses what a share has: the pins, the open polls, and then the newest messages.
import { closingIn, type MessageRow, type Source } from '../../content/fold.js'
import { isClosing, traitsOf } from '../../content/kinds.js'
import { meaningOf } from '../../content/meaning.js'
import type { Scrollback } from '../../messages/scrollback.js'
import { locate } from '../../messages/indexer.js'
import { gapsOf } from '../../messages/gaps.js'
import { MAIN, type Row } from '../../messages/rows.js'
import { sharesHistory } from '../../protection/extras.js'
import { mayHaveProof } from '../../protection/proof.js'
import type { Missed } from '../missed.js'
import { MAX_BYTES, MAX_ENTRIES, sizeOf, type Share, type Signed, type Thread } from './file.js'

/** How many of the newest messages are considered, so that choosing does not take longer as the history grows. */
const REACH = 5000
const MAX_FIRST = 20

async function signedAt({ contents }: Scrollback, source: Source): Promise<Signed | undefined> {
  const item = source.convoId === undefined ? await contents.read(source) : undefined
  if (!item?.proof || !mayHaveProof(meaningOf(item, 0))) return undefined
  const { sender: did, deviceId, proof, data } = item
  const position = source.offset === undefined ? source.position : undefined
  return { author: { did, deviceId, signatureKey: proof.key }, proof: proof.bytes, data, position, seq: source.seq }
}

const meaningIn = ({ data }: Signed) => meaningOf({ data, typed: true, createdAt: '' })

/**
 * Returns a message and its latest edit, or undefined if a share cannot have it. Of an edited message, the first entry
 * has only the proof.
 */
async function versionsOf(scrollback: Scrollback, row: MessageRow, missed?: Missed): Promise<Signed[] | undefined> {
  // A newcomer could not check the role of an admin who has closed a poll.
  const first = (row.erased ?? row.closings) ? undefined : await signedAt(scrollback, row.source)
  if (!first || !scrollback.state.current.info.members.includes(row.sender)) return undefined
  if (missed && !(await missed.hasAllEdits(row))) return undefined
  const [closing, last] = [closingIn(row), row.edits?.at(-1)]
  if (!closing || !last) return [first]
  const latest = await signedAt(scrollback, last)
  const isClosed = latest && isClosing(meaningIn(first), meaningIn(latest))
  const edit = isClosed ? await signedAt(scrollback, closing) : latest
  return edit && [isClosed ? first : { ...first, data: new Uint8Array() }, edit]
}

/** Returns the pins that the device shows. A pin has no `versions` if this device cannot share its message. */
export async function signedPins(
  scrollback: Scrollback,
  missed: Missed,
): Promise<{ id: string; versions?: Signed[] }[]> {
  const { pins = [] } = scrollback.state.current.info
  const shown = []
  for (const id of pins) {
    const { owner, row } = (await locate(scrollback, id)) ?? {}
    if (row?.kind !== 'message' || row.erased) continue
    shown.push({ id, versions: owner === scrollback ? await versionsOf(scrollback, row, missed) : undefined })
  }
  return shown
}

/**
 * Reports whether members who joined after a message should have received it in a share: the message is pinned or
 * recent, it can be shared, and the group's `history` setting has been on ever since.
 */
export async function isShared(scrollback: Scrollback, row: MessageRow): Promise<boolean> {
  const { info } = scrollback.state.current
  if (!sharesHistory(info) || !(await versionsOf(scrollback, row))) return false
  let left = info.pins?.includes(row.id) ? Infinity : (await goesFirst(scrollback, row)) ? REACH : MAX_ENTRIES
  for await (const { row: later } of scrollback.rows.walk(MAIN, scrollback.rows.count(MAIN) - 1, -1)) {
    if (later.id === row.id) break
    if (later.kind === 'history' || left-- === 0) return false
  }
  return true
}

/** Returns the members whose share can bring this device the votes of a poll: the admins, or nobody. */
export async function sharersOf(scrollback: Scrollback, id: string): Promise<string[]> {
  const { row } = (await scrollback.rows.find(id)) ?? {}
  if (row?.kind !== 'message' || !(await goesFirst(scrollback, row)) || !(await isShared(scrollback, row))) return []
  const isLost = gapsOf(scrollback.snapshot).some(
    gap => gap.reason === 'restored' && gap.position > row.source.position,
  )
  // A share that has come without all votes shows that some cannot be shared.
  return isLost || (row.shared && !row.allVotes) ? [] : scrollback.state.current.info.admins
}

/** Reports whether a message goes before the newest ones, as an open poll does. */
async function goesFirst({ contents }: Scrollback, row: MessageRow): Promise<boolean> {
  const item = (row.erased ?? closingIn(row)) ? undefined : await contents.read(row.source)
  return item?.proof !== undefined && traitsOf(meaningOf(item)).goesFirst === true
}

/** The index must be up to date. */
export async function chooseShare(
  scrollback: Scrollback,
  newestFirst: AsyncIterable<{ owner: Scrollback; row: Row }>,
  missed: Missed,
): Promise<Share> {
  const { info, seq } = scrollback.snapshot
  const members = new Set(info.members)
  const [pinned, first, newest] = [[], [], []] as [MessageRow[], MessageRow[], MessageRow[]]
  for (const id of info.pins ?? []) {
    const row = (await scrollback.rows.find(id))?.row
    if (row?.kind === 'message') pinned.push(row)
  }
  for await (const { owner, row } of newestFirst) {
    if (owner !== scrollback || newest.length === REACH) break
    if (row.kind !== 'message') continue
    if (first.length < MAX_FIRST && (await goesFirst(scrollback, row))) first.push(row)
    newest.push(row)
  }

  const threads = new Map<string, Thread>()
  const leftOut = new Set<string>()
  const room = { entries: MAX_ENTRIES, bytes: MAX_BYTES }
  const take = (entries: Signed[]) => {
    const bytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0)
    if (entries.length > room.entries || bytes > room.bytes) return false
    room.entries -= entries.length
    room.bytes -= bytes
    return true
  }
  for (const row of new Map([...pinned, ...first, ...newest].map(row => [row.id, row])).values()) {
    if (room.entries === 0) break
    const versions = await versionsOf(scrollback, row, missed)
    const isTaken = versions && take(versions)
    // A message without a proof was never meant for newcomers, so they do not learn of it.
    if (!isTaken && !row.erased && (await signedAt(scrollback, row.source))) leftOut.add(row.id)
    if (!isTaken) continue
    const present = row.reactions?.filter(({ sender }) => members.has(sender)) ?? []
    const reactions: Signed[] = []
    for (const { source } of present) reactions.push(...[(await signedAt(scrollback, source)) ?? []].flat())
    const fits = take(reactions)
    const isWhole = fits && reactions.length === present.length && (await goesFirst(scrollback, row))
    threads.set(row.id, {
      entries: [...versions, ...(fits ? reactions : [])],
      hasAllVotes: isWhole && (await missed.hasAllReactions(scrollback, row)),
    })
  }
  // A stretch that is left out is marked on the shared message after it, or if there is none, on the one before.
  let next: Thread | undefined
  let isNewestLeftOut = false
  for (const { id } of newest) {
    const thread = threads.get(id)
    if (thread && !next && isNewestLeftOut) thread.leftOut = 'after'
    next = thread ?? next
    if (!leftOut.has(id)) continue
    if (next) next.leftOut = next.leftOut === 'after' || next.leftOut === 'both' ? 'both' : 'before'
    else isNewestLeftOut = true
  }
  return { seq, threads: [...threads.values()] }
}
