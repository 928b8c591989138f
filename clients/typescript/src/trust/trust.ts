import type { Context } from '../account/context.js'
import { fingerprint, PATIENCE_MS, REJECTION_VALID_MS, untrusted } from '../account/lookups.js'
import type { KeyHolder } from '../account/rechecks.js'
import { standingOf } from '../account/verdicts.js'
import type { Member } from '../api/api.js'
import { within, type Task } from '../base/async.js'
import { hasCode } from '../base/errors.js'
import type { DeviceKey, Leaf } from '../mls/engine.js'
import { patchEvidence, type Patch } from '../state/patch.js'
import type { State } from '../state/state.js'
import { forMany } from '../store/accountrecords.js'
import { MemberList } from './memberlist.js'
import { PeerWatch } from './peerwatch.js'

const CONCURRENT_LOOKUPS = 8

/** The leaves of a group that the Identity has not accepted. */
export interface Doubts {
  /** Their key is rejected or retired. */
  rejected: Leaf[]
  /** Their lookup has failed. */
  unknown: Leaf[]
}

interface Round {
  peers: Leaf[]
  startedAt: number
  result: Promise<Doubts>
  /** Set when the round has ended. */
  validUntil?: number
}

/** Remembers which keys of a conversation the Identity has accepted, and looks up the others in the background. */
export class Trust implements KeyHolder {
  #accepted?: Set<string>
  #round?: Round
  #prefetched?: Leaf[]
  /** The value of Verdicts.revocations up to which rejected keys were dropped. */
  #revocations?: number
  readonly #watch: PeerWatch
  readonly members: MemberList

  constructor(
    private readonly context: Context,
    private readonly state: State,
    private readonly task: Task,
  ) {
    this.members = new MemberList(context, state)
    this.#watch = new PeerWatch(context, state.id, this.members)
  }

  /** Whether keys may be looked up. Lookups reveal the device to the inviter, so the user must first accept or send. */
  get mayLookUp(): boolean {
    const { info, outbox } = this.state.current
    return info.accepted || outbox.some(change => change.kind === 'send')
  }

  has(device: DeviceKey): boolean {
    return this.#keys.has(fingerprint(device))
  }

  verifiedPeers(): DeviceKey[] {
    return this.mayLookUp ? (this.state.current.group?.peers.filter(leaf => this.has(leaf)) ?? []) : []
  }

  wake(): void {
    this.task.wake()
  }

  /** Takes note of the server's list of members and their devices. */
  noteMembers(members: Member[]): void {
    this.#watch.setMembers(members)
    if (this.mayLookUp) this.#watch.report()
  }

  /** Takes note of the leaves of an epoch, which may have ended by the time the log is read to its end. */
  notePeers(peers: Leaf[]): void {
    if (!this.mayLookUp) return
    this.context.directory.rechecks.watch(this)
    this.#watch.report(peers)
  }

  /**
   * Reports whether what the key has signed is valid, or returns undefined if that cannot be found out quickly. Only a
   * current key is also accepted as a reader.
   */
  async checkSender(sender: DeviceKey): Promise<boolean | undefined> {
    if (this.has(sender)) return true
    const { lookups } = this.context
    if (!this.mayLookUp) {
      const verdict = await lookups.verdicts.find(sender)
      if (verdict?.verified) await this.accept(sender)
      return verdict && standingOf(verdict) !== 'rejected' ? true : undefined
    }
    // A lookup that answers too late for this message still accepts the key. Later messages then release the held one
    // instead of overtaking it.
    lookups.ofSender(sender).then(
      late => late === 'current' && this.#keys.add(fingerprint(sender)),
      () => undefined,
    )
    const standing = await this.state.mailbox.wait(lookups.ofSenderPromptly(sender))
    if (standing === 'current') await this.accept(sender)
    return standing && standing !== 'rejected'
  }

