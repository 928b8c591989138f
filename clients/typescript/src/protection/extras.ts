// The map at the end of a profile: the pinned messages, and two settings of the group. See docs/protocol.md.
import { fromHex, toHex } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { decodeCbor, encodeCbor } from '../content/cbor.js'
import type { ExtrasChange } from '../model/changes.js'
import type { ConversationInfo } from '../model/types.js'

export const MAX_PINS = 5
const MAX_BYTES = 1024
const ID_BYTES = 32

/** A malformed map counts as empty. */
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

export function decodeExtras(bytes: Uint8Array): Pick<ConversationInfo, 'pins' | 'announce' | 'history'> {
  const map = mapIn(bytes)
  const pins = pinsIn(map)
  const flag = (name: string) => map.get(name) === true || undefined
  return { pins: pins.length > 0 ? pins : undefined, announce: flag('announce'), history: flag('history') }
}

/** Returns the encoded map with the change applied. Unknown keys are kept. */
export function changeExtras(bytes: Uint8Array, { pin, unpin = [], announce, history }: ExtrasChange): Uint8Array {
  const map = mapIn(bytes)
  const pins = new Set([...pinsIn(map).filter(id => !unpin.includes(id)), ...(pin ? [pin] : [])])
  if (pins.size > 0) map.set('pins', [...pins].slice(-MAX_PINS).map(fromHex))
  else map.delete('pins')
  for (const [name, flag] of Object.entries({ announce, history })) {
    if (flag) map.set(name, true)
    else if (flag === false) map.delete(name)
  }
  const changed = map.size > 0 ? encodeCbor(map) : new Uint8Array()
  if (changed.length > MAX_BYTES) throw new CatbirdError('MessageTooLarge', 'another app has filled the profile')
  return changed
}

export const whoPosts = ({ announce, policy }: ConversationInfo) =>
  announce && policy?.profile === 'admins' ? 'admins' : 'members'

/** Reports whether new members may read earlier messages. It is false while the device lacks the current profile. */
export const sharesHistory = ({ history, profileMissing, directWith }: ConversationInfo): boolean =>
  history === true && !profileMissing && directWith === undefined

export const notSharing = () => new CatbirdError('NotAuthorized', 'the group does not share its history')

/** Reports whether post() and send() take the account's messages. Everybody may react and vote. */
export const mayPost = (info: ConversationInfo, did: string): boolean =>
  whoPosts(info) === 'members' || info.admins.includes(did)

/** Reports whether the account may set the timer. In a protected group, that takes the right to change the profile. */
export const maySetTimer = (
  { direct, policy, admins }: Pick<ConversationInfo, 'direct' | 'policy' | 'admins'>,
  did: string,
): boolean => direct || policy?.profile !== 'admins' || admins.includes(did)
