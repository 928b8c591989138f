import assert from 'node:assert/strict'
import * as mls from 'ts-mls'
import { createGroupInfo } from 'ts-mls/createCommit.js'
import { makeKeyPackageRef } from 'ts-mls/keyPackage.js'
import { decryptSenderData } from 'ts-mls/privateMessage.js'
import { decodeRatchetTree, encodeRatchetTree } from 'ts-mls/ratchetTree.js'
import {
  CIPHER_SUITE,
  concat,
  decodeProfile,
  decodeRoles,
  encodeRoles,
  EXTENSION,
  FIELD,
  LABEL,
  Reader,
  readField,
  sha256,
  text,
  unseal,
  utf8,
  vector,
} from './formats.js'
import type { Library, Submit } from './library.js'

const DAY = 86_400n
const ASK_FOR_PROFILE = Uint8Array.of(FIELD.requests, 1, 1)
const NO_CONFIRMATION = Uint8Array.of(0)
const suite = await mls.getCiphersuiteImpl(mls.getCiphersuiteFromName(CIPHER_SUITE))

// ts-mls takes the data of external_pub for a key, although it has a length prefix.
const importPublicKey = (key: Uint8Array) =>
  suite.hpke.importPublicKey(key.length === 33 ? new Reader(key).vector() : key)
const joiningSuite = { ...suite, hpke: { ...suite.hpke, importPublicKey } }

const wrap = (content: mls.MlsMessageContent) => mls.encodeMlsMessage({ version: 'mls10', ...content })
const unwrap = (bytes: Uint8Array) => mls.decodeMlsMessage(bytes, 0)?.[0] ?? assert.fail('not an MLSMessage')
const find = (list: mls.Extension[], type: number) => list.find(e => e.extensionType === type)?.extensionData

function identityOf(node: mls.Node | undefined) {
  const credential = node?.nodeType === 'leaf' ? node.leaf.credential : undefined
  return credential?.credentialType === 'basic' ? text(credential.identity) : ''
}

/** Protected conversations on ts-mls as it is published, without Catbird's patches. */
export class TsMls implements Library {
  readonly #packages: Awaited<ReturnType<typeof mls.generateKeyPackage>>[] = []
  #state!: mls.ClientState
  #profile?: Uint8Array

  private constructor(
    private readonly identity: string,
    private readonly keys: { signKey: Uint8Array; publicKey: Uint8Array },
  ) {}

  static async open(this: void, identity: string) {
    return new TsMls(identity, await suite.signature.keygen())
  }

  sign(data: Uint8Array) {
    return suite.signature.sign(this.keys.signKey, data)
  }

  get signatureKey() {
    return this.keys.publicKey
  }

