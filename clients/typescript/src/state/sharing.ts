// Records which shares of the history the device has yet to send, to suggest and to fetch.
import { pointerIn } from '../content/pointer.js'
import { both, minus, union } from '../protection/extension.js'
import { sharesHistory } from '../protection/extras.js'
import { lazily, patchQueue, type Patch } from './patch.js'
import type { Item, Snapshot } from './snapshot.js'

const MAX_UNFETCHED = 8

/** The device has added these accounts. */
export const oweShare = ({ info, owedShare = [] }: Snapshot, dids: string[]): Patch =>
  sharesHistory(info) ? patchQueue({ owedShare: union(owedShare, dids) }) : []

export const settleShare = ({ owedShare = [] }: Snapshot, dids: string[]): Patch =>
  patchQueue({ owedShare: minus(owedShare, dids) })

/** Notes that these members have a new device. Only an admin of a group that shares its history keeps that. */
export const noteNewDevices = (dids: string[]): Patch =>
  lazily(({ info, newDevices = [] }, self) => {
    if (!sharesHistory(info) || !info.admins.includes(self)) return newDevices.length > 0 ? skipNewDevices() : []
    return dids.length > 0 ? patchQueue({ newDevices: union(both(newDevices, info.members), dids) }) : []
  })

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
