// The keys and signatures of invitation links, and which requests a device may offer. Pure. See docs/protocol.md.
import { hkdf } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { equal, fromBase64Url, fromHex, fromUtf8, toUtf8 } from '../base/bytes.js'
import { concat, Reader, uint64, vector } from '../base/tls.js'
import type { DeviceKey, Engine, Signer } from '../mls/engine.js'

const VERSION = 1
const KEY_INFO = 'blue.catbird.mls.linkKey'
const RECORD_LABEL = 'blue.catbird.mls.link'
const ADMINS_LABEL = 'blue.catbird.mls.linkAdmins'
const REQUEST_LABEL = 'blue.catbird.mls.joinRequest'
/** What precedes an Ed25519 seed in PKCS #8 (RFC 8410), the only form in which Web Crypto imports one. */
const PKCS8_PREFIX = '302e020100300506032b657004220420'

export const MAX_LINK_ADMINS = 16

/** What the creator's device signs. `expiresAt` is in Unix milliseconds. */
export interface LinkRecord {
  convoId: string
  linkKey: Uint8Array
  expiresAt: number
}

/** Returns the public link key of a secret in hexadecimal, and a function that signs an account's request with it. */
export async function deriveLinkKey(secret: string) {
  const seed = hkdf(sha256, fromHex(secret), undefined, toUtf8(KEY_INFO), 32)
  const pkcs8 = concat([fromHex(PKCS8_PREFIX), seed]).slice()
  const key = await crypto.subtle.importKey('pkcs8', pkcs8, 'Ed25519', true, ['sign'])
  const { x = '' } = await crypto.subtle.exportKey('jwk', key)
  const signRequest = async (did: string) => {
    const labeled = concat([vector(toUtf8(`MLS 1.0 ${REQUEST_LABEL}`)), vector(toUtf8(did))]).slice()
    return new Uint8Array(await crypto.subtle.sign('Ed25519', key, labeled))
  }
  return { linkKey: fromBase64Url(x), signRequest }
}

/** Reports whether the holder of a link has named the account. */
export async function isSignedRequest(engine: Engine, linkKey: Uint8Array, did: string, signature: Uint8Array) {
  const key = { did, deviceId: '', signatureKey: linkKey }
  return (await engine.verify?.(key, REQUEST_LABEL, toUtf8(did), signature).catch(() => false)) === true
}

const contentOf = ({ convoId, linkKey, expiresAt }: LinkRecord) =>
  concat([[VERSION], vector(toUtf8(convoId)), vector(linkKey), uint64(expiresAt)])

/** Returns undefined if the engine cannot sign. */
export async function signRecord(engine: Engine, signer: Signer, record: LinkRecord) {
  const content = contentOf(record)
  const signature = await engine.sign?.(signer, RECORD_LABEL, content)
  return signature && concat([content, ...[toUtf8(signer.deviceId), signer.signatureKey, signature].map(vector)])
}

/** A record whose signatures are valid. The caller must look `by` up. */
export interface OpenedRecord extends LinkRecord {
  by: DeviceKey
  /** The other admins when the link was made. */
  admins: string[]
}

/** Appends a signed list of the other admins to a result of signRecord(). */
export async function withAdmins(engine: Engine, signer: Signer, fixed: Uint8Array, admins: string[]) {
  const listed = concat([fixed, vector(concat(admins.map(did => vector(toUtf8(did)))))])
  const signature = admins.length > 0 && (await engine.sign?.(signer, ADMINS_LABEL, listed))
  return signature ? concat([listed, vector(signature)]) : fixed
}

/**
 * Returns undefined unless the record is signed, and for this link key. Its key always gets the account `creator`, so
 * the record of another account fails at the lookup.
 */
export async function openRecord(
  engine: Engine,
  creator: string,
  linkKey: Uint8Array,
  signed: Uint8Array,
): Promise<OpenedRecord | undefined> {
  try {
    const reader = new Reader(signed)
    if (reader.integer(1) !== VERSION) return undefined
    const record = { convoId: fromUtf8(reader.vector()), linkKey: reader.vector(), expiresAt: reader.integer(8) }
    const [device, signatureKey, signature] = [reader.vector(), reader.vector().slice(), reader.vector()]
    const by: DeviceKey = { did: creator, deviceId: fromUtf8(device), signatureKey }
    if (!equal(record.linkKey, linkKey)) return undefined
    if (!(await engine.verify?.(by, RECORD_LABEL, contentOf(record), signature))) return undefined
    const fixed = concat([contentOf(record), ...[device, signatureKey, signature].map(vector)])
    return { ...record, by, admins: await readAdmins(engine, by, fixed, reader).catch(() => []) }
  } catch {
    return undefined
  }
}

async function readAdmins(engine: Engine, by: DeviceKey, fixed: Uint8Array, rest: Reader): Promise<string[]> {
  const list = rest.vector()
  if (!(await engine.verify?.(by, ADMINS_LABEL, concat([fixed, vector(list)]), rest.vector()))) return []
  const admins: string[] = []
  for (const reader = new Reader(list); !reader.done && admins.length < MAX_LINK_ADMINS;)
    admins.push(fromUtf8(reader.vector()))
  return admins
}
