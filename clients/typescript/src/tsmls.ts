import { decode, encode } from '@msgpack/msgpack'
import { expand, extract } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import * as mls from 'ts-mls'
import { defaultClientConfig } from 'ts-mls/clientConfig.js'
import { ratchetTreeFromExtension } from 'ts-mls/groupInfo.js'
import { makeKeyPackageRef } from 'ts-mls/keyPackage.js'
import { decryptSenderData } from 'ts-mls/privateMessage.js'
import { equal, fromHex, fromUtf8, toHex, toUtf8 } from './bytes.js'
import type { Commit, DeviceKey, Engine, Group, Leaf, Processed, Signer } from './engine.js'
import { CatbirdError } from './errors.js'

const CIPHER_SUITE = 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519'
const DAY_SECONDS = 86_400n

const clientConfig: mls.ClientConfig = {
  ...defaultClientConfig,
  // The log is ordered, so old keys are never needed. TsMlsGroup drops those of past epochs.
  // Expired messages leave gaps that the ratchet has to skip.
  keyRetentionConfig: { retainKeysForEpochs: 1, retainKeysForGenerations: 0, maximumForwardRatchetSteps: 10_000 },
  // A device that has lost its state has the same identity, but a new signature key.
  keyPackageEqualityConfig: {
    compareKeyPackages: (a, b) => identityOf(a.leafNode) === identityOf(b.leafNode),
    compareKeyPackageToLeafNode: (a, leaf) => identityOf(a.leafNode) === identityOf(leaf),
  },
}

/** Returns the default engine, which uses ts-mls and Web Crypto. */
export async function tsMls(): Promise<Engine> {
  const suite = await mls.getCiphersuiteImpl(mls.getCiphersuiteFromName(CIPHER_SUITE))
  // A commit hashes hundreds of short inputs. For those, JavaScript is faster than calling Web Crypto.
  suite.hash.digest = async data => sha256(data)
  suite.kdf.extract = async (salt, secret) => extract(sha256, secret, salt)
  suite.kdf.expand = async (key, info, length) => expand(sha256, key, info, length)

  function generate(signer: Signer) {
    const now = BigInt(Math.floor(Date.now() / 1000))
    return mls.generateKeyPackageWithKey(
      { credentialType: 'basic', identity: toUtf8(`${signer.did}#${signer.deviceId}`) },
      { versions: ['mls10'], ciphersuites: [CIPHER_SUITE], extensions: [], proposals: [], credentials: ['basic'] },
      { notBefore: now - DAY_SECONDS, notAfter: now + 91n * DAY_SECONDS }, // The server offers it for 90 days.
      [],
      { signKey: signer.privateKey, publicKey: signer.signatureKey },
      suite,
    )
  }

  return {
    cipherSuite: CIPHER_SUITE,

    async createSigner(did, deviceId) {
      const { publicKey, signKey } = await suite.signature.keygen()
      return { did, deviceId, signatureKey: publicKey, privateKey: signKey }
    },

    async createKeyPackage(signer) {
      const { publicPackage, privatePackage } = await generate(signer)
      return {
        message: pack({ wireformat: 'mls_key_package', keyPackage: publicPackage }),
        secrets: encode(privatePackage),
      }
    },

    keyPackageOwner: message => deviceOf(unpack(message, 'mls_key_package').keyPackage.leafNode),

    async createGroup(signer, id) {
      const { publicPackage, privatePackage } = await generate(signer)
      return new TsMlsGroup(
        suite,
        await mls.createGroup(fromHex(id), publicPackage, privatePackage, [], suite, clientConfig),
      )
    },

    async join(message, keyPackages) {
      const { welcome } = unpack(message, 'mls_welcome')
      for (const used of keyPackages) {
        const { keyPackage } = unpack(used.message, 'mls_key_package')
        const ref = await makeKeyPackageRef(keyPackage, suite.hash)
        if (!welcome.secrets.some(s => equal(s.newMember, ref))) continue
        const secrets = decode(used.secrets) as mls.PrivateKeyPackage
        const state = await mls.joinGroup(welcome, keyPackage, secrets, mls.emptyPskIndex, suite)
        return { group: new TsMlsGroup(suite, state), used }
      }
      throw new CatbirdError('InvalidMessage', 'the welcome matches no key package of this device')
    },

    async joinExternally(signer, message) {
      const { groupInfo } = unpack(message, 'mls_group_info')
      const { publicPackage, privatePackage } = await generate(signer)
      const tree = ratchetTreeFromExtension(groupInfo) ?? []
      // With resync, ts-mls loops forever unless the tree has a matching leaf.
      const resync = tree.some(n => n?.nodeType === 'leaf' && identityOf(n.leaf) === identityOf(publicPackage.leafNode))
      const { publicMessage, newState } = await mls.joinGroupExternal(
        groupInfo,
        publicPackage,
        privatePackage,
        resync,
        suite,
        undefined,
        clientConfig,
      )
      return toCommit(suite, newState, { wireformat: 'mls_public_message', publicMessage })
    },

    decode(bytes) {
      const state = mls.decodeGroupState(bytes, 0)?.[0]
      if (!state) throw new CatbirdError('StoreFailed', 'the stored MLS state is invalid')
      return new TsMlsGroup(suite, state)
    },
  }
}

class TsMlsGroup implements Group {
  readonly #state: mls.ClientState

  constructor(
    private readonly suite: mls.CiphersuiteImpl,
    state: mls.GroupState,
  ) {
    this.#state = { ...state, clientConfig, historicalReceiverData: new Map() }
  }

