import assert from 'node:assert/strict'
import type { Signer } from '@catbird/client'
import type * as mls from 'patched-ts-mls/index.js'
import { signKeyPackage } from 'patched-ts-mls/keyPackage.js'
import { encodeLeafNodeTBS, signLeafNodeKeyPackage } from 'patched-ts-mls/leafNode.js'
import { signWithLabel } from 'patched-ts-mls/crypto/signature.js'
import { toHex, toUtf8 } from '../../../src/base/bytes.js'
import { capabilities } from '../../../src/mls/tsmls/config.js'
import { deviceOf } from '../../../src/mls/tsmls/wire.js'
import { engine, GROUP_ID, suite, SUITE } from '../support.js'
import type { Plan } from './forge.js'
import type { Mutations } from './mutations.js'

const MAX_LEAVES = 7

/** Invents changes by other members than the one at leaf 0. */
export class Planner {
  state!: mls.GroupState
  readonly #signKeys = new Map<string, Uint8Array>()
  #names = 0
  #sender = 0

  constructor(private readonly random: Mutations) {}

  get others(): number[] {
    return this.state.ratchetTree.flatMap((node, i) => (node?.nodeType === 'leaf' && i > 0 ? [i / 2] : []))
  }

  async newSigner(did = `did:example:${String(++this.#names)}`, deviceId = String(++this.#names)): Promise<Signer> {
    const signer = await engine.createSigner(did, deviceId)
    this.#signKeys.set(toHex(signer.signatureKey), signer.privateKey)
    return signer
  }

  signKey(index: number): Uint8Array {
    return this.#signKeys.get(toHex(this.#leaf(index).signaturePublicKey)) ?? assert.fail('unknown key')
  }

  /** Returns a proposal that `sender` sends on its own. */
  async proposal(sender: number): Promise<mls.Proposal> {
    this.#sender = sender
    if (this.random.chance(0.2)) return { proposalType: 'remove', remove: { removed: sender } }
    const { leaf, signKey } = await this.#nextLeaf(sender)
    const fields = { ...leaf, leafNodeSource: 'update' } as const
    const signed = encodeLeafNodeTBS({ ...fields, groupId: Buffer.from(GROUP_ID, 'hex'), leafIndex: sender })
    const signature = await signWithLabel(signKey, 'LeafNodeTBS', signed, suite.signature)
    return { proposalType: 'update', update: { leafNode: { ...fields, signature } } }
  }

  async commit(isProtected: boolean): Promise<Plan> {
    const { random, others } = this
    const sender = (this.#sender = random.one(others))
    const common = {
      authenticatedData: random.authenticatedData(),
      extend: (extensions: mls.Extension[]) => random.extensions(extensions, isProtected ? 0.05 : 0.3),
    }
    const remove = (removed: number) => ({ proposal: { proposalType: 'remove', remove: { removed } } as const })
    if (random.chance(0.2)) {
      const rejoins = random.chance(0.5) || others.length >= MAX_LEAVES
      const path = rejoins
        ? await this.#nextLeaf(sender)
        : await this.#newLeaf(await this.newSigner(deviceOf(this.#leaf(sender)).did))
      return { ...common, signKey: path.signKey, path, proposals: rejoins ? [remove(sender)] : [] }
    }
    const proposals: Plan['proposals'] = Object.entries(this.state.unappliedProposals)
      .filter(([, pending]) => pending.senderLeafIndex !== sender && random.chance(0.8))
      .map(([ref, p]) => ({ proposal: p.proposal, sender: p.senderLeafIndex, reference: Buffer.from(ref, 'base64') }))
    const target = random.pick(others.filter(index => index !== sender))
    if (target && random.chance(others.length / 10)) proposals.push(remove(target))
    if (others.length < MAX_LEAVES && random.chance(0.5))
      for (let n = random.one([1, 1, 1, 2]); n > 0; n--)
        proposals.push({ proposal: { proposalType: 'add', add: { keyPackage: await this.#keyPackage() } } })
    if (random.chance(0.25)) proposals.push({ proposal: this.#extensionsProposal(isProtected) })
    const path = random.chance(0.85) ? await this.#nextLeaf(sender) : undefined
    return { ...common, sender, signKey: this.signKey(sender), path, proposals: random.shuffled(proposals) }
  }

  #extensionsProposal(isProtected: boolean): mls.Proposal {
    const { random } = this
    const possible: mls.Extension[] = [
      { extensionType: 'required_capabilities', extensionData: random.requirements() },
      { extensionType: 'external_senders', extensionData: random.externalSenders() },
      { extensionType: 0xf0c0, extensionData: random.data() },
    ]
    const chosen = isProtected
      ? this.state.groupContext.extensions.map(e =>
          random.chance(0.2) ? { ...e, extensionData: random.bytes(e.extensionData) } : e,
        )
      : possible.filter(() => random.chance(0.5))
    const extensions = random.extensions(random.shuffled(chosen), 0.1)
    return { proposalType: 'group_context_extensions', groupContextExtensions: { extensions } }
  }

  #leaf(index: number): mls.LeafNode {
    const node = this.state.ratchetTree[2 * index]
    assert(node?.nodeType === 'leaf')
    return node.leaf
  }

  /** Returns a new key, or sometimes one that the sender's change is about to replace. */
  #encryptionKey(): Uint8Array {
    const used = this.state.ratchetTree.flatMap((node, i) => {
      if (node?.nodeType === 'parent') return [node.parent.hpkePublicKey]
      return node && i === 2 * this.#sender ? [node.leaf.hpkePublicKey] : []
    })
    return used.length > 0 && this.random.chance(0.15) ? this.random.one(used) : this.random.data(32)
  }

  async #nextLeaf(index: number) {
    const { did, deviceId, signatureKey } = deviceOf(this.#leaf(index))
    const same = { did, deviceId, signatureKey, privateKey: this.signKey(index) }
    return this.#newLeaf(this.random.chance(0.2) ? await this.newSigner(did, deviceId) : same)
  }

  async #newLeaf({ did, deviceId, signatureKey, privateKey }: Signer, used: mls.Extension[] = []) {
    const { random } = this
    const extensions = random.extensions()
    const listed = capabilities.extensions.filter(type => type !== 0xf0c0 || random.chance(0.8))
    const fields = {
      leafNodeSource: 'key_package',
      hpkePublicKey: this.#encryptionKey(),
      signaturePublicKey: signatureKey,
      credential: { credentialType: 'basic', identity: toUtf8(`${did}#${deviceId}`) },
      capabilities: random.capabilities({ ...capabilities, extensions: listed }, [...extensions, ...used]),
      lifetime: { notBefore: 0n, notAfter: random.one([2n ** 32n, 2n ** 63n, 2n ** 64n - 1n]) },
      extensions,
    } as const
    return { leaf: await signLeafNodeKeyPackage(fields, privateKey, suite.signature), signKey: privateKey }
  }

  async #keyPackage(): Promise<mls.KeyPackage> {
    const { random } = this
    const [signer, extensions, other] = [await this.newSigner(), random.extensions(), this.#sender]
    const stolen = { signatureKey: this.#leaf(other).signaturePublicKey, privateKey: this.signKey(other) }
    const { leaf, signKey } = await this.#newLeaf({ ...signer, ...(random.chance(0.1) && stolen) }, extensions)
    const fields = { version: 'mls10', cipherSuite: SUITE, initKey: random.data(32), leafNode: leaf } as const
    return signKeyPackage({ ...fields, extensions }, signKey, suite.signature)
  }
}
