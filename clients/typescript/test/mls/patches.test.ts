// tier: more, mls
// engine.test.ts covers patches 01 to 06, and keypackages.test.ts covers patch 13.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Engine, Group, KeyPackage } from '@catbird/client'
import { encodeRatchetTree } from 'patched-ts-mls/ratchetTree.js'
import * as patched from 'patched-ts-mls/index.js'
import * as original from 'ts-mls'
import { encodeRatchetTree as originalEncodeRatchetTree } from 'ts-mls/ratchetTree.js'
import { tsMls as unpatchedTsMls } from '../../src/mls/tsmls.js'
import { readScene } from '../stores/scenefile.js'
import { createGroup, decodeAs, engine, GROUP_ID, newSigner, next, stateOf, suite, SUITE } from './support.js'

const unpatched = await unpatchedTsMls()
const withoutPatches = (group: Group) => unpatched.decode(group.encode())

const externalPubLength = (groupInfo: Uint8Array) =>
  decodeAs('mls_group_info', groupInfo).groupInfo.extensions.find(e => e.extensionType === 'external_pub')!
    .extensionData.length

/** Returns a device whose leaf has the capabilities of release 21f0b9e. */
async function oldKeyPackage() {
  const { publicPackage: keyPackage, privatePackage } = await original.generateKeyPackage(
    { credentialType: 'basic', identity: Buffer.from('did:plc:a#old') },
    { versions: ['mls10'], ciphersuites: [SUITE], extensions: [], proposals: [], credentials: ['basic'] },
    original.defaultLifetime,
    [],
    suite,
  )
  return {
    message: original.encodeMlsMessage({ version: 'mls10', wireformat: 'mls_key_package', keyPackage }),
    async join(welcome: Uint8Array) {
      const state = await patched.joinGroup(
        decodeAs('mls_welcome', welcome).welcome,
        keyPackage,
        privatePackage,
        patched.emptyPskIndex,
        suite,
      )
      return unpatched.decode(patched.encodeGroupState(state))
    },
  }
}

const removeLeftHalf = (group: Group) =>
  group.commit(
    [],
    group.peers.filter(leaf => leaf.index < 2),
  )

test('a blank root has no path secret', async () => {
  const [, , third, fourth] = (await createGroup(4, 3)).groups
  const { message } = await removeLeftHalf(third!)
  await next(fourth!, message)
  await assert.rejects(withoutPatches(fourth!).process(message), /confirmation tag/)
  await assert.rejects(fourth!.process((await removeLeftHalf(withoutPatches(third!))).message), /confirmation tag/)
})

test('a group with a leaf of 21f0b9e gets the standard forms, and still accepts the old ones', async () => {
  const [first, , third] = (await createGroup(3, 2)).groups
  const keyPackage = await oldKeyPackage()
  const added = await first.commit([keyPackage.message], [])
  const [current, old] = [await next(third!, added.message), await keyPackage.join(added.welcome!)]
  assert.equal(externalPubLength(added.groupInfo), 33)
  const { message } = await removeLeftHalf(current)
  await assert.rejects(old.process(message), /confirmation tag/)
  await next(engine.decode(old.encode()), message)
  await next(current, (await removeLeftHalf(old)).message)
})

test('the commits and GroupInfos that releases 0.2 and 0.6 wrote in the old forms are read', async () => {
  const { welcome, readers, log } = readScene('0.2-mls') as {
    welcome: Uint8Array
    readers: { keyPackage: KeyPackage; group: Uint8Array }[]
    log: { name: string; commit: Uint8Array; groupInfo: Uint8Array; message: Uint8Array }[]
  }
  assert.deepEqual([readers.length, log.length], [2, 10])
  for (const reader of readers)
    for (let group of [engine.decode(reader.group), (await engine.join(welcome, [reader.keyPackage])).group])
      for (const { name, commit, groupInfo, message } of log) {
        group = await next(group, commit)
        const read = await group.process(message)
        assert.equal(read.kind === 'application' && Buffer.from(read.data).toString(), 'hello', name)
        assert.equal(externalPubLength(groupInfo), 32, name)
        await next(group, (await engine.joinExternally(await newSigner(), groupInfo)).message)
      }
})

