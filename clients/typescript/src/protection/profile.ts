// The name, description and picture of a protected conversation. Only their hash is public. See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import { fromUtf8, importKey, seal, toHex, toUtf8, unseal } from '../base/bytes.js'
import { concat, Reader, vector } from '../base/tls.js'
import type { Group } from '../mls/engine.js'
import { MAX_DESCRIPTION_LENGTH, MAX_NAME_LENGTH, MAX_PICTURE_BYTES, PICTURE_TYPES } from '../model/limits.js'
import type { Profile } from '../model/types.js'
import { decodeExtras, withNonce } from './extras.js'

const SALT_BYTES = 16
export const MAX_ENCODED_BYTES = MAX_PICTURE_BYTES + 4096

/** An encoded profile and its hash. Both are empty if a conversation has no profile. */
export type EncodedProfile = { bytes: Uint8Array; hash: string }

export const NO_PROFILE: EncodedProfile = { bytes: new Uint8Array(), hash: '' }

/** Returns the first profile of a conversation. An empty one is none. */
export const encodeProfile = (profile: Profile, extras?: Uint8Array) =>
  profile.name || profile.description || profile.picture || extras?.length
    ? encodeChangedProfile(profile, extras)
    : NO_PROFILE

/** Even an empty profile gets a hash. A device that has missed the change would take none for a lost one. */
export function encodeChangedProfile(
  { name, description, picture }: Profile,
  extras: Uint8Array = new Uint8Array(),
): EncodedProfile {
  const fields = [toUtf8(name), toUtf8(description), toUtf8(picture?.type ?? ''), picture?.data ?? new Uint8Array()]
  const head = concat([crypto.getRandomValues(new Uint8Array(SALT_BYTES)), ...fields.map(vector)])
  const [hashed, history] = [sha256.create().update(head), decodeExtras(extras).history === true]
  for (let tail = extras, nonce = 0; ; tail = withNonce(extras, nonce++))
    if (showsHistory(toHex(hashed.clone().update(tail).digest())) === history) return withHash(concat([head, tail]))
}

/**
 * Reports whether the hash of a profile says that the group shares its history. The hash is part of the group's state, so
 * a device has it as soon as it joins. Finding such a hash takes about 4,000 attempts.
 */
export const showsHistory = (hash: string) => hash.startsWith('000')

export const historyIn = (profile?: EncodedProfile) => decodeExtras(extrasOf(profile)).history

/** Reports whether the hash contradicts the profile, as it does if the profile's author has not chosen it. */
export const hidesSetting = (profile: EncodedProfile) => showsHistory(profile.hash) !== (historyIn(profile) === true)

export const withHash = (bytes: Uint8Array): EncodedProfile => ({ bytes, hash: toHex(sha256(bytes)) })

/** Cuts text to its limit, and leaves out a picture that breaks the rules. A malformed profile is empty. */
export function decodeProfile({ bytes }: EncodedProfile): Profile {
  const reader = new Reader(bytes)
  const text = (max: number) => Array.from(fromUtf8(reader.vector())).slice(0, max).join('')
  try {
    reader.bytes(SALT_BYTES)
    const [name, description] = [text(MAX_NAME_LENGTH), text(MAX_DESCRIPTION_LENGTH)]
    const [type, data] = [fromUtf8(reader.vector()), reader.vector().slice()]
    const valid = PICTURE_TYPES.includes(type) && data.length <= MAX_PICTURE_BYTES
    return { name, description, picture: valid ? { type, data } : undefined }
  } catch {
    return { name: '', description: '', picture: undefined }
  }
}

/** Returns what follows the four fields. */
export function extrasOf({ bytes } = NO_PROFILE): Uint8Array {
  const reader = new Reader(bytes)
  try {
    reader.bytes(SALT_BYTES)
    for (let field = 0; field < 4; field++) reader.vector()
    return reader.rest().slice()
  } catch {
    return new Uint8Array()
  }
}

/** Returns the fields of `info` that only a profile sets. */
export function profileInfo(profile: EncodedProfile) {
  const { pins, announce } = decodeExtras(extrasOf(profile))
  return { ...decodeProfile(profile), pins, announce }
}

/** Returns the profile if `bytes` is the one with this hash. */
export function matchProfile(hash: string, bytes?: Uint8Array): EncodedProfile | undefined {
  if (hash === '') return NO_PROFILE
  return bytes && bytes.length <= MAX_ENCODED_BYTES && toHex(sha256(bytes)) === hash ? { bytes, hash } : undefined
}

const keyOf = async (group: Group) => importKey(await group.exportSecret('blue.catbird.mls.profile'))

/** Encrypts the profile for the leaves of the group's epoch. */
export const sealProfile = async (group: Group, { bytes }: EncodedProfile) => seal(await keyOf(group), '', bytes)

export const openProfile = async (group: Group, sealed: Uint8Array) =>
  unseal(await keyOf(group), '', sealed).catch(() => undefined)
