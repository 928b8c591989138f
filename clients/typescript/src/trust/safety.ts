import type { Context } from '../account/context.js'
import { fingerprint } from '../account/lookups.js'
import { toHex, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { DeviceKey } from '../mls/engine.js'
import type { MemberDevice } from '../model/types.js'
import type { Snapshot } from '../state/snapshot.js'

const LABEL = 'blue.catbird.mls.safetyNumber'
const GROUPS_PER_ACCOUNT = 6

const withLength = (bytes: Uint8Array) => [24, 16, 8, 0].map(shift => (bytes.length >>> shift) & 255).concat([...bytes])

/** Returns the 30 digits of one account, in groups of five. */
async function digitsOf(did: string, devices: DeviceKey[]): Promise<string> {
  const encoded = devices
    .filter(device => device.did === did)
    .map(({ deviceId, signatureKey }) => [...withLength(toUtf8(deviceId)), ...withLength(signatureKey)])
    .sort((a, b) => (toHex(Uint8Array.from(a)) < toHex(Uint8Array.from(b)) ? -1 : 1))
  const input = Uint8Array.from([withLength(toUtf8(LABEL)), withLength(toUtf8(did)), ...encoded].flat())
  const hash = toHex(new Uint8Array(await crypto.subtle.digest('SHA-256', input)))
  const group = (i: number) => String(parseInt(hash.slice(10 * i, 10 * i + 10), 16) % 100_000).padStart(5, '0')
  return Array.from({ length: GROUPS_PER_ACCOUNT }, (_, i) => group(i)).join(' ')
}

/** Returns the safety number of two accounts, given all leaves of a group. See docs/protocol.md. */
export async function safetyNumber(a: string, b: string, leaves: DeviceKey[]): Promise<string> {
  return (await Promise.all([digitsOf(a, leaves), digitsOf(b, leaves)])).sort().join(' ')
}

/** Returns the safety number of this device's account and `did` in a conversation. */
export function safetyNumberIn({ signer }: Context, { group }: Snapshot, did: string): Promise<string> {
  const leaves = group ? [signer, ...group.peers] : []
  if (!leaves.some(leaf => leaf.did === did))
    throw new CatbirdError('NotMember', `this device has no key of ${did} in this conversation`)
  return safetyNumber(signer.did, did, leaves)
}

/** Returns the leaves of an account in a conversation. */
export async function devicesIn(context: Context, { group, trusted }: Snapshot, did: string): Promise<MemberDevice[]> {
  const { lookups, signer } = context
  const leaves = (group ? [signer, ...group.peers] : []).filter(leaf => leaf.did === did)
  const describe = async (leaf: DeviceKey) => ({
    deviceId: leaf.deviceId,
    signatureKey: leaf.signatureKey.slice(),
    verified: leaf === signer || ((await lookups.verdicts.find(leaf))?.verified ?? trusted.includes(fingerprint(leaf))),
  })
  return Promise.all(leaves.sort((a, b) => (a.deviceId < b.deviceId ? -1 : 1)).map(describe))
}
