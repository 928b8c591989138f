// A device's signed statement of which leaves of an epoch it has verified. See docs/protocol.md.
import { toHex, toUtf8 } from '../base/bytes.js'
import { concat, Reader, vector } from '../base/tls.js'
import type { DeviceKey, Engine, Signer } from '../mls/engine.js'

const LABEL = 'blue.catbird.mls.attestation'

/** The `keys` that the device `by` says it has verified. */
export interface Attested {
  by: DeviceKey
  keys: DeviceKey[]
}

/** A committer does not know the indices of the leaves that it adds, so leaves are numbered in the order of their keys. */
const sorted = (leaves: DeviceKey[]) =>
  leaves
    .map(leaf => ({ leaf, key: toHex(leaf.signatureKey) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ leaf }) => leaf)

const contentOf = (convoId: string, keys: DeviceKey[]) =>
  concat([
    vector(toUtf8(convoId)),
    ...keys.flatMap(({ did, deviceId, signatureKey }) => [toUtf8(`${did}#${deviceId}`), signatureKey].map(vector)),
  ])

/** `verified` and `others` are all leaves of the epoch except the signer's. Returns undefined if the engine cannot sign. */
export async function signAttestation(
  engine: Engine,
  signer: Signer,
  convoId: string,
  { verified, others }: { verified: DeviceKey[]; others: DeviceKey[] },
): Promise<Uint8Array | undefined> {
  const leaves = sorted([signer, ...verified, ...others])
  const unverified = new Set(others)
  const omitted = new Uint8Array(Math.ceil((leaves.findLastIndex(leaf => unverified.has(leaf)) + 1) / 8))
  for (const [i, leaf] of leaves.entries())
    if (unverified.has(leaf)) omitted[i >> 3] = (omitted[i >> 3] ?? 0) | (1 << (i % 8))
  const keys = leaves.filter(leaf => !unverified.has(leaf))
  const signature = await engine.sign?.(signer, LABEL, contentOf(convoId, keys))
  return signature && concat([vector(signature), omitted])
}

/**
 * Returns the statement if a leaf of the account `sender` has signed it. The caller must look that key up. `leaves` may
 * come from the server, because the signature covers each key that is returned.
 */
export async function openAttestation(
  engine: Engine,
  { convoId, sender, leaves }: { convoId: string; sender: string; leaves: DeviceKey[] },
  attestation: Uint8Array,
): Promise<Attested | undefined> {
  try {
    const reader = new Reader(attestation)
    const [signature, omitted] = [reader.vector(), reader.rest()]
    const keys = sorted(leaves).filter((_, i) => ((omitted[i >> 3] ?? 0) & (1 << (i % 8))) === 0)
    const content = contentOf(convoId, keys)
    for (const by of keys.filter(({ did }) => did === sender))
      if (await engine.verify?.(by, LABEL, content, signature)) return { by, keys }
    return undefined
  } catch {
    return undefined
  }
}
