// A copy that only some leaves can open. See docs/protocol.md.
import { fromHex, importKey, seal, unseal } from '../base/bytes.js'
import { concat, Reader, uint64, vector } from '../base/tls.js'
import type { DeviceKey, Group, Leaf } from '../mls/engine.js'
import { shortKey } from '../mls/header.js'
import type { Snapshot } from '../state/snapshot.js'

const LABEL = 'blue.catbird.mls.copy'

/** It names the sender, so that no other member can pass the copy off as its own. */
const contextOf = ({ id, epoch }: Group, sender: DeviceKey) => concat([sender.signatureKey, uint64(epoch), fromHex(id)])

export async function sealCopy(group: Group, sender: DeviceKey, to: Leaf[], data: Uint8Array): Promise<Uint8Array> {
  const key = crypto.getRandomValues(new Uint8Array(32))
  const parts = [await seal(await importKey(key), '', data)]
  for (const leaf of to)
    parts.push((await group.encryptTo?.(leaf, LABEL, contextOf(group, sender), key)) ?? new Uint8Array())
  return concat(parts.map(vector))
}

/**
 * Returns the device's place among the recipients of a copy, or -1. A device accepts only a message that it may have
 * skipped, because a member could otherwise write to a part of the group. `message` is the result of duplicateKey().
 */
export function placeIn(sealedFor: string[], self: DeviceKey, { missing = [] }: Snapshot, message: string): number {
  const maySkip = missing.some(
    ({ reason, awaited }) => awaited?.includes(message) ?? ['keysLost', 'expired', 'restored'].includes(reason),
  )
  return maySkip ? sealedFor.indexOf(shortKey(self)) : -1
}

/** Returns undefined if the copy is not for this device, or is damaged. */
export async function openCopy(group: Group, sender: DeviceKey, place: number, sealed: Uint8Array) {
  try {
    const reader = new Reader(sealed)
    const [content, ...keys] = Array.from({ length: place + 2 }, () => reader.vector())
    const key = keys[place] && (await group.decryptOwn?.(LABEL, contextOf(group, sender), keys[place]))
    return key && content && (await unseal(await importKey(key), '', content))
  } catch {
    return undefined
  }
}
