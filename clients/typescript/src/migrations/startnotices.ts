// Part of the migration to version 3. Earlier versions have neither read nor written notices.
import { meaningOf } from '../content/meaning.js'
import type { Sending } from '../model/changes.js'
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { fromParts, toParts } from '../state/layout.js'
import type { Queued } from '../state/snapshot.js'

/** Makes a queued deletion store its notice. */
function withNotice(change: Queued): Queued & { typed?: Sending } {
  if (change.kind !== 'send' || !change.typed) return change
  const { kind, target } = meaningOf({ data: change.data, typed: true, createdAt: '' }, 0)
  return kind === 'deletion' ? { ...change, typed: { ...change.typed, deletes: target } } : change
}

export async function startNotices(records: Records): Promise<void> {
  for (const id of (await records.get<string[]>('conversations')) ?? []) {
    const parts = new Parts(records, `conversation/${id}`)
    const stored = await parts.load()
    if (!stored) continue
    const { snapshot, group } = fromParts(id, stored)
    const outbox = snapshot.outbox.map(withNotice)
    let { pending } = snapshot
    const sending = outbox.find(({ key }) => key === pending?.completes)?.typed
    if (pending?.request.method === 'send' && sending?.deletes !== undefined)
      pending = { ...pending, request: { ...pending.request, sending } }
    // It may have missed a deletion, or imported a message that was deleted.
    const missed = { admins: [] }
    await parts.save(toParts({ ...snapshot, outbox, pending, missed, hasImports: true }, group))
  }
}