  /** Undefined in a plain conversation. */
  get roles() {
    const data = find(this.#state.groupContext.extensions, EXTENSION.group)
    return data && decodeRoles(data)
  }

  /** Undefined unless the device has the profile that the group has agreed on. */
  get profile() {
    const current = this.#currentProfile()
    return current && decodeProfile(current)
  }

  async keyPackages(count: number) {
    const created = await Promise.all(Array.from({ length: count }, () => this.#newPackage()))
    this.#packages.push(...created)
    return created.map(k => wrap({ wireformat: 'mls_key_package', keyPackage: k.publicPackage }))
  }

  async create(groupId: Uint8Array, protection?: { admin: string; profile: Uint8Array }) {
    const { publicPackage, privatePackage } = await this.#newPackage()
    const extensions = protection ? protect(protection.admin, protection.profile) : []
    this.#state = await mls.createGroup(groupId, publicPackage, privatePackage, extensions, suite)
    this.#profile = protection?.profile
  }

  async join(bytes: Uint8Array) {
    const message = unwrap(bytes)
    assert(message.wireformat === 'mls_welcome')
    const { welcome } = message
    for (const { publicPackage, privatePackage } of this.#packages) {
      const ref = Buffer.from(await makeKeyPackageRef(publicPackage, suite.hash))
      if (!welcome.secrets.some(secret => ref.equals(secret.newMember))) continue
      const joined = await mls.joinGroupWithExtensions(welcome, publicPackage, privatePackage, mls.emptyPskIndex, suite)
      this.#state = joined[0]
      this.#profile = find(joined[1], EXTENSION.profile)?.slice(1)
      return
    }
    assert.fail('the welcome is for another device')
  }

  async joinExternally(bytes: Uint8Array, tree: Uint8Array | undefined, submit: Submit) {
    const message = unwrap(bytes)
    assert(message.wireformat === 'mls_group_info')
    const roles = find(message.groupInfo.groupContext.extensions, EXTENSION.group)
    const { publicPackage, privatePackage } = await this.#newPackage()
    const { publicMessage, newState } = await mls.joinGroupExternal(
      message.groupInfo,
      publicPackage,
      privatePackage,
      false,
      joiningSuite,
      tree && decodeRatchetTree(tree, 0)?.[0],
      undefined,
      roles && decodeRoles(roles).profileHash.length > 0 ? ASK_FOR_PROFILE : undefined,
    )
    const commit = wrap({ wireformat: 'mls_public_message', publicMessage })
    await submit({ commit, groupInfo: await groupInfoOf(newState) })
    this.#state = newState
  }

  async commit(add: Uint8Array[], remove: string[], submit: Submit) {
    const leafIndex = (identity: string) => this.#state.ratchetTree.findIndex(n => identityOf(n) === identity) / 2
    const extraProposals = [
      ...remove.map((identity): mls.Proposal => ({ proposalType: 'remove', remove: { removed: leafIndex(identity) } })),
      ...add.map(unwrap).map((message): mls.Proposal => {
        assert(message.wireformat === 'mls_key_package')
        return { proposalType: 'add', add: { keyPackage: message.keyPackage } }
      }),
    ]
    const extensionData = concat(NO_CONFIRMATION, this.#currentProfile() ?? new Uint8Array())
    const groupInfoExtensions = this.roles ? [{ extensionType: EXTENSION.profile, extensionData }] : []
    const { commit, welcome, newState } = await mls.createCommit(
      { state: this.#state, cipherSuite: suite },
      { extraProposals, groupInfoExtensions, wireAsPublicMessage: true, ratchetTreeExtension: true },
    )
    await submit({
      commit: wrap(commit),
      groupInfo: await groupInfoOf(newState),
      welcome: welcome && wrap({ wireformat: 'mls_welcome', welcome }),
    })
    this.#state = newState
  }

  async encrypt(data: Uint8Array) {
    const { privateMessage, newState } = await mls.createApplicationMessage(this.#state, data, suite)
    this.#state = newState
    return wrap({ wireformat: 'mls_private_message', privateMessage })
  }

  async process(bytes: Uint8Array) {
    const message = unwrap(bytes)
    if (message.wireformat === 'mls_private_message') return this.#decrypt(message.privateMessage)
    assert(message.wireformat === 'mls_public_message')
    const sealed = readField(message.publicMessage.content.authenticatedData, FIELD.profile)
    if (sealed.length > 0) this.#profile = unseal(await this.exportKey(LABEL.profile), sealed)
    this.#state = (
      await mls.processPublicMessage(this.#state, message.publicMessage, mls.emptyPskIndex, suite)
    ).newState
  }

  epoch() {
    return Promise.resolve(Number(this.#state.groupContext.epoch))
  }

  leaves() {
    const leaves = this.#state.ratchetTree.filter(node => node?.nodeType === 'leaf')
    return Promise.resolve(
      leaves.map(node => ({
        identity: identityOf(node),
        signatureKey: node.leaf.signaturePublicKey,
        hasKey: (key: Uint8Array) => Buffer.from(key).equals(node.leaf.signaturePublicKey),
      })),
    )
  }

  exportKey(label: string) {
    return mls.mlsExporter(this.#state.keySchedule.exporterSecret, label, new Uint8Array(), 32, suite)
  }

  async #decrypt(message: mls.PrivateMessage) {
    const sender = await decryptSenderData(message, this.#state.keySchedule.senderDataSecret, suite)
    const result = await mls.processPrivateMessage(this.#state, message, mls.emptyPskIndex, suite)
    assert(sender && result.kind === 'applicationMessage')
    this.#state = result.newState
    return { sender: identityOf(this.#state.ratchetTree[2 * sender.leafIndex]), data: result.message }
  }

  #currentProfile() {
    const hash = Buffer.from(this.roles?.profileHash ?? [])
    return this.#profile && hash.equals(sha256(this.#profile)) ? this.#profile : undefined
  }

  #newPackage() {
    const now = BigInt(Math.floor(Date.now() / 1000))
    return mls.generateKeyPackageWithKey(
      { credentialType: 'basic', identity: utf8(this.identity) },
      {
        versions: ['mls10'],
        ciphersuites: [CIPHER_SUITE],
        extensions: [EXTENSION.standardForms, EXTENSION.group],
        proposals: [],
        credentials: ['basic'],
      },
      { notBefore: now - DAY, notAfter: now + 91n * DAY },
      [],
      this.keys,
      suite,
    )
  }
}

/** Returns the context's extensions for a new protected conversation. */
function protect(admin: string, profile: Uint8Array): mls.Extension[] {
  const required = { extensionTypes: [EXTENSION.group], proposalTypes: [], credentialTypes: [] }
  const policy = { add: 'members', remove: 'admins', profile: 'admins' } as const
  const roles = { admins: [admin], deviceless: [], ...policy, profileHash: sha256(profile) }
  return [
    { extensionType: 'required_capabilities', extensionData: mls.encodeRequiredCapabilities(required) },
    { extensionType: EXTENSION.group, extensionData: encodeRoles(roles) },
  ]
}

/** The GroupInfo of a protected conversation contains the tree only in the first epoch. */
async function groupInfoOf(state: mls.ClientState) {
  const { groupContext, confirmationTag, keySchedule, ratchetTree } = state
  const { publicKey } = await suite.hpke.deriveKeyPair(keySchedule.externalSecret)
  const extensions: mls.Extension[] = [
    { extensionType: 'external_pub', extensionData: vector(await suite.hpke.exportPublicKey(publicKey)) },
  ]
  if (groupContext.epoch === 1n || !find(groupContext.extensions, EXTENSION.group))
    extensions.push({ extensionType: 'ratchet_tree', extensionData: encodeRatchetTree(ratchetTree) })
  const groupInfo = await createGroupInfo(groupContext, confirmationTag, state, extensions, suite)
  return wrap({ wireformat: 'mls_group_info', groupInfo })
}
