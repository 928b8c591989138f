// The changes of a conversation's state when the device enters an epoch, uses its keys, or loses them.
import { toBase64 } from '../base/bytes.js'
import type { Group, Leaf } from '../mls/engine.js'
import { both, readCharter } from '../protection/extension.js'
import { leavesChanged } from './membership.js'
import { lazily, patchKeys, type Patch } from './patch.js'
import type { Mark, Reader, Snapshot } from './snapshot.js'

const keyOf = (leaf: Leaf) => toBase64(leaf.signatureKey)

const lastProfileHash = ({ group, lastProfileHash: earlier }: Snapshot) =>
  readCharter({ extension: group?.extension, leaves: [] })?.profileHash ?? earlier

function stillIn({ extension, peers }: Group, { departed }: Snapshot): string[] | undefined {
  const members = () => readCharter({ extension, leaves: peers })?.members ?? peers.map(leaf => leaf.did)
  return departed?.length ? both(departed, members()) : undefined
}

function enteredIn(group: Group, before: Snapshot): readonly Reader[] {
  const readers = readersIn(group, before.group ? readersOf(before) : [], before.info.messageCount)
  const later = readers.flatMap(([did, position, keys = []]): Reader[] => {
    const laterKeys = keys.filter(([, from]) => from > position)
    return laterKeys.length > 0 ? [[did, position, laterKeys]] : position > 0 ? [[did, position]] : []
  })
  return JSON.stringify(later) === JSON.stringify(before.entered) ? before.entered : later
}

/** `start` is the commit that has started the epoch, if the device has read it. */
export function enterEpoch(before: Snapshot, group: Group, start?: Mark): Patch {
  const entered = group.peers === before.group?.peers ? before.entered : enteredIn(group, before)
  return [
    patchKeys({ group, epochStart: start, skipped: 0, repair: undefined, observed: undefined, entered }),
    patchKeys({ lastProfileHash: lastProfileHash(before), departed: stillIn(group, before), deviceless: undefined }),
    leavesChanged(before, group),
    !before.group && patchKeys({ arrival: { ...before.arrival, at: start?.createdAt } }),
  ]
}

/** The device has read the commit of an epoch that it had entered with a welcome. */
export const epochStarted = (epochStart: Mark) =>
  lazily(({ arrival }) =>
    patchKeys({ epochStart, arrival: arrival && { ...arrival, at: arrival.at ?? epochStart.createdAt } }),
  )

/** Records that the account joined with a welcome that `inviter` signed. Apply this patch after enterEpoch(). */
export const invitedBy = (inviter?: string) => lazily(({ arrival }) => patchKeys({ arrival: { ...arrival, inviter } }))

/** Stores the group after it has encrypted or decrypted a message of its epoch. */
export const keysUsed = (group: Group) => patchKeys({ group })

/** Entries of this epoch have expired unread. */
export const keysSkipped = ({ skipped }: Snapshot, count: number) => patchKeys({ skipped: skipped + count })

/** The public state of the group after a commit or a proposal that the device has followed without keys. */
export const publicState = (observed: Uint8Array | undefined) => patchKeys({ observed })

/** Sets what the device must do before it sends in this epoch. */
export const repairBy = (repair: 'commit' | 'rejoin') => patchKeys({ repair })

/** A clone of this device's store may have used keys that look unused, so the device must not send in this epoch. */
export const keysMayBeUsed = ({ repair }: Snapshot) => repairBy(repair ?? 'commit')

/** Records who could read the messages that a restore has lost. */
export const keepReaders = (before: Snapshot) => patchKeys({ readers: readersOf(before) })

/** Returns the accounts and keys that were last known to be in the group, each with the first position that it could read. */
export const readersOf = ({ group, entered, readers }: Snapshot): readonly Reader[] =>
  group ? readersIn(group, entered) : readers

/**
 * Returns the group's readers. An account or a key that is not in `known` has entered at the position `now`. Without
 * `now`, such an account gets the position 0, and such a key gets the position of its account.
 */
function readersIn({ peers }: Group, known: readonly Reader[], now?: number): Reader[] {
  const before = new Map(known.map(reader => [reader[0], reader]))
  const readers = new Map<string, Reader>()
  for (const leaf of peers) {
    const [did, position, keys] = before.get(leaf.did) ?? [leaf.did, now ?? 0]
    const key = keyOf(leaf)
    const from = keys?.find(([other]) => other === key)?.[1] ?? now ?? position
    readers.set(did, [did, position, [...(readers.get(did)?.[2] ?? []), [key, from]]])
  }
  return [...readers.values()]
}

/** Reports whether every leaf of the group could read the message at `position` when it was sent. */
export function couldAllRead({ peers }: Group, readers: readonly Reader[], position: number): boolean {
  const accounts = new Map(readers.map(reader => [reader[0], reader]))
  return peers.every(leaf => {
    const [, since = Infinity, keys] = accounts.get(leaf.did) ?? []
    const from = keys ? keys.find(([key]) => key === keyOf(leaf))?.[1] : since
    return (from ?? Infinity) <= position
  })
}

/** Deletes the group's keys. `readers` stays unchanged while lost changes are waiting to be repeated. */
export const dropGroup = (before: Snapshot): Patch =>
  patchKeys({
    group: undefined,
    repair: undefined,
    observed: before.observed ?? before.group?.observe?.(),
    lastProfileHash: lastProfileHash(before),
    deviceless: readCharter({ extension: before.group?.extension, leaves: [] })?.deviceless ?? before.deviceless,
    readers: before.redo.length > 0 ? before.readers : readersOf(before),
  })