  async accept(device: DeviceKey): Promise<void> {
    this.#keys.add(fingerprint(device))
    if (!this.#round || this.#round.validUntil !== undefined) await this.#save() // Otherwise the round saves it.
  }

  /** Starts to look up the senders of a backlog, for which checkSender() would wait one after the other. */
  prefetchSenders(dids: string[]): void {
    const { context, state } = this
    const unknown = state.current.group?.peers.filter(leaf => !this.has(leaf)) ?? []
    const queue = [...new Set(dids)].flatMap(did => unknown.filter(leaf => leaf.did === did))
    const lookUp = async () => {
      for (let leaf; this.mayLookUp && !context.lifetime.reason && (leaf = queue.shift());) {
        if (this.has(leaf) || (await context.lookups.ofSenderPromptly(leaf)) !== 'current') continue
        this.#keys.add(fingerprint(leaf))
      }
    }
    if (queue.length === 0) return
    Promise.all(Array.from({ length: CONCURRENT_LOOKUPS }, lookUp)).then(
      () => {
        this.#requestSave()
      },
      (error: unknown) => {
        context.report(error, state.id)
      },
    )
  }

  /** Starts to look up the new leaves of an epoch, while their keys are still published. */
  prefetch(peers: Leaf[]): void {
    this.notePeers(peers)
    if (!this.mayLookUp || this.#prefetched === peers) return
    this.#prefetched = peers
    if (this.#round?.peers !== peers) this.#start(peers)
  }

  /** Checks all peers. If that is slow, it returns undefined and wakes the task when it is done. */
  async checkPeers(peers: Leaf[]): Promise<Doubts | undefined> {
    if (!this.mayLookUp) return { rejected: [], unknown: peers.filter(leaf => !this.has(leaf)) }
    this.notePeers(peers)
    const { mailbox } = this.state
    await mailbox.wait(this.#watch.settle())
    await this.dropRevoked(peers)
    const current = this.#round?.peers === peers && performance.now() < (this.#round.validUntil ?? Infinity)
    const round = (current && this.#round) || this.#start(peers)
    const patience = Math.max(0, round.startedAt + PATIENCE_MS - performance.now())
    return mailbox.wait(within<Doubts | undefined>(patience, round.result, () => undefined))
  }

  /** Looks up `leaves` at once, because their last failure may be a minute old. Returns those that are still unknown. */
  async lookUpAgain(peers: Leaf[], leaves: Leaf[]): Promise<Leaf[]> {
    const { lookups } = this.context
    const failed = leaves.filter(leaf => lookups.endBackoff(leaf))
    if (failed.length > 0) this.#start(peers)
    await this.checkPeers(peers)
    return leaves.filter(leaf => !this.has(leaf) && lookups.isOpen(leaf))
  }

  /** Forgets all keys, because the device has left the group. The caller stores the patch. */
  clear(): Patch {
    this.#accepted = new Set()
    this.#round = this.#prefetched = undefined
    this.context.directory.rechecks.unwatch(this)
    return patchEvidence({ trusted: [], knownMembers: undefined })
  }

  /**
   * Forgets the keys that were rejected since their last lookup. Call it only after reading the log to its end, because
   * the keys stay valid for the entries up to there.
   */
  async dropRevoked(peers: Leaf[]): Promise<void> {
    const { verdicts } = this.context.lookups
    if (this.#revocations === verdicts.revocations) return
    this.#revocations = verdicts.revocations
    const revoked: Leaf[] = []
    await forMany(peers, async leaf => {
      if (this.has(leaf) && (await verdicts.find(leaf))?.verified === false) revoked.push(leaf)
    })
    if (revoked.length === 0) return
    for (const leaf of revoked) this.#keys.delete(fingerprint(leaf))
    this.#round = undefined
    await this.#save()
  }

  /**
   * Verifies a leaf when its turn comes, because a new device must look up the members of all conversations. A slow
   * lookup gives up its turn after PATIENCE_MS.
   */
  async #verifyInTurn(leaf: Leaf): Promise<boolean | undefined> {
    const turn = this.context.api.pace.lookup(this.state.id)
    if (turn.ready) await turn.ready
    const answer = this.context.lifetime.reason || !this.mayLookUp ? Promise.resolve(undefined) : this.#verify(leaf)
    await within(PATIENCE_MS, answer, () => undefined).finally(turn.end)
    return answer
  }

  /** Returns the Identity's answer, which may be a recent one from another conversation, or undefined if there is none. */
  async #verify(leaf: Leaf): Promise<boolean | undefined> {
    const { lookups } = this.context
    if ((await lookups.recent(leaf)) === 'current') return true
    const verdict = await lookups.verdicts.find(leaf)
    if (verdict?.verified !== false) return lookups.isCurrent(leaf).catch(() => undefined)
    // A key that was withdrawn gets no messages until the Identity accepts it again.
    const isFresh = Math.abs(Date.now() - verdict.checkedAt) < REJECTION_VALID_MS
    const standing = isFresh ? standingOf(verdict) : await lookups.askAndRecord(leaf).catch(() => standingOf(verdict))
    if (standing === 'rejected' && !this.#watch.isUnlisted(leaf)) this.context.report(untrusted(leaf))
    return standing === 'current'
  }

  get #keys(): Set<string> {
    return (this.#accepted ??= new Set(this.state.current.trusted))
  }

  #start(peers: Leaf[]): Round {
    const round: Round = { peers, startedAt: performance.now(), result: Promise.resolve().then(() => this.#run(round)) }
    round.result.catch((error: unknown) => {
      this.context.report(error, this.state.id)
    })
    return (this.#round = round)
  }

  async #run(round: Round): Promise<Doubts> {
    const { lookups } = this.context
    const doubts: Doubts = { rejected: [], unknown: [] }
    const queue = round.peers.filter(leaf => !this.has(leaf))
    if (queue.length > 0) await this.#watch.headStart()
    const lookUp = async () => {
      for (let leaf; this.#round === round && this.mayLookUp && (leaf = queue.pop());) {
        const trusted = await this.#verifyInTurn(leaf)
        if (trusted) this.#keys.add(fingerprint(leaf))
        else doubts[trusted === false ? 'rejected' : 'unknown'].push(leaf)
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_LOOKUPS }, lookUp))
    doubts.unknown.push(...queue)
    const retryIn = doubts.unknown.reduce((ms, leaf) => Math.min(ms, lookups.retryIn(leaf)), Infinity)
    const validFor = Math.min(doubts.rejected.length > 0 ? REJECTION_VALID_MS : Infinity, Math.max(retryIn, 100))
    round.validUntil = performance.now() + validFor
    if (this.#round !== round) return doubts
    this.#requestSave()
    if (performance.now() >= round.startedAt + PATIENCE_MS - 100) this.task.wake()
    return doubts
  }

  /** Requests a save from the task, because background lookups change the keys only in memory. */
  #requestSave(): void {
    this.state.mailbox
      .request(() => this.#save())
      .catch((error: unknown) => {
        if (!hasCode(error, 'ConvoNotFound')) this.context.report(error, this.state.id)
      })
  }

  /** Stores the accepted keys that are in the group, and forgets the others. */
  async #save(): Promise<void> {
    const { group, trusted: stored } = this.state.current
    if (!group) return
    const trusted = group.peers.map(fingerprint).filter(key => this.#keys.has(key))
    this.#accepted = new Set(trusted)
    if (trusted.join() !== stored.join()) await this.state.updateSoon(patchEvidence({ trusted }))
  }
}
