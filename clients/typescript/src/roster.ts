import type { Member } from './api.js'
import { toBase64 } from './bytes.js'
import type { Context } from './context.js'
import type { Group, Leaf } from './engine.js'
import { ignore } from './errors.js'
import type { State } from './state.js'

const CONCURRENT_LOOKUPS = 8

const fingerprint = (leaf: Leaf) => `${leaf.did}#${leaf.deviceId} ${toBase64(leaf.signatureKey)}`

/**
 * Decides which leaves belong in a group: those that the server lists and the Identity accepts.
 *
 * The device accepts a commit that adds any other leaf, but removes that leaf before it sends a message.
 * Refusing such a commit would let one forged or revoked key block the group forever.
 */
export class Roster {
  #members: Member[] = []
  #version = 1
  #fetchedVersion = 0

  constructor(
    private readonly context: Context,
    private readonly state: State,
  ) {}

  /** Records that the server's list may have changed. */
  invalidate(): void {
    this.#version++
  }

  /** Fetches the server's list, and returns its epoch. */
  async refresh(): Promise<number> {
    const { api, signer } = this.context
    const version = this.#version
    const { members, epoch } = await api.call('getMembers', { convoId: this.state.id })
    api.requireListed(members.find(m => m.did === signer.did)?.devices ?? [])
    this.#members = members
    this.#fetchedVersion = version
    const { status } = this.state.current.info
    await this.state.updateInfo({ members: members.map(m => m.did), status: status === 'removed' ? 'joining' : status })
    return epoch
  }

  /** Returns the leaves to remove, including those of `account`, or undefined if `group` is out of date. */
  async unwanted(group: Group, account?: string): Promise<Leaf[] | undefined> {
    const { peers } = group
    // Only a fresh list justifies a removal: a leaf may be newer than the cached list.
    if (this.#fetchedVersion !== this.#version || !this.context.online || !peers.every(leaf => this.#lists(leaf))) {
      if ((await this.refresh()) !== group.epoch) return undefined
    }
    const listed = peers.filter(leaf => leaf.did !== account && this.#lists(leaf))
    // A removal reveals nothing, and must work while several accounts cannot be verified.
    const wanted = account ? new Set(listed) : await this.verify(group, listed)
    return peers.filter(leaf => !wanted.has(leaf))
  }

  /** Reports whether a message from `sender` may be shown. */
  async trusts(group: Group, sender: Leaf): Promise<boolean> {
    try {
      return (await this.verify(group, [sender])).has(sender)
    } catch (error) {
      // An account that cannot be verified blocks the log only until somebody removes it.
      if (this.state.current.outbox.some(c => c.kind === 'leave' || (c.kind === 'remove' && c.did === sender.did)))
        return false
      const isMember = (await this.refresh().catch(ignore('NotMember'))) !== undefined
      if (isMember && this.#lists(sender)) throw error
      return false
    }
  }

  /** Returns the leaves that the Identity accepts, and caches the result. */
  async verify(group: Group, leaves: Leaf[]): Promise<Set<Leaf>> {
    const trusted = new Set(this.state.current.trusted)
    const unknown = leaves.filter(leaf => !trusted.has(fingerprint(leaf)))
    const lookUp = async (leaf: Leaf) => {
      if (await this.context.verify(leaf)) trusted.add(fingerprint(leaf))
    }
    while (unknown.length > 0) {
      await Promise.all(unknown.splice(0, CONCURRENT_LOOKUPS).map(lookUp))
      await this.state.update({ trusted: group.peers.map(fingerprint).filter(f => trusted.has(f)) })
    }
    return new Set(leaves.filter(leaf => trusted.has(fingerprint(leaf))))
  }

  #lists(leaf: Leaf): boolean {
    return this.#members.some(m => m.did === leaf.did && m.devices.some(d => d.deviceId === leaf.deviceId))
  }
}
