// A protected group with one real client. The other members share one MLS state, because writing as any of them takes
// only that member's signature key. The log is the same as if each had its own.
import assert from 'node:assert/strict'
import type { Catbird, Conversation, KeyPackage, Signer } from '@catbird/client'
import { decode } from '@msgpack/msgpack'
import * as mls from 'patched-ts-mls/index.js'
import { fromBase64, randomId, toBase64 } from '../../src/base/bytes.js'
import { concat } from '../../src/base/tls.js'
import { composeMessage } from '../../src/content/compose.js'
import { reportTag } from '../../src/content/mimi.js'
import { encodeBacklink, encodeMessageId, encodeReportTag } from '../../src/mls/header.js'
import { encryptApplication } from '../../src/mls/tsmls/application.js'
import { createSetup } from '../../src/mls/tsmls/config.js'
import { Epoch } from '../../src/mls/tsmls/epoch.js'
import { TsMlsGroup } from '../../src/mls/tsmls/group.js'
import { deferSecretTrees, Ratchets } from '../../src/mls/tsmls/ratchets.js'
import { addProposal, deviceOf, leavesOf, pack, unpack } from '../../src/mls/tsmls/wire.js'
import { sealBacklink } from '../../src/protection/backlink.js'
import { registerMember } from './baremembers.js'
import type { Cluster } from './cluster.js'

const ADDED_TOGETHER = 50
/** Steps of this prime visit all members, in an order that is unrelated to the tree. */
const STRIDE = 7919

const setup = await createSetup()
const { suite, config } = setup
deferSecretTrees(suite)

/** Writes as any member of a group. */
export class Puppets {
  #ratchets?: Ratchets
  #turn = 0

  private constructor(
    public state: mls.ClientState,
    private readonly signers: Signer[],
  ) {}

  static async join(welcome: Uint8Array, { message, secrets }: KeyPackage, signers: Signer[]): Promise<Puppets> {
    const { keyPackage } = unpack(message, 'mls_key_package')
    const keys = decode(secrets) as mls.PrivateKeyPackage
    const state = await mls.joinGroup(
      unpack(welcome, 'mls_welcome').welcome,
      keyPackage,
      keys,
      mls.emptyPskIndex,
      suite,
    )
    return new Puppets({ ...state, clientConfig: config }, signers)
  }

  /** Returns a key update of the next member. */
  updateKeys() {
    return this.#commit([])
  }

  /** Returns the welcome. */
  async add(keyPackages: Uint8Array[]): Promise<Uint8Array> {
    const proposals = keyPackages.map(message => addProposal(unpack(message, 'mls_key_package').keyPackage))
    const { welcome = assert.fail() } = await this.#commit(proposals)
    return pack({ wireformat: 'mls_welcome', welcome })
  }

  async #commit(extraProposals: mls.Proposal[]) {
    const options = { extraProposals, wireAsPublicMessage: true, ratchetTreeExtension: extraProposals.length > 0 }
    const { did, state } = this.#as(this.#turn++)
    const { newState, commit, welcome } = await mls.createCommit({ state, cipherSuite: suite }, options)
    this.state = newState
    this.#ratchets = undefined
    return { did, message: pack(commit), welcome }
  }

  async encrypt(turn: number, text: string) {
    const { did, state } = this.#as(turn)
    const group = TsMlsGroup.fromState(setup, state)
    const { data } = composeMessage({ did, convoId: group.id }, { text })
    const link = await sealBacklink(group, { number: Date.now(), earlier: [] })
    const header = concat([encodeMessageId(randomId()), encodeBacklink(link), encodeReportTag(reportTag(data))])
    const sent = await encryptApplication(
      setup,
      Epoch.fromState(state),
      this.#ratchets ?? Ratchets.fromState(state),
      data,
      header,
    )
    this.#ratchets = sent.ratchets
    return { did, epoch: group.epoch, message: sent.message }
  }

  #as(turn: number) {
    const { did, privateKey } = this.signers[(turn * STRIDE) % this.signers.length] ?? assert.fail()
    const leafIndex = leavesOf(this.state.ratchetTree).findIndex(leaf => deviceOf(leaf).did === did)
    return {
      did,
      state: { ...this.state, signaturePrivateKey: privateKey, privatePath: { leafIndex, privateKeys: {} } },
    }
  }
}

/**
 * Lets `creator` start a group of `size` members, and add the account that `newcomer` returns together with the last
 * ones. No client must commit while the others write.
 */
export async function largeGroup(
  cluster: Cluster,
  creator: Catbird,
  size: number,
  newcomer?: (chat: Conversation) => Promise<string>,
) {
  const members = []
  while (members.length < size - 1) members.push(await registerMember(cluster, `did:plc:${randomId().slice(0, 24)}`))
  const signers = members.map(({ signer }) => signer)
  const chat = await creator.create({ name: 'Climbing' })
  const convoId = chat.id
  for (let i = 0; i < signers.length; i += ADDED_TOGETHER) {
    const dids = signers.slice(i, i + ADDED_TOGETHER).map(({ did }) => did)
    await chat.add(...dids, ...(newcomer && i + ADDED_TOGETHER >= signers.length ? [await newcomer(chat)] : []))
    for (const did of dids) await cluster.call(did, 'acceptConvo', { convoId })
  }
  const { signer, keyPackage } = members.at(-1) ?? assert.fail()
  const { welcome } = await cluster.call<{ welcome: string }>(signer.did, 'getWelcome', {
    convoId,
    deviceId: signer.deviceId,
  })
  const puppets = await Puppets.join(fromBase64(welcome), keyPackage, signers)
  return {
    convoId,
    async updateKeys(count = 1): Promise<void> {
      for (let i = 0; i < count; i++) {
        const { did, message } = await puppets.updateKeys()
        const groupInfo = await mls.createGroupInfoWithExternalPub(puppets.state, [], suite)
        const input = {
          commit: toBase64(message),
          groupInfo: toBase64(pack({ wireformat: 'mls_group_info', groupInfo })),
        }
        await cluster.call(did, 'commit', { convoId, ...input })
      }
    },
    /** Returns the fields of the message's push. */
    async post(text: string, member = 0) {
      const { did, epoch, message } = await puppets.encrypt(member, text)
      const ciphertext = { $bytes: toBase64(message) }
      const { seq } = await cluster.call<{ seq: number }>(did, 'sendMessage', { convoId, epoch, ciphertext })
      return { convoId, seq }
    },
  }
}
