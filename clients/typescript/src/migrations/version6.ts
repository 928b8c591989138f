// The migration to version 6, in which direct conversations use the groups' record of who lacks which messages.
import { idOf, meaningOf } from '../content/meaning.js'
import { Pages } from '../messages/pages.js'
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { conversationsIn } from './onekey.js'

/** How many messages an offer has reached back, and after how many more it has lapsed. */
const REACH = 500

type Stored = Record<string, unknown> & {
  main: {
    info: { directWith?: string; messageCount: number }
    seq: number
    outbox: string[]
    delivery?: { lacked: [start: number, end: number][] }
  }
  entered?: [did: string, position: number][]
  knownMembers?: { members: { did: string; joinedAt: string }[] }
  pending?: { offset?: number }
}
type SendAgain = { kind: string; ids?: string[]; end: number; copy?: { id: string } }

export async function toVersion6(records: Records, self: string): Promise<void> {
  for (const id of await conversationsIn(records)) {
    const parts = new Parts(records, `conversation/${id}`)
    const stored = (await parts.load()) as Stored | undefined
    if (!stored) continue
    const messages = new Pages(records, id)
    const { delivery, ...main } = stored.main
    const { directWith: did } = main.info
    const lacked = await lackedIn(stored, messages, self, id)
    const converted: Record<string, unknown> = { ...stored, offered: undefined, ...(delivery && { main }) }
    const joined = stored.audience ? [] : await joinedIn(stored, messages)
    const lacking = lacked.length > 0 ? [{ did, positions: lacked.map(({ position }) => position), at: 0 }] : []
    if (joined.length + lacking.length > 0) converted.audience = { joined, dropped: [], lacking }
    // With an offset, the position is the page of an imported message.
    if (stored.pending?.offset !== undefined)
      converted.pending = { ...stored.pending, position: undefined, offset: undefined }
    for (const key of main.outbox) {
      const { end, copy, ...change } = stored[`c.${key}`] as SendAgain
      if (change.kind !== 'sendAgain' || change.ids) continue
      const ids = copy ? [copy.id] : lacked.flatMap(({ position, id }) => (position < end ? [id] : []))
      converted[`c.${key}`] = { ...change, ids: [...new Set(ids)] }
    }
    if (Object.keys(converted).some(name => converted[name] !== stored[name])) await parts.save(converted)
  }
}

/** Returns the own messages and edits that a direct conversation offers, with the ids of the messages. */
async function lackedIn({ main }: Stored, messages: Pages, self: string, convoId: string) {
  const lacked: { position: number; id: string }[] = []
  for (const [start, end] of main.delivery?.lacked ?? []) {
    for (let position = start; position < end && main.info.messageCount - end < REACH; position++) {
      const item = await messages.read(position)
      const { kind, target } = meaningOf(item, 0)
      if (item.sender === self && !item.erased && (kind === 'message' || kind === 'edit'))
        lacked.push({ position, id: target ?? idOf(item, convoId) })
    }
  }
  return lacked
}

/**
 * Release 0.5 has recorded only since when an account has had a leaf without a break. For a direct conversation, no
 * release has recorded when the other account was invited again, but the server's list says so.
 */
async function joinedIn({ main: { info, seq }, entered = [], knownMembers }: Stored, messages: Pages) {
  if (info.directWith === undefined) return entered.flatMap(([did, from]) => (from > 0 ? [[did, from, seq]] : []))
  const joinedAt = knownMembers?.members.find(({ did }) => did === info.directWith)?.joinedAt
  if (joinedAt === undefined || info.messageCount === 0 || (await messages.read(0)).createdAt >= joinedAt) return []
  for (let position = info.messageCount; position > 0; position--) {
    const before = await messages.read(position - 1)
    if (before.createdAt < joinedAt && !before.late) return [[info.directWith, position, before.seq]]
  }
  return []
}
