// tier: more, mls
// The test vectors of the IETF MLS working group, for the one cipher suite that the package contains.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { decodeAuthenticatedContent } from 'patched-ts-mls/authenticatedContent.js'
import { defaultClientConfig } from 'patched-ts-mls/clientConfig.js'
import { validateRatchetTree } from 'patched-ts-mls/clientState.js'
import type { Decoder } from 'patched-ts-mls/codec/tlsDecoder.js'
import { determineLength } from 'patched-ts-mls/codec/variableLength.js'
import { decodeCommit, encodeCommit } from 'patched-ts-mls/commit.js'
import { applyUpdatePathSecret } from 'patched-ts-mls/createCommit.js'
import { refhash } from 'patched-ts-mls/crypto/hash.js'
import { decryptWithLabel, encryptWithLabel } from 'patched-ts-mls/crypto/hpke.js'
import { deriveSecret, deriveTreeSecret, expandWithLabel } from 'patched-ts-mls/crypto/kdf.js'
import { signWithLabel, verifyWithLabel } from 'patched-ts-mls/crypto/signature.js'
import { verifyGroupInfoConfirmationTag, verifyGroupInfoSignature } from 'patched-ts-mls/groupInfo.js'
import { decodeGroupSecrets, encodeGroupSecrets } from 'patched-ts-mls/groupSecrets.js'
import * as mls from 'patched-ts-mls/index.js'
import { makeKeyPackageRef } from 'patched-ts-mls/keyPackage.js'
import { protect, unprotectPrivateMessage } from 'patched-ts-mls/messageProtection.js'
import { protectPublicMessage, unprotectPublicMessage } from 'patched-ts-mls/messageProtectionPublic.js'
import { getCommitSecret } from 'patched-ts-mls/pathSecrets.js'
import { toPrivateKeyPath, updateLeafKey } from 'patched-ts-mls/privateKeyPath.js'
import * as proposals from 'patched-ts-mls/proposal.js'
import * as trees from 'patched-ts-mls/ratchetTree.js'
import { createSecretTree } from 'patched-ts-mls/secretTree.js'
import { createConfirmedHash, createInterimHash } from 'patched-ts-mls/transcriptHash.js'
import { treeHash, treeHashRoot } from 'patched-ts-mls/treeHash.js'
import * as math from 'patched-ts-mls/treemath.js'
import { applyUpdatePath, createUpdatePath, decodeUpdatePath, type UpdatePath } from 'patched-ts-mls/updatePath.js'
import { decryptGroupInfo, decryptGroupSecrets } from 'patched-ts-mls/welcome.js'
import { toHex } from '../../src/base/bytes.js'
import { createSetup } from '../../src/mls/tsmls/config.js'
import { encodeTree, readLeaves } from '../../src/mls/tsmls/storedtree.js'
import { deviceOf } from '../../src/mls/tsmls/wire.js'
import { decodeAs, SUITE } from './support.js'
import { long } from '../support/tier.js'

const { suite } = await createSetup()
const { hash, hpke, kdf, signature } = suite
const { authService, keyRetentionConfig, lifetimeConfig, paddingConfig } = defaultClientConfig

/** Fields that contain hexadecimal bytes or text. */
type Fields<K extends string> = Record<K, string>

/** Checks all vectors of a file. Slow files run only in make test-long. */
function vectors<V extends object>(name: string, check: (vector: V) => unknown, { slow = false } = {}) {
  const directory = process.env.TEST_VECTORS
  const options = !directory ? { skip: 'TEST_VECTORS is not set' } : slow ? long : {}
  test(`MLS test vectors: ${name}`, options, async t => {
    const all = JSON.parse(readFileSync(`${directory}/mls/${name}.json`, 'utf8')) as (V & { cipher_suite?: number })[]
    const ours = all.filter(vector => (vector.cipher_suite ?? 1) === 1)
    assert(ours.length > 0)
    for (const vector of ours) await check(vector)
    t.diagnostic(`${ours.length} of ${all.length} vectors`)
  })
}

const bytes = (hex: string) => new Uint8Array(Buffer.from(hex, 'hex'))
const same = (actual: Uint8Array, hex: string | null | undefined) => assert.equal(toHex(actual), hex)
const read = <T>(decode: Decoder<T>, hex: string) => decode(bytes(hex), 0)![0]
const readTree = (hex: string) => read(trees.decodeRatchetTree, hex)

type Context = Partial<Fields<'tree_hash' | 'confirmed_transcript_hash'>> & { group_id: string; epoch?: number }

const contextOf = (v: Context): mls.GroupContext => ({
  version: 'mls10',
  cipherSuite: SUITE,
  groupId: bytes(v.group_id),
  epoch: BigInt(v.epoch ?? 0),
  treeHash: bytes(v.tree_hash ?? ''),
  confirmedTranscriptHash: bytes(v.confirmed_transcript_hash ?? ''),
  extensions: [],
})

