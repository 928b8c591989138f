// tier: more, mls
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Group } from '@catbird/client'
import * as mls from 'ts-mls'
import { expandWithLabel } from 'ts-mls/crypto/kdf.js'
import { createSecretTree, ratchetUntil } from 'ts-mls/secretTree.js'
import { toUtf8 } from '../../src/base/bytes.js'
import { withCurrentRatchets } from '../../src/migrations/ratchets.js'
import { stepLimit } from '../../src/mls/tsmls/application.js'
import { createSetup } from '../../src/mls/tsmls/config.js'
import { createGroup, decodeAs, engine, newSigner, next, stateOf, suite } from './support.js'
import { readScene } from '../stores/scenefile.js'
import { LONG } from '../support/tier.js'

const hello = toUtf8('hello')
const partsOf = (group: Group) => group.encodeParts!()
const sizeOf = (parts: Uint8Array[]) => parts.reduce((sum, part) => sum + part.length, 0)

function changedParts(before: Record<string, Uint8Array>, after: Group) {
  return Object.entries(partsOf(after)).flatMap(([name, part]) => (part === before[name] ? [] : [part]))
}

test('messages of any size agree with those of ts-mls', async () => {
  const [alice, bob] = (await createGroup(2)).groups
  for (const [size, extra] of [
    [0, 0],
    [100, 5],
    [16_383, 0],
    [16_384, 20_000],
  ] as const) {
    const [data, authenticatedData] = [new Uint8Array(size).fill(7), new Uint8Array(extra).fill(9)]
    const { message } = await alice.encrypt(data, authenticatedData)
    const ours = decodeAs('mls_private_message', message).privateMessage
    const opened = await mls.processPrivateMessage(stateOf(bob), ours, mls.emptyPskIndex, suite)
    assert.deepEqual(opened.kind === 'applicationMessage' && opened.message, data)

    const { privateMessage } = await mls.createApplicationMessage(stateOf(alice), data, suite, authenticatedData)
    const theirs = mls.encodeMlsMessage({ version: 'mls10', wireformat: 'mls_private_message', privateMessage })
    assert.equal(message.length, theirs.length)
    const result = await bob.process(theirs)
    assert.deepEqual(result.kind === 'application' && result.data, data)
  }
})

test('changed, replayed, forged and old messages are refused', async () => {
  const [alice, bob, carol] = (await createGroup(3, 2)).groups
  const { message } = await alice.encrypt(hello, toUtf8('header'))
  for (let i = 0; i < message.length; i += 5) await assert.rejects(bob.process(message.with(i, message[i]! ^ 1)))
  await assert.rejects((await next(bob, message)).process(message), /already been used/)
  await assert.rejects((await bob.commit([], [])).group.process(message), /another epoch/)
  for (const [leafIndex, error] of [
    [0, /signature/],
    [3, /not in the group/],
  ] as const) {
    const state = stateOf(carol!)
    const forger = engine.decode(mls.encodeGroupState({ ...state, privatePath: { ...state.privatePath, leafIndex } }))
    await assert.rejects(bob.process((await forger.encrypt(hello)).message), error)
  }
})

test('a message changes one small part, and leaves no used secret behind', async () => {
  const [creator, member] = (await createGroup(LONG ? 1000 : 20)).groups
  const { group: alice, message: first } = await creator.encrypt(hello)
  const joined = await next(member, first)
  const stored = Object.fromEntries(Object.entries(partsOf(joined)).map(([name, part]) => [name, part.slice()]))
  assert(Object.keys(stored).length <= 70 && Object.keys(stored).every(name => /^[a-z0-9]+$/.test(name)))
  const bob = engine.decodeParts(stored)
  assert.deepEqual(changedParts(stored, bob), [])

  const sent = await alice.encrypt(hello)
  const received = await next(bob, sent.message)
  const used = Buffer.from(stateOf(alice).secretTree[0]!.application.secret)
  for (const [before, after] of [
    [alice, sent.group],
    [bob, received],
  ] as const) {
    assert.equal(sizeOf(changedParts(partsOf(before), after)), 41)
    assert.equal(after.peers, before.peers)
    assert(Buffer.concat(Object.values(partsOf(before))).includes(used))
    assert(!Buffer.concat([...Object.values(partsOf(after)), after.encode()]).includes(used))
  }
  for (const restored of [engine.decodeParts(partsOf(received)), engine.decode(received.encode())]) {
    await assert.rejects(restored.process(sent.message), /already been used/)
    await next(restored, (await sent.group.encrypt(hello)).message)
  }
})

