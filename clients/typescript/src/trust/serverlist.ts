import { nameOf } from '../account/lookups.js'
import type { Member } from '../api/api.js'
import type { Task } from '../base/async.js'
import { CatbirdError, ignore } from '../base/errors.js'
import type { Group, Leaf } from '../mls/engine.js'
import { charterOf } from '../protection/extension.js'
import * as membership from '../state/membership.js'
import { patchEvidence, type Patch } from '../state/patch.js'
import { leaflessIn } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { noteDeparted } from '../state/turnover.js'
import type { Attestations } from './attestations.js'
import { evictAgain } from './evicted.js'
import type { Guard } from './guard.js'
import type { Fetched } from './memberlist.js'
import { LIMIT_BUDGET_MS, Stalls } from './stalls.js'
import type { Trust } from './trust.js'

/** How long a message waits for a leaf that is neither verified nor attested. Then the leaf is removed. */
const MAX_BLOCKED_MS = 5 * 60_000
// `blockedSince` may be from an earlier process, so the failure must also have lasted this long in this process.
const MIN_BLOCKED_HERE_MS = 5000
const STALL_CHECK_MS = 1000

type Device = Pick<Leaf, 'did' | 'deviceId'>

const devicesOf = (members: Member[]): Device[] =>
  members.flatMap(({ did, devices }) => devices.map(({ deviceId }) => ({ did, deviceId })))

/**
 * Decides which leaves belong in a group: those that the server lists and the Identity accepts. The list is only the
 * server's claim. What the device has proof for is the roster, in protection/roster.ts.
 *
 * The device accepts a commit that adds any other leaf, but removes that leaf before it sends a message.
 * Refusing such a commit would let one forged or revoked key block the group forever.
 */
