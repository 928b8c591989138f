// A member who sends whatever the server accepts from it.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { Catbird, memoryStore, tsMls, type Commit, type Group, type Signer } from '@catbird/client'
import * as mls from 'patched-ts-mls/index.js'
import { fromBase64, randomId, toBase64, toUtf8 } from '../../src/base/bytes.js'
import { accountsOf, encodeCharter, readCharter, union } from '../../src/protection/extension.js'
import { createSetup } from '../../src/mls/tsmls/config.js'
import { Account } from './account.js'
import type { Random } from './random.js'
import type { World } from './world.js'

const engine = await tsMls()
const { suite, config } = await createSetup()
const FLOOD = 25
const PAUSE_MS = 20

type Secret = 'initSecret' | 'membershipKey' | 'externalSecret'
type Forged = Pick<Commit, 'message' | 'groupInfo' | 'welcome'>

const pack = (content: mls.MlsMessageContent) => mls.encodeMlsMessage({ version: 'mls10', ...content })
const stateOf = (group: Group): mls.ClientState => ({
  ...mls.decodeGroupState(group.encode(), 0)![0],
  clientConfig: config,
})
const spoil = (state: mls.ClientState, secret?: Secret): mls.ClientState =>
  secret ? { ...state, keySchedule: { ...state.keySchedule, [secret]: new Uint8Array(randomBytes(32)) } } : state

/** Commits the pending proposals. A secret can be made up `before` the commit, or `after` it for the GroupInfo. */
async function forge(state: mls.ClientState, how: { before?: Secret; after?: Secret; hpke?: mls.Hpke } = {}) {
  const context = { state: spoil(state, how.before), cipherSuite: { ...suite, hpke: how.hpke ?? suite.hpke } }
  const { commit, newState } = await mls.createCommit(context, { wireAsPublicMessage: true })
  const groupInfo = await mls.createGroupInfoWithExternalPubAndRatchetTree(spoil(newState, how.after), [], suite)
  return { message: pack(commit), groupInfo: pack({ wireformat: 'mls_group_info', groupInfo }) }
}

/** Mallory's access to one conversation. She keeps no state, and joins anew for each attack. */
export class Target {
  constructor(
    private readonly world: Pick<World, 'cluster'>,
    private readonly signer: Signer,
    readonly accomplice: string,
    private readonly convoId: string,
  ) {}

  call<T>(method: string, input: object = {}): Promise<T> {
    return this.world.cluster.call<T>(this.signer.did, method, { convoId: this.convoId, ...input })
  }

  async prepareJoin(signer = this.signer): Promise<Commit> {
    const { groupInfo, ratchetTree } = await this.call<{ groupInfo: string; ratchetTree?: string }>('getGroupInfo')
    return engine.joinExternally(signer, fromBase64(groupInfo), {
      ratchetTree: ratchetTree ? fromBase64(ratchetTree) : undefined,
    })
  }

  /** Without `verifiable`, she uses a key that her PDS does not have. */
  async join(verifiable = true): Promise<Group> {
    const { did, deviceId } = this.signer
    const commit = await this.prepareJoin(verifiable ? this.signer : await engine.createSigner(did, deviceId))
    await this.commit(commit)
    return commit.group
  }

  commit({ message, groupInfo, welcome }: Forged, method = 'commit', input: object = {}) {
    const welcomeMessage = welcome && toBase64(welcome)
    return this.call(method, { commit: toBase64(message), groupInfo: toBase64(groupInfo), welcomeMessage, ...input })
  }

  send({ epoch }: Group, message: Uint8Array) {
    return this.call('sendMessage', { epoch, ciphertext: { $bytes: toBase64(message) } })
  }

  /** Proposes the removal of a second leaf of hers, which the server allows. Returns her state with the proposal. */
  async propose(spoiled?: Secret): Promise<mls.ClientState> {
    const spare = await engine.createSigner(this.signer.did, 'spare')
    await this.commit(await this.prepareJoin(spare))
    const group = await this.join()
    const removed = group.peers.find(leaf => leaf.did === spare.did)!.index
    const state = stateOf(group)
    const proposal = { proposalType: 'remove', remove: { removed } } as const
    const { message, newState } = await mls.createProposal(spoil(state, spoiled), true, proposal, suite)
    await this.send(group, pack(message))
    return { ...newState, keySchedule: state.keySchedule }
  }
}

const spoiled = (how: Parameters<typeof forge>[1]) => async (target: Target) =>
  target.commit(await forge(stateOf(await target.join()), how))

/** Sends `count` messages, which `change` can damage. */
async function chatter(target: Target, count: number, change = (message: Uint8Array) => message) {
  let group = await target.join()
  for (let i = 0; i < count; i++) {
    const encrypted = await group.encrypt(toUtf8(randomId()))
    group = encrypted.group
    await target.send(group, change(encrypted.message))
  }
}

const damage = (message: Uint8Array) => message.map((byte, i) => (i === message.length - 1 ? byte ^ 1 : byte))

