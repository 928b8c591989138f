// The name, description and picture of a protected conversation. Only their hash is public. See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import { fromUtf8, importKey, seal, toHex, toUtf8, unseal } from '../base/bytes.js'
import { concat, Reader, vector } from '../base/tls.js'
import type { Group } from '../mls/engine.js'
import { MAX_DESCRIPTION_LENGTH, MAX_NAME_LENGTH, MAX_PICTURE_BYTES, PICTURE_TYPES } from '../model/limits.js'
import type { Profile } from '../model/types.js'
import { decodeExtras } from './extras.js'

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
export function encodeChangedProfile({ name, description, picture }: Profile, extras?: Uint8Array): EncodedProfile {
  const fields = [toUtf8(name), toUtf8(description), toUtf8(picture?.type ?? ''), picture?.data ?? new Uint8Array()]
  return withHash(concat([crypto.getRandomValues(new Uint8Array(SALT_BYTES)), ...fields.map(vector), extras ?? []]))
}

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

/** Returns what follows the four fields, which release 0.5 ignores. */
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

/** Returns the fields of `info` that a profile sets. */
export const profileInfo = (profile: EncodedProfile) => ({
  ...decodeProfile(profile),
  ...decodeExtras(extrasOf(profile)),
})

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
