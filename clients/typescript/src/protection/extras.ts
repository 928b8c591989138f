// The map at the end of a profile: pinned messages, and whether the group is for announcements. See docs/protocol.md.
import { fromHex, toHex } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { decodeCbor, encodeCbor } from '../content/cbor.js'
import type { ConversationInfo, ExtrasChange } from '../model/types.js'

export const MAX_PINS = 5
const MAX_BYTES = 1024
const ID_BYTES = 32

/** A malformed map is an empty one. */
function mapIn(bytes: Uint8Array): Map<unknown, unknown> {
  try {
    const map = bytes.length > 0 && bytes.length <= MAX_BYTES && decodeCbor(bytes)
    return map instanceof Map ? map : new Map()
  } catch {
    return new Map()
  }
}

function pinsIn(map: Map<unknown, unknown>): string[] {
  const pins = map.get('pins')
  const isId = (id: unknown): id is Uint8Array => id instanceof Uint8Array && id.length === ID_BYTES
  return Array.isArray(pins) ? [...new Set(pins.filter(isId).map(toHex))].slice(-MAX_PINS) : []
}

export function decodeExtras(bytes: Uint8Array): Pick<ConversationInfo, 'pins' | 'announce'> {
  const map = mapIn(bytes)
  const pins = pinsIn(map)
  return { pins: pins.length > 0 ? pins : undefined, announce: map.get('announce') === true || undefined }
}

/** It keeps the keys that it does not know. */
export function changeExtras(bytes: Uint8Array, { pin, unpin = [], announce }: ExtrasChange): Uint8Array {
  const map = mapIn(bytes)
  const pins = new Set([...pinsIn(map).filter(id => !unpin.includes(id)), ...(pin ? [pin] : [])])
  if (pins.size > 0) map.set('pins', [...pins].slice(-MAX_PINS).map(fromHex))
  else map.delete('pins')
  if (announce) map.set('announce', true)
  else if (announce === false) map.delete('announce')
  const changed = map.size > 0 ? encodeCbor(map) : new Uint8Array()
  if (changed.length > MAX_BYTES) throw new CatbirdError('MessageTooLarge', 'another app has filled the profile')
  return changed
}

export const whoPosts = ({ announce, policy }: ConversationInfo) =>
  announce && policy?.profile === 'admins' ? 'admins' : 'members'

/** Reports whether an app should offer the account to post. Nothing enforces it, and everybody may react and vote. */
export const mayPost = (info: ConversationInfo, did: string): boolean =>
  whoPosts(info) === 'members' || info.admins.includes(did)

/** Reports whether the account's new timer counts. In a protected group, it must be allowed to change the profile. */
export const maySetTimer = (
  { direct, policy, admins }: Pick<ConversationInfo, 'direct' | 'policy' | 'admins'>,
  did: string,
): boolean => direct || policy?.profile !== 'admins' || admins.includes(did)
