import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tsMls, type Group } from '@catbird/client'
import * as mls from 'ts-mls'
import { defaultClientConfig } from 'ts-mls/clientConfig.js'
import { randomId } from '../src/bytes.js'
import { tsMls as unpatchedTsMls } from '../src/tsmls.js'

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

test('a leaf is removed once, even if its owner has also proposed that', async () => {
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