type Relation = 'left' | 'right' | 'parent' | 'sibling'

vectors('tree-math', (v: Record<'n_leaves' | 'n_nodes' | 'root', number> & Record<Relation, (number | null)[]>) => {
  assert.deepEqual([math.nodeWidth(v.n_leaves), math.root(v.n_leaves)], [v.n_nodes, v.root])
  for (const relation of ['left', 'right', 'parent', 'sibling'] as const)
    for (const [node, expected] of v[relation].entries()) {
      const compute = () => math[relation](math.toNodeIndex(node), v.n_leaves)
      if (expected === null) assert.throws(compute)
      else assert.equal(compute(), expected)
    }
})

vectors('deserialization', (v: { vlbytes_header: string; length: number }) =>
  assert.equal(determineLength(bytes(v.vlbytes_header)).length, v.length),
)

interface CryptoBasics {
  ref_hash: Fields<'label' | 'value' | 'out'>
  expand_with_label: Fields<'secret' | 'label' | 'context' | 'out'> & { length: number }
  derive_secret: Fields<'secret' | 'label' | 'out'>
  derive_tree_secret: Fields<'secret' | 'label' | 'out'> & { generation: number; length: number }
  sign_with_label: Fields<'priv' | 'pub' | 'label' | 'content' | 'signature'>
  encrypt_with_label: Fields<'priv' | 'pub' | 'label' | 'context' | 'plaintext' | 'kem_output' | 'ciphertext'>
}

vectors('crypto-basics', async (v: CryptoBasics) => {
  const { ref_hash: r, expand_with_label: x, derive_secret: d, derive_tree_secret: t } = v
  same(await refhash(r.label, bytes(r.value), hash), r.out)
  same(await expandWithLabel(bytes(x.secret), x.label, bytes(x.context), x.length, kdf), x.out)
  same(await deriveSecret(bytes(d.secret), d.label, kdf), d.out)
  same(await deriveTreeSecret(bytes(t.secret), t.label, t.generation, t.length, kdf), t.out)

  const { sign_with_label: s, encrypt_with_label: e } = v
  assert(await verifyWithLabel(bytes(s.pub), s.label, bytes(s.content), bytes(s.signature), signature))
  same(await signWithLabel(bytes(s.priv), s.label, bytes(s.content), signature), s.signature)
  const [privateKey, publicKey] = [await hpke.importPrivateKey(bytes(e.priv)), await hpke.importPublicKey(bytes(e.pub))]
  const ours = await encryptWithLabel(publicKey, e.label, bytes(e.context), bytes(e.plaintext), hpke)
  for (const { enc, ct } of [ours, { enc: bytes(e.kem_output), ct: bytes(e.ciphertext) }])
    same(await decryptWithLabel(privateKey, e.label, bytes(e.context), enc, ct, hpke), e.plaintext)
})

const recode =
  <T>(decode: Decoder<T>, encode: (value: T) => Uint8Array) =>
  (hex: string) =>
    encode(read(decode, hex))
const codecs: Record<string, (hex: string) => Uint8Array> = {
  ratchet_tree: recode(trees.decodeRatchetTree, trees.encodeRatchetTree),
  group_secrets: recode(decodeGroupSecrets, encodeGroupSecrets),
  add_proposal: recode(proposals.decodeAdd, proposals.encodeAdd),
  update_proposal: recode(proposals.decodeUpdate, proposals.encodeUpdate),
  remove_proposal: recode(proposals.decodeRemove, proposals.encodeRemove),
  pre_shared_key_proposal: recode(proposals.decodePSK, proposals.encodePSK),
  re_init_proposal: recode(proposals.decodeReinit, proposals.encodeReinit),
  external_init_proposal: recode(proposals.decodeExternalInit, proposals.encodeExternalInit),
  group_context_extensions_proposal: recode(
    proposals.decodeGroupContextExtensions,
    proposals.encodeGroupContextExtensions,
  ),
  commit: recode(decodeCommit, encodeCommit),
}

vectors(
  'messages',
  (v: Fields<string>) => {
    for (const [name, hex] of Object.entries(v))
      same((codecs[name] ?? recode(mls.decodeMlsMessage, mls.encodeMlsMessage))(hex), hex)
  },
  { slow: true },
)

type Protection = Context & Fields<'signature_pub' | 'encryption_secret' | 'sender_data_secret' | 'membership_key'>
type Payloads = Fields<`${mls.ContentTypeName}${'' | '_priv'}` | 'proposal_pub' | 'commit_pub'>

function payloadOf(content: mls.FramedContent) {
  if (content.contentType === 'application') return content.applicationData
  return content.contentType === 'commit' ? encodeCommit(content.commit) : proposals.encodeProposal(content.proposal)
}

