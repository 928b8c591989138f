// Fits the checked messages of a share into what the device has. The index must be up to date.
import { isChoice } from '../../content/emoji.js'
import { closingIn, mayDelete, type Deleter, type MessageRow, type Source } from '../../content/fold.js'
import { isClosing, readKind } from '../../content/kinds.js'
import { idOf, meaningOf, sentAt } from '../../content/meaning.js'
import { inOrder } from '../../content/order.js'
import type { Scrollback } from '../../messages/scrollback.js'
import { isDisplacedBy, locate } from '../../messages/indexer.js'
import { mayHaveProof } from '../../protection/proof.js'
import type { Item } from '../../state/snapshot.js'
import { Missed } from '../missed.js'
import type { Checked } from './check.js'

/**
 * Returns the threads to import, without what was deleted or edited out since the share was written. `deleters` has the
 * signers of the deletion notices, by their target.
 */
export async function threadsToTake(
  scrollback: Scrollback,
  threads: Checked[],
  joinedAt: number,
  deleters: Map<string, Deleter[]>,
): Promise<Checked[]> {
  const { rows, id: convoId } = scrollback
  const missed = new Missed(scrollback)
  await rows.prefetch(threads.flatMap(({ id, items }) => [id, ...items.slice(1).map(item => idOf(item, convoId))]))
  const waitingFor = async (id: string) => {
    const { row } = (await rows.find(id)) ?? {}
    return row?.kind === 'awaited' ? row.references : []
  }
  const isDeleted = async (item: Item, id = idOf(item, convoId)) => {
    const { kind, text } = meaningOf(item)
    const all = [...(deleters.get(id) ?? []), ...(await waitingFor(id)).filter(other => other.kind === 'deletion')]
    return all.some(by =>
      kind === 'reaction' && isChoice(text) ? by.sender === item.sender : mayDelete(by, item.sender),
    )
  }
  const taken: Checked[] = []
  for (const thread of threads) {
    const [first, ...references] = thread.items
    if (!first || (await isDeleted(first, thread.id))) continue
    const reactions: Item[] = []
    for (const item of references.filter(item => !isEdit(item))) if (!(await isDeleted(item))) reactions.push(item)
    const { owner, row } = (await locate(scrollback, thread.id)) ?? {}
    const edits = references.filter(isEdit)
    if (!row || isDisplacedBy(row, first)) {
      const waiting = (await waitingFor(thread.id)).filter(one => one.kind === 'edit' && one.sender === first.sender)
      const versions = await versionsToStore(scrollback, first, edits, waiting)
      if (versions) taken.push({ ...thread, items: [...versions, ...reactions] })
    } else if (owner === scrollback && row.kind === 'message' && row.sender === first.sender) {
      const part = await partToTake(scrollback, missed, row, joinedAt)
      const later = part === 'all' && latestOf(scrollback, edits, row.edits).item
      if (part) taken.push({ ...thread, items: later ? [later, ...reactions] : reactions })
    }
  }
  return taken
}

const isEdit = (item: Item) => meaningOf(item, 0).kind === 'edit'

/** Returns the edit that wins: one of a share as `item`, or one that the device has as `source`. */
function latestOf({ id }: Scrollback, shared: Item[], known: Source[] = []): { item?: Item; source?: Source } {
  const offered = shared.map(item => {
    const { order } = meaningOf(item, 0)
    return { item, at: item.createdAt, seq: 0, signed: order ? { order, id: idOf(item, id) } : undefined }
  })
  return inOrder([...offered, ...known.map(source => ({ ...source, source }))]).at(-1) ?? {}
}

/**
 * Returns the versions to store of a message that the device lacks, or undefined if its latest edit may not be shared.
 * That edit stands in for the first version.
 */
async function versionsToStore(scrollback: Scrollback, first: Item, edits: Item[], waiting: { source: Source }[]) {
  const known = waiting.map(({ source }) => source)
  const { item, source } = latestOf(scrollback, edits, known)
  const latest = source ? await scrollback.contents.read(source) : item
  if (!item && !source) return [first]
  if (!latest?.proof || !mayHaveProof(meaningOf(latest, 0))) return undefined
  if (isClosing(meaningOf(first), meaningOf(latest))) return [first, ...edits]
  return [{ ...first, data: latest.data, standIn: true as const }, ...(item ? [item] : [])]
}

/**
 * Says what a share may add to a message that the device has. Unless that is from a share too, the device must have
 * missed something since. Only a message from before the device last joined gets an edit, and a poll that was closed by
 * then stays unchanged.
 */
async function partToTake(scrollback: Scrollback, missed: Missed, row: MessageRow, joinedAt: number) {
  const first = row.erased ? undefined : await scrollback.contents.read(row.source)
  if (!first || first.sharedBy !== undefined) return first && 'all'
  if (await missed.hasAllReactions(scrollback, row)) return undefined
  const hasState = readKind(meaningOf(first)) !== undefined
  const closing = hasState ? closingIn({ ...row, edits: row.edits?.filter(({ seq }) => seq > 0) }) : undefined
  if (sentAt(first) <= joinedAt) return closing && Date.parse(closing.at) <= joinedAt ? undefined : 'all'
  return hasState && !closing ? 'reactions' : undefined
}

/** Returns what to import, oldest first. */
export const itemsOf = (threads: Checked[]): Item[] =>
  threads.flatMap(({ items }) => items).sort((a, b) => Date.parse(a.createdAt) - Date.parse(b.createdAt))

/** Notes that the messages are up to date as far as the sharer has read, and which of the polls have all votes. */
export async function noteShared(scrollback: Scrollback, threads: Checked[], shared: { seq: number; at: string }) {
  for (const { id, hasAllVotes, leftOut } of threads) {
    const found = await scrollback.rows.find(id)
    if (found?.row.kind !== 'message') continue
    const { source } = found.row
    scrollback.rows.put({ ...found, row: { ...found.row, shared, leftOut, ...(hasAllVotes && { allVotes: shared }) } })
    // The mark is stored with the imported message, so that archives include it.
    if (hasAllVotes && source.offset !== undefined) await scrollback.contents.amend(source, { votesUpTo: shared.seq })
    scrollback.touch()
  }
}