  get id() {
    return toHex(this.#state.groupContext.groupId)
  }

  get epoch() {
    return Number(this.#state.groupContext.epoch)
  }

  get peers() {
    const { ratchetTree, privatePath } = this.#state
    return ratchetTree.flatMap((node, i) =>
      node?.nodeType === 'leaf' && i / 2 !== privatePath.leafIndex ? [{ ...deviceOf(node.leaf), index: i / 2 }] : [],
    )
  }

  get hasProposals() {
    return Object.keys(this.#state.unappliedProposals).length > 0
  }

  async encrypt(data: Uint8Array) {
    const { privateMessage, newState } = await mls.createApplicationMessage(this.#state, data, this.suite)
    return {
      message: pack({ wireformat: 'mls_private_message', privateMessage }),
      group: new TsMlsGroup(this.suite, newState),
    }
  }

  async commit(add: Uint8Array[], remove: Leaf[]) {
    // A commit may remove a leaf only once: by reference if there is a proposal, otherwise by value.
    const proposed = new Set<number>()
    const unappliedProposals: mls.ClientState['unappliedProposals'] = {}
    for (const [ref, pending] of Object.entries(this.#state.unappliedProposals)) {
      const index = removedLeaf(pending.proposal)
      if (index === undefined || proposed.has(index)) continue
      if (index !== pending.senderLeafIndex && !remove.some(leaf => leaf.index === index)) continue
      proposed.add(index)
      unappliedProposals[ref] = pending
    }
    const extraProposals = [
      ...remove
        .filter(leaf => !proposed.has(leaf.index))
        .map((leaf): mls.Proposal => ({ proposalType: 'remove', remove: { removed: leaf.index } })),
      ...add.map((k): mls.Proposal => ({
        proposalType: 'add',
        add: { keyPackage: unpack(k, 'mls_key_package').keyPackage },
      })),
    ]
    // Commits are public: ts-mls would reuse the key of an encrypted commit that the server has
    // refused, and the GroupInfo reveals the tree anyway.
    const { newState, commit, welcome } = await mls.createCommit(
      { state: { ...this.#state, unappliedProposals }, cipherSuite: this.suite },
      { extraProposals, ratchetTreeExtension: true, wireAsPublicMessage: true },
    )
    return toCommit(this.suite, newState, commit, welcome)
  }

  async process(bytes: Uint8Array): Promise<Processed> {
    const state = this.#state
    const message = unpack(bytes, 'mls_private_message', 'mls_public_message')
    // ts-mls misses the removal of our leaf if the same commit fills the leaf again.
    const rejectOwnRemoval: mls.IncomingMessageCallback = m =>
      m.kind === 'commit' && m.proposals.some(p => removedLeaf(p.proposal) === state.privatePath.leafIndex)
        ? 'reject'
        : 'accept'
    const result = await mls.processMessage(message, state, mls.emptyPskIndex, rejectOwnRemoval, this.suite)
    const group = new TsMlsGroup(this.suite, result.newState)
    if (result.kind === 'newState') {
      if (result.actionTaken === 'reject') return { kind: 'removed' }
      if (result.newState.groupActiveState.kind !== 'active')
        throw new CatbirdError('InvalidMessage', 'ReInit is not supported')
      return { kind: group.epoch === this.epoch ? 'proposal' : 'commit', group }
    }
    // ts-mls has verified the sender's signature, but does not return the sender.
    const { privateMessage } = unpack(bytes, 'mls_private_message')
    const senderData = await decryptSenderData(privateMessage, state.keySchedule.senderDataSecret, this.suite)
    const sender = this.peers.find(leaf => leaf.index === senderData?.leafIndex)
    if (!sender) throw new CatbirdError('InvalidMessage', 'the sender is not in the group')
    return { kind: 'application', group, sender, data: result.message }
  }

  exportSecret(label: string) {
    return mls.mlsExporter(this.#state.keySchedule.exporterSecret, label, new Uint8Array(), 32, this.suite)
  }

  encode() {
    return mls.encodeGroupState(this.#state)
  }
}

async function toCommit(
  suite: mls.CiphersuiteImpl,
  state: mls.ClientState,
  commit: mls.MlsMessageContent,
  welcome?: mls.Welcome,
): Promise<Commit> {
  const groupInfo = await mls.createGroupInfoWithExternalPubAndRatchetTree(state, [], suite)
  return {
    message: pack(commit),
    welcome: welcome && pack({ wireformat: 'mls_welcome', welcome }),
    groupInfo: pack({ wireformat: 'mls_group_info', groupInfo }),
    group: new TsMlsGroup(suite, state),
  }
}

const removedLeaf = (p: mls.Proposal) => (p.proposalType === 'remove' ? p.remove.removed : undefined)

const identityOf = ({ credential }: mls.LeafNode) =>
  credential.credentialType === 'basic' ? fromUtf8(credential.identity) : ''

function deviceOf(leaf: mls.LeafNode): DeviceKey {
  const [did = '', ...rest] = identityOf(leaf).split('#')
  return { did, deviceId: rest.join('#'), signatureKey: leaf.signaturePublicKey }
}

const pack = (content: mls.MlsMessageContent) => mls.encodeMlsMessage({ version: 'mls10', ...content })

function unpack<F extends mls.MlsMessageContent['wireformat']>(bytes: Uint8Array, ...formats: F[]) {
  const message: mls.MlsMessageContent | undefined = mls.decodeMlsMessage(bytes, 0)?.[0]
  if (!formats.some(f => f === message?.wireformat))
    throw new CatbirdError('InvalidMessage', `expected ${formats.join(' or ')}`)
  return message as Extract<mls.MlsMessageContent, { wireformat: F }>
}
