// The changes of a conversation's state when the device enters an epoch or loses the group's keys.
import type { Group } from '../mls/engine.js'
import type { Mark, Patch, Snapshot } from './state.js'

const accountsOf = (group: Group) => new Set(group.peers.map(leaf => leaf.did))

/** `start` is the commit that has started the epoch, if the device has read it. */
export function enterEpoch(before: Snapshot, group: Group, start?: Mark): Patch {
  const { messageCount } = before.info
  const accounts = accountsOf(group)
  const known = before.group ? accountsOf(before.group) : new Set()
  const added = messageCount === 0 ? [] : [...accounts].filter(did => !known.has(did))
  const stayed = before.entered.filter(([did]) => accounts.has(did) && known.has(did))
  const unchanged = added.length === 0 && stayed.length === before.entered.length
  const entered: Snapshot['entered'] = unchanged
    ? before.entered
    : [...stayed, ...added.map((did): [string, number] => [did, messageCount])]
  return { group, epochStart: start, skipped: 0, repair: undefined, observed: undefined, entered }
}

/** Returns the accounts that were last known to be in the group, each with the first position that it could read. */
export function readersOf({ group, entered, readers }: Snapshot): Snapshot['readers'] {
  if (!group) return readers
  const positions = new Map(entered)
  return [...accountsOf(group)].map(did => [did, positions.get(did) ?? 0])
}

/** Deletes the group's keys. The accounts that could read lost messages stay the same until those are repeated. */
export const dropGroup = (before: Snapshot): Patch => ({
  group: undefined,
  repair: undefined,
  observed: before.observed ?? (before.proven && before.group?.observe?.()),
  readers: before.redo.length > 0 ? before.readers : readersOf(before),
})
