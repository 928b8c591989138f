// Part of the migration to version 3. Earlier versions have not recorded which direct messages are unanswered.
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { fromParts, toParts } from '../state/layout.js'
import { Pages as Messages } from '../messages/pages.js'

const MAX_OFFERED = 500

export async function startDelivery(records: Records, self: string): Promise<void> {
  for (const id of (await records.get<string[]>('conversations')) ?? []) {
    const parts = new Parts(records, `conversation/${id}`)
    const stored = await parts.load()
    if (!stored) continue
    const { snapshot, group } = fromParts(id, stored)
    const { directWith, messageCount } = snapshot.info
    if (directWith === undefined) continue
    const messages = new Messages(records, id)
    const oldest = Math.max(0, messageCount - MAX_OFFERED)
    let unanswered = messageCount
    for (; unanswered > oldest; unanswered--) {
      const { sender, late } = await messages.read(unanswered - 1)
      if (sender !== self && !late) break
    }
    const delivery = { unanswered, lacked: [], sentAgain: 0 }
    if (unanswered < messageCount) await parts.save(toParts(Object.assign(snapshot, { delivery }), group))
  }
}
