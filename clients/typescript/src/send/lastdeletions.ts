// Carries out the deletions that are still queued when the device ends.
import type { WorkerContext } from '../account/context.js'
import { ignore } from '../base/errors.js'
import { deleteIfAllowed, erasedEntries } from '../receive/erasures.js'
import { NO_ACCESS, putDeletion, type NoticeContext } from '../receive/putnotice.js'
import { isDeletion } from '../state/outbox.js'
import type { StateView } from '../state/state.js'

/** A notice is not encrypted, so it waits for no lookup and no earlier change. This changes no state. */
export async function deleteByNotices(device: WorkerContext, state: StateView): Promise<void> {
  const context: NoticeContext = { ...device, wait: work => work(device) }
  const deletions = state.current.outbox.filter(isDeletion).map(change => change.typed ?? {})
  for (const { deletes = '' } of deletions)
    await putDeletion(context, state, deletes, { late: true }).catch(ignore(...NO_ACCESS))
  for (const deletion of deletions)
    for (const entry of await erasedEntries(device.records, state, deletion)) await deleteIfAllowed(device.api, entry)
}
