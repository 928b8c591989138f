// A purge does not cover the reactions to its messages, and neither does a deletion by a message's alias.
// A device that erases those from the server sends a deletion of its own, so that they do not look withheld.
import { randomId } from '../base/bytes.js'
import { composeDeletion } from '../content/compose.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { hasSuccessor } from '../state/chain.js'
import { isDeletion } from '../state/outbox.js'
import type { Item, Queued, Snapshot } from '../state/snapshot.js'
import { isDeleted, shortIdsOf } from './trail.js'

/** Returns a deletion of this account's message or reaction, unless one covers it already. */
export function retractionOf(snapshot: Snapshot, item: Item, now: number): Queued | undefined {
  const { info, outbox, deletions } = snapshot
  const { kind, target } = meaningOf(item, 0)
  const canSend = !hasSuccessor(snapshot) && ['active', 'joining'].includes(info.status)
  if (!canSend || kind === 'edit' || isDeleted(shortIdsOf(item, info.id), item.sender, deletions)) return undefined
  const fields = { replaces: idOf(item, info.id), inReplyTo: target }
  if (outbox.some(other => isDeletion(other) && other.typed?.deletes === fields.replaces)) return undefined
  const deletion = composeDeletion({ did: item.sender, convoId: info.id }, fields)
  return { kind: 'send', id: randomId(), key: randomId(), queuedAt: now, ...deletion }
}
