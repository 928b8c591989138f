// Up to release 0.5, the part h of the MLS state had every leaf's handshake ratchet, and a0 to a63 had the application
// ratchets. A later release has kept that form until the state changed.
import { concat } from '../base/tls.js'
import { Ratchets, type Ratchet } from '../mls/tsmls/ratchets.js'
import { Parts } from '../store/parts.js'
import type { Records } from '../store/store.js'
import { conversationsIn } from './onekey.js'

const RECORD_BYTES = 4 + 32

function ratchetsIn(parts: unknown[]): Ratchet[] {
  const bytes = concat(parts as Uint8Array[])
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return Array.from({ length: Math.floor(bytes.length / RECORD_BYTES) }, (_, leaf) => ({
    generation: view.getUint32(leaf * RECORD_BYTES),
    secret: bytes.subarray(leaf * RECORD_BYTES + 4, (leaf + 1) * RECORD_BYTES),
  }))
}

/** Returns the parts of a conversation with those of its ratchets replaced. */
export function withCurrentRatchets(stored: Record<string, unknown>): Record<string, unknown> {
  const application = Array.from({ length: 64 }, (_, i) => stored[`g.a${String(i)}`] ?? [])
  const { parts } = Ratchets.fromLeaves(ratchetsIn([stored['g.h']]), ratchetsIn(application))
  return Object.fromEntries([
    ...Object.entries(stored).filter(([name]) => !/^g\.(h|a\d+)$/.test(name)),
    ...Object.entries(parts).map(([name, part]) => [`g.${name}`, part] as const),
  ])
}

/** It comes before the migrations, because one of them decodes the state. */
export async function convertRatchets(records: Records): Promise<void> {
  for (const id of await conversationsIn(records)) {
    const parts = new Parts(records, `conversation/${id}`)
    const stored = (await parts.read('g.h')) ? await parts.load() : undefined
    // Another engine may have a part of that name too.
    if (stored?.['g.a0'] && stored['g.tree']) await parts.save(withCurrentRatchets(stored))
  }
}
