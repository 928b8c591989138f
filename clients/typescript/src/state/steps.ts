// An action with several steps is one change of the outbox. When a step ends, the next takes its place in the same
// write, so a restart neither loses a step nor repeats one.
import { randomId } from '../base/bytes.js'
import { hasCode, toData, type CatbirdError } from '../base/errors.js'
import { splitBatch } from '../model/batches.js'
import type { Intent } from '../model/changes.js'
import { patchQueue, type Patch } from './patch.js'
import type { Queued, Snapshot } from './snapshot.js'

/** Returns the time up to which a purge deletes: the last entry that the device has read, or `now` if that is later. */
export const purgedUntil = ({ anchor }: Snapshot, now = 0) => Math.max(anchor ? Date.parse(anchor.createdAt) : 0, now)

/** Returns the change with the steps that remain after this outcome, and the error that ends it, if any. */
export function afterStep(change: Queued, error?: CatbirdError): { change: Queued; error?: CatbirdError } {
  const { next = [], leftOut = [] } = change
  if (change.canceled) return { change: { ...change, next: [] }, error }
  const split = error && change.kind === 'add' && change.each && splitBatch(change.dids, error)
  if (split) {
    const again = split.batches.map((dids): Intent => ({ kind: 'add', dids, asOf: change.asOf, each: true }))
    const failed = split.culprits.map(did => ({ did, error: toData(error) }))
    return { change: { ...change, next: [...again, ...next], leftOut: [...leftOut, ...failed] } }
  }
  const wasGone = change.kind === 'remove' && next.length > 0 && hasCode(error, 'TargetNotMember')
  return { change, error: wasGone ? undefined : error }
}

/** Puts the first of `steps` in the place of a change. The rest follow it. */
export function proceed({ outbox }: Snapshot, change: Queued, [first, ...next]: [Intent, ...Intent[]]): Patch {
  const { id, messageId, supersedes, leftOut, queuedAt, shareable } = change
  const step: Queued = { ...first, id, messageId, supersedes, leftOut, queuedAt, shareable, next, key: randomId() }
  return patchQueue({ outbox: outbox.map(other => (other.key === change.key ? step : other)) })
}
