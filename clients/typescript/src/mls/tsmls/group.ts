import * as mls from 'ts-mls'
import { decryptWithLabel, encryptWithLabel } from 'ts-mls/crypto/hpke.js'
import { encodeGroupContext } from 'ts-mls/groupContext.js'
import { concat, Reader, vector } from '../../base/tls.js'
import type { Commit, CommitOptions, Group, Leaf, Processed, ProcessOptions } from '../engine.js'
import { decryptApplication, encryptApplication, stepLimit } from './application.js'
import { at, charterIn, charterProposal, supportsProtection, WELCOME_DATA, type Setup } from './config.js'
import { Epoch } from './epoch.js'
import { observe } from './observer.js'
import { Ratchets } from './ratchets.js'
import { addProposal, invalid, leavesOf, pack, removeProposal, unpack } from './wire.js'

type Handshake = Extract<mls.MlsMessageContent, { wireformat: 'mls_private_message' | 'mls_public_message' }>

export class TsMlsGroup implements Group {
  readonly #setup: Setup
  readonly #epoch: Epoch
  readonly #ratchets: Ratchets

  private constructor(setup: Setup, epoch: Epoch, ratchets: Ratchets) {
    this.#setup = setup
    this.#epoch = epoch
    this.#ratchets = ratchets
  }

  static fromState(setup: Setup, state: mls.GroupState, before?: Epoch) {
    return new TsMlsGroup(setup, Epoch.fromState(state, before), Ratchets.fromState(state))
  }

  static fromParts(setup: Setup, parts: Record<string, Uint8Array>) {
    const epoch = Epoch.fromParts(parts)
    return new TsMlsGroup(setup, epoch, Ratchets.fromParts(epoch.width, parts))
  }

  get id() {
    return this.#epoch.id
  }

