// The changes of a conversation's state when the device enters an epoch, uses its keys, or loses them.
import type { Group } from '../mls/engine.js'
import { both, readCharter } from '../protection/extension.js'
import { leavesChanged } from './membership.js'
import { patchKeys, type Patch } from './patch.js'
import type { Mark, Snapshot } from './snapshot.js'

const accountsOf = (group: Group) => new Set(group.peers.map(leaf => leaf.did))

const lastProfileHash = ({ group, lastProfileHash: earlier }: Snapshot) =>
  readCharter({ extension: group?.extension, leaves: [] })?.profileHash ?? earlier

function stillIn({ extension, peers }: Group, { departed }: Snapshot): string[] | undefined {
  const members = () => readCharter({ extension, leaves: peers })?.members ?? peers.map(leaf => leaf.did)
  return departed?.length ? both(departed, members()) : undefined
}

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
  return [
    patchKeys({ group, epochStart: start, skipped: 0, repair: undefined, observed: undefined, entered }),
    patchKeys({ lastProfileHash: lastProfileHash(before), turnover: undefined, departed: stillIn(group, before) }),
    leavesChanged(before, group),
  ]
}

/** The device has read the commit of an epoch that it had entered with a welcome. */
export const epochStarted = (epochStart: Mark) => patchKeys({ epochStart })

/** The group after it has encrypted or decrypted a message of its epoch. */
export const keysUsed = (group: Group) => patchKeys({ group })

/** Entries of this epoch have expired unread. */
export const keysSkipped = ({ skipped }: Snapshot, count: number) => patchKeys({ skipped: skipped + count })

/** The public state of the group after a commit or a proposal that the device has followed without keys. */
export const publicState = (observed: Uint8Array | undefined) => patchKeys({ observed })

/** Sets what the device must do before it sends in this epoch. */
export const repairBy = (repair: 'commit' | 'rejoin') => patchKeys({ repair })

/** A copy of this device's store may have used keys that look unused, so the device must not send in this epoch. */
export const keysMayBeUsed = ({ repair }: Snapshot) => repairBy(repair ?? 'commit')

/** Records who could read the messages that a restore has lost. */
export const keepReaders = (before: Snapshot) => patchKeys({ readers: readersOf(before) })

/** Returns the accounts that were last known to be in the group, each with the first position that it could read. */
export function readersOf({ group, entered, readers }: Snapshot): Snapshot['readers'] {
  if (!group) return readers
  const positions = new Map(entered)
  return [...accountsOf(group)].map(did => [did, positions.get(did) ?? 0])
}

/** Deletes the group's keys. The accounts that could read lost messages stay the same until those are repeated. */
export const dropGroup = (before: Snapshot): Patch =>
  patchKeys({
    group: undefined,
    repair: undefined,
    observed: before.observed ?? before.group?.observe?.(),
    lastProfileHash: lastProfileHash(before),
    readers: before.redo.length > 0 ? before.readers : readersOf(before),
  })
