// What a device sends about a conversation in getUpdates. Every field comes from the stored state, so that after a
// crash at any point the server repeats whatever the device has not finished.
import type { KnownConvo } from '../api/api.js'
import { hasUnreadTimers } from '../state/review.js'
import { isKeyUnused, timeToRotation } from '../state/rotation.js'
import type { Snapshot } from '../state/snapshot.js'
import { predecessorOf } from '../state/chain.js'
import { isEstablished } from '../state/standing.js'

export interface Known {
  sent: KnownConvo
  /** The epoch at the end of the log that `sent` names. */
  epoch: number
}

/**
 * Returns undefined if the device cannot continue the log from its last entry. If `unreadCount` is missing, or the
 * device needs the conversation's getConvos entry for another reason, `membersTag` is left out. The server then returns
 * the entry even if nothing has changed.
 */
export function knownOf(snapshot: Snapshot, self: string, unreadCount?: number): Known | undefined {
  const { anchor, group, info, lateDeletionAt, repair, seq, timers, timersAt } = snapshot
  if (!group || anchor?.seq !== seq || !isEstablished(snapshot, self)) return undefined
  const lacksTimers = hasUnreadTimers(snapshot) || (timers !== undefined && timersAt === undefined)
  const awaitsEntry = unreadCount === undefined || lacksTimers || lateDeletionAt === '' || repair !== undefined
  const sent = {
    convoId: info.id,
    lastSeq: seq,
    lastEntryAt: anchor.createdAt,
    membersTag: awaitsEntry ? undefined : snapshot.membersTag,
    unreadCount,
    replaces: predecessorOf(snapshot),
    timerAt: timersAt,
    lateDeletionAt,
    archivedAt: info.archivedAt,
    muted: info.muted,
    exceptMentions: info.exceptMentions,
  }
  return { sent, epoch: group.epoch }
}

/** Reports whether the next step is unlikely to have work. A mistake only delays that work for a moment. */
export function isIdle(snapshot: Snapshot, self: string): boolean {
  const { erasing, holds, loss, missed, outbox, pending, repair } = snapshot
  const hasWork = outbox.length + holds.length > 0 || Boolean(pending ?? missed ?? repair ?? erasing?.length)
  const hasKey = isKeyUnused(snapshot) || timeToRotation(snapshot) > 0
  return !hasWork && hasKey && loss?.notice !== 'due' && isEstablished(snapshot, self)
}
