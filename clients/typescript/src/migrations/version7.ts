// The migration to version 7, in which an action with several steps is one change of the outbox.
import { randomId } from '../base/bytes.js'
import type { Engine } from '../mls/engine.js'
import type { Missing } from '../state/messagefields.js'
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { UNCONVERTED } from './indexes.js'
import { conversationsIn } from './onekey.js'
import { withSpans } from './spans.js'

type Stored = Record<string, unknown> & {
  main: {
    outbox: string[]
    anchor?: { createdAt: string }
    missed?: object
    purges?: { did: string; removes: boolean }[]
  }
  members?: string[]
  missing?: Missing[]
  holes?: unknown[]
  knownMembers?: { members: { did: string; joinedAt: string }[] }
}

export async function toVersion7(records: Records, self: string, engine: Engine): Promise<void> {
  for (const id of await conversationsIn(records)) {
    const parts = new Parts(records, `conversation/${id}`)
    const stored = (await parts.load()) as Stored | undefined
    if (stored) await parts.save(withSpans(withPurgesQueued(withDroppedGaps(stored)), id, self, engine))
  }
  if ((await conversationsIn(records)).length > 0) await records.set(UNCONVERTED, true)
}

/** Release 0.4 has kept the last 100 gaps, which have no time. The first of them now includes the dropped ones. */
function withDroppedGaps(stored: Stored): Stored {
  const { missing = [], holes = [] } = stored
  const first = missing.find(gap => !gap.archived)
  if (first?.at !== 0 || missing.length + holes.length < 100) return stored
  return { ...stored, missing: missing.with(missing.indexOf(first), { ...first, fromSeq: Math.min(2, first.fromSeq) }) }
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
