// Builds signed messages with real secrets, and validates nothing. All members share the secrets of an epoch,
// so the state of one member and the signature key of another are enough to send as that other member.
import { exportSecret, nextEpochContext } from 'patched-ts-mls/clientState.js'
import { createConfirmationTag, createContentCommitSignature } from 'patched-ts-mls/framedContent.js'
import { signGroupInfo } from 'patched-ts-mls/groupInfo.js'
import * as mls from 'patched-ts-mls/index.js'
import { makeKeyPackageRef } from 'patched-ts-mls/keyPackage.js'
import { initializeEpoch, type EpochSecrets } from 'patched-ts-mls/keySchedule.js'
import { protectProposalPublic, protectPublicMessage } from 'patched-ts-mls/messageProtectionPublic.js'
import { getCommitSecret } from 'patched-ts-mls/pathSecrets.js'
import { addLeafNode, encodeRatchetTree, removeLeafNode, updateLeafNode } from 'patched-ts-mls/ratchetTree.js'
import { treeHashRoot } from 'patched-ts-mls/treeHash.js'
import { toLeafIndex, toNodeIndex, type NodeIndex } from 'patched-ts-mls/treemath.js'
import { createUpdatePath, firstCommonAncestor, type PathSecret } from 'patched-ts-mls/updatePath.js'
import { encryptGroupInfo, encryptGroupSecrets } from 'patched-ts-mls/welcome.js'
import { vector } from '../../../src/base/tls.js'
import { suite } from '../support.js'

const ZEROS = () => new Uint8Array(32)

export const pack = (content: mls.MlsMessageContent) => mls.encodeMlsMessage({ version: 'mls10', ...content })

export interface Plan {
  /** The committer's leaf index. An external commit has none. */
  sender?: number
  signKey: Uint8Array
  /** The fields of the path's leaf, and its signature key. */
  path?: { leaf: mls.LeafNode; signKey: Uint8Array }
  proposals: { proposal: mls.Proposal; sender?: number; reference?: Uint8Array }[]
  authenticatedData: Uint8Array
  /** Changes the extensions of the GroupInfo, and of the one in the welcome. */
  extend: (extensions: mls.Extension[]) => mls.Extension[]
}

interface Next {
  tree: mls.RatchetTree
  context: mls.GroupContext
  sender: number
  added: { node: NodeIndex; keyPackage: mls.KeyPackage }[]
  pathSecrets: PathSecret[]
}

export async function forgeProposal(state: mls.GroupState, sender: number, key: Uint8Array, proposal: mls.Proposal) {
  const { keySchedule, groupContext } = state
  const { membershipKey } = keySchedule
  const signed = await protectProposalPublic(key, membershipKey, groupContext, ZEROS(), proposal, sender, suite)
  return pack({ wireformat: 'mls_public_message', publicMessage: signed.publicMessage })
}

function applyProposals(state: mls.GroupState, plan: Plan): Next {
  let { ratchetTree: tree, groupContext: context } = state
  const added: Next['added'] = []
  for (const { proposal: p, sender = 0 } of plan.proposals) {
    if (p.proposalType === 'group_context_extensions') context = { ...context, ...p.groupContextExtensions }
    if (p.proposalType === 'update') tree = updateLeafNode(tree, p.update.leafNode, toLeafIndex(sender))
  }
  for (const { proposal: p } of plan.proposals)
    if (p.proposalType === 'remove' && tree[2 * p.remove.removed])
      tree = removeLeafNode(tree, toLeafIndex(p.remove.removed))
  for (const { proposal: p } of plan.proposals) {
    if (p.proposalType !== 'add') continue
    const [extended, node] = addLeafNode(tree, p.add.keyPackage.leafNode)
    tree = extended
    added.push({ node, keyPackage: p.add.keyPackage })
  }
  if (!plan.path) return { tree, context, added, sender: plan.sender ?? 0, pathSecrets: [] }
  const [withLeaf, node] =
    plan.sender === undefined
      ? addLeafNode(tree, plan.path.leaf)
      : [tree.with(2 * plan.sender, { nodeType: 'leaf', leaf: plan.path.leaf }), 2 * plan.sender]
  return { tree: withLeaf, context, added, sender: node / 2, pathSecrets: [] }
}

async function externalPub({ externalSecret }: mls.KeySchedule) {
  return suite.hpke.exportPublicKey((await suite.hpke.deriveKeyPair(externalSecret)).publicKey)
}

