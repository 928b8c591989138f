// The formats of docs/protocol.md.
import assert from 'node:assert/strict'
import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto'

export const CIPHER_SUITE = 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519'
export const EXTENSION = { standardForms: 0xf0c0, group: 0xf0c1, profile: 0xf0c2 }
export const FIELD = { profile: 5, requests: 6 }
export const LABEL = {
  typing: 'blue.catbird.mls.ephemeral',
  profile: 'blue.catbird.mls.profile',
  safetyNumber: 'blue.catbird.mls.safetyNumber',
}

const PERMISSIONS = ['members', 'admins'] as const
type Permission = (typeof PERMISSIONS)[number]

/** The structure CatbirdGroup. */
export interface Roles {
  admins: string[]
  deviceless: string[]
  add: Permission
  remove: Permission
  profile: Permission
  profileHash: Uint8Array
}

export const utf8 = (text: string) => new TextEncoder().encode(text)
export const text = (bytes: Uint8Array) => new TextDecoder('utf-8', { fatal: true }).decode(bytes)
export const concat = (...parts: Uint8Array[]) => new Uint8Array(Buffer.concat(parts))
export const sha256 = (bytes: Uint8Array) => new Uint8Array(createHash('sha256').update(bytes).digest())
export const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64')
export const fromBase64 = (value: string) => new Uint8Array(Buffer.from(value, 'base64'))
export const accountOf = (identity: string) => identity.replace(/#.*/s, '')

/** Adds the length prefix of RFC 9420, section 2.1.2. */
export function vector(content: Uint8Array) {
  const [size, marker] = content.length < 64 ? [1, 0] : content.length < 16_384 ? [2, 0x4000] : [4, 0x8000_0000]
  const prefix = Buffer.alloc(size)
  prefix.writeUIntBE(marker + content.length, 0, size)
  return concat(prefix, content)
}

export class Reader {
  constructor(private rest: Uint8Array) {}

  get done() {
    return this.rest.length === 0
  }

  bytes(count: number) {
    assert(count <= this.rest.length, 'the structure is truncated')
    const bytes = this.rest.slice(0, count)
    this.rest = this.rest.slice(count)
    return bytes
  }

  byte() {
    return Buffer.from(this.bytes(1)).readUInt8()
  }

  vector() {
    const first = this.byte()
    return this.bytes(this.bytes(2 ** (first >> 6) - 1).reduce((length, byte) => length * 256 + byte, first & 63))
  }
}

export function encodeRoles(roles: Roles) {
  const accounts = (dids: string[]) => vector(concat(...dids.toSorted().map(did => vector(utf8(did)))))
  const permissions = Uint8Array.from([roles.add, roles.remove, roles.profile], p => PERMISSIONS.indexOf(p))
  const lists = concat(accounts(roles.admins), accounts(roles.deviceless))
  return concat(Uint8Array.of(1), lists, permissions, vector(roles.profileHash))
}

export function decodeRoles(data: Uint8Array): Roles {
  const reader = new Reader(data)
  const permission = () => PERMISSIONS[reader.byte()] ?? assert.fail('unknown permission')
  const accounts = () => {
    const dids = []
    for (const list = new Reader(reader.vector()); !list.done;) dids.push(text(list.vector()))
    return dids
  }
  assert.equal(reader.byte(), 1, 'unknown version')
  const lists = { admins: accounts(), deviceless: accounts() }
  const roles = {
    ...lists,
    add: permission(),
    remove: permission(),
    profile: permission(),
    profileHash: reader.vector(),
  }
  assert.deepEqual(encodeRoles(roles), data, 'the extension is not canonical')
  return roles
}

export function encodeProfile(name: string, description: string) {
  return concat(randomBytes(16), ...[name, description, '', ''].map(field => vector(utf8(field))))
}

export function decodeProfile(data: Uint8Array) {
  const reader = new Reader(data)
  reader.bytes(16)
  const string = () => text(reader.vector())
  const profile = { name: string(), description: string(), pictureType: string(), picture: reader.vector() }
  assert(reader.done, 'the profile has trailing bytes')
  return profile
}

/** Returns the concatenated values of all fields of one type in authenticated data. */
export function readField(authenticatedData: Uint8Array, type: number) {
  const values = []
  for (const reader = new Reader(authenticatedData); !reader.done;) {
    const [found, value] = [reader.byte(), reader.bytes(reader.byte())]
    if (found === type) values.push(value)
  }
  return concat(...values)
}

export function seal(key: Uint8Array, value: Uint8Array, associatedData = '') {
  const nonce = randomBytes(12)
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(utf8(associatedData))
  return concat(nonce, cipher.update(value), cipher.final(), cipher.getAuthTag())
}

export function unseal(key: Uint8Array, sealed: Uint8Array, associatedData = '') {
  const cipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, 12))
  cipher.setAAD(utf8(associatedData)).setAuthTag(sealed.subarray(-16))
  return concat(cipher.update(sealed.subarray(12, -16)), cipher.final())
}

export function safetyNumber(dids: [string, string], leaves: { identity: string; signatureKey: Uint8Array }[]) {
  const withLength = (bytes: Uint8Array) => {
    const length = Buffer.alloc(4)
    length.writeUInt32BE(bytes.length)
    return concat(length, bytes)
  }
  const half = (did: string) => {
    const encoded = leaves
      .filter(leaf => accountOf(leaf.identity) === did)
      .map(leaf => concat(withLength(utf8(leaf.identity.slice(did.length + 1))), withLength(leaf.signatureKey)))
      .sort((a, b) => Buffer.compare(a, b))
    const hash = Buffer.from(sha256(concat(withLength(utf8(LABEL.safetyNumber)), withLength(utf8(did)), ...encoded)))
    return Array.from({ length: 6 }, (_, i) => String(hash.readUIntBE(5 * i, 5) % 100_000).padStart(5, '0')).join(' ')
  }
  return dids.map(half).sort().join(' ')
}
