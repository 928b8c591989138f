// Patches for what a device has yet to send. The Outbox adds the user's changes, and removes finished ones.
import type { Loss } from '../mls/header.js'
import type { Setting } from '../model/changes.js'
import { lazily, patchQueue, type Patch } from './patch.js'
import type { Mark, KnownLoss, Pending, Queued, Snapshot } from './snapshot.js'

/** Makes a request the pending one. */
export const stage = (pending: Pending) => patchQueue({ pending })

/** The outcome of the pending request is known, or no longer matters. */
export const unstage = () => patchQueue({ pending: undefined })

/** Queues a change of the device's own, for which no caller waits. */
export const append = ({ outbox }: Snapshot, change: Queued) => patchQueue({ outbox: [...outbox, change] })

export const moveToFront = ({ outbox }: Snapshot, change: Queued) =>
  patchQueue({ outbox: [change, ...outbox.filter(other => other !== change)] })

/** Marks the queued messages, because a clone of this device's store may have sent them at `since` or later. */
export const mayRepeat = ({ outbox }: Snapshot, since: number) =>
  patchQueue({
    outbox: outbox.map(change => (change.kind === 'send' ? { mayRepeatSince: since, ...change } : change)),
  })

/** Caps a message's `queuedAt` at `now`, because it may come from a device clock that is ahead. */
export function writtenBy({ outbox }: Snapshot, key: string, now: number): Patch {
  const ahead = outbox.find(change => change.key === key && (change.queuedAt ?? 0) > now)
  return ahead ? patchQueue({ outbox: outbox.map(c => (c === ahead ? { ...c, queuedAt: now } : c)) }) : []
}

/** Notes that a restore may have lost the message that was encrypted last, if it was written by the time `until`. */
export function mayBeLost({ outbox, pending, trail }: Snapshot, until = Infinity): Patch {
  const wasEncrypted = ({ key }: Queued) => key === pending?.completes || key === trail?.attempt?.key
  const message = outbox.find(change => change.kind === 'send' && wasEncrypted(change))
  if (!message || (message.queuedAt ?? 0) > until) return []
  const mark = (change: Queued): Queued => (change.key === message.key ? { ...change, maybeLost: true } : change)
  return lazily(current => patchQueue({ outbox: current.outbox.map(mark) }))
}

/** Stores what a queued change has found out or done so far. */
export const amend = <Q extends Queued>({ outbox }: Snapshot, { key }: Q, fields: Partial<Q>) =>
  patchQueue({ outbox: outbox.map(change => (change.key === key ? { ...change, ...fields } : change)) })

/**
 * Records the progress of sendAgain(): with `position`, that version of its first message was sent. Without `position`,
 * its first message is done.
 */
export function copying({ outbox }: Snapshot, key: string | undefined, position?: number): Patch {
  const advance = (change: Queued): Queued => {
    if (change.key !== key || change.kind !== 'sendAgain') return change
    const { ids, sent = [] } = change
    return position === undefined
      ? { ...change, ids: ids.slice(1), sent: [] }
      : { ...change, sent: [...sent, position] }
  }
  return patchQueue({ outbox: outbox.map(advance) })
}

/** Queues changes that the server has lost, first or last in `redo`. They replace the changes with the same key. */
export function repeat({ redo }: Snapshot, changes: Queued[], place: 'first' | 'last'): Patch {
  const others = redo.filter(old => !changes.some(({ key }) => key === old.key))
  return patchQueue({ redo: place === 'first' ? [...changes, ...others] : [...others, ...changes] })
}

/** The device has detected that the server has lost entries. */
export const recordLoss = (loss: KnownLoss) => patchQueue({ loss })

/** The next commit must report a loss that the device has not compared with its own messages. */
export const reportLoss = (loss: Loss) => recordLoss({ ...loss, after: loss.until - 1, notice: 'due' })

/** The entry at `mark` has reported the loss to the members. */
export const lossReported = (loss: KnownLoss, { createdAt }: Mark) =>
  patchQueue({ loss: { ...loss, notice: 'sent', handledAt: createdAt } })

/** The entry at `mark` has repeated one of the lost messages. */
export const lossRepeated = (loss: KnownLoss, { createdAt }: Mark) =>
  patchQueue({ loss: { ...loss, handledAt: createdAt } })

export const queuedSetting = ({ outbox }: Snapshot): Setting | undefined =>
  outbox.flatMap(change => (change.kind === 'send' && change.typed?.timer) || []).at(-1)

/** Returns the setting for the user's next message. */
export const nextSetting = (snapshot: Snapshot): Setting | undefined =>
  queuedSetting(snapshot) ?? snapshot.timers?.at(-1)
