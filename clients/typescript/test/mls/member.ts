import assert from 'node:assert/strict'
import type { Engine, Group, KeyPackage, Signer } from '@catbird/client'
import { randomId } from '../../src/base/bytes.js'
import { decodeAs, GROUP_ID } from './support.js'

export interface Change {
  message: Uint8Array
  welcome?: Uint8Array
  groupInfo: Uint8Array
}

/** A device of any MLS implementation. All messages are encoded as MLSMessage. */
export interface Member {
  readonly kind: string
  readonly did: string
  keyPackage(): Promise<Uint8Array>
  join(welcome: Uint8Array): Promise<void>
  joinExternally(groupInfo: Uint8Array): Promise<Change>
  /** Adds key packages or removes members. With neither, it updates the member's own leaf. */
  commit(add: Uint8Array[], remove: Member[]): Promise<Change>
  encrypt(data: Uint8Array): Promise<Uint8Array>
  /** Returns the content of an application message. */
  process(message: Uint8Array): Promise<Uint8Array | undefined>
  close(): Promise<void>
}

export const DEVICE_ID = 'device'
export const newDid = () => `did:example:${randomId()}`

const randomBytes = () => crypto.getRandomValues(new Uint8Array(12))

/** A device with an Engine. It restores its state after each step. The current engine adds authenticated data. */
export class EngineMember implements Member {
  #keyPackage!: KeyPackage
  #group!: Group

  private constructor(
    public kind: 'current' | 'released',
    private engine: Engine,
    private readonly signer: Signer,
  ) {}

  static async create(kind: EngineMember['kind'], engine: Engine) {
    return new EngineMember(kind, engine, await engine.createSigner(newDid(), DEVICE_ID))
  }

  get did() {
    return this.signer.did
  }

  async createGroup() {
    this.#store(await this.engine.createGroup(this.signer, GROUP_ID))
  }

  /** Continues with the current engine and the state that the released one has stored. */
  upgrade(engine: Engine) {
    this.kind = 'current'
    this.engine = engine
    this.#group = engine.decode(this.#group.encode())
  }

  async keyPackage() {
    this.#keyPackage = await this.engine.createKeyPackage(this.signer)
    return this.#keyPackage.message
  }

  async join(welcome: Uint8Array) {
    this.#store((await this.engine.join(welcome, [this.#keyPackage])).group)
  }

  async joinExternally(groupInfo: Uint8Array) {
    const authenticatedData = randomBytes()
    const commit = await this.engine.joinExternally(this.signer, groupInfo, { authenticatedData })
    this.#check(decodeAs('mls_public_message', commit.message).publicMessage.content, authenticatedData)
    this.#store(commit.group)
    return commit
  }

  async commit(add: Uint8Array[], remove: Member[]) {
    const authenticatedData = randomBytes()
    const leaves = this.#group.peers.filter(leaf => remove.some(member => member.did === leaf.did))
    assert.equal(leaves.length, remove.length)
    const commit = await this.#group.commit(add, leaves, { authenticatedData })
    this.#check(decodeAs('mls_public_message', commit.message).publicMessage.content, authenticatedData)
    this.#store(commit.group)
    return commit
  }

  async encrypt(data: Uint8Array) {
    const authenticatedData = randomBytes()
    const { message, group } = await this.#group.encrypt(data, authenticatedData)
    this.#check(decodeAs('mls_private_message', message).privateMessage, authenticatedData)
    this.#store(group)
    return message
  }

  async process(message: Uint8Array) {
    const result = await this.#group.process(message)
    assert(result.kind !== 'removed')
    this.#store(result.group)
    return result.kind === 'application' ? result.data : undefined
  }

  async close() {}

  #check(content: { authenticatedData: Uint8Array }, expected: Uint8Array) {
    if (this.kind === 'current') assert.deepEqual(content.authenticatedData, expected)
  }

  #store(group: Group) {
    this.#group = group.encodeParts ? this.engine.decodeParts!(group.encodeParts()) : this.engine.decode(group.encode())
  }
}
