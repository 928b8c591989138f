// Follows a group without its secrets: it verifies the signature of each commit, and applies its public part.
// Other checks are left out on purpose. The result only shows who has changed what, and no message is encrypted to it.
import { decode, encode } from '@msgpack/msgpack'
import { makeProposalRef } from 'ts-mls/authenticatedContent.js'
import { nextEpochContext } from 'ts-mls/clientState.js'
import { verifyFramedContentSignature } from 'ts-mls/framedContent.js'
import { decodeGroupContext, encodeGroupContext } from 'ts-mls/groupContext.js'
import { decodeProposal, encodeProposal } from 'ts-mls/proposal.js'
import { findSignaturePublicKey } from 'ts-mls/publicMessage.js'
import {
  addLeafNode,
  decodeRatchetTree,
  encodeRatchetTree,
  removeLeafNode,
  updateLeafNode,
} from 'ts-mls/ratchetTree.js'
import { treeHashRoot } from 'ts-mls/treeHash.js'
import { nodeToLeafIndex, toLeafIndex } from 'ts-mls/treemath.js'
import { applyUpdatePath } from 'ts-mls/updatePath.js'
import { equal, toHex } from '../../base/bytes.js'
import type { DeviceKey, Followed, PublicState, PublicView } from '../engine.js'
import { charterIn } from './config.js'
import { deviceOf, invalid, leavesOf, unpack } from './wire.js'
import * as mls from 'ts-mls'

const MAX_PROPOSALS = 1000

type Observed = Pick<mls.GroupState, 'groupContext' | 'ratchetTree' | 'confirmationTag'>
/** The proposals of the epoch: the reference, the encoded proposal, and the sender's leaf. */
type Pending = [ref: string, proposal: Uint8Array, sender: number][]
type Encoded = [context: Uint8Array, tree: Uint8Array, confirmationTag: Uint8Array, pending: Pending]
type Commit = Extract<mls.PublicMessage['content'], { contentType: 'commit' }>['commit']

export const observe = ({ groupContext, ratchetTree, confirmationTag }: Observed): Uint8Array =>
  encode([encodeGroupContext(groupContext), encodeRatchetTree(ratchetTree), confirmationTag, []] satisfies Encoded)

export async function observeChecked(suite: mls.CiphersuiteImpl, state: PublicState): Promise<Uint8Array> {
  const groupContext = decodeGroupContext(state.groupContext, 0)?.[0]
  const ratchetTree = decodeRatchetTree(state.ratchetTree, 0)?.[0]
  if (!groupContext || !ratchetTree || !equal(await treeHashRoot(ratchetTree, suite.hash), groupContext.treeHash))
    throw invalid('the tree does not belong to the group context')
  return observe({ groupContext, ratchetTree, confirmationTag: state.confirmationTag })
}

export function devicesIn(ratchetTree: Uint8Array): DeviceKey[] {
  try {
    return leavesOf(decodeRatchetTree(ratchetTree, 0)?.[0] ?? []).map(deviceOf)
  } catch {
    return []
  }
}

export async function follow(suite: mls.CiphersuiteImpl, state: Uint8Array, message: Uint8Array): Promise<Followed> {
  const [encodedContext, encodedTree, tag, pending] = decode(state) as Encoded
  const { content, auth } = unpack(message, 'mls_public_message').publicMessage
  const context = decodeGroupContext(encodedContext, 0)?.[0]
  if (context?.epoch !== content.epoch || !equal(content.groupId, context.groupId))
    throw invalid('the message belongs to another group or epoch')
  const tree = decodeRatchetTree(encodedTree, 0)?.[0] ?? []
  const key = findSignaturePublicKey(tree, context, content)
  if (!(await verifyFramedContentSignature(key, 'mls_public_message', content, auth, context, suite.signature)))
    throw invalid('the signature is invalid')
  const before = viewOf(context, tree)
  const index = content.sender.senderType === 'member' ? content.sender.leafIndex : -1
  const sender = before.leaves.find(leaf => leaf.index === index)

  if (content.contentType === 'proposal' && pending.length < MAX_PROPOSALS) {
    const ref = toHex(await makeProposalRef({ wireformat: 'mls_public_message', content, auth }, suite.hash))
    pending.push([ref, encodeProposal(content.proposal), index])
    return { state: encode([encodedContext, encodedTree, tag, pending]), sender, before, after: before }
  }
  if (content.contentType !== 'commit' || auth.contentType !== 'commit') throw invalid('expected a commit')
  const { ratchetTree, extensions = context.extensions } = await applyCommit(
    suite,
    tree,
    content.commit,
    index,
    pending,
  )
  const treeHash = await treeHashRoot(ratchetTree, suite.hash)
  const next = { ...context, extensions }
  const groupContext = await nextEpochContext(
    next,
    'mls_public_message',
    content,
    auth.signature,
    treeHash,
    tag,
    suite.hash,
  )
  const after = viewOf(groupContext, ratchetTree)
  return { state: observe({ groupContext, ratchetTree, confirmationTag: auth.confirmationTag }), sender, before, after }
}

/** `committer` is -1 for an external commit. Proposals are applied in the order of RFC 9420, section 12.3. */
async function applyCommit(
  suite: mls.CiphersuiteImpl,
  tree: mls.RatchetTree,
  commit: Commit,
  committer: number,
  pending: Pending,
) {
  const proposals = commit.proposals.map(item => {
    if (item.proposalOrRefType === 'proposal') return { proposal: item.proposal, sender: committer }
    const [, bytes, sender = -1] = pending.find(([ref]) => ref === toHex(item.reference)) ?? []
    const proposal = bytes && decodeProposal(bytes, 0)?.[0]
    if (!proposal) throw invalid('the commit refers to an unknown proposal')
    return { proposal, sender }
  })
  const existing = (index: number) => {
    if (tree[2 * index]?.nodeType !== 'leaf') throw invalid('the commit changes a blank leaf')
    return toLeafIndex(index)
  }
  let extensions: mls.Extension[] | undefined
  for (const { proposal: p, sender } of proposals) {
    if (p.proposalType === 'group_context_extensions') extensions = p.groupContextExtensions.extensions
    if (p.proposalType === 'update') tree = updateLeafNode(tree, p.update.leafNode, existing(sender))
  }
  for (const { proposal: p } of proposals)
    if (p.proposalType === 'remove') tree = removeLeafNode(tree, existing(p.remove.removed))
  for (const { proposal: p } of proposals)
    if (p.proposalType === 'add') [tree] = addLeafNode(tree, p.add.keyPackage.leafNode)
  const { path } = commit
  if (!path) return { ratchetTree: tree, extensions }
  if (committer >= 0)
    return { ratchetTree: await applyUpdatePath(tree, existing(committer), path, suite.hash), extensions }
  const [extended, node] = addLeafNode(tree, path.leafNode)
  return { ratchetTree: await applyUpdatePath(extended, nodeToLeafIndex(node), path, suite.hash, true), extensions }
}

const viewOf = (context: mls.GroupContext, tree: mls.RatchetTree): PublicView => ({
  extension: charterIn(context),
  leaves: tree.flatMap((node, i) => (node?.nodeType === 'leaf' ? [{ ...deviceOf(node.leaf), index: i / 2 }] : [])),
})
