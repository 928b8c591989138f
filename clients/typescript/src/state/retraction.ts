// A device that takes its own message off the server must leave a deletion that covers it, or it looks withheld.
// The one that it has applied may not: from a store of release 0.2, it names another id.
import { randomId } from '../base/bytes.js'
import { composeDeletion } from '../content/compose.js'
import { idOf, meaningOf } from '../content/meaning.js'
import { isDeletion } from './outbox.js'
import { patchQueue, type Patch } from './patch.js'
import type { Item, Queued, Snapshot } from './snapshot.js'
import { isDeleted, namesOf } from './trail.js'

/** More than the user can queue, so that a full outbox still takes it. */
const MAX_QUEUED = 500

/** Returns the patch that queues a deletion of this account's message or reaction, unless one covers it already. */
export function retract({ info, outbox, deletions }: Snapshot, item: Item, now: number): Patch {
  const { kind, target } = meaningOf(item, 0)
  const canSend = !info.replacedBy && ['active', 'joining'].includes(info.status) && outbox.length < MAX_QUEUED
  if (!canSend || kind === 'edit' || isDeleted(namesOf(item, info.id), item.sender, deletions)) return []
  const fields = { replaces: idOf(item, info.id), inReplyTo: target }
  if (outbox.some(other => isDeletion(other) && other.typed?.deletes === fields.replaces)) return []
  const deletion = composeDeletion({ did: item.sender, convoId: info.id }, fields)
  const change: Queued = { kind: 'send', id: randomId(), key: randomId(), queuedAt: now, ...deletion }
  return patchQueue({ outbox: [...outbox, change] })
}
