// The roster that an account keeps on the server for its new devices. See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import { equal, fromHex, fromUtf8, toHex, toUtf8 } from '../base/bytes.js'
import { concat, Reader, uint64, vector } from '../base/tls.js'
import type { DeviceKey, Engine, Signer } from '../mls/engine.js'
import { encodeAccounts, encodePolicy, readAccounts, readPolicy } from './extension.js'
import { grantsOf, standingOf, type Grant } from './grants.js'

const VERSION = 1
const LABEL = 'blue.catbird.mls.bookmark'
const EPOCH_LABEL = 'blue.catbird.mls.bookmarkEpoch'
const FORMER_LABEL = 'blue.catbird.mls.bookmarkFormer'
/** The server's size limit for a bookmark, minus the room for a signature and two length prefixes. */
const MAX_BYTES = 1024 - 68

/** The MLS state in which a bookmark was signed. `hash` is the hash of the state's GroupContext. */
export interface SignedEpoch {
  epoch: number
  hash: string
  /** The accounts that were members earlier. A bookmark includes as many as fit, in this order. */
  former?: string[]
}

export const hashOfContext = (groupContext: Uint8Array) => toHex(sha256(groupContext))

/** The content of a bookmark, which another device of this account has verified. */
export interface Vouched {
  grants: Grant[]
  replaces?: string
  /** Missing if the signer had no GroupContext that matched its roster. */
  signedIn?: SignedEpoch
}

export function encodeRoster({ grants, replaces = '' }: Vouched): Uint8Array {
  const { members, admins, policy } = standingOf(grants)
  return concat([encodeAccounts(members), encodeAccounts(admins), encodePolicy(policy), vector(toUtf8(replaces))])
}

const contentOf = (convoId: string, roster: Uint8Array) => concat([[VERSION], vector(toUtf8(convoId)), sha256(roster)])

/** Returns undefined if the engine cannot sign. */
export async function signBookmark(
  engine: Engine,
  signer: Signer,
  convoId: string,
  roster: Uint8Array,
  signedIn?: SignedEpoch,
): Promise<Uint8Array | undefined> {
  if (!engine.sign) return undefined
  const content = contentOf(convoId, roster)
  const signature = await engine.sign(signer, LABEL, content)
  const bookmark = concat([content, ...[toUtf8(signer.deviceId), signer.signatureKey, signature].map(vector)])
  if (!signedIn) return bookmark
  const epoch = concat([uint64(signedIn.epoch), fromHex(signedIn.hash)])
  const dated = concat([bookmark, epoch, vector(await engine.sign(signer, EPOCH_LABEL, concat([content, epoch])))])
  let { length } = dated
  const fitting = signedIn.former?.filter(did => (length += vector(toUtf8(did)).length) <= MAX_BYTES) ?? []
  if (fitting.length === 0) return dated
  const former = encodeAccounts(fitting)
  return concat([dated, former, vector(await engine.sign(signer, FORMER_LABEL, concat([content, former])))])
}

/** Reads and verifies the part of a bookmark after the first signature: the epoch and the former members. */
async function openEpoch(engine: Engine, by: DeviceKey, content: Uint8Array, reader: Reader) {
  const signed = reader.bytes(40)
  if (!(await engine.verify?.(by, EPOCH_LABEL, concat([content, signed]), reader.vector()))) return undefined
  const signedIn: SignedEpoch = { epoch: new Reader(signed).integer(8), hash: toHex(signed.subarray(8)) }
  if (reader.done) return signedIn
  const former = readAccounts(reader)
  const isSigned = await engine.verify?.(by, FORMER_LABEL, concat([content, encodeAccounts(former)]), reader.vector())
  return isSigned ? { ...signedIn, former } : signedIn
}

/**
 * Returns the roster and the key that signed it for this conversation, or undefined. The caller must look the key up.
 * The key is always attributed to the account `self`, so that lookup fails for a bookmark of another account.
 */
export async function openBookmark(
  engine: Engine,
  { self, convoId }: { self: string; convoId: string },
  { bookmark, roster }: { bookmark: Uint8Array; roster: Uint8Array },
): Promise<(Vouched & { by: DeviceKey }) | undefined> {
  try {
    const content = contentOf(convoId, roster)
    const reader = new Reader(bookmark)
    if (!equal(reader.bytes(content.length), content)) return undefined
    const by = { did: self, deviceId: fromUtf8(reader.vector()), signatureKey: reader.vector().slice() }
    if (!(await engine.verify?.(by, LABEL, content, reader.vector()))) return undefined
    const fields = new Reader(roster)
    const grants = grantsOf({ members: readAccounts(fields), admins: readAccounts(fields), policy: readPolicy(fields) })
    const signedIn = await openEpoch(engine, by, content, reader).catch(() => undefined)
    return { by, grants, replaces: fromUtf8(fields.vector()) || undefined, signedIn }
  } catch {
    return undefined
  }
}
