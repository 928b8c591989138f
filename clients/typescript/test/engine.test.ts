import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tsMls, type Group } from '@catbird/client'
import * as mls from 'ts-mls'
import { defaultClientConfig } from 'ts-mls/clientConfig.js'
import { initializeEpoch } from 'ts-mls/keySchedule.js'
import { equal, randomId } from '../src/base/bytes.js'
import { tsMls as unpatchedTsMls } from '../src/mls/tsmls.js'

const engine = await tsMls()
const suite = await mls.getCiphersuiteImpl(mls.getCiphersuiteFromName('MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519'))
const newSigner = () => engine.createSigner('did:plc:a', randomId())
const newKeyPackage = async () => engine.createKeyPackage(await newSigner())

async function add(group: Group) {
  const keyPackage = await newKeyPackage()
  const commit = await group.commit([keyPackage.message], [])
  return { ...commit, join: async (e = engine) => (await e.join(commit.welcome!, [keyPackage])).group }
}

test('a tree with different lists of unmerged leaves can be joined, but only with the patch', async () => {
  let group = await engine.createGroup(await newSigner(), 'c0ffee')
  for (let i = 0; i < 4; i++) group = (await add(group)).group
  // The removal fills the creator's path. Leaf 3 is then unmerged in two nodes, and leaf 5 only in the root.
  group = (
    await group.commit(
      [],
      group.peers.filter(leaf => leaf.index === 3),
    )
  ).group
  const { join } = await add((await add(group)).group)
  assert.equal((await join()).peers.length, 5)
  await assert.rejects(join(await unpatchedTsMls()), /unmerged_leaves/)
})

test('invalid key packages cause no unhandled rejection', async () => {
  const group = await engine.createGroup(await newSigner(), 'c0ffee')
  const invalid = [await newKeyPackage(), await newKeyPackage()].map(k => k.message.fill(0, -8))
  await assert.rejects(group.commit(invalid, []), /signature/)
})

test('a leaf is removed only once, even if its owner has also proposed the removal', async () => {
  const { group, join } = await add(await engine.createGroup(await newSigner(), 'c0ffee'))
  const state = { ...mls.decodeGroupState((await join()).encode(), 0)![0], clientConfig: defaultClientConfig }
  const { message } = await mls.createProposal(state, false, { proposalType: 'remove', remove: { removed: 1 } }, suite)
  const result = await group.process(mls.encodeMlsMessage(message))
  assert(result.kind === 'proposal' && result.group.hasProposals)
  for (const remove of [[], group.peers]) assert.deepEqual((await result.group.commit([], remove)).group.peers, [])
})

test('our hash functions derive the same keys as those of ts-mls', async () => {
  const { group, join } = await add(await engine.createGroup(await newSigner(), 'c0ffee'))
  const state = { ...mls.decodeGroupState((await join()).encode(), 0)![0], clientConfig: defaultClientConfig }
  const { commit } = await mls.createCommit({ state, cipherSuite: suite })
  assert.equal((await group.process(mls.encodeMlsMessage(commit))).kind, 'commit')
})

const stateOf = (group: Group) => ({
  ...mls.decodeGroupState(group.encode(), 0)![0],
  clientConfig: defaultClientConfig,
})

test('the last peer cannot derive the epoch after its removal, but only with the patch', async () => {
  const { group, join } = await add(await engine.createGroup(await newSigner(), 'c0ffee'))
  const removed = await join()
  async function derivable(before: Group) {
    const after = stateOf((await before.commit([], before.peers)).group)
    const guess = await initializeEpoch(
      stateOf(removed).keySchedule.initSecret,
      new Uint8Array(32),
      after.groupContext,
      new Uint8Array(32),
      suite.kdf,
    )
    return equal(guess.keySchedule.exporterSecret, after.keySchedule.exporterSecret)
  }
  assert.equal(await derivable((await unpatchedTsMls()).decode(group.encode())), true)
  assert.equal(await derivable(group), false)
})

test('path secrets that do not match the public keys are refused, but only with the patch', async () => {
  const { group, join } = await add(await engine.createGroup(await newSigner(), 'c0ffee'))
  const cipherSuite = { ...suite, hpke: { ...suite.hpke, deriveKeyPair: () => suite.hpke.generateKeyPair() } }
  const commit = mls.encodeMlsMessage((await mls.createCommit({ state: stateOf(await join()), cipherSuite })).commit)
  assert.equal((await (await unpatchedTsMls()).decode(group.encode()).process(commit)).kind, 'commit')
  await assert.rejects(group.process(commit), /does not match/)
})

test('an index outside the tree is refused', async () => {
  const { group } = await add(await engine.createGroup(await newSigner(), 'c0ffee'))
  const state = stateOf((await group.commit([], [])).group)
  const root = state.ratchetTree[1]
  assert(root?.nodeType === 'parent')
  root.parent.unmergedLeaves.push(1000)
  const groupInfo = await mls.createGroupInfoWithExternalPubAndRatchetTree(state, [], suite)
  const message = mls.encodeMlsMessage({ version: 'mls10', wireformat: 'mls_group_info', groupInfo })
  await assert.rejects(engine.joinExternally(await newSigner(), message), /outside the tree/)
})

test('a lost device replaces the only leaf of a group', async () => {
  const phone = () => engine.createSigner('did:plc:a', 'phone')
  const { groupInfo } = await (await engine.createGroup(await phone(), 'c0ffee')).commit([], [])
  const { group } = await engine.joinExternally(await phone(), groupInfo)
  assert.equal((await (await add(group)).join()).peers.length, 1)
})