export async function forgeCommit(state: mls.GroupState, plan: Plan) {
  const next = applyProposals(state, plan)
  const proposals = plan.proposals.map(({ proposal, reference }): mls.ProposalOrRef =>
    reference ? { proposalOrRefType: 'reference', reference } : { proposalOrRefType: 'proposal', proposal },
  )
  let { initSecret } = state.keySchedule
  let sender: mls.Sender = { senderType: 'member', leafIndex: next.sender }
  if (plan.sender === undefined) {
    const { enc: kemOutput, secret } = await exportSecret(await externalPub(state.keySchedule), suite)
    const proposal: mls.Proposal = { proposalType: 'external_init', externalInit: { kemOutput } }
    proposals.push({ proposalOrRefType: 'proposal', proposal })
    ;[initSecret, sender] = [secret, { senderType: 'new_member_commit' }]
  }
  const { path, commitSecret } = await addPath(next, plan)
  const wireformat = 'mls_public_message'
  const { framedContent: content, signature } = await createContentCommitSignature(
    state.groupContext,
    wireformat,
    { proposals, path },
    sender,
    plan.authenticatedData,
    plan.signKey,
    suite.signature,
  )
  const { hash, kdf } = suite
  const treeHash = await treeHashRoot(next.tree, hash)
  next.context = await nextEpochContext(
    next.context,
    wireformat,
    content,
    signature,
    treeHash,
    state.confirmationTag,
    hash,
  )
  const secrets = await initializeEpoch(initSecret, commitSecret, next.context, ZEROS(), kdf)
  const { confirmationKey } = secrets.keySchedule
  const confirmationTag = await createConfirmationTag(confirmationKey, next.context.confirmedTranscriptHash, hash)
  const publicMessage = await protectPublicMessage(
    state.keySchedule.membershipKey,
    state.groupContext,
    { wireformat, content, auth: { contentType: 'commit', signature, confirmationTag } },
    suite,
  )
  return { data: pack({ wireformat, publicMessage }), ...(await describe(next, plan, secrets, confirmationTag)) }
}

async function addPath(next: Next, plan: Plan) {
  if (!plan.path) return { path: undefined, commitSecret: ZEROS() }
  const [index, added] = [toLeafIndex(next.sender), next.added.map(({ node }) => node)]
  const [tree, path, pathSecrets] = await createUpdatePath(
    next.tree,
    index,
    next.context,
    plan.path.signKey,
    suite,
    added,
  )
  Object.assign(next, { tree, pathSecrets })
  const { nodeIndex = 0, secret = ZEROS() } = pathSecrets.at(-1) ?? {}
  return { path, commitSecret: await getCommitSecret(tree, toNodeIndex(nodeIndex), secret, suite.kdf) }
}

/** Returns the GroupInfo and the welcome of an epoch. */
async function describe(next: Next, plan: Plan, secrets: EpochSecrets, confirmationTag: Uint8Array) {
  const sign = (extensions: mls.Extension[]) =>
    signGroupInfo(
      { groupContext: next.context, extensions, confirmationTag, signer: next.sender },
      (plan.path ?? plan).signKey,
      suite.signature,
    )
  const tree: mls.Extension = { extensionType: 'ratchet_tree', extensionData: encodeRatchetTree(next.tree) }
  const extensionData = vector(await externalPub(secrets.keySchedule))
  const groupInfo = pack({
    wireformat: 'mls_group_info',
    groupInfo: await sign(plan.extend([{ extensionType: 'external_pub', extensionData }, tree])),
  })
  if (next.added.length === 0) return { groupInfo }
  // Nobody can join without the tree, and the server cannot see whether a welcome has it.
  const extended = plan.extend([tree])
  const inWelcome = await sign(extended.includes(tree) ? extended : [tree])
  const encryptedGroupInfo = await encryptGroupInfo(inWelcome, secrets.welcomeSecret, suite)
  const welcome: mls.Welcome = { cipherSuite: next.context.cipherSuite, secrets: [], encryptedGroupInfo }
  for (const { node, keyPackage } of next.added) {
    const ancestor = firstCommonAncestor(next.tree, toLeafIndex(node / 2), toLeafIndex(next.sender))
    const pathSecret = next.pathSecrets.find(({ nodeIndex }) => nodeIndex === ancestor)?.secret
    const key = await suite.hpke.importPublicKey(keyPackage.initKey)
    const groupSecrets = { joinerSecret: secrets.joinerSecret, pathSecret, psks: [] }
    const { enc, ct } = await encryptGroupSecrets(key, encryptedGroupInfo, groupSecrets, suite.hpke)
    const newMember = await makeKeyPackageRef(keyPackage, suite.hash)
    welcome.secrets.unshift({ newMember, encryptedGroupSecrets: { kemOutput: enc, ciphertext: ct } })
  }
  return { groupInfo, welcome: pack({ wireformat: 'mls_welcome', welcome }) }
}
