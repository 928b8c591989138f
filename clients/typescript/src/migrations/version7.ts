// The migration to version 7, in which an action with several steps is one change of the outbox.
import { randomId } from '../base/bytes.js'
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { conversationsIn } from './onekey.js'

type Stored = Record<string, unknown> & {
  main: {
    outbox: string[]
    anchor?: { createdAt: string }
    missed?: object
    purges?: { did: string; removes: boolean }[]
  }
  members?: string[]
  knownMembers?: { members: { did: string; joinedAt: string }[] }
}

export async function toVersion7(records: Records): Promise<void> {
  for (const id of await conversationsIn(records)) {
    const parts = new Parts(records, `conversation/${id}`)
    const stored = (await parts.load()) as Stored | undefined
    if (stored) await parts.save(withPurgesQueued(stored))
  }
}

/** Earlier releases have ignored the purges that they received, so the device also reads the notices again. */
function withPurgesQueued(stored: Stored): Stored {
  const { purges = [], missed = { admins: [] }, ...main } = stored.main
  const converted: Stored = { ...stored, main: { ...main, missed, outbox: [...main.outbox] } }
  const changeAt = (key: string) => stored[`c.${key}`] as { kind: string; did?: string }
  for (const { did, removes } of purges) {
    const removal = main.outbox.find(key => removes && changeAt(key).kind === 'remove' && changeAt(key).did === did)
    if (removal !== undefined) {
      converted[`c.${removal}`] = { ...changeAt(removal), next: [{ kind: 'purge', did }] }
      continue
    }
    const hasReturned = removes && stored.members?.includes(did)
    const returnedAt = hasReturned
      ? stored.knownMembers?.members.find(member => member.did === did)?.joinedAt
      : undefined
    const until = Date.parse(returnedAt ?? main.anchor?.createdAt ?? '') || 0
    const key = randomId()
    converted[`c.${key}`] = { kind: 'purge', id: key, key, did, until }
    converted.main.outbox.push(key)
  }
  return converted
}
