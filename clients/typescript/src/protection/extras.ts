// The map at the end of a profile: the pinned messages, and two settings of the group. See docs/protocol.md.
import { fromHex, toHex } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { decodeCbor, encodeCbor } from '../content/cbor.js'
import type { ExtrasChange } from '../model/changes.js'
import type { ConversationInfo } from '../model/types.js'

/** The number of pinned messages in a conversation. */
export const MAX_PINS = 5
const MAX_BYTES = 1024
const ID_BYTES = 32
const NONCE_BYTES = 12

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

/** Returns the values that the list `name` has for the present pins. */
function byPin<T>(map: Map<unknown, unknown>, name: string, read: (value: unknown) => T | false): Map<string, T> {
  const [pairs, pins] = [map.get(name), pinsIn(map)]
  const entryOf = (pair: unknown): [string, T][] => {
    const [id, value] = Array.isArray(pair) && pair[0] instanceof Uint8Array ? [toHex(pair[0]), read(pair[1])] : []
    return id && value && pins.includes(id) ? [[id, value]] : []
  }
  return new Map(Array.isArray(pairs) ? pairs.flatMap(entryOf) : [])
}

/** Returns when each pinned message that disappears does so, for devices that lack the message. */
export const pinLifetimes = (bytes: Uint8Array) =>
  byPin(mapIn(bytes), 'expires', time => typeof time === 'number' && time)

/** Returns the authorMark() of each pinned message, which its id proves only together with its first version. */
export const pinAuthors = (bytes: Uint8Array) =>
  byPin(mapIn(bytes), 'authors', mark => mark instanceof Uint8Array && toHex(mark))

/** Returns the map with a number that has no meaning, but changes the profile's hash. */
export const withNonce = (bytes: Uint8Array, nonce: number) => encodeCbor(mapIn(bytes).set('nonce', nonce))

export function decodeExtras(bytes: Uint8Array): Pick<ConversationInfo, 'pins' | 'announce' | 'history'> {
  const map = mapIn(bytes)
  const pins = pinsIn(map)
  const flag = (name: string) => map.get(name) === true || undefined
  return { pins: pins.length > 0 ? pins : undefined, announce: flag('announce'), history: flag('history') }
}

/** Returns the encoded map with the change applied. Unknown keys are kept. */
export function changeExtras(bytes: Uint8Array, change: ExtrasChange): Uint8Array {
  const { pin, unpin = [], expires = [], authors = [], announce, history } = change
  const map = mapIn(bytes)
  const pins = [...new Set(pinsIn(map)).add(pin ?? '')].filter(id => id && !unpin.includes(id)).slice(-MAX_PINS)
  const lifetimes = expires.flatMap(([id, time]) => (pins.includes(id) ? [[fromHex(id), time]] : []))
  const marks = [...pinAuthors(bytes), ...authors].flatMap(pair => (pins.includes(pair[0]) ? [pair.map(fromHex)] : []))
  for (const [name, list] of Object.entries({
    pins: pins.map(fromHex),
    expires: lifetimes,
    authors: marks,
    nonce: [],
  })) {
    if (list.length > 0) map.set(name, list)
    else map.delete(name)
  }
  for (const [name, flag] of Object.entries({ announce, history })) {
    if (flag) map.set(name, true)
    else if (flag === false) map.delete(name)
  }
  const changed = map.size > 0 ? encodeCbor(map) : new Uint8Array()
  if (changed.length > MAX_BYTES - NONCE_BYTES)
    throw new CatbirdError('MessageTooLarge', 'another app has filled the profile')
  return changed
}

export const whoPosts = ({ announce, policy }: ConversationInfo) =>
  announce && policy?.profile === 'admins' ? 'admins' : 'members'

/** Reports whether new members may read earlier messages. */
export const sharesHistory = ({ history, directWith }: ConversationInfo): boolean =>
  history === true && directWith === undefined

export const notSharing = () => new CatbirdError('NotAuthorized', 'the group does not share its history')

/**
 * False for non-admins while `announce` is set and only admins may change the profile. Posting then throws
 * NotAuthorized, but reacting and voting work. Only the sender's client applies this rule.
 */
export const mayPost = (info: ConversationInfo, did: string): boolean =>
  whoPosts(info) === 'members' || info.admins.includes(did)

/** Reports whether the account may set the timer. In a protected group, that takes the right to change the profile. */
export const maySetTimer = (
  { direct, policy, admins }: Pick<ConversationInfo, 'direct' | 'policy' | 'admins'>,
  did: string,
): boolean => direct || policy?.profile !== 'admins' || admins.includes(did)
