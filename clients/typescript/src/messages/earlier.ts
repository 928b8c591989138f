// An edit has the whole text, and is encrypted to today's members. This device may be one that could not read the message.
import type { Item } from '../state/snapshot.js'
import { gapsOf } from './gaps.js'
import type { Scrollback } from './scrollback.js'

/**
 * Reports whether an edit of a message that the device lacks is of one from outside the account's membership.
 * Otherwise the message may still arrive, as from an archive. The edit of a pending message has no `sentAt`.
 */
export function isForEarlierMembers(
  scrollback: Scrollback,
  edit: Pick<Item, 'sender' | 'deviceId'>,
  sentAt?: number,
): boolean {
  const chain = scrollback.chain()
  const times = chain.flatMap(owner => owner.rows.progress.joinedAt ?? [])
  const joinedAt = times.length > 0 ? Math.min(...times) : 0
  // A device's held messages are released in order, so only another device or conversation can still have the original.
  const mayHoldIt = (owner: Scrollback) =>
    owner.state.current.holds.some(
      ({ sender }) => sender.did === edit.sender && (owner !== scrollback || sender.deviceId !== edit.deviceId),
    )
  const lacksNothing = chain.every(owner => !mayHoldIt(owner) && gapsOf(owner.state.current).length === 0)
  if (sentAt === undefined) return scrollback.registeredAt < joinedAt && lacksNothing
  // Such a device would have the message, had it been sent during an earlier membership.
  const wouldHaveIt = lacksNothing && scrollback.registeredAt < sentAt
  const wasAway = ({ rows: { progress } }: Scrollback) =>
    (progress.joinedAt ?? 0) <= sentAt && sentAt < (progress.rejoinedAt ?? 0) && !progress.cleared
  // The server lists no membership that began and ended while the device was away.
  const isUnlisted =
    times.length === 0 && scrollback.state.current.creator === undefined && !scrollback.rows.progress.cleared
  return sentAt < joinedAt || (wouldHaveIt && (isUnlisted || chain.some(wasAway)))
}
