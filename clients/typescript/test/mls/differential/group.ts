import assert from 'node:assert/strict'
import type { Engine, Group, KeyPackage, Signer } from '@catbird/client'
import * as mls from 'patched-ts-mls/index.js'
import { toHex } from '../../../src/base/bytes.js'
import { encodeCharter, readCharter } from '../../../src/protection/extension.js'
import { decodeAs, engine as current, GROUP_ID } from '../support.js'
import { forgeCommit, forgeProposal } from './forge.js'
import type { Mutations } from './mutations.js'
import { Planner } from './planner.js'
import type { Reading, Server } from './server.js'

export const CREATOR = 'did:example:creator'

/** A group in which a client must follow every forged change that the server accepts. */
export class ForgedGroup {
  readonly counts = { accepted: 0, refused: 0, proposals: 0, welcomes: 0 }
  group!: Group
  readonly #planner: Planner
  #observed!: Uint8Array

  constructor(
    private readonly server: Server,
    private readonly random: Mutations,
    private readonly isProtected: boolean,
    private readonly engine: Required<Engine> = current,
  ) {
    this.#planner = new Planner(random)
  }

  async create(): Promise<this> {
    const { engine } = this
    const signers = await Promise.all([1, 2, 3].map(() => this.#planner.newSigner()))
    const packages = await Promise.all(signers.map(async signer => (await current.createKeyPackage(signer)).message))
    const policy = { add: 'members', remove: 'members', profile: 'members' } as const
    const charter = encodeCharter({ admins: [CREATOR], deviceless: [], policy, profileHash: '' })
    const empty = await engine.createGroup(await engine.createSigner(CREATOR, 'first'), GROUP_ID)
    const { message, groupInfo, welcome, group } = await empty.commit(packages, [], {
      extension: this.isProtected ? charter : undefined,
    })
    const input = { data: message, groupInfo, welcome, protected: this.isProtected }
    assert.equal((await this.server.read({ kind: 'create', ...input })).error, undefined)
    this.#store(group)
    this.#observed = group.observe?.() ?? assert.fail('the engine cannot observe')
    return this
  }

  async step(): Promise<void> {
    if (this.random.chance(0.35)) await this.#propose()
    const plan = await this.#planner.commit(this.isProtected)
    const invites = plan.proposals.some(({ proposal }) => proposal.proposalType === 'add') && this.random.chance(0.7)
    const invitee = invites ? await this.engine.createKeyPackage(await this.#planner.newSigner()) : undefined
    if (invitee) {
      const { keyPackage } = decodeAs('mls_key_package', invitee.message)
      plan.proposals.push({ proposal: { proposalType: 'add', add: { keyPackage } } })
    }
    const commit = await forgeCommit(this.#planner.state, plan)
    // A change to the encrypted part of a welcome is beyond the server, so only its framing changes.
    if (commit.welcome && this.random.chance(0.1)) commit.welcome = this.random.bytes(commit.welcome, 3)
    const reading = await this.server.read({ kind: 'commit', ...commit })
    this.counts[reading.error ? 'refused' : 'accepted']++
    if (reading.error) return
    await this.#process(commit.data, 'commit', reading)
    if (invitee && commit.welcome) await this.#join(commit.welcome, invitee)
    await (this.random.chance(0.75) ? this.#joinExternally(commit.groupInfo) : this.#commit())
  }

  async #propose() {
    const planner = this.#planner
    const sender = this.random.one(planner.others)
    const data = await forgeProposal(planner.state, sender, planner.signKey(sender), await planner.proposal(sender))
    const reading = await this.server.read({ kind: 'proposal', data })
    if (reading.error) return
    this.counts.proposals++
    await this.#process(data, 'proposal', reading)
  }

  async #process(message: Uint8Array, kind: 'commit' | 'proposal', reading: Reading) {
    const result = await this.group.process(message)
    assert(result.kind === kind)
    this.#store(result.group)
    await this.#follow(message, reading)
  }

  /** Compares the client with the server, also as a device without keys sees the group. */
  async #follow(message: Uint8Array, reading: Reading) {
    const { state, after } = await this.engine.follow(this.#observed, message)
    this.#observed = state
    if (!reading.leaves) return
    assert.deepEqual(after.leaves.slice(1), this.group.peers)
    assert.deepEqual(
      after.leaves.map(leaf => ({ ...leaf, signatureKey: toHex(leaf.signatureKey) })),
      reading.leaves,
    )
    if (!this.isProtected) return
    const charter = readCharter({ extension: this.group.extension, leaves: after.leaves })
    assert.deepEqual([charter?.members.toSorted(), charter?.admins], [reading.members, reading.admins])
  }

  async #join(welcome: Uint8Array, invitee: KeyPackage) {
    const { group } = await this.engine.join(welcome, [invitee])
    assert.deepEqual(await group.exportSecret?.('test'), await this.group.exportSecret?.('test'))
    this.counts.welcomes++
  }

  async #joinExternally(groupInfo: Uint8Array) {
    const signer: Signer = await this.engine.createSigner(CREATOR, 'second')
    const { message } = await this.engine.joinExternally(signer, groupInfo)
    assert.equal((await this.group.process(message)).kind, 'commit')
  }

  /** No forged commit may keep the client from committing. */
  async #commit() {
    const { message, groupInfo, group } = await this.group.commit([], [])
    const reading = await this.server.read({ kind: 'commit', data: message, groupInfo })
    assert.equal(reading.error, undefined)
    this.#store(group)
    await this.#follow(message, reading)
  }

  #store(group: Group) {
    this.group = this.engine.decodeParts(group.encodeParts?.() ?? {})
    this.#planner.state = mls.decodeGroupState(group.encode(), 0)?.[0] ?? assert.fail('the state is invalid')
  }
}
