// Carries out the deletions that are still queued when the device ends.
import type { WorkerContext } from '../account/context.js'
import { ignore } from '../base/errors.js'
import { erasedEntries } from '../messages/duplicates.js'
import type { MessagesView } from '../messages/messages.js'
import type { Sending } from '../model/changes.js'
import { deleteIfAllowed, deletePurged } from '../receive/erasures.js'
import { NO_ACCESS, putDeletion, type NoticeContext } from '../receive/putnotice.js'
import { isDeletion } from '../state/outbox.js'

/**
 * Stores notices for the queued deletions, and deletes their entries from the server. A notice is not encrypted, so it
 * need not wait for lookups or earlier changes. The conversation's state does not change.
 */
export async function deleteByNotices(device: WorkerContext, messages: MessagesView): Promise<void> {
  const context: NoticeContext = { ...device, messages, wait: work => work(device) }
  const deletions: Sending[] = []
  for (const { typed = {} } of messages.state.current.outbox.filter(isDeletion))
    if (!(await messages.index?.isClosedVote(typed.deletes ?? ''))) deletions.push(typed)
  for (const { deletes = '' } of deletions)
    await putDeletion(context, deletes, { late: true }).catch(ignore(...NO_ACCESS))
  for (const deletion of deletions) {
    for (const entry of await erasedEntries(device.records, messages, deletion))
      await deleteIfAllowed(device.api, entry)
    await deletePurged(device.api, messages, deletion)
  }
}
