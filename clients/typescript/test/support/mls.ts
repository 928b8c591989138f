import assert from 'node:assert/strict'
import { tsMls, type Signer } from '@catbird/client'
import { fromBase64 } from '../../src/base/bytes.js'
import { cluster } from './clients.js'

export const engine = await tsMls()

/** The options of a device that attests no key, as those of release 0.7. */
export const NOT_ATTESTING = { engine: { ...engine, sign: undefined } }

/** Builds an external commit from the GroupInfo that `member` can read. */
export async function joinFromServer(signer: Signer, member: string, convoId: string) {
  type Found = { groupInfo: string; ratchetTree?: string }
  const { groupInfo, ratchetTree } = await cluster.call<Found>(member, 'getGroupInfo', { convoId })
  return engine.joinExternally(signer, fromBase64(groupInfo), {
    ratchetTree: ratchetTree ? fromBase64(ratchetTree) : undefined,
  })
}

/** The same with a new key for any identity. */
export const forgeJoin = async (member: string, convoId: string, did: string, deviceId: string) =>
  joinFromServer(await engine.createSigner(did, deviceId), member, convoId)

/** Asserts that the MLS group has exactly these devices. The first one must belong to a member. */
export async function assertLeaves(convoId: string, ...expected: { did: string; deviceId: string }[]) {
  const names = (devices: typeof expected) => devices.map(d => `${d.did}#${d.deviceId}`).sort()
  const { group } = await forgeJoin(expected[0]!.did, convoId, 'did:example:observer', 'test')
  assert.deepEqual(names(group.peers), names(expected))
}