test('the first message of each member deletes every secret that its key was derived from', async () => {
  const [creator, ...members] = (await createGroup(20, 19)).groups
  const { kdf } = (await createSetup()).suite
  const derive = (secret: Uint8Array, label: string, context = '') =>
    expandWithLabel(secret, label, toUtf8(context), 32, kdf)
  const { tree: _tree, state: _state, ...secrets } = partsOf(creator)
  assert.equal(sizeOf(Object.values(secrets)), 41, 'a commit derives no ratchet')
  const root = Buffer.concat(Object.values(secrets)).subarray(-32)
  const leavesOf = (tree: mls.SecretTree) => tree.filter((_, node) => node % 2 === 0)
  assert.deepEqual(leavesOf(stateOf(creator).secretTree), leavesOf(await createSecretTree(32, root, kdf)))

  let reader = creator
  for (const leaf of [7, 19, 6, 1, 16, 15]) {
    const { message, group: sender } = await members[leaf - 1]!.encrypt(hello)
    reader = engine.decodeParts(partsOf(await next(reader, message)))
    const used: Uint8Array[] = [root]
    for (const bit of [16, 8, 4, 2, 1]) used.unshift(await derive(used[0]!, 'tree', leaf & bit ? 'right' : 'left'))
    used.unshift(await derive(used[0]!, 'application'))
    const stored = Buffer.concat([reader, sender].flatMap(group => Object.values(partsOf(group))))
    assert(!used.some(secret => stored.includes(Buffer.from(secret))))
    await assert.rejects(reader.process(message), /already been used/)
  }
})

test('a group that release 0.5 has stored in several parts goes on, without its used keys', async () => {
  const { parts, used, later } = readScene('0.5-ratchets') as {
    parts: Record<string, Uint8Array>
    used: Uint8Array
    later: Uint8Array[]
  }
  const stored = withCurrentRatchets(
    Object.fromEntries(Object.entries(parts).map(([name, part]) => [`g.${name}`, part])),
  )
  const reader = engine.decodeParts(
    Object.fromEntries(Object.entries(stored).map(([name, part]) => [name.slice(2), part as Uint8Array])),
  )
  await assert.rejects(reader.process(used), /already been used/)
  for (const message of later) await next(reader, message)
})

test('only a commit that changes no member and no role keeps the peers', async () => {
  const [alice, bob] = (await createGroup(3)).groups
  const keeps = async (...change: Parameters<Group['commit']>) =>
    (await next(bob, (await alice.commit(...change)).message)).peers === bob.peers
  const { message } = await engine.createKeyPackage(await newSigner())
  assert(await keeps([], []))
  assert(!(await keeps([message], [])))
  assert(!(await keeps([], alice.peers.slice(1))))
  assert(!(await keeps([message], alice.peers.slice(1))))
  assert(!(await keeps([], [], { extension: hello })))
})

test('a missing or short part is a StoreFailed error', async () => {
  const parts = partsOf((await createGroup(2)).groups[0])
  for (const [name, part] of Object.entries(parts)) {
    const { [name]: _, ...others } = parts
    for (const damaged of [others, { ...others, [name]: part.subarray(0, 20) }])
      assert.throws(() => engine.decodeParts(damaged), { code: 'StoreFailed' })
  }
})

test('an encrypted proposal uses up its key, and keeps the tree and the peers', async () => {
  const [alice, bob] = (await createGroup(2)).groups
  const before = partsOf(alice)
  const proposal = await mls.createProposal(
    stateOf(bob),
    false,
    { proposalType: 'remove', remove: { removed: 1 } },
    suite,
  )
  const message = mls.encodeMlsMessage(proposal.message)
  const after = await next(alice, message)
  assert(after.peers === alice.peers && partsOf(after).tree === before.tree)
  const restored = engine.decodeParts(partsOf(after))
  assert(restored.hasProposals)
  await assert.rejects(restored.process(message), /in the past/)
  await assert.rejects(restored.encrypt(hello), /proposals/)
})

test('a restored copy reads its own later message, and does not use that key again', async () => {
  const {
    groups: [copy, bob],
    signers,
  } = await createGroup(2)
  const { message } = await (await copy.encrypt(hello)).group.encrypt(hello)
  const result = await copy.process(message)
  assert(result.kind === 'application')
  assert.deepEqual([result.sender.deviceId, result.sender.index, result.data], [signers[0]!.deviceId, 0, hello])
  await next(await next(bob, message), (await result.group.encrypt(hello)).message)
})

test('the ratchet skips as many more messages as the device has missed', async () => {
  const [alice, bob] = (await createGroup(2)).groups
  const state = stateOf(alice)
  const config = { retainKeysForEpochs: 0, retainKeysForGenerations: 0, maximumForwardRatchetSteps: Infinity }
  const { kdf } = (await createSetup()).suite
  const own = state.secretTree[0]!
  own.application = (await ratchetUntil(own.application, 10_002, config, kdf))[0]
  const { message } = await engine.decode(mls.encodeGroupState(state)).encrypt(hello)
  for (const skipped of [undefined, 1]) await assert.rejects(next(bob, message, skipped), /too far ahead/)
  await next(bob, message, 2)
  assert.deepEqual([-5, NaN, 5, Infinity].map(stepLimit), [10_000, 10_000, 10_005, 1_000_000])
})
