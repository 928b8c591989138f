// The changes of a conversation's state when the device enters an epoch, uses its keys, or loses them.
import type { Group } from '../mls/engine.js'
import { both, readCharter } from '../protection/extension.js'
import { leavesChanged } from './membership.js'
import { lazily, patchKeys, type Patch } from './patch.js'
import type { Mark, Snapshot } from './snapshot.js'

const lastProfileHash = ({ group, lastProfileHash: earlier }: Snapshot) =>
  readCharter({ extension: group?.extension, leaves: [] })?.profileHash ?? earlier

function stillIn({ extension, peers }: Group, { departed }: Snapshot): string[] | undefined {
  const members = () => readCharter({ extension, leaves: peers })?.members ?? peers.map(leaf => leaf.did)
  return departed?.length ? both(departed, members()) : undefined
}

/** `start` is the commit that has started the epoch, if the device has read it. */
export function enterEpoch(before: Snapshot, group: Group, start?: Mark): Patch {
  return [
    patchKeys({ group, epochStart: start, skipped: 0, repair: undefined, observed: undefined }),
    patchKeys({ lastProfileHash: lastProfileHash(before), departed: stillIn(group, before) }),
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

/** Deletes the group's keys. */
export const dropGroup = (before: Snapshot): Patch =>
  patchKeys({
    group: undefined,
    repair: undefined,
    observed: before.observed ?? before.group?.observe?.(),
    lastProfileHash: lastProfileHash(before),
  })
