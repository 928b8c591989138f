import { fingerprint, publicPart } from '../account/lookups.js'
import type { Page } from '../api/api.js'
import { BoundedMap } from '../base/boundedmap.js'
import { fromBase64, toBase64 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { TaskContext } from '../messages/taskcontext.js'
import type { DeviceKey, Group, Leaf } from '../mls/engine.js'
import { encodeAttestation, parseHeader } from '../mls/header.js'
import { openAttestation, signAttestation } from '../protection/attestation.js'
import { member } from '../protection/grants.js'
import type { State } from '../state/state.js'
import type { Guard } from './guard.js'
import type { Trust } from './trust.js'

/** A sender repeats its attestation after this many entries, so that the searched ones have several. */
const REPEAT_ENTRIES = 100
const SEARCHED_ENTRIES = 500
const MAX_PAGES = 20
/** Each attestation from an earlier epoch costs a request, for which the server replays commits. */
const MAX_FOUND = 16
/** A larger message may have no room for an attestation. */
const MAX_MESSAGE_BYTES = 1 << 20

/** An attestation in the log. `opened` is set once it is checked, and is false if it is invalid. */
interface Found {
  sender: string
  epoch: number
  bytes: Uint8Array
  opened?: { by: DeviceKey; keys: Set<string> } | false
}

/**
 * Lets a device encrypt to a leaf whose lookup fails, if a member has verified that leaf. A member can read anyway, so
 * its statement gives it no new power. The leaf stays unverified: its messages are held, and this device does not attest
 * it. Nothing is stored, and a statement counts only while its signer is in the roster.
 */
export class Attestations {
  /** The latest ones, oldest first. */
  readonly #found = new BoundedMap<string, Found>(MAX_FOUND)
  #searchedUpTo = 0
  /** The epoch and the part of the log in which a message last carried this device's attestation. */
  #sentIn?: string

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly guard: Guard,
  ) {}

  /** Returns the header field for an epoch with the leaves `peers`, and the verified key packages of `added`. */
  async forEpoch(peers: Leaf[], added: DeviceKey[] = []): Promise<Uint8Array> {
    const { engine, signer } = this.context
    const verified = [...added]
    const others: DeviceKey[] = []
    for (const leaf of peers) (this.trust.has(leaf) ? verified : others).push(leaf)
    if (verified.length === 0) return new Uint8Array()
    return encodeAttestation(await signAttestation(engine, signer, this.state.id, { verified, others }))
  }

  /** Returns the header field for a message. It is empty for most. */
  async forMessage(group: Group, data: Uint8Array): Promise<Uint8Array> {
    const place = [group.epoch, Math.floor(this.state.current.seq / REPEAT_ENTRIES)].join()
    if (!group.extension || place === this.#sentIn || data.length > MAX_MESSAGE_BYTES) return new Uint8Array()
    this.#sentIn = place
    return this.forEpoch(group.peers)
  }

  /** Returns those of the unverified `leaves` to which nothing may be encrypted. */
  async unattested(group: Group, leaves: Leaf[]): Promise<Leaf[]> {
    if (!group.extension) return leaves
    const isFailing = await Promise.all(leaves.map(leaf => this.context.lookups.isFailing(leaf)))
    const failing = leaves.filter((_, i) => isFailing[i])
    if (failing.length === 0) return leaves
    await this.guard.finishStart()
    let missing = await this.#missingAmong(group, failing)
    if (missing.length > 0 && (await this.#search())) missing = await this.#missingAmong(group, missing)
    return [...leaves.filter((_, i) => !isFailing[i]), ...missing]
  }

  async #missingAmong(group: Group, leaves: Leaf[]): Promise<Leaf[]> {
    let missing = leaves
    for (const found of [...this.#found.values()].reverse()) {
      if (missing.length === 0) break
      if (!this.guard.roster.granted.includes(member(found.sender))) continue
      const opened = (found.opened ??= await this.#open(group, found))
      if (!opened) continue
      const rest = missing.filter(leaf => !opened.keys.has(fingerprint(leaf)))
      if (rest.length < missing.length && (await this.trust.checkSender(opened.by))) missing = rest
    }
    return missing
  }

  /** Collects the attestations of the latest entries, which need no keys. Reports whether the log had new entries. */
  async #search(): Promise<boolean> {
    const { id: convoId, current } = this.state
    if (this.#searchedUpTo === current.seq) return false
    const searched = this.#searchedUpTo < current.seq ? this.#searchedUpTo : 0 // A restore moves `seq` back.
    let sinceSeq: number | undefined = Math.max(searched, current.seq - SEARCHED_ENTRIES)
    for (let pages = 0; sinceSeq !== undefined && pages < MAX_PAGES; pages++) {
      const page: Page = await this.context.api.call('getMessages', { convoId, sinceSeq, limit: 100, markRead: false })
      for (const { sender, epoch, ciphertext } of page.messages) {
        const bytes = parseHeader(bytesOf(ciphertext))?.attestation
        if (bytes) this.#found.set(toBase64(bytes), { sender, epoch, bytes })
      }
      sinceSeq = page.cursor ? page.messages.at(-1)?.seq : undefined
    }
    this.#searchedUpTo = current.seq
    return true
  }

  async #open(group: Group, { sender, epoch, bytes }: Found): Promise<NonNullable<Found['opened']>> {
    const { engine, signer } = this.context
    const leaves = epoch === group.epoch ? [signer, ...group.peers] : await this.#leavesIn(epoch)
    const opened = await openAttestation(engine, { convoId: this.state.id, sender, leaves }, bytes)
    return opened !== undefined && { by: publicPart(opened.by), keys: new Set(opened.keys.map(fingerprint)) }
  }

  async #leavesIn(epoch: number): Promise<DeviceKey[]> {
    const { api, engine } = this.context
    const found = await api
      .call('getPublicState', { convoId: this.state.id, epoch })
      .catch(ignore('PublicStateNotFound'))
    return (found && engine.devicesIn?.(fromBase64(found.ratchetTree))) ?? []
  }
}
