// Records which members may lack the account's messages. A device that has lost its store stays listed, so only
// a reply from a member shows that a message has reached that member.
import type { MessageRow } from '../content/fold.js'
import { traitsOf } from '../content/kinds.js'
import { meaningOf } from '../content/meaning.js'
import type { MessagesView } from '../messages/messages.js'
import type { Group, Leaf } from '../mls/engine.js'
import type { Header } from '../mls/header.js'
import { accountsOf, minus } from '../protection/extension.js'
import type { Lack } from '../state/messagefields.js'
import { patchCatchup, type Patch } from '../state/patch.js'
import { noteRecipients } from '../state/sharing.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { holderOf, holderOfLeaf, openSpans, spansAfter } from './spans.js'

/** The most messages and edits that are recorded as missing for one account. */
export const MAX_LACKED = 500
/** The most messages in a group's offer. */
export const MAX_AT_ONCE = 20
export const MAX_COPIES = 10
const MAX_ACCOUNTS = 250

/**
 * The limits of an offer: how far it reaches back (`ms`, `messages`), how many messages it lists, and how many copies a
 * message can have. Receivers recognize a copy only within 10,000 messages, and a deletion must find every copy on the
 * server.
 */
const GROUP = { ms: 14 * 86_400_000, messages: 5000, atOnce: MAX_AT_ONCE, copies: MAX_COPIES }
const DIRECT = { ms: Infinity, messages: 2 * MAX_LACKED, atOnce: MAX_LACKED, copies: Infinity }

export const isDirect = ({ info }: Snapshot) => info.directWith !== undefined

export const limitsOf = (snapshot: Snapshot) => (isDirect(snapshot) ? DIRECT : GROUP)

/**
 * Returns the messages that each member may lack. It leaves out members whom a copy would not reach now, and the messages
 * that a device which has returned gets automatically.
 */
export function lacksIn({ lacking, spans, info }: Snapshot): Lack[] {
  if (!lacking?.length || info.status !== 'active') return []
  const reached = minus(info.members, [...(info.unreachable ?? []), ...(info.unconfirmed?.members ?? [])])
  const back = spans.filter(({ owed, to }) => owed !== undefined && to === undefined)
  return lacking.flatMap(lack => {
    const owed = Math.min(...back.map(span => (span.did === lack.did ? (span.owed ?? 0) : Infinity)))
    const positions = owed === Infinity ? lack.positions : lack.positions.filter(at => at < owed)
    return reached.includes(lack.did) && positions.length > 0 ? [{ ...lack, positions }] : []
  })
}

/** Returns the positions of a message and its latest edit, leaving out one that is imported or in a successor. */
export const versionsOf = ({ source, edits = [] }: MessageRow): number[] =>
  [source, ...edits.filter(edit => edit.queued === undefined).slice(-1)].flatMap(({ position, offset, convoId }) =>
    (offset ?? convoId) === undefined ? [position] : [],
  )

/** Returns the members who may lack one of the messages at these positions. */
export const lackingAny = (snapshot: Snapshot, wanted: number[]): string[] =>
  lacksIn(snapshot).flatMap(({ did, positions }) => (wanted.some(at => positions.includes(at)) ? [did] : []))

/**
 * Returns a patch that stops recording the messages at `settled`, by default all, as missing. The records of the
 * accounts in `except` stay, because they have not received the messages.
 */
export function settleLacks({ lacking: before }: Snapshot, settled?: number[], except: string[] = []): Patch {
  if (!before?.length) return []
  const lacking = before.flatMap(lack => {
    const positions = lack.positions.filter(at => except.includes(lack.did) || settled?.includes(at) === false)
    return positions.length > 0 ? [{ ...lack, positions }] : []
  })
  return patchCatchup({ lacking })
}

/**
 * Reports whether a copy of a message may be sent. A copy in a group is silent, so it must be typed. A message that is
 * itself a copy is excluded, because the device does not know who the members were when the original was sent.
 */
export const mayBeCopied = (snapshot: Snapshot, item: Item) =>
  (item.typed ?? isDirect(snapshot)) &&
  item.id !== undefined &&
  !item.erased &&
  item.firstSent === undefined &&
  traitsOf(meaningOf(item, 0)).mayBeCopied === true

/** Finds this account's messages, from the position `start` on, that follow the last message of `did`. */
async function unansweredBy(messages: MessagesView, did: string, start: number): Promise<Lack> {
  const { state } = messages
  const [end, limits] = [state.current.info.messageCount, limitsOf(state.current)]
  const lack: Lack = { did, positions: [], at: 0 }
  for (let position = end - 1; position >= Math.max(start, end - limits.messages); position--) {
    const item = await messages.read(position)
    const at = Date.parse(item.createdAt)
    if (!item.late && (item.sender === did || at < state.now() - limits.ms)) break
    if (item.sender !== state.self || !mayBeCopied(state.current, item)) continue
    lack.positions.unshift(position)
    lack.at = Math.max(lack.at, at)
  }
  return lack
}

function withLack(all: Lack[], { did, positions, at }: Lack): Lack[] {
  const known = all.find(lack => lack.did === did)
  const merged = [...new Set([...(known?.positions ?? []), ...positions])].sort((a, b) => a - b).slice(-MAX_LACKED)
  return [...all.filter(lack => lack !== known), { did, positions: merged, at }].slice(-MAX_ACCOUNTS)
}

/** Returns the patch for the next epoch. `commit` is as in spansAfter(). */
export async function noteAudience(
  messages: MessagesView,
  next: Group,
  commit: Header | undefined,
  isRejected: (leaf: Leaf) => Promise<boolean>,
): Promise<Patch> {
  const { current, self } = messages.state
  const spans = spansAfter(current, next, self, commit)
  // A device that is opened only to read a notification has no index, and makes no offer.
  if (!messages.index || (spans === current.spans && !current.lacking?.length)) return patchCatchup({ spans })
  const [before, after] = [openSpans(current.spans), openSpans(spans)]
  const stays = ({ did }: { did: string }) =>
    before.has(holderOf({ did })) && before.get(holderOf({ did })) === after.get(holderOf({ did }))
  const oldest = messages.state.now() - limitsOf(current).ms
  let lacking = current.lacking?.filter(lack => stays(lack) && lack.at > oldest) ?? []
  const newLeaves = next.peers.filter(leaf => stays(leaf) && !before.has(holderOfLeaf(leaf)))
  for (const leaf of newLeaves) {
    const dropped = current.spans.findLast(span => holderOf(span) === holderOfLeaf(leaf))
    const start = Math.max(after.get(holderOf({ did: leaf.did }))?.from ?? 0, dropped?.to ?? 0)
    const lack = await unansweredBy(messages, leaf.did, start)
    if (lack.positions.length > 0 && !(await isRejected(leaf))) lacking = withLack(lacking, lack)
  }
  return [patchCatchup({ spans, lacking }), current.group && noteRecipients(accountsOf(newLeaves))]
}
