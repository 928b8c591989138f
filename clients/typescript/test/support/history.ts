import { createHash, randomBytes } from 'node:crypto'
import type { Catbird, Conversation } from '@catbird/client'
import type { Archived } from '../../src/timeline/types.js'
import { toUtf8 } from '../../src/base/bytes.js'

/** A conversation that exists only in the history of a device. */
export const PAST = { id: 'aa01', name: 'Past', description: '', members: [] }

/** Returns a message whose text compresses no better than real ones. */
function pastMessage(seq: number, length: number): Archived {
  const filler = randomBytes(length / 2).toString('hex')
  return {
    seq,
    createdAt: new Date(Date.UTC(2020, 0, 1, 0, 0, seq)).toISOString(),
    sender: 'did:plc:friend',
    deviceId: 'phone',
    data: toUtf8(`${String(seq)} ${filler}`),
  }
}

/** Gives a device `count` messages in PAST, much faster than sending them. */
export async function fillHistory(me: Catbird, count: number, length: number): Promise<void> {
  const { call } = me.gateway
  for (let from = 0; from < count; from += 1000) {
    const page = Array.from({ length: Math.min(1000, count - from) }, (_, i) => pastMessage(from + i + 1, length))
    await call('importMessages', PAST, page)
  }
}

/** Returns the number of a conversation's messages, and a hash of their contents in order. */
export async function digestHistory(me: Catbird, convoId = PAST.id): Promise<{ count: number; hash: string }> {
  const hash = createHash('sha256')
  let count = 0
  let cursor: string | undefined
  do {
    const page = await me.gateway.call('exportMessages', convoId, cursor)
    for (const message of page.messages) hash.update(message.data)
    count += page.messages.length
    cursor = page.cursor
  } while (cursor !== undefined)
  return { count, hash: hash.digest('hex') }
}

/** Returns the texts that a user sees in the newest entries. */
export async function shownTexts(chat: Conversation): Promise<string[]> {
  const timeline = await chat.timeline()
  timeline.close()
  return timeline.entries.flatMap(entry => (entry.kind === 'message' && !entry.deleted ? [entry.text] : []))
}
