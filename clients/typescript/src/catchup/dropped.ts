// A device can lose its leaf while its account stays a member, as during an outage of its PDS. When it returns with the
// same key, the senders give it copies of what it has missed, without asking their users.
import { closingIn } from '../content/fold.js'
import { isClosing, readKind } from '../content/kinds.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { marksOf } from '../messages/duplicates.js'
import type { Scrollback } from '../messages/scrollback.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Leaf } from '../mls/engine.js'
import { shortKey } from '../mls/header.js'
import type { Span } from '../state/messagefields.js'
import { patchCatchup, type Patch } from '../state/patch.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { limitsOf, MAX_COPIES, versionsOf } from './audience.js'
import { findOriginal } from './newcomers.js'
import { isWithdrawn, type Copy, type Notices } from './resend.js'
import { holderOf, holderOfLeaf, openSpans, unableToRead } from './spans.js'

const isBack = (span: Span): span is Span & { owed: number } => span.owed !== undefined && span.to === undefined

/** These keys get no copies, even if they are published again. */
export function forgetOwed({ spans }: Snapshot, withdrawn: Span[]): Patch {
  const holders = new Set(withdrawn.map(holderOf))
  return patchCatchup({ spans: spans.map(span => (holders.has(holderOf(span)) ? { ...span, owed: undefined } : span)) })
}

/** Returns the leaves of the devices that have returned, and may still be owed copies. */
export function returnedLeaves({ group, spans }: Snapshot): Leaf[] {
  const back = new Set(spans.filter(isBack).map(holderOf))
  return back.size > 0 && group ? group.peers.filter(leaf => back.has(holderOfLeaf(leaf))) : []
}

/** Returns the position of the first message that a device which has returned may be owed. */
export const firstOwed = ({ spans }: Snapshot) => Math.min(...spans.filter(isBack).map(({ owed }) => owed))

/** Records that the devices which have returned are owed nothing before `position`. */
export function settleOwed({ spans }: Snapshot, position = Infinity): Patch {
  const isBehind = (span: Span) => isBack(span) && span.owed < position
  const settle = (span: Span) => ({ ...span, owed: position < span.from ? position : undefined })
  return spans.some(isBehind) ? patchCatchup({ spans: spans.map(span => (isBehind(span) ? settle(span) : span)) }) : []
}

/** Returns the copies that replace one of the account's entries, in order. Only a message's latest text is copied. */
async function copiesOf(scrollback: Scrollback, position: number, item: Item): Promise<Copy[]> {
  const meaning = meaningOf(item, 0)
  const { kind, target = idOf(item, scrollback.id) } = meaning
  const itself = [{ position, item }]
  if (kind === 'deletion' || kind === 'receipt' || kind === 'timer') return itself
  const original = await findOriginal(scrollback, target)
  if (!original || original.row.erased || original.owner.isOverdue(original.row)) return []
  const { row, owner } = original
  // The copy of a vote would come after the poll's closing, and so the receiver would count other totals.
  if (kind === 'reaction') return readKind(meaningOf(original.item)) && closingIn(row) ? [] : itself
  if (!row.edits?.length) return itself
  const editAt = (owner === scrollback ? versionsOf(row).at(-1) : undefined) ?? -1
  if (kind === 'edit') return editAt === position ? itself : []
  if (editAt <= position) return [] // The latest edit is imported.
  const edit = await scrollback.messages.read(editAt)
  if (isClosing(meaningOf(item), meaningOf(edit))) return itself
  // The edit goes first, so that the message never appears without its text.
  return [
    { position: editAt, item: edit },
    { position, item, standIn: edit },
  ]
}

/** Returns the leaves that neither could read an entry nor have got a copy of it, from any device of the account. */
async function leavesLacking({ messages: { state }, records }: TaskContext, { item, position }: Copy) {
  const marks = await marksOf(records, state.id, item)
  const spans = openSpans(state.current.spans)
  const lacking = unableToRead(state.current, position).flatMap(leaf => {
    const { backAt, owed = Infinity } = spans.get(holderOfLeaf(leaf)) ?? {}
    const since = marks.filter(({ createdAt }) => backAt !== undefined && createdAt > backAt)
    return since.some(({ sealedFor }) => sealedFor?.includes(shortKey(leaf)) ?? true) ? [] : { leaf, owed }
  })
  const owed = marks.length <= MAX_COPIES ? lacking.filter(({ owed }) => owed <= position) : []
  return { count: lacking.length, owed: owed.map(({ leaf }) => leaf) }
}

/**
 * Returns the next copy that the devices which have returned are owed, and the position that the search has reached.
 * Call it right before encrypting. `joinedAt` is the server's word, which can only take a recipient away.
 */
export async function nextOwed(
  context: TaskContext,
  notices: Notices,
  joinedAt: (did: string) => string | undefined,
): Promise<(Copy & { from: number }) | undefined> {
  const { messages } = context
  const { state } = messages
  const { group, info, spans } = state.current
  const limits = limitsOf(state.current)
  const end = Math.max(...spans.filter(isBack).map(({ from }) => from))
  for (let from = Math.max(firstOwed(state.current), info.messageCount - limits.messages); from < end; from++) {
    const item = await messages.read(from)
    // These are stored later than they were first sent, so their position does not show who could read them.
    if (item.late || item.firstSent !== undefined || item.fromNotice) continue
    if (item.sender !== state.self || item.erased || item.id === undefined) continue
    if (Date.parse(item.createdAt) < state.now() - limits.ms) continue
    if ((await leavesLacking(context, { item, position: from })).owed.length === 0) continue
    const copies = await context.wait(async () => messages.index?.read(scrollback => copiesOf(scrollback, from, item)))
    let mustSeal = false // A stand-in has the content of the copy before it.
    for (const copy of copies ?? []) {
      const { count, owed } = await leavesLacking(context, copy)
      const to = owed.filter(({ did }) => Date.parse(joinedAt(did) ?? '') <= Date.parse(copy.item.createdAt))
      mustSeal ||= count > to.length
      if (to.length === 0) continue
      if ((mustSeal && !group?.encryptTo) || (await isWithdrawn(context, notices, copy.position))) break
      return { ...copy, from, sealedFor: mustSeal ? to : undefined }
    }
  }
  return undefined
}