vectors('message-protection', async (v: Protection & Payloads) => {
  const context = contextOf(v)
  const [key, senderSecret, membershipKey] = [
    bytes(v.signature_pub),
    bytes(v.sender_data_secret),
    bytes(v.membership_key),
  ]
  const secrets = await createSecretTree(2, bytes(v.encryption_secret), kdf)
  const open = (message: mls.PrivateMessage) =>
    unprotectPrivateMessage(senderSecret, message, secrets, [], context, keyRetentionConfig, suite, key)
  for (const type of ['proposal', 'commit', 'application'] as const) {
    const { content, auth } = (await open(decodeAs('mls_private_message', bytes(v[`${type}_priv`])).privateMessage))
      .content
    same(payloadOf(content), v[type])
    const plaintext = { ...content, auth } as Parameters<typeof protect>[4]
    const ours = await protect(
      senderSecret,
      content.authenticatedData,
      context,
      secrets,
      plaintext,
      1,
      paddingConfig,
      suite,
    )
    same(payloadOf((await open(ours.privateMessage)).content.content), v[type])
    if (type === 'application') continue
    const { publicMessage } = decodeAs('mls_public_message', bytes(v[`${type}_pub`]))
    const verified = await unprotectPublicMessage(membershipKey, context, [], publicMessage, suite, key)
    same(payloadOf(verified.content), v[type])
    assert.deepEqual(await protectPublicMessage(membershipKey, context, verified, suite), publicMessage)
  }
})

type Transcript = Fields<'confirmation_key' | 'authenticated_content' | 'confirmed_transcript_hash_after'> &
  Fields<`interim_transcript_hash_${'before' | 'after'}`>

vectors('transcript-hashes', async (v: Transcript) => {
  const { wireformat, content, auth } = read(decodeAuthenticatedContent, v.authenticated_content)
  assert(content.contentType === 'commit' && auth.contentType === 'commit')
  const input = { wireformat, content, signature: auth.signature }
  const confirmed = await createConfirmedHash(bytes(v.interim_transcript_hash_before), input, hash)
  same(confirmed, v.confirmed_transcript_hash_after)
  assert(await hash.verifyMac(bytes(v.confirmation_key), auth.confirmationTag, confirmed))
  same(await createInterimHash(confirmed, auth.confirmationTag, hash), v.interim_transcript_hash_after)
})

vectors('welcome', async (v: Fields<'init_priv' | 'key_package' | 'signer_pub' | 'welcome'>) => {
  const { welcome } = decodeAs('mls_welcome', bytes(v.welcome))
  const ref = await makeKeyPackageRef(decodeAs('mls_key_package', bytes(v.key_package)).keyPackage, hash)
  const { joinerSecret } = (await decryptGroupSecrets(
    await hpke.importPrivateKey(bytes(v.init_priv)),
    ref,
    welcome,
    hpke,
  ))!
  const noPsk = new Uint8Array(kdf.size)
  const groupInfo = (await decryptGroupInfo(welcome, joinerSecret, noPsk, suite))!
  assert(await verifyGroupInfoSignature(groupInfo, bytes(v.signer_pub), signature))
  assert(await verifyGroupInfoConfirmationTag(groupInfo, joinerSecret, noPsk, suite))
})

type Operation = Fields<'proposal' | `tree${'' | '_hash'}_${'before' | 'after'}`> & { proposal_sender: number }

function applyOperation(tree: mls.RatchetTree, proposal: mls.Proposal, sender: number) {
  if (proposal.proposalType === 'add') return trees.addLeafNode(tree, proposal.add.keyPackage.leafNode)[0]
  if (proposal.proposalType === 'remove') return trees.removeLeafNode(tree, math.toLeafIndex(proposal.remove.removed))
  assert(proposal.proposalType === 'update')
  return trees.updateLeafNode(tree, proposal.update.leafNode, math.toLeafIndex(sender))
}

vectors('tree-operations', async (v: Operation) => {
  const before = readTree(v.tree_before)
  same(await treeHashRoot(before, hash), v.tree_hash_before)
  const after = applyOperation(before, read(proposals.decodeProposal, v.proposal), v.proposal_sender)
  same(trees.encodeRatchetTree(after), v.tree_after)
  same(await treeHashRoot(after, hash), v.tree_hash_after)
})