export const attacks: Record<string, (target: Target, random: Random) => Promise<unknown>> = {
  async filler(target) {
    const header = (await target.prepareJoin()).message.subarray(0, 40)
    return target.call('commit', { commit: toBase64(Buffer.concat([header, randomBytes(200)])) })
  },
  wrongMembershipTag: spoiled({ before: 'membershipKey' }),
  wrongConfirmationTag: spoiled({ before: 'initSecret' }),
  wrongExternalPub: spoiled({ after: 'externalSecret' }),
  wrongPathSecrets(target, random) {
    const seal: mls.Hpke['seal'] = (key, secret, ...rest) =>
      suite.hpke.seal(key, random.chance(0.6) ? damage(secret) : secret, ...rest)
    return spoiled({ hpke: { ...suite.hpke, seal } })(target)
  },
  async removeLeaves(target, random) {
    const group = await target.join()
    // An account's last leaf can only go together with a change of the extension.
    const spare = group.peers.filter((leaf, i) => group.peers.slice(0, i).some(other => other.did === leaf.did))
    const leaves = group.extension && random.chance(0.3) ? spare : group.peers.filter(() => random.chance(0.6))
    const charter = readCharter({ extension: group.extension, leaves: [] })
    const deviceless = union(charter?.deviceless ?? [], accountsOf(leaves))
    const extension = charter && leaves !== spare ? encodeCharter({ ...charter, deviceless }) : undefined
    return target.commit(await group.commit([], leaves, { extension }))
  },
  async addAccomplice(target) {
    type Found = { keyPackages: { did: string; keyPackage: string; keyPackageHash: string }[] }
    const group = await target.join(false)
    if (group.peers.some(leaf => leaf.did === target.accomplice)) return
    const [found] = (await target.call<Found>('getKeyPackages', { dids: target.accomplice })).keyPackages
    const { did, keyPackage, keyPackageHash: hash } = found!
    const input = { didList: [did], keyPackageHashes: [{ did, hash }] }
    await target.commit(await group.commit([fromBase64(keyPackage)], []), 'addMembers', input)
  },
  proposal: target => target.propose(),
  wrongProposal: target => target.propose('membershipKey'),
  commitProposal: async target => target.commit(await forge(await target.propose())),
  commitWrongProposal: async target => target.commit(await forge(await target.propose('membershipKey'))),
  undecryptable: target => chatter(target, 2, damage),
  flood: (target, random) => chatter(target, FLOOD, random.chance(0.5) ? damage : undefined),
}

// Replaces the seed's choice of attacks.
const ATTACKS = process.env.ATTACKS?.split(',')

/** Mallory, and an accomplice whom no honest member adds. */
export class Hostile {
  readonly mallory = new Account('mallory')
  readonly accomplice = new Account('trudy')
  readonly accounts = [this.mallory, this.accomplice]
  /** The kinds of attacks that the server has accepted in full. */
  readonly successes = new Set<string>()
  readonly #random: Random
  readonly #kinds: string[]
  #signer?: Signer

  constructor(private readonly world: World) {
    const random = (this.#random = world.random('attacks'))
    const all = Object.keys(attacks)
    this.#kinds = ATTACKS ?? [random.pick(all)!, ...all.filter(() => random.chance(0.4))]
    for (const kind of this.#kinds) if (!(kind in attacks)) throw new Error(`unknown attack ${kind}`)
  }

  /** Gives both accounts a device with a record and key packages. */
  async register(): Promise<void> {
    await this.#register(this.accomplice)
    this.#signer = await this.#register(this.mallory)
  }

  /** Attacks one of Mallory's conversations. */
  async attack(): Promise<void> {
    const { world, mallory } = this
    const kind = this.#random.pick(this.#kinds)!
    const id = this.#random.pick(await world.writableBy(mallory))
    if (!id) return
    world.ledger.causes.push({ kind: 'attack', convo: id, name: kind, at: world.ledger.now() })
    const target = new Target(world, this.#signer!, this.accomplice.did, id)
    try {
      await target.call('acceptConvo')
      await attacks[kind]!(target, this.#random)
      this.successes.add(kind)
      world.note(`mallory attacks ${id}: ${kind}`)
    } catch (error) {
      world.note(`mallory attacks ${id}: ${kind} fails, ${String(error).slice(0, 160)}`)
    }
  }

  /** Keeps attacking until `work` has ended. */
  async during(work: () => Promise<void>): Promise<void> {
    let done = false
    const attacking = (async () => {
      while (!done) await this.attack().then(() => sleep(PAUSE_MS))
    })()
    await Promise.all([attacking, work().finally(() => (done = true))])
  }

  async #register(account: Account): Promise<Signer> {
    const { cluster, everybody } = this.world
    const { did } = account
    const signer = await engine.createSigner(did, 'laptop')
    const client = await Catbird.open({
      service: cluster.url,
      did,
      deviceId: signer.deviceId,
      token: () => cluster.token(did),
      store: memoryStore(),
      identity: account.identity(everybody),
      engine: { ...engine, createSigner: async () => signer },
    })
    await client.close()
    return signer
  }
}
