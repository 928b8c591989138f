import { publicPart } from '../account/lookups.js'
import type { Task } from '../base/async.js'
import { equal } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { DeviceKey, Followed, Group, Joined, Leaf } from '../mls/engine.js'
import { ASK_ENDORSEMENT, ASK_PROFILE, parseHeader, type Header } from '../mls/header.js'
import type { Change } from '../model/changes.js'
import type { Unconfirmed } from '../model/types.js'
import { accountsOf, both, charterOf, may, minus, readCharter, type Charter } from '../protection/extension.js'
import { maySetTimer } from '../protection/extras.js'
import {
  admin,
  changesOf,
  fromLists,
  grantsOf,
  member,
  membersIn,
  standingOf,
  type Grant,
} from '../protection/grants.js'
import { strangersIn } from '../protection/pair.js'
import { matchProfile, openProfile, type EncodedProfile } from '../protection/profile.js'
import { hasStarted, unconfirmedIn, unprovenAmong, type Happening, type Roster } from '../protection/roster.js'
import { answer, awaitedKeys, NO_LOG } from '../protection/rosterlog.js'
import { publicState } from '../state/epochs.js'
import { listedIn } from '../state/info.js'
import { fieldsOf, patchEvidence, withNews, type Patch } from '../state/patch.js'
import type { Pending, Queued } from '../state/snapshot.js'
import { shownProfile } from '../state/profiles.js'
import { basisOf, hasBasis, isNeverPlain, isUndecided, rosterIn } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { NOTHING_VOUCHED, recorded } from './events.js'
import { INVITER_PATIENCE_MS, type Starts } from './starts.js'
import type { Trust } from './trust.js'

/** A commit that continues the device's state. `by` is the leaf that has signed it. */
interface Step {
  from?: Charter
  to: Charter
  by?: DeviceKey
  header?: Header
  /** The profile that the commit carries, if the device could decrypt it. */
  profile?: Uint8Array
}

/**
 * Keeps messages of a protected conversation from accounts that no member has added.
 *
 * The MLS state follows every valid commit, because refusing one would cut the device off from the group. The guard
 * turns what the device reads into events of the roster. The methods that start with "note" return a patch, which the
 * caller stores together with the new MLS state.
 */