vectors(
  'tree-validation',
  async (v: Context & { tree: string; tree_hashes: string[]; resolutions: number[][] }) => {
    const tree = readTree(v.tree)
    same(encodeTree(tree), v.tree)
    const leaves = tree.filter((_, node) => node % 2 === 0)
    assert.deepEqual(
      [...readLeaves(bytes(v.tree))],
      leaves.map((node, index) => (node?.nodeType === 'leaf' ? { ...deviceOf(node.leaf), index } : undefined)),
    )
    for (const [node, resolution] of v.resolutions.entries()) {
      assert.deepEqual(trees.resolution(tree, math.toNodeIndex(node)), resolution)
      same(await treeHash(tree, math.toNodeIndex(node), hash), v.tree_hashes[node])
    }
    const rootHash = bytes(v.tree_hashes[tree.length >> 1]!)
    assert.ifError(await validateRatchetTree(tree, contextOf(v), lifetimeConfig, authService, rootHash, suite))
  },
  { slow: true },
)

interface TreeKem extends Context {
  ratchet_tree: string
  leaves_private: (Fields<'encryption_priv' | 'signature_priv'> & {
    index: number
    path_secrets: { node: number; path_secret: string }[]
  })[]
  update_paths: (Fields<'update_path' | 'commit_secret' | 'tree_hash_after'> & {
    sender: number
    path_secrets: (string | null)[]
  })[]
}

/** Returns what each other leaf derives from a path. */
async function receivePath(v: TreeKem, sender: math.LeafIndex, path: UpdatePath) {
  const tree = await applyUpdatePath(readTree(v.ratchet_tree), sender, path, hash)
  const context = { ...contextOf(v), treeHash: await treeHashRoot(tree, hash) }
  const receivers = v.leaves_private.filter(leaf => leaf.index !== sender)
  return Promise.all(
    receivers.map(async ({ index, encryption_priv, path_secrets }) => {
      const secrets = Object.fromEntries(path_secrets.map(s => [s.node, bytes(s.path_secret)]))
      const keys = updateLeafKey(await toPrivateKeyPath(secrets, index, suite), bytes(encryption_priv))
      const { nodeIndex, pathSecret } = await applyUpdatePathSecret(tree, keys, sender, context, path, [], suite)
      return { index, context, pathSecret, commitSecret: await getCommitSecret(tree, nodeIndex, pathSecret, kdf) }
    }),
  )
}

vectors(
  'treekem',
  async (v: TreeKem) => {
    for (const update of v.update_paths) {
      const sender = math.toLeafIndex(update.sender)
      for (const received of await receivePath(v, sender, read(decodeUpdatePath, update.update_path))) {
        same(received.context.treeHash, update.tree_hash_after)
        same(received.pathSecret, update.path_secrets[received.index])
        same(received.commitSecret, update.commit_secret)
      }
      // createUpdatePath takes the context of the epoch before.
      const before = { ...contextOf(v), epoch: contextOf(v).epoch - 1n }
      const key = bytes(v.leaves_private.find(leaf => leaf.index === sender)!.signature_priv)
      const [, path, secrets] = await createUpdatePath(readTree(v.ratchet_tree), sender, before, key, suite)
      const expected = toHex(await deriveSecret(secrets.at(-1)!.secret, 'path', kdf))
      for (const { commitSecret } of await receivePath(v, sender, path)) same(commitSecret, expected)
    }
  },
  { slow: true },
)

interface PassiveClient extends Fields<
  'key_package' | `${'signature' | 'encryption' | 'init'}_priv` | 'welcome' | 'initial_epoch_authenticator'
> {
  external_psks: Fields<'psk_id' | 'psk'>[]
  ratchet_tree: string | null
  epochs: (Fields<'commit' | 'epoch_authenticator'> & { proposals: string[] })[]
}

async function followGroup(v: PassiveClient) {
  const psks = Object.fromEntries(v.external_psks.map(p => [mls.bytesToBase64(bytes(p.psk_id)), bytes(p.psk)]))
  let state = await mls.joinGroup(
    decodeAs('mls_welcome', bytes(v.welcome)).welcome,
    decodeAs('mls_key_package', bytes(v.key_package)).keyPackage,
    {
      initPrivateKey: bytes(v.init_priv),
      hpkePrivateKey: bytes(v.encryption_priv),
      signaturePrivateKey: bytes(v.signature_priv),
    },
    mls.makePskIndex(undefined, psks),
    suite,
    v.ratchet_tree ? readTree(v.ratchet_tree) : undefined,
  )
  same(state.keySchedule.epochAuthenticator, v.initial_epoch_authenticator)
  for (const epoch of v.epochs) {
    for (const hex of [...epoch.proposals, epoch.commit]) {
      const message = decodeAs('mls_public_message', bytes(hex))
      state = (await mls.processMessage(message, state, mls.makePskIndex(state, psks), mls.acceptAll, suite)).newState
    }
    same(state.keySchedule.epochAuthenticator, epoch.epoch_authenticator)
  }
}

vectors('passive-client-welcome', followGroup, { slow: true })
vectors('passive-client-handling-commit', followGroup, { slow: true })
vectors('passive-client-random', followGroup, { slow: true })