test('external_pub has a length prefix, and is also read without one', async () => {
  const writers: [Engine, number][] = [
    [engine, 33],
    [unpatched, 32],
  ]
  for (const [writer, length] of writers) {
    const { group, groupInfo } = await (await writer.createGroup(await newSigner(), GROUP_ID)).commit([], [])
    assert.equal(externalPubLength(groupInfo), length)
    await next(group, (await engine.joinExternally(await newSigner(), groupInfo)).message)
  }
})

test('a second leaf with the same signature key is refused', async () => {
  const {
    groups: [alice, bob],
    signers,
    groupInfo,
  } = await createGroup(3)
  const twin = { ...signers[2]!, deviceId: 'twin' }
  const add = [(await engine.createKeyPackage(twin)).message]
  await assert.rejects(alice.commit(add, []), /signature keys not unique/)
  await assert.rejects(bob.process((await withoutPatches(alice).commit(add, [])).message), /signature keys not unique/)
  await assert.rejects(engine.joinExternally(twin, groupInfo), /has the signature key of this device/)

  // The key is free once the same commit removes its leaf.
  await next(bob, (await alice.commit(add, alice.peers.slice(1))).message)
  await next(bob, (await engine.joinExternally(signers[2]!, groupInfo)).message)
})

test('a path with the key of another leaf is refused', async () => {
  const [alice, bob] = (await createGroup(2)).groups
  const state = stateOf(alice)
  const leaf = state.ratchetTree[2]
  assert(leaf?.nodeType === 'leaf')
  let exported = 0 // The first public key that ts-mls exports is the one of the parent node.
  const exportPublicKey: typeof suite.hpke.exportPublicKey = async key =>
    exported++ === 0 ? leaf.leaf.hpkePublicKey : suite.hpke.exportPublicKey(key)
  const { commit } = await original.createCommit({
    state,
    cipherSuite: { ...suite, hpke: { ...suite.hpke, exportPublicKey } },
  })
  await assert.rejects(bob.process(original.encodeMlsMessage(commit)), /may not appear/)
})

async function setExtensions(
  library: typeof patched,
  group: Group,
  extensions: patched.Extension[],
  ...more: patched.Proposal[]
) {
  const { commit, newState } = await library.createCommit(
    { state: stateOf(group), cipherSuite: suite },
    { extraProposals: [{ proposalType: 'group_context_extensions', groupContextExtensions: { extensions } }, ...more] },
  )
  return { message: library.encodeMlsMessage(commit), group: engine.decode(library.encodeGroupState(newState)) }
}

const extensions: patched.Extension[] = [{ extensionType: 'required_capabilities', extensionData: new Uint8Array(3) }]

test('a commit that changes the extensions needs a path, and may remove them all', async () => {
  const [alice, bob] = (await createGroup(2)).groups
  await assert.rejects(bob.process((await setExtensions(original, alice, extensions)).message), /path is required/)
  const set = await setExtensions(patched, alice, extensions)
  const changed = await next(bob, set.message)
  assert.deepEqual(stateOf(changed).groupContext.extensions, extensions)
  const cleared = await next(changed, (await setExtensions(patched, set.group, [])).message)
  assert.deepEqual(stateOf(cleared).groupContext.extensions, [])
})

test('the path is encrypted under the new extensions', async () => {
  const [alice, bob] = (await createGroup(3)).groups
  const remove: patched.Proposal = { proposalType: 'remove', remove: { removed: 2 } }
  await assert.rejects(bob.process((await setExtensions(original, alice, extensions, remove)).message), /OpenError/)
  await next(bob, (await setExtensions(patched, alice, extensions, remove)).message)
})

test('the only leaf learns that an external commit has replaced it', async () => {
  const signer = await newSigner()
  const { group, groupInfo } = await (await engine.createGroup(signer, GROUP_ID)).commit([], [])
  assert.equal((await group.process((await engine.joinExternally(signer, groupInfo)).message)).kind, 'removed')
})

test('a tree with thousands of leaves can be encoded', async () => {
  const [leaf] = stateOf(await engine.createGroup(await newSigner(), GROUP_ID)).ratchetTree
  const tree = [...Array<undefined>(2 ** 15), leaf]
  assert.throws(() => originalEncodeRatchetTree(tree), RangeError)
  assert(encodeRatchetTree(tree).length > tree.length)
})
