// Finds the messages of a direct conversation that the other account may never have got, once it has a new device.
// A device that has lost its store stays listed, so only an answer shows that a message has arrived.
import { equal } from '../base/bytes.js'
import type { Group } from '../mls/engine.js'
import { charterOf } from '../protection/extension.js'
import { listedIn } from './info.js'
import { patchMessages, type Patch } from './patch.js'
import type { Delivery, Item, Snapshot } from './snapshot.js'

/** How many messages an offer reaches back, and after how many more it lapses. */
export const MAX_OFFERED = 500

const NOTHING: Delivery = { lacked: [], sentAgain: 0 }

const change = ({ delivery = NOTHING }: Snapshot, fields: Partial<Delivery>) =>
  patchMessages({ delivery: { ...delivery, ...fields } })

/** Returns the ranges of positions that are on offer, oldest first. Each ends before its second position. */
export const lackedIn = ({ delivery = NOTHING, info }: Snapshot) =>
  delivery.lacked.filter(([, end]) => info.messageCount - end < MAX_OFFERED)

/** Returns the patch for a message that is being stored. */
export function noteAnswer(before: Snapshot, { sender, late }: Item, self: string): Patch {
  const { delivery, info } = before
  // A held message may be older than those that are stored.
  if (info.directWith === undefined || (late && sender !== self)) return []
  const unanswered = sender === self ? (delivery?.unanswered ?? info.messageCount) : undefined
  return unanswered === delivery?.unanswered ? [] : change(before, { unanswered })
}

/** Returns the ranges that are on offer once the group is `next`, if the other account has a new device in it. */
function lackedWith(before: Snapshot, next: Group): Delivery['lacked'] | undefined {
  const { delivery, group, info, readers } = before
  const isKnown = (key: Uint8Array) =>
    group ? group.peers.some(old => equal(old.signatureKey, key)) : readers.some(([did]) => did === info.directWith)
  const hasNewDevice = next.peers.some(leaf => leaf.did === info.directWith && !isKnown(leaf.signatureKey))
  if (!hasNewDevice || delivery?.unanswered === undefined) return undefined
  const start = Math.max(delivery.unanswered, info.messageCount - MAX_OFFERED)
  const earlier = lackedIn(before).filter(([, end]) => end <= start)
  return [...earlier, [start, info.messageCount]]
}

/** Returns the patch for the next epoch. What the other account has missed ends with its membership. */
export function noteLeaves(before: Snapshot, next: Group, self: string): Patch {
  const { delivery, group, info } = before
  if (!delivery || info.directWith === undefined) return []
  if (!(charterOf(group, self)?.members ?? listedIn(before)).includes(info.directWith)) return forgetLacked(before)
  const lacked = lackedWith(before, next)
  return lacked ? change(before, { lacked }) : []
}

/** Returns the ranges of a replaced conversation that its successor offers. New devices join only the successor. */
export function lackedBefore(replaced: Snapshot, { group, info }: Snapshot): Delivery['lacked'] {
  if (!group || info.messageCount >= MAX_OFFERED) return []
  return lackedWith(replaced, group) ?? lackedIn(replaced)
}

export const forgetLacked = (before: Snapshot) => change(before, { unanswered: undefined, lacked: [] })

/** Returns the patch for the messages before the position `next`, which were sent again or need not be. */
export function settleLacked(before: Snapshot, next: number): Patch {
  const lacked = lackedIn(before).flatMap(([start, end]): Delivery['lacked'] =>
    end > next ? [[Math.max(start, next), end]] : [],
  )
  return change(before, { lacked, sentAgain: (before.delivery?.sentAgain ?? 0) + 1 })
}

/** Reports whether the app should offer to send them now. */
export const maySendAgain = ({ info, outbox }: Snapshot) =>
  info.status === 'active' &&
  info.members.includes(info.directWith ?? '') &&
  !info.unreachable?.includes(info.directWith ?? '') &&
  !outbox.some(({ kind }) => kind === 'sendAgain')
