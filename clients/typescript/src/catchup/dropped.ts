// A device can lose its leaf while its account stays a member, as during an outage of its PDS. When it returns with the
// same key, the senders give it copies of what it has missed, without asking their users. A copy is encrypted to the
// whole group, so the records here never reach back beyond the arrival of a new key.
import { toBase64 } from '../base/bytes.js'
import { closingIn } from '../content/fold.js'
import { isClosing, readKind } from '../content/kinds.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { marksOf } from '../messages/duplicates.js'
import type { Scrollback } from '../messages/scrollback.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { Group, Leaf } from '../mls/engine.js'
import { readersOf } from '../state/epochs.js'
import type { Away } from '../state/messagefields.js'
import { patchCatchup, type Patch } from '../state/patch.js'
import type { Item, Snapshot } from '../state/snapshot.js'
import { accountsIn } from '../state/turnover.js'
import { limitsOf, MAX_COPIES, versionsOf } from './audience.js'
import { findOriginal } from './newcomers.js'
import { isWithdrawn, type Copy, type Notices } from './resend.js'

const MAX_ABSENT = 250

const idOfKey = ({ did, key }: Pick<Away, 'did' | 'key'>) => `${did} ${key}`
const idOfLeaf = ({ did, signatureKey }: Leaf) => idOfKey({ did, key: toBase64(signatureKey) })

const isBack = (device: Away) => device.backAt !== undefined

function withAway({ away: before = [] }: Snapshot, away: Away[]): Patch {
  if (JSON.stringify(away) === JSON.stringify(before)) return []
  return patchCatchup({ away: away.length > 0 ? away : undefined })
}

/** Gives up all earlier messages, because the group has a key that must not read them. */
const fromNowOn = ({ info }: Snapshot, away: Away[]) =>
  away.flatMap(device => (isBack(device) ? [] : [{ ...device, from: info.messageCount }]))

/** Returns the patch for the next epoch. */
export function noteAway(before: Snapshot, next: Group, self: string): Patch {
  const { anchor, away = [], group, info, redo } = before
  if (away.length === 0 && next.peers === group?.peers) return []
  // While lost changes wait, `readers` may have keys that were removed since.
  if (!next.extension || (!group && redo.length > 0)) return withAway(before, [])
  const from = info.messageCount
  const had = readersOf(before).flatMap(([did, , keys = []]) => keys.map(([key]): Away => ({ did, key, from })))
  const has = new Set(next.peers.map(idOfLeaf))
  const known = new Map([...had, ...away].map(device => [idOfKey(device), device]))
  const members = new Set(accountsIn(next, self))
  const absent = [...known.values()]
    .filter(device => members.has(device.did) && !has.has(idOfKey(device)))
    .map(({ did, key, from }) => ({ did, key, from }))
    .sort((a, b) => a.from - b.from)
  const back = away.flatMap(device =>
    has.has(idOfKey(device)) ? [{ backAt: anchor?.createdAt ?? '', ...device }] : [],
  )
  const all = [...absent.slice(-MAX_ABSENT), ...back]
  const hasNewKey = [...has].some(id => !known.has(id))
  return withAway(before, hasNewKey ? fromNowOn(before, all) : all)
}

/** Forgets keys that are retired or rejected. They get no copies, even if they are published again. */
export function forgetAway(current: Snapshot, withdrawn: Away[]): Patch {
  const rest = current.away?.filter(device => !withdrawn.includes(device)) ?? []
  return withAway(current, withdrawn.some(isBack) ? fromNowOn(current, rest) : rest)
}

/** Returns the leaves of the devices that have returned, and may still be owed copies. */
export function returnedLeaves({ away = [], group }: Snapshot): Leaf[] {
  const back = new Set(away.filter(isBack).map(idOfKey))
  return back.size > 0 && group ? group.peers.filter(leaf => back.has(idOfLeaf(leaf))) : []
}

/** Returns the position of the first message that a device which has returned may be owed. */
export const firstOwed = ({ away = [] }: Snapshot) => Math.min(...away.filter(isBack).map(({ from }) => from))

/** Records that the devices which have returned are owed nothing before `position`, or without one, nothing at all. */
export const settleAway = (current: Snapshot, position?: number): Patch =>
  withAway(
    current,
    (current.away ?? []).flatMap(device => {
      if (!isBack(device)) return [device]
      return position === undefined ? [] : [{ ...device, from: Math.max(device.from, position) }]
    }),
  )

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

/**
 * Returns the next copy that the devices which have returned are owed, and the position that the search has reached.
 * Call it right before encrypting.
 */
export async function nextOwed(context: TaskContext, notices: Notices): Promise<(Copy & { from: number }) | undefined> {
  const { messages, records } = context
  const { state } = messages
  const { away = [], info } = state.current
  const limits = limitsOf(state.current)
  const backAt = away.reduce((latest, { backAt = '' }) => (backAt > latest ? backAt : latest), '')
  // Another device of the account may have sent the copy.
  const isOwed = async ({ item }: Pick<Copy, 'item'>) => {
    const marks = await marksOf(records, state.id, item)
    return marks.length <= MAX_COPIES && marks.every(({ createdAt }) => createdAt <= backAt)
  }
  const start = Math.max(firstOwed(state.current), info.messageCount - limits.messages)
  for (let from = start; from < info.messageCount; from++) {
    const item = await messages.read(from)
    // These are stored later than they were first sent, so their position does not show who could read them.
    if (item.late || item.firstSent !== undefined || item.fromNotice) continue
    if (item.createdAt > backAt) break
    if (item.sender !== state.self || item.erased || item.id === undefined) continue
    if (Date.parse(item.createdAt) < state.now() - limits.ms || !(await isOwed({ item }))) continue
    const copies = await context.wait(async () => messages.index?.read(scrollback => copiesOf(scrollback, from, item)))
    for (const copy of copies ?? []) {
      if (!(await isOwed(copy))) continue
      if (await isWithdrawn(context, notices, copy.position)) break
      return { ...copy, from }
    }
  }
  return undefined
}
