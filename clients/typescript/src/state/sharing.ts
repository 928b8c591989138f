// Records which shares of the history the device has yet to send, to suggest and to fetch.
import { nameOf } from '../account/lookups.js'
import { equal } from '../base/bytes.js'
import { pointerIn } from '../content/pointer.js'
import type { Group } from '../mls/engine.js'
import { accountsOf, both, charterOf, minus, union } from '../protection/extension.js'
import { sharesHistory } from '../protection/extras.js'
import { lazily, patchQueue, type Patch } from './patch.js'
import type { Item, Snapshot } from './snapshot.js'

const MAX_UNFETCHED = 8

/** The device has added these accounts. */
export const oweShare = ({ info, owedShare = [] }: Snapshot, dids: string[]): Patch =>
  sharesHistory(info) ? patchQueue({ owedShare: union(owedShare, dids) }) : []

export const settleShare = ({ owedShare = [] }: Snapshot, dids: string[]): Patch =>
  patchQueue({ owedShare: minus(owedShare, dids) })

/** Notes the members who have a new device in the next epoch. */
export function noteNewDevices({ group, info }: Snapshot, next: Group): Patch {
  if (!group || group.peers === next.peers) return []
  return lazily(({ newDevices = [] }, self) => {
    if (!sharesHistory(info) || !info.admins.includes(self)) return newDevices.length > 0 ? skipNewDevices() : []
    const known = new Map(group.peers.map(leaf => [nameOf(leaf), leaf.signatureKey]))
    const added = next.peers.filter(leaf => !equal(known.get(nameOf(leaf)) ?? new Uint8Array(), leaf.signatureKey))
    if (added.length === 0) return []
    const members = minus(charterOf(group, self)?.members ?? [], [self])
    return patchQueue({ newDevices: both(union(newDevices, accountsOf(added)), members) })
  })
}

export const skipNewDevices = (): Patch => patchQueue({ newDevices: undefined })

/** Returns the patch for a message that is being stored, if it announces a share. */
export function notePointer(before: Snapshot, item: Item, self: string): Patch {
  const { to } = pointerIn(item) ?? {}
  if (!to) return []
  const { arrival, info, newDevices, unfetched = [] } = before
  const isEntitled = item.byAdmin === true || item.sender === (arrival?.inviter ?? info.invitedBy)
  const isForDevice = to.includes(self) && !item.sending && info.protected && info.directWith === undefined
  return [
    item.byAdmin && newDevices && patchQueue({ newDevices: minus(newDevices, to) }),
    isEntitled && isForDevice && patchQueue({ unfetched: [...unfetched, info.messageCount].slice(-MAX_UNFETCHED) }),
  ]
}

export const noteFetched = ({ unfetched = [] }: Snapshot, position: number): Patch =>
  patchQueue({ unfetched: unfetched.filter(other => other !== position) })
