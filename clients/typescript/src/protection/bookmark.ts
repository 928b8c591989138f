// The roster that an account keeps on the server for its new devices. See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import { equal, fromUtf8, toUtf8 } from '../base/bytes.js'
import { concat, Reader, vector } from '../base/tls.js'
import type { DeviceKey, Engine, Signer } from '../mls/engine.js'
import { encodeAccounts, encodePolicy, readAccounts, readPolicy } from './extension.js'
import { grantsOf, standingOf, type Grant } from './grants.js'

const VERSION = 1
const LABEL = 'blue.catbird.mls.bookmark'

/** What a device of the own account has verified. */
export interface Vouched {
  grants: Grant[]
  replaces?: string
}

export function encodeRoster({ grants, replaces = '' }: Vouched): Uint8Array {
  const { members, admins, policy } = standingOf(grants)
  return concat([encodeAccounts(members), encodeAccounts(admins), encodePolicy(policy), vector(toUtf8(replaces))])
}

const contentOf = (convoId: string, roster: Uint8Array) => concat([[VERSION], vector(toUtf8(convoId)), sha256(roster)])

/** Returns undefined if the engine cannot sign. */
export async function signBookmark(engine: Engine, signer: Signer, convoId: string, roster: Uint8Array) {
  const content = contentOf(convoId, roster)
  const signature = await engine.sign?.(signer, LABEL, content)
  return signature && concat([content, ...[toUtf8(signer.deviceId), signer.signatureKey, signature].map(vector)])
}

/**
 * Returns the roster and the key that has signed it for this conversation, or undefined. The caller must look the key
 * up. It always has the account `self`, so the bookmark of another account fails there.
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
    return { by, grants, replaces: fromUtf8(fields.vector()) || undefined }
  } catch {
    return undefined
  }
}