  get epoch() {
    return Number(this.#epoch.state.groupContext.epoch)
  }

  get peers() {
    return this.#epoch.peers
  }

  get hasProposals() {
    return Object.keys(this.#epoch.state.unappliedProposals).length > 0
  }

  get extension() {
    return charterIn(this.#epoch.state.groupContext)
  }

  get canProtect() {
    return leavesOf(this.#epoch.state.ratchetTree).every(supportsProtection)
  }

  observe() {
    return observe(this.#epoch.state)
  }

  encodeContext() {
    return encodeGroupContext(this.#epoch.state.groupContext)
  }

  async encrypt(data: Uint8Array, authenticatedData: Uint8Array = new Uint8Array()) {
    if (this.hasProposals) throw new Error('cannot send an application message while proposals are pending')
    const { message, ratchets } = await encryptApplication(
      this.#setup,
      this.#epoch,
      this.#ratchets,
      data,
      authenticatedData,
    )
    return { message, group: new TsMlsGroup(this.#setup, this.#epoch, ratchets) }
  }

  async commit(
    add: Uint8Array[],
    remove: Leaf[],
    { now = Date.now(), authenticatedData, extension, welcomeExtension, omitTree }: CommitOptions = {},
  ) {
    const { suite, config } = this.#setup
    // A commit may remove a leaf only once: by reference if there is a proposal, otherwise by value.
    const proposed = new Set<number>()
    const unappliedProposals: mls.ClientState['unappliedProposals'] = {}
    for (const [ref, pending] of Object.entries(this.#epoch.state.unappliedProposals)) {
      const index = removedLeaf(pending.proposal)
      if (index === undefined || proposed.has(index)) continue
      if (index !== pending.senderLeafIndex && !remove.some(leaf => leaf.index === index)) continue
      proposed.add(index)
      unappliedProposals[ref] = pending
    }
    const extraProposals = [
      ...remove.filter(leaf => !proposed.has(leaf.index)).map(leaf => removeProposal(leaf.index)),
      ...add.map(message => addProposal(unpack(message, 'mls_key_package').keyPackage)),
      ...(extension ? [charterProposal(extension)] : []),
    ]
    const groupInfoExtensions = welcomeExtension
      ? [{ extensionType: WELCOME_DATA, extensionData: welcomeExtension }]
      : []
    // Commits are public: ts-mls would reuse the key of an encrypted commit that the server has
    // refused, and the GroupInfo reveals the tree anyway. A public message needs no ratchets.
    const { newState, commit, welcome } = await mls.createCommit(
      { state: { ...this.#epoch.with([]), unappliedProposals, clientConfig: at(config, now) }, cipherSuite: suite },
      { extraProposals, ratchetTreeExtension: true, wireAsPublicMessage: true, authenticatedData, groupInfoExtensions },
    )
    return toCommit(this.#setup, newState, commit, { welcome, omitTree })
  }

  async process(bytes: Uint8Array, { skipped }: ProcessOptions = {}): Promise<Processed> {
    const message = unpack(bytes, 'mls_private_message', 'mls_public_message')
    if (message.wireformat === 'mls_public_message' || message.privateMessage.contentType !== 'application')
      return this.#processHandshake(message, stepLimit(skipped))
    const { sender, data, ratchets } = await decryptApplication(
      this.#setup,
      this.#epoch,
      this.#ratchets,
      message.privateMessage,
      stepLimit(skipped),
    )
    return { kind: 'application', group: new TsMlsGroup(this.#setup, this.#epoch, ratchets), sender, data }
  }

  async #processHandshake(message: Handshake, maximumForwardRatchetSteps: number): Promise<Processed> {
    const { suite, config } = this.#setup
    const encrypted = message.wireformat === 'mls_private_message'
    const state = {
      ...this.#epoch.with(encrypted ? this.#ratchets.toSecretTree() : []),
      clientConfig: { ...config, keyRetentionConfig: { ...config.keyRetentionConfig, maximumForwardRatchetSteps } },
    }
    // ts-mls misses the removal of our leaf if the same commit fills the leaf again.
    const rejectOwnRemoval: mls.IncomingMessageCallback = m =>
      m.kind === 'commit' && m.proposals.some(p => removedLeaf(p.proposal) === state.privatePath.leafIndex)
        ? 'reject'
        : 'accept'
    const result = await mls.processMessage(message, state, mls.emptyPskIndex, rejectOwnRemoval, suite)
    if (result.kind !== 'newState') throw invalid('expected a proposal or a commit')
    if (result.actionTaken === 'reject') return { kind: 'removed' }
    const { newState } = result
    if (newState.groupActiveState.kind !== 'active') throw invalid('ReInit is not supported')
    if (newState.groupContext.epoch !== state.groupContext.epoch)
      return { kind: 'commit', group: TsMlsGroup.fromState(this.#setup, newState, this.#epoch) }
    const epoch = this.#epoch.withProposals(newState.unappliedProposals)
    const ratchets = encrypted ? Ratchets.fromState(newState) : this.#ratchets
    return { kind: 'proposal', group: new TsMlsGroup(this.#setup, epoch, ratchets) }
  }

  async encryptTo(leaf: Leaf, label: string, context: Uint8Array, data: Uint8Array) {
    const { hpke } = this.#setup.suite
    const node = this.#epoch.state.ratchetTree[2 * leaf.index]
    if (node?.nodeType !== 'leaf') throw invalid('the leaf is blank')
    const key = await hpke.importPublicKey(node.leaf.hpkePublicKey)
    const { enc, ct } = await encryptWithLabel(key, label, context, data, hpke)
    return concat([vector(enc), vector(ct)])
  }

  async decryptOwn(label: string, context: Uint8Array, ciphertext: Uint8Array) {
    const { hpke } = this.#setup.suite
    const { leafIndex, privateKeys } = this.#epoch.state.privatePath
    const key = await hpke.importPrivateKey(privateKeys[2 * leafIndex] ?? new Uint8Array())
    const reader = new Reader(ciphertext)
    return decryptWithLabel(key, label, context, reader.vector(), reader.vector(), hpke)
  }

  exportSecret(label: string) {
    return mls.mlsExporter(this.#epoch.state.keySchedule.exporterSecret, label, new Uint8Array(), 32, this.#setup.suite)
  }

  encode() {
    return mls.encodeGroupState(this.#epoch.with(this.#ratchets.toSecretTree()))
  }

  encodeParts(): Record<string, Uint8Array> {
    return { ...this.#ratchets.parts, ...this.#epoch.parts }
  }

  /** Returns the state of ts-mls without its ratchets. An app may have wrapped the group in an object of its own. */
  static stateOf(group: Group): mls.GroupState {
    if (#epoch in group) return group.#epoch.with([])
    const decoded = mls.decodeGroupState(group.encode(), 0)
    if (!decoded) throw new TypeError('the group does not encode a state of ts-mls')
    return decoded[0]
  }
}

export async function toCommit(
  setup: Setup,
  state: mls.ClientState,
  commit: mls.MlsMessageContent,
  { welcome, omitTree }: { welcome?: mls.Welcome; omitTree?: boolean },
): Promise<Commit> {
  const isProtected = charterIn(state.groupContext) !== undefined
  const create =
    isProtected && omitTree ? mls.createGroupInfoWithExternalPub : mls.createGroupInfoWithExternalPubAndRatchetTree
  const groupInfo = await create(state, [], setup.suite)
  return {
    message: pack(commit),
    welcome: welcome && pack({ wireformat: 'mls_welcome', welcome }),
    groupInfo: pack({ wireformat: 'mls_group_info', groupInfo }),
    group: TsMlsGroup.fromState(setup, state),
  }
}

const removedLeaf = (p: mls.Proposal) => (p.proposalType === 'remove' ? p.remove.removed : undefined)
