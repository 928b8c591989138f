// Finds the members who have joined since a message. An edit or a copy is encrypted to all current members, so those
// newcomers would read it.
import type { MessageRow } from '../content/fold.js'
import { sentAt } from '../content/meaning.js'
import type { Scrollback } from '../messages/scrollback.js'
import { locate } from '../messages/indexer.js'
import { accountsOf, minus } from '../protection/extension.js'
import type { Item } from '../state/snapshot.js'
import { accountsIn } from '../state/turnover.js'
import { membersIn } from './spans.js'

/** The first version of a message, in the conversation or a predecessor. */
export interface Original {
  owner: Scrollback
  row: MessageRow
  item: Item
  /** Whether the device was in the group when the message was first sent, and so has seen who has joined since. */
  isWitnessed: boolean
}

export async function findOriginal(scrollback: Scrollback, id: string): Promise<Original | undefined> {
  const { owner, row } = (await locate(scrollback, id)) ?? {}
  if (!owner || row?.kind !== 'message') return undefined
  const item = await owner.contents.read(row.source)
  return item && { owner, row, item, isWitnessed: row.source.offset === undefined && item.firstSent === undefined }
}

function membersOf({ state: { current }, did }: Scrollback): string[] {
  if (current.group) return accountsIn(current.group, did)
  return current.spans.length > 0 ? accountsOf(membersIn(current)) : current.info.members
}

/**
 * Returns the members who have joined since a message, according to the device's own record. If the device did not
 * witness the message, every member counts as a newcomer, unless `listed`, the server's list, shows an earlier join.
 * The server's list never overrides a join that the device has recorded.
 */
export function newcomersSince(
  scrollback: Scrollback,
  { owner, row, item, isWitnessed }: Original,
  listed?: readonly { did: string; joinedAt: string }[],
): string[] {
  const { position, offset } = row.source
  // A message that was held is stored later than it was sent.
  const isBefore = (from: number, seq: number) =>
    offset === undefined ? position < from || (item.late === true && item.seq <= seq) : item.seq <= seq
  const seen = accountsOf(
    membersIn(owner.state.current).filter(({ from, seq }) => seq !== undefined && isBefore(from, seq)),
  )
  const earlier = isWitnessed
    ? membersOf(owner)
    : (listed ?? []).flatMap(({ did, joinedAt }) => (Date.parse(joinedAt) <= sentAt(item) ? [did] : []))
  return minus(membersOf(scrollback), [scrollback.did, ...minus(earlier, seen)])
}
