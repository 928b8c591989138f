// Records which members of a group may lack the account's messages, and which have joined after them.
// A device that has lost its store stays listed, so only an answer shows that a message has arrived.
import { toBase64 } from '../base/bytes.js'
import { meaningOf } from '../content/meaning.js'
import type { Group, Leaf } from '../mls/engine.js'
import { shortKey } from '../mls/header.js'
import { both, minus } from '../protection/extension.js'
import { readersOf } from '../state/epochs.js'
import type { Audience } from '../state/messagefields.js'
import { patchMessages, type Patch } from '../state/patch.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { accountsIn } from '../state/turnover.js'
import type { MessagesView } from './messages.js'
import { MAX_OFFERED } from './offered.js'

/** How far an offer reaches back. Receivers recognize a copy among twice as many messages. */
export const REACH = { ms: 14 * 86_400_000, messages: 5000 }
const MAX_ACCOUNTS = 250

type Lack = Audience['lacking'][number]

/** Release 0.5 has recorded only since when an account has had a leaf without a break. */
const audienceIn = ({ audience, entered, seq }: Snapshot): Audience =>
  audience ?? {
    joined: entered.flatMap(([did, position]) => (position > 0 ? [[did, position, seq]] : [])),
    dropped: [],
    lacking: [],
  }

/** Returns the members who have joined after a stored message. One that was held is stored later than it was sent. */
export const joinedAfter = (snapshot: Snapshot, position: number, { late, seq }: Item): string[] =>
  audienceIn(snapshot).joined.flatMap(([did, from, after]) => (position < from || (late && seq <= after) ? [did] : []))

/** Leaves out the accounts that a copy would not reach now. */
export function lacksIn({ audience, info }: Snapshot): Lack[] {
  if (!audience?.lacking.length || info.status !== 'active') return []
  const reached = minus(info.members, [...(info.unreachable ?? []), ...(info.unconfirmed?.members ?? [])])
  return audience.lacking.filter(({ did }) => reached.includes(did))
}

/** Returns the members who may lack one of the messages at these positions. */
export const lackingAny = (snapshot: Snapshot, wanted: number[]): string[] =>
  lacksIn(snapshot).flatMap(({ did, positions }) => (wanted.some(at => positions.includes(at)) ? [did] : []))

/** Returns the patch for messages that were sent again or need not be, by default all. `except` have not got them. */
export function settleLacks({ audience }: Snapshot, settled?: number[], except: string[] = []): Patch {
  if (!audience?.lacking.length) return []
  const lacking = audience.lacking.flatMap(lack => {
    const positions = lack.positions.filter(at => except.includes(lack.did) || settled?.includes(at) === false)
    return positions.length > 0 ? [{ ...lack, positions }] : []
  })
  return patchMessages({ audience: { ...audience, lacking } })
}

const isNews = (item: Item) =>
  item.typed && !item.erased && item.firstSent === undefined && ['message', 'edit'].includes(meaningOf(item, 0).kind)

/** Finds the own messages from the position `start` on that follow the account's last one. */
async function unansweredBy(messages: MessagesView, did: string, start: number): Promise<Lack> {
  const { state } = messages
  const end = state.current.info.messageCount
  const lack: Lack = { did, positions: [], at: 0 }
  for (let position = end - 1; position >= Math.max(start, end - REACH.messages); position--) {
    const item = await messages.read(position)
    const at = Date.parse(item.createdAt)
    if (!item.late && (item.sender === did || at < state.now() - REACH.ms)) break
    if (item.sender !== state.self || !isNews(item)) continue
    lack.positions.unshift(position)
    lack.at = Math.max(lack.at, at)
  }
  return lack
}

function withLack(all: Lack[], { did, positions, at }: Lack): Lack[] {
  const known = all.find(lack => lack.did === did)
  const merged = [...new Set([...(known?.positions ?? []), ...positions])].sort((a, b) => a - b).slice(-MAX_OFFERED)
  return [...all.filter(lack => lack !== known), { did, positions: merged, at }].slice(-MAX_ACCOUNTS)
}

/** Returns the patch for the next epoch of a group. */
export async function noteAudience(
  messages: MessagesView,
  next: Group,
  isRejected: (leaf: Leaf) => Promise<boolean>,
): Promise<Patch> {
  const { current, self } = messages.state
  const { group, info, seq } = current
  // A notification has no index, and offers nothing.
  if (info.directWith !== undefined || info.messageCount === 0 || !messages.index) return []
  if (next.peers === group?.peers && current.audience?.lacking.length === 0) return []
  const [before, readers, members] = [audienceIn(current), readersOf(current), minus(accountsIn(next, self), [self])]
  const staying = new Set(both(members, group ? accountsIn(group, self) : readers.map(([did]) => did)))
  const keyOf = (leaf: Leaf) => toBase64(leaf.signatureKey)
  const had = new Set(readers.flatMap(([, , keys = []]) => keys.map(([key]) => key)))
  const has = new Set(next.peers.map(keyOf))

  const joined = before.joined.filter(([did]) => staying.has(did))
  for (const did of members) if (!staying.has(did)) joined.push([did, info.messageCount, seq])
  const dropped = new Map(before.dropped)
  for (const leaf of group?.peers ?? [])
    if (staying.has(leaf.did) && !has.has(keyOf(leaf))) dropped.set(shortKey(leaf), info.messageCount)
  let lacking = before.lacking.filter(({ did, at }) => staying.has(did) && at > messages.state.now() - REACH.ms)
  for (const leaf of next.peers.filter(leaf => staying.has(leaf.did) && !had.has(keyOf(leaf)))) {
    const start = Math.max(joined.find(([did]) => did === leaf.did)?.[1] ?? 0, dropped.get(shortKey(leaf)) ?? 0)
    dropped.delete(shortKey(leaf))
    const lack = await unansweredBy(messages, leaf.did, start)
    if (lack.positions.length > 0 && !(await isRejected(leaf))) lacking = withLack(lacking, lack)
  }
  const audience = { joined, dropped: [...dropped].slice(-MAX_ACCOUNTS), lacking }
  return JSON.stringify(audience) === JSON.stringify(current.audience) ? [] : patchMessages({ audience })
}
