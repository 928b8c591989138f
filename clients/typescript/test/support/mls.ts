import assert from 'node:assert/strict'
import { tsMls } from '@catbird/client'
import { fromBase64 } from '../../src/bytes.js'
import { cluster } from './clients.js'

export const engine = await tsMls()

/** Builds an external commit with a new key for any identity, from the GroupInfo that `member` can read. */
export async function forgeJoin(member: string, convoId: string, did: string, deviceId: string) {
  const { groupInfo } = await cluster.call<{ groupInfo: string }>(member, 'getGroupInfo', { convoId })
  return engine.joinExternally(await engine.createSigner(did, deviceId), fromBase64(groupInfo))
}

/** Asserts that the MLS group has exactly these devices. The first one must belong to a member. */
export async function assertLeaves(convoId: string, ...expected: { did: string; deviceId: string }[]) {
  const names = (devices: typeof expected) => devices.map(d => `${d.did}#${d.deviceId}`).sort()
  const { group } = await forgeJoin(expected[0]!.did, convoId, 'did:example:observer', 'test')
  assert.deepEqual(names(group.peers), names(expected))
}