export class Guard {
  #checked?: { roster: Roster; peers?: Leaf[]; strangers: string[]; isComplete: boolean }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly starts: Starts,
    private readonly task: Task,
  ) {}

  charter(group = this.state.current.group): Charter | undefined {
    return charterOf(group, this.#self)
  }

  get roster(): Roster {
    return rosterIn(this.state.current, this.#self)
  }

  /** Whether a lookup can still confirm something. */
  get awaitsLookup(): boolean {
    return awaitedKeys(this.state.current.rosterLog).length > 0 || this.starts.awaitsLookup || this.starts.awaitsPath
  }

  /** Notes another device's commit, which this device has processed with the keys of `before`. */
  async noteCommit(before: Group, after: Group, message: Uint8Array): Promise<Patch> {
    const to = this.charter(after)
    if (!to) return this.#entering([])
    const header = parseHeader(message)
    const by = before.peers.find(leaf => leaf.index === header?.senderIndex)
    const profile = header?.sealedProfile && (await openProfile(before, header.sealedProfile))
    const patch = await this.#noteStep({ from: this.charter(before), to, by, header, profile })
    return this.#entering([patch, this.#noteRequest(header, by && may(to, by.did, 'profile'))])
  }

  /** Notes a commit that the device has no keys for, or a proposal that such a commit may refer to. */
  async notePublic(message: Uint8Array, header?: Header): Promise<Patch> {
    const followed = await this.#follow(message)
    if (!followed) return this.#noteRequest(header)
    const to = header?.isProposal ? undefined : readCharter(followed.after)
    const patch = to && (await this.#noteStep({ from: readCharter(followed.before), to, by: followed.sender, header }))
    return [patch, publicState(followed.state), this.#noteRequest(header)]
  }

  /** Notes a commit of this device that is in the log. `change` is the queued change that the commit carries. */
  async noteOwnCommit(after: Group, pending: Pending, change?: Queued): Promise<Patch> {
    return this.#entering(await this.#noteOwnCommit(after, pending, change))
  }

  async #noteOwnCommit(after: Group, { message, request, signedAt = 0 }: Pending, change?: Queued): Promise<Patch> {
    const { group: before, rosterLog } = this.state.current
    const [from, to] = [this.charter(before), this.charter(after)]
    if (change?.kind === 'create' && !change.lostAt) return this.starts.noteCreation(to, change)
    if (!to) return []
    const header = parseHeader(message)
    // The server can show the commit after the device has moved on to another state.
    const continues =
      before?.epoch === after.epoch - 1 &&
      (signedAt === 0 || (rosterLog?.rejoinedAt ?? 0) < signedAt) &&
      request.method !== 'createConvo' &&
      !header?.isExternalCommit
    if (!continues) {
      const followed = header?.isExternalCommit ? await this.#follow(message) : undefined
      return this.#record({ kind: 'rejoin', state: grantsOf(to), signedAt, ...reached(followed?.state, after) })
    }
    if (!from) return this.starts.noteUpgrade(to, signedAt)
    const commit = { ...changesOf(from, to), by: publicPart(this.context.signer), verified: true, signedAt }
    const changes = commit.gained.length + commit.lost.length > 0
    const unlocks = this.roster.removed.some(old => old.lockedAt !== undefined)
    const opened = header?.sealedProfile && (await openProfile(before, header.sealedProfile))
    const profile = from.profileHash === to.profileHash ? undefined : matchProfile(to.profileHash, opened)
    return [
      (changes || unlocks) && this.#record({ kind: 'commit', ...commit }),
      changes && this.#changed(),
      profile && [this.noteProfile(profile), noteAuthor(from, to, this.#self)],
      opened && patchEvidence({ asked: undefined }),
    ]
  }

  /** Notes a profile that needs no proof, because this device has set it. */
  noteProfile(profile: EncodedProfile): Patch {
    return patchEvidence({ profile, nextProfile: undefined })
  }

  /** Notes the profile from an archive of the account, unless the device has a better one. */
  noteArchived(spareProfile: EncodedProfile): Patch {
    const { profile, spareProfile: known } = this.state.current
    const isSettled = profile !== undefined || (known !== undefined && known.hash === this.charter()?.profileHash)
    return isSettled || spareProfile.hash === '' ? [] : patchEvidence({ spareProfile })
  }

  noteWelcome(joined: Joined, seq: number): Patch {
    const { group, signer, extension } = joined
    const charter = this.charter(group)
    if (!charter) return this.#entering([])
    const { observed } = this.state.current
    const events: Happening[] = [{ kind: 'rejoin', state: grantsOf(charter), ...reached(observed, group) }]
    const profile = matchProfile(charter.profileHash, extension?.subarray(1))
    if (signer && profile && profile.hash !== (this.state.current.profile?.hash ?? ''))
      events.push({ kind: 'profile', hash: profile.hash, isNew: false, by: publicPart(signer) })
    // A bookmark can be much newer than the welcome, and lacks the members who have written and left since.
    if (signer && !hasStarted(this.roster)) {
      const welcomed = charter.members.map(member)
      events.push({ kind: 'commit', gained: [], lost: [], welcomed, by: publicPart(signer) })
    }
    // The welcome lacks the profile. A returning member may still have it, and then passes it on as if asked.
    const asked = !profile && charter.profileHash === shownProfile(this.state.current, this.#self)?.hash
    return this.#entering([
      this.starts.noteWelcome(joined, seq),
      recorded(this.state.current, this.#self, events, profile),
      asked && patchEvidence({ asked: (this.state.current.asked ?? 0) | ASK_PROFILE }),
    ])
  }

  /** Notes the server's list of the members, which must be that of the device's epoch. */
  noteListed(listed: string[]): Patch {
    return this.noteGone(minus(membersIn(this.roster.granted), listed))
  }

  /** Notes that accounts are no longer members, although no commit has said so. */
  noteGone(dids: string[]): Patch {
    const grants = both(dids.map(member), this.roster.granted)
    return grants.length > 0 ? this.#record({ kind: 'remove', grants, byUser: false }) : []
  }

  /** Notes what the user asks for. A removal counts at once, whatever the server answers. */
  noteChange(change: Change): { patch: Patch; asOf?: Queued['asOf'] } {
    const { group, rosterLog = NO_LOG } = this.state.current
    const isRemoval = change.kind === 'remove' && this.mayRemove(change.did)
    const inState = () => (group && !this.charter() ? accountsOf(group.peers) : membersIn(this.roster.state))
    const present = change.kind === 'add' ? both(change.dids, inState()) : []
    const now = { time: rosterLog.now, present }
    return {
      patch: isRemoval ? this.noteRemoval([member(change.did)]) : this.starts.noteChange(change),
      asOf: change.kind === 'add' ? (change.asOf ?? now) : change.kind === 'create' ? now : undefined,
    }
  }

  /** Reports whether an honest server lets this account remove `did`, as far as the device knows. */
  mayRemove(did: string): boolean {
    const standing = standingOf(this.roster.state)
    if (!standing.members.includes(did)) return true
    // Once all admins have left, the server chooses their successor before a commit names it.
    if (both(standing.admins, listedIn(this.state.current)).length === 0) return true
    return standing.admins.includes(did) ? standing.admins.includes(this.#self) : may(standing, this.#self, 'remove')
  }

  /** Notes that the user takes a member or a role away. */
  noteRemoval(grants: Grant[]): Patch {
    if (!isNeverPlain(this.state.current) || grants.length === 0) return []
    return [this.#record({ kind: 'remove', grants, byUser: true }), this.#changed()]
  }

  /**
   * Notes a removal that is being sent, unless noteChange() has noted it. When the user asked for the removal, the
   * device may not have known the group or its own role yet.
   */
  noteRemovalOnce(did: string): Patch {
    const isNoted = this.roster.removed.some(({ grant, byUser }) => grant === member(did) && byUser !== undefined)
    return isNoted ? [] : this.noteRemoval([member(did)])
  }

  /** Notes that the device encrypts something to the group. */
  noteEncryption(): Patch {
    return this.roster.provisional ? this.#record({ kind: 'encrypt' }) : []
  }

  /**
   * Notes that the user has left on this device. If the account was added again, the next roster starts in the current
   * state.
   */
  noteLeave(): Patch {
    const forgotten = patchEvidence({ offer: undefined, ...NOTHING_VOUCHED, bookmarked: undefined })
    const charter = this.charter()
    const events: Happening[] = [{ kind: 'leave' }]
    if (charter) events.push({ kind: 'rejoin', state: grantsOf(charter) })
    return [this.state.current.rosterLog && recorded(this.state.current, this.#self, events), forgotten]
  }

  async approve(shown: Unconfirmed): Promise<void> {
    const { current } = this.state
    const events: Happening[] = [{ kind: 'approve', grants: fromLists(shown) }]
    // The roster gains only grants that are in its state. No commit of a plain group adds any, so they are added here.
    const listed = current.group && !this.charter() ? both(shown.members, current.info.unconfirmed?.members ?? []) : []
    if (listed.length > 0) events.unshift({ kind: 'commit', gained: listed.map(member), lost: [] })
    if (hasStarted(this.roster)) await this.state.update(recorded(current, this.#self, events), this.#changed())
    this.task.wake()
  }

  /** Starts the roster if that is due, and applies the lookups that answer quickly. Slower ones wake the task later. */
  async settle(isCaughtUp = true): Promise<void> {
    const { context, state } = this
    if (!this.trust.mayLookUp) return
    for (const key of awaitedKeys(state.current.rosterLog)) {
      const verified = await this.trust.checkSender(key)
      const { rosterLog = NO_LOG } = state.current
      if (verified === undefined) this.task.wakeWithin(Math.max(250, context.lookups.retryIn(key)))
      else await state.update(recorded(state.current, this.#self, answer(rosterLog, key, verified, this.#self)))
    }
    await this.starts.run(isCaughtUp)
  }

  /**
   * Starts the roster if that is due. Call it before the keys are dropped, because no earlier commit counts after a
   * rejoin. `cause` is the message that makes the device drop its keys. If it is given, it must be the next commit, and
   * must keep this account in the group. Otherwise the user's acceptance applies to the next welcome.
   */
  async startInTime(cause?: Uint8Array): Promise<void> {
    if (!this.trust.mayLookUp || !hasBasis(this.state.current, this.#self) || hasStarted(this.roster)) return
    if (!cause || (await this.#keepsAccount(cause))) await this.settle(false)
    await this.finishStart()
  }

  /** Completes a start that only waits for the lookup of the inviter, so that an outage does not change its result. */
  async finishStart(): Promise<void> {
    const isDue = () => this.starts.awaitsLookup && this.state.current.offer?.accepted && !hasStarted(this.roster)
    for (let waited = 0; isDue() && waited <= INVITER_PATIENCE_MS; waited += 250) {
      await this.context.wait(({ lifetime }) => lifetime.sleep(250))
      await this.settle(false)
    }
  }

  /** Reports whether `did` can delete the messages of others in the current epoch. */
  async isAdmin(did: string): Promise<boolean> {
    if (this.charter()?.admins.includes(did) === false) return false
    if (!this.roster.granted.includes(admin(did))) await this.settle(false)
    // An open invitation shows no message yet, so the role is checked again when the message is released.
    return isUndecided(this.state.current, this.#self) || this.upholdsAdmin(did)
  }

  /** Uses only the roles of the current epoch, so that devices agree whatever proof they have. */
  maySetTimer(did: string): boolean {
    const { admins = [], policy } = this.charter() ?? {}
    return maySetTimer({ admins, policy, direct: this.state.current.info.direct }, did)
  }

  /** Reports whether the roster, or what it will start from, has the admin. A plain conversation has no roster. */
  upholdsAdmin(did: string): boolean {
    const { current } = this.state
    return !isNeverPlain(current) || basisOf(current, this.#self).includes(admin(did))
  }

  /**
   * Returns the reason why nothing may be sent to the group for this purpose, if any. An `invitation` needs more proof
   * than a `message`, because it also passes on the roles and the members without a leaf.
   */
  objection(purpose: 'message' | 'invitation'): CatbirdError | undefined {
    const { group, info } = this.state.current
    const [stranger] = strangersIn(group, info.directWith, this.#self)
    if (stranger !== undefined) return unconfirmed(`${JSON.stringify(stranger)} is in this direct conversation`)
    if (!this.charter()) {
      if (isNeverPlain(this.state.current)) return notProtected('the conversation has lost its protection')
      const insists = this.context.protection === 'required' || this.context.protection === 'strict'
      if (!insists) return undefined
      return notProtected(
        "the conversation is plain until all its devices support protection. To write in it, pass protection: 'preferred'",
      )
    }
    const { strangers, isComplete } = this.#check()
    if (!hasStarted(this.roster)) return unconfirmed('this device knows no members yet: accept the invitation first')
    if (strangers.length === 0 && (isComplete || purpose === 'message')) return undefined
    const doubts = strangers.length > 0 ? strangers.map(member) : unconfirmedIn(this.roster)
    return unconfirmed(`there is no proof for ${JSON.stringify(doubts.slice(0, 3))}${doubts[3] ? ' and more' : ''}`)
  }

  get #self(): string {
    return this.context.signer.did
  }

  #check() {
    const { roster } = this
    const peers = this.state.current.group?.peers
    if (this.#checked?.roster !== roster || this.#checked.peers !== peers) {
      const strangers = unprovenAmong(roster, accountsOf(peers ?? []))
      const isComplete = hasStarted(roster) && strangers.length + unconfirmedIn(roster).length === 0
      this.#checked = { roster, peers, strangers, isComplete }
    }
    return this.#checked
  }

  /** Returns undefined unless the message continues the device's state. After a restore, the log has other epochs. */
  async #follow(message: Uint8Array): Promise<Followed | undefined> {
    const { group, observed } = this.state.current
    const from = observed ?? group?.observe?.()
    return from && this.context.engine.follow?.(from, message).catch(() => undefined)
  }

  async #keepsAccount(commit: Uint8Array): Promise<boolean> {
    const from = this.state.current.group?.observe?.()
    const followed = from && (await this.context.engine.follow?.(from, commit).catch(() => undefined))
    return followed !== undefined && readCharter(followed.after)?.members.includes(this.#self) === true
  }

  async #noteStep({ from, to, by, header, profile: bytes }: Step): Promise<Patch> {
    if (!from) return this.starts.noteUpgrade(to, 0, matchProfile(to.profileHash, bytes))
    const changes = changesOf(from, to)
    const isNew = from.profileHash !== to.profileHash
    const profile = isNew || header?.sealedProfile ? matchProfile(to.profileHash, bytes) : undefined
    const hasProfile = isNew || (profile !== undefined && profile.hash !== this.state.current.profile?.hash)
    const grants = changes.gained.length > 0 || changes.lost.includes(member(this.#self))
    // The signer is checked now. Most lookups answer at once, so the app never shows the new members as unconfirmed.
    const signed = by && (hasProfile || grants) && { by: publicPart(by), verified: await this.trust.checkSender(by) }
    const events: Happening[] = []
    if (hasProfile) events.push({ kind: 'profile', hash: to.profileHash, isNew, ...signed })
    if (grants || changes.lost.length > 0) events.push({ kind: 'commit', ...changes, ...(grants && signed) })
    return [
      events.length > 0 && recorded(this.state.current, this.#self, events, profile),
      by && noteAuthor(from, to, by.did),
    ]
  }

  /** Adds `epochAt` to the patch. The epoch starts after the events that `patch` records. */
  #entering(patch: Patch): Patch {
    const { rosterLog = this.state.current.rosterLog } = fieldsOf(patch, this.state)
    return [patch, patchEvidence({ epochAt: rosterLog?.now })]
  }

  /**
   * A request for the profile stays open until a commit carries the profile. A request for an endorsement stays open
   * until the signer of such a commit has the right to change the profile.
   */
  #noteRequest(header?: Header, hasRole = false): Patch {
    const { asked: before = 0 } = this.state.current
    const answered = header?.sealedProfile ? ASK_PROFILE | (hasRole ? ASK_ENDORSEMENT : 0) : 0
    const asked = (before & ~answered) | ((header?.asks ?? 0) & (ASK_PROFILE | ASK_ENDORSEMENT))
    return asked === before ? [] : patchEvidence({ asked })
  }

  #record(event: Happening): Patch {
    return recorded(this.state.current, this.#self, [event])
  }

  #changed(): Patch {
    return patchEvidence({ changedAt: this.state.current.rosterLog?.now })
  }
}

/** Checks that `group` is the state that the device reached by following the commits. It then cannot be an old one. */
function reached(followed: Uint8Array | undefined, group: Group): { isFollowed?: true } {
  const state = followed && group.observe?.()
  return state && equal(state, followed) ? { isFollowed: true } : {}
}

function noteAuthor(from: Charter, { profileHash: hash }: Charter, did: string): Patch {
  return from.profileHash === hash ? [] : withNews({ profileSetBy: { hash, did } })
}

const unconfirmed = (message: string) => new CatbirdError('UnconfirmedMembers', message)
export const notProtected = (message: string) => new CatbirdError('NotProtected', message)