export class ServerList {
  #members: Member[] = []
  #listed = new Set<string>()
  #fetchedVersion = 0
  #fetchedEpoch?: number
  /** The list whose departures are stored. */
  #notedFor?: Member[]
  /** The peers that were last found to be listed, so that a message does not check each of them again. */
  #allListed?: Leaf[]
  /** The value of api.interruptions at which evictions were last repeated. */
  #evictedAt = -1
  #absent?: { peers: Leaf[]; devices: Device[] }
  #leafless?: { peers: Leaf[]; dids: string[] }
  #blockedHereSince?: number
  /** The epoch and the members after the last refusal of a commit. */
  #refusedWith?: string
  readonly #stalls = new Stalls(leaf => this.context.lookups.isLimited(leaf))

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly guard: Guard,
    private readonly attestations: Attestations,
    private readonly task: Task,
  ) {}

  /** Records that the server's list may have changed. */
  invalidate(): void {
    this.trust.members.version++
  }

  /** Whether the server's list may have changed since the last refresh(). */
  get isStale(): boolean {
    return this.#fetchedVersion !== this.trust.members.version
  }

  /** Returns the time of the account's latest addition, according to the last refresh(). */
  joinedAt(did: string): string | undefined {
    return this.#members.find(member => member.did === did)?.joinedAt
  }

  /** Like joinedAt, but from an up-to-date list. It changes nothing, so the log need not be confirmed first. */
  async fetchJoinedAt(did: string): Promise<string | undefined> {
    const { members } = await this.context.wait(() => this.trust.members.current())
    return members.find(member => member.did === did)?.joinedAt
  }

  /** The admins according to the last refresh(). */
  get admins(): string[] {
    return this.#members.filter(member => member.admin).map(member => member.did)
  }

  /** The members who have accepted and have a device, according to the last refresh(). */
  get present(): string[] {
    return this.#members.filter(member => member.accepted && member.devices.length > 0).map(member => member.did)
  }

  /** Returns the account that has added `did`, according to the last refresh(). */
  addedBy(did: string): string | undefined {
    return this.#members.find(member => member.did === did)?.addedBy
  }

  /** Returns the members of a protected group that the last refresh() has not listed. Call unlisted() first. */
  departed(group: Group): string[] {
    if (this.#allListed === group.peers) return []
    const listed = new Set(this.#members.map(member => member.did))
    return charterOf(group, this.context.signer.did)?.members.filter(did => !listed.has(did)) ?? []
  }

  /** Stores who has left without a commit. Call it after reading the log, which may have their last messages. */
  async noteDepartures(): Promise<void> {
    const { current } = this.state
    if (this.#notedFor === this.#members || this.isStale || this.#fetchedEpoch !== current.group?.epoch) return
    const members = this.#members
    await this.state.ensure(
      noteDeparted(
        current,
        members.map(({ did }) => did),
        this.context.signer.did,
      ),
      this.#noteUnlisted(), // The list may have come before the welcome.
    )
    this.#notedFor = members
  }

  #noteUnlisted(): Patch {
    const { current } = this.state
    return membership.unlisted(current, current.group?.peers.map(nameOf).filter(name => !this.#listed.has(name)) ?? [])
  }

  /** Fetches the server's list, and returns its epoch. */
  async refresh(): Promise<number> {
    return this.#adopt(await this.context.wait(() => this.trust.members.fetch()))
  }

  /**
   * Like refresh, but reuses a list that was requested since invalidate(). Reports whether the stored creator is still
   * an admin, and the server still has this account's acceptance.
   */
  async update(): Promise<boolean> {
    const fetched = await this.context.wait(() => this.trust.members.current())
    await this.#adopt(fetched)
    const { creator } = this.state.current
    return this.admins.some(did => did === creator) && this.#self?.accepted === true
  }

  get #self(): Member | undefined {
    return this.#members.find(member => member.did === this.context.signer.did)
  }

  async #adopt({ members, cursor, tag, epoch, version }: Fetched): Promise<number> {
    const { signer } = this.context
    const listed = new Set(devicesOf(members).map(nameOf))
    if (!listed.has(nameOf(signer))) {
      this.invalidate()
      await this.context.wait(({ registration }) => registration.check())
      throw new CatbirdError('Unavailable', 'the server had lost the registration of this device', { temporary: true })
    }
    // A server that acknowledges an eviction without storing it must not keep the device busy.
    const { interruptions } = this.context.api
    if (this.#evictedAt !== interruptions && (await evictAgain(this.context, this.state, members))) {
      this.#evictedAt = interruptions
      this.invalidate()
      throw new CatbirdError('Unavailable', 'the server had lost the removal of a member', { temporary: true })
    }
    this.#members = members
    this.trust.noteMembers(members)
    this.#listed = listed
    this.#allListed = this.#absent = this.#leafless = undefined
    this.#fetchedVersion = version
    this.#fetchedEpoch = epoch
    const dids = members.map(m => m.did)
    const { current } = this.state
    const { knownMembers: known } = current
    await this.state.ensure(
      membership.listed(current, dids),
      this.#noteUnlisted(),
      cursor !== undefined &&
        (members !== known?.members || (tag !== undefined && tag !== known.tag)) &&
        patchEvidence({ knownMembers: { members, cursor, tag } }),
      epoch === current.group?.epoch && this.guard.noteListed(dids),
    )
    return epoch
  }

  /**
   * Reports whether a refused commit should be tried again. A member who leaves does not change the epoch, but can make
   * a prepared commit invalid. So can a restore, after which an epoch number is used again. A second refusal with the
   * same members is final.
   */
  async mayExplainRefusal(): Promise<boolean> {
    this.invalidate()
    const epoch = await this.refresh().catch(ignore('NotMember', 'ConvoNotFound'))
    const before = this.#refusedWith
    this.#refusedWith = JSON.stringify([epoch, this.#members.map(member => member.did), this.admins])
    return this.#refusedWith !== before
  }

  /** Returns the leaves that the server does not list, or throws EpochMismatch if `group` is out of date. */
  async unlisted(group: Group): Promise<Leaf[]> {
    const { peers, epoch } = group
    const find = () => (this.#allListed === peers ? [] : peers.filter(leaf => !this.#listed.has(nameOf(leaf))))
    // Only a fresh list justifies a removal: a leaf may be newer than the cached list.
    if (this.isStale || !this.context.online || find().length + this.departed(group).length > 0) {
      if ((await this.refresh()) !== epoch)
        throw new CatbirdError('EpochMismatch', 'the conversation is at another epoch')
    }
    const unlisted = find()
    if (unlisted.length + this.departed(group).length === 0) this.#allListed = peers
    return unlisted
  }

  /** Returns the other devices that the last refresh() has listed, but that have no leaf. */
  absent({ peers }: Group): Device[] {
    if (this.#absent?.peers !== peers) {
      const present = new Set([this.context.signer, ...peers].map(nameOf))
      this.#absent = { peers, devices: devicesOf(this.#members).filter(device => !present.has(nameOf(device))) }
    }
    return this.#absent.devices
  }

  /** Returns the accounts that the last refresh() has listed, but that have no leaf, and so get no message. */
  leafless({ peers }: Group): string[] {
    if (this.#leafless?.peers !== peers) {
      const listed = this.#members.map(member => member.did)
      this.#leafless = { peers, dids: leaflessIn(peers, listed, this.context.signer.did) }
    }
    return this.#leafless.dids
  }

  /** Returns the leaves that any commit also removes. A commit reveals no content, so unverified leaves can stay. */
  async unwantedInCommit(group: Group): Promise<Leaf[]> {
    const unlisted = await this.unlisted(group)
    return [...new Set([...unlisted, ...((await this.trust.checkPeers(group.peers))?.rejected ?? [])])]
  }

  /**
   * Returns the leaves that must go before a message is sent. It returns undefined if the message has
   * to wait for a lookup, and then wakes the task in time.
   */
  async unwantedInMessage(group: Group): Promise<Leaf[] | undefined> {
    const unlisted = await this.unlisted(group)
    if (unlisted.length > 0) return this.unwantedInCommit(group)
    const doubts = await this.trust.checkPeers(group.peers)
    if (doubts?.rejected.length) return doubts.rejected
    const unverified = (doubts?.unknown ?? group.peers).filter(leaf => !this.trust.has(leaf))
    const unknown = await this.attestations.unattested(group, unverified)
    if (unknown.length > 0) {
      const stalling = group.extension ? await this.#stalling(group, unknown) : []
      return stalling.length > 0 ? stalling : doubts && this.#giveUpOn(group, unknown)
    }
    this.#stalls.end()
    this.#blockedHereSince = undefined
    if (this.state.current.blockedSince !== undefined)
      await this.state.update(patchEvidence({ blockedSince: undefined }))
    return []
  }

  /** Returns the leaves of a protected group whose lookups have delayed messages for too long. */
  async #stalling({ peers }: Group, unknown: Leaf[]): Promise<Leaf[]> {
    const open = unknown.filter(leaf => !this.trust.has(leaf) && this.context.lookups.isOpen(leaf))
    const isInvitee = (members: Member[], did: string) => members.find(m => m.did === did)?.accepted === false
    const overdue = (members: Member[]) => this.#stalls.note(open, did => isInvitee(members, did))
    this.task.wakeWithin(STALL_CHECK_MS)
    if (overdue(this.#members).length === 0 || !(await this.#canLookUp())) return []
    this.invalidate() // No event says that an invitee has accepted.
    const { members } = await this.context.wait(() => this.trust.members.current())
    const failing = await this.trust.lookUpAgain(peers, overdue(members))
    // The new lookups may have hit a rate limit, which has a larger budget.
    return failing.filter(leaf => this.#stalls.isOverdue(leaf, isInvitee(members, leaf.did)))
  }

  /** Looks up this device's own key. If that fails too, the fault may be local, and removals would not help. */
  #canLookUp(): Promise<boolean> {
    return this.context.wait(({ lookups, signer }) =>
      lookups.ask(signer).then(
        () => true,
        () => false,
      ),
    )
  }

  async #giveUpOn({ peers }: Group, unknown: Leaf[]): Promise<Leaf[] | undefined> {
    const { context, state } = this
    // A removal must not wait behind a message that waits for the same account.
    const doomed = unknown.filter(leaf => state.current.outbox.some(c => c.kind === 'remove' && c.did === leaf.did))
    if (doomed.length > 0) return doomed

    if (state.current.blockedSince === undefined) await state.update(patchEvidence({ blockedSince: Date.now() }))
    this.#blockedHereSince ??= performance.now()
    const blockedMs = Math.abs(Date.now() - (state.current.blockedSince ?? 0))
    const isOverdue = (leaf: Leaf) => blockedMs > (context.lookups.isLimited(leaf) ? LIMIT_BUDGET_MS : MAX_BLOCKED_MS)
    const overdue = performance.now() - this.#blockedHereSince > MIN_BLOCKED_HERE_MS ? unknown.filter(isOverdue) : []
    const mayGiveUp = overdue.length > 0 && (await this.#canLookUp())
    const failing = mayGiveUp ? (await this.trust.lookUpAgain(peers, overdue)).filter(isOverdue) : []
    if (failing.length > 0) return failing
    this.task.wakeWithin(
      unknown.reduce((ms, leaf) => Math.min(ms, Math.max(100, context.lookups.retryIn(leaf))), Infinity),
    )
    return undefined
  }
}
