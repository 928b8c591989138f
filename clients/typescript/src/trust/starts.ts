import { publicPart } from '../account/lookups.js'
import type { Task } from '../base/async.js'
import type { DeviceKey, Joined } from '../mls/engine.js'
import type { Change } from '../model/changes.js'
import type { Vouched } from '../protection/bookmark.js'
import { both, charterOf, minus, type Charter } from '../protection/extension.js'
import { grantsOf, member, membersIn, type Grant } from '../protection/grants.js'
import { accepted, isVacant, startFrom, type Seed } from '../protection/seed.js'
import { DIRECT_POLICY } from '../protection/pair.js'
import { matchProfile, type EncodedProfile } from '../protection/profile.js'
import { retrace, type Path } from '../protection/retrace.js'
import { hasStarted, provableIn, type Happening } from '../protection/roster.js'
import { NO_LOG } from '../protection/rosterlog.js'
import { inheritsFrom, replacementState, noteInheritance } from '../state/chain.js'
import { listedIn } from '../state/info.js'
import { patchEvidence, type Patch } from '../state/patch.js'
import { shownProfile } from '../state/profiles.js'
import type { Snapshot } from '../state/snapshot.js'
import { hasBasis, isNeverPlain, isUndecided, rosterIn } from '../state/standing.js'
import type { State } from '../state/state.js'
import { noteTurnover } from '../state/turnover.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { fromBookmark, NOTHING_VOUCHED, recorded } from './events.js'
import { Paths } from './paths.js'
import type { Predecessor } from './predecessor.js'
import type { Trust } from './trust.js'

/** How long an accepted invitation waits for its signer's lookup, which always fails for a deactivated account. */
export const INVITER_PATIENCE_MS = 10_000

/** What a welcome to a protected conversation shows. */
export interface Welcomed {
  grants: Grant[]
  by?: DeviceKey
  profile?: EncodedProfile
  seq: number
}

export function readWelcome({ group, signer, extension }: Joined, seq: number, self: string): Welcomed | undefined {
  const charter = charterOf(group, self)
  if (!charter) return undefined
  const profile = matchProfile(charter.profileHash, extension?.subarray(1))
  return { grants: grantsOf(charter), by: signer && publicPart(signer), profile, seq }
}

/** Decides which data a device starts a roster from. The methods that start with "note" return a patch. */
export class Starts {
  #waitingSince?: number
  readonly #paths: Paths

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly task: Task,
    private readonly predecessor: Pick<Predecessor, 'settled'>,
  ) {
    this.#paths = new Paths(context, state.id, task)
  }

  get awaitsLookup(): boolean {
    return this.#waitingSince !== undefined
  }

  /** Whether the commits since the bookmark may still confirm something. */
  get awaitsPath(): boolean {
    return this.state.current.vouchedIn !== undefined && this.#paths.isIncomplete
  }

  /** Whether a bookmark could start the roster, or add to it. */
  get wantsBookmark(): boolean {
    const { offer: seed, outbox } = this.state.current
    if (hasStarted(this.#roster)) return this.#roster.provisional === true
    return outbox[0]?.kind !== 'create' && (!seed?.accepted || seed.provisional === true)
  }

  /** Notes that the user has created the conversation. A plain one has no charter. */
  noteCreation(charter: Charter | undefined, { dids, replaces }: Extract<Change, { kind: 'create' }>): Patch {
    const inheritance = replaces !== undefined && noteInheritance(replaces)
    if (!charter) return [inheritance, patchEvidence({ offer: this.#accepted(plainSeed([this.#self, ...dids])) })]
    const grants = grantsOf(charter)
    const patch = this.#record([
      { kind: 'rejoin', state: grants, signedAt: this.state.current.rosterLog?.now },
      { kind: 'start', grants },
    ])
    return [inheritance, patch, patchEvidence({ offer: undefined })]
  }

  /** Notes a commit that protects a plain group. `signedAt` is 0 unless it is from this device. */
  noteUpgrade(charter: Charter, signedAt: number, profile?: EncodedProfile): Patch {
    const { current } = this.state
    const grants = grantsOf(charter)
    // Where protection is required, the server's word that the account has accepted must not start a roster.
    const isAccepted = current.offer?.accepted ?? (current.info.accepted && !this.#insists)
    const events: Happening[] = [{ kind: 'rejoin', state: grants, signedAt }]
    if (isNeverPlain(current)) return this.#record(events, profile)
    if (!isAccepted)
      return [this.#record(events, profile), this.noteInvitation(!current.info.accepted, current.info.members)]
    const start = startFrom(this.#accepted({ kind: 'plain', grants }), false)
    return [this.#record([...events, start]), patchEvidence({ offer: undefined, ...(profile && { profile }) })]
  }

  /** Notes the invitation that the app is about to show. Without a welcome, it has the members that the server lists. */
  noteInvitation(pending: boolean, listed: string[], welcomed?: Welcomed): Patch {
    const { current } = this.state
    const { offer: old } = current
    if (old && !isVacant(old, Date.now()) && !(pending && old.kind === 'plain'))
      return old.endedAt === undefined ? [] : patchEvidence({ offer: { ...old, endedAt: undefined } })
    if (!welcomed && listed.length === 0) return []
    const { profile, ...shown } = welcomed ?? { grants: listed.map(member), withRoles: true, profile: undefined }
    const seed: Seed = { kind: 'invitation', pending, ...shown }
    return patchEvidence({ offer: seed, ...(profile && !hasStarted(this.#roster) && { profile }) })
  }

  /** Notes an invitation that needs no answer of the user. */
  noteExpected({ profile, isSubgroup, ...welcomed }: Welcomed & { isSubgroup: boolean }): Patch {
    if (hasBasis(this.state.current, this.#self)) return []
    const seed = this.#accepted({ kind: 'invitation', ...welcomed })
    const info = { acceptedFrom: isSubgroup ? welcomed.by?.did : undefined }
    return patchEvidence({ offer: seed, info, ...(profile && { profile }) })
  }

  /**
   * Notes a welcome that the device has used. A server that is unaware of the protection hands out the welcome before
   * the account has accepted.
   */
  noteWelcome(joined: Joined, seq: number): Patch {
    const { current } = this.state
    if (hasBasis(current, this.#self)) return []
    return this.noteInvitation(!current.info.accepted, [], readWelcome(joined, seq, this.#self))
  }

  /** Notes what another device of the account has verified. */
  noteVouched({ grants, replaces, signedIn }: Vouched): Patch {
    const { current } = this.state
    if (current.rosterLog?.lacksRemovals) return []
    if (hasStarted(this.#roster) && !this.#roster.provisional) return []
    // The server may have invented the predecessor. If the bookmark names another one or none, it is
    // ignored, so that the predecessor's members are not merged with the bookmark's.
    const predecessor = inheritsFrom(current)
    if ((predecessor ?? replaces) !== replaces && hasBasis(current, this.#self)) return []
    const inheritance = replaces !== undefined && predecessor === undefined && noteInheritance(replaces)
    return [inheritance, patchEvidence({ vouched: grants, vouchedIn: signedIn })]
  }

  /** Notes that the user accepts what the app has shown. */
  noteAcceptance(explicitly: boolean): Patch {
    const { info, offer: seed } = this.state.current
    if (seed?.accepted || (info.accepted && hasBasis(this.state.current, this.#self))) return []
    const listed = plainSeed(info.members)
    const shown = seed ?? (info.protected ? { ...listed, kind: 'invitation' as const } : listed)
    return patchEvidence({ offer: this.#accepted({ ...shown, endedAt: undefined }, explicitly) })
  }

  /** Notes that the user accepts an invitation that has ended. Its messages then count, but no roster remains. */
  noteLateAcceptance(seed: Seed, isRejected: boolean): Patch {
    if (hasStarted(this.#roster) || this.state.current.info.status !== 'removed') return []
    return this.#record([startFrom(this.#accepted(seed, true), isRejected), { kind: 'leave' }])
  }

  /** Sending accepts an invitation. If another device has already accepted, so does any change except leaving. */
  noteChange({ kind }: Change): Patch {
    const { current } = this.state
    const accepts = current.info.accepted
      ? kind !== 'leave' && isUndecided(current, this.#self)
      : kind === 'send' && current.info.status !== 'removed'
    return accepts ? this.noteAcceptance(false) : []
  }

  /** Notes that the user has asked for the direct conversation with `did`. */
  noteDirect(did: string): Patch {
    const { current } = this.state
    if (!current.info.protected) return this.noteAcceptance(true)
    const grants = grantsOf({ members: [this.#self, did], admins: [], policy: DIRECT_POLICY })
    return patchEvidence({ offer: { kind: 'invitation', grants, seq: current.offer?.seq, accepted: true } })
  }

  /** Notes that the account is no longer a member. */
  noteEnd(): Patch {
    const { offer: seed } = this.state.current
    // A successor takes its place before its members are added.
    if (seed?.kind === 'successor') return []
    const shown = seed && !seed.accepted ? { endedAt: Date.now(), ...seed } : undefined
    return patchEvidence({ offer: shown, info: { acceptedFrom: undefined }, ...NOTHING_VOUCHED })
  }

  /** Reports whether the conversation can still become the successor of another one. */
  get isNew(): boolean {
    const { current } = this.state
    const grants = hasStarted(this.#roster) ? this.#roster.granted : current.vouched
    // A roster with only this account still counts as new: another of its devices has just created the conversation.
    const isAlone = grants?.every(grant => !grant.startsWith(member('')) || grant === member(this.#self))
    return current.info.messageCount === 0 && (isAlone ?? !hasBasis(current, this.#self))
  }

  /** Notes the predecessor. run() takes over its roster again once the device has read its log to the end. */
  notePredecessor(before: Snapshot): Patch {
    if (!this.isNew && inheritsFrom(this.state.current) !== before.info.id) return []
    const inheritance = [
      noteInheritance(before.info.id),
      patchEvidence({ spareProfile: shownProfile(before, this.#self) }),
    ]
    const roster = rosterIn(before, this.#self)
    if (hasStarted(this.#roster)) return inheritance
    if (!isNeverPlain(before))
      return [inheritance, patchEvidence({ offer: this.#accepted(plainSeed(listedIn(before))) })]
    const passedOn = before.offer?.kind === 'successor' ? before.offer.grants : before.vouched
    const grants = hasStarted(roster) ? roster.granted : (passedOn ?? [])
    const provisional = !hasStarted(roster) || roster.provisional
    // Only the locked removals are inherited, because an addition to the predecessor cannot be replayed here. Their
    // times are reset, because each conversation counts its own.
    const locked = roster.removed.filter(old => old.lockedAt !== undefined)
    const removed = locked.map(({ grant }) => ({ grant, at: 0, byUser: 0, lockedAt: 0 }))
    const log = this.state.current.rosterLog ?? NO_LOG
    const own = log.base.removed.filter(old => old.at > 0)
    const rosterLog = { ...log, base: { ...log.base, removed: [...removed, ...own] } }
    return [
      inheritance,
      patchEvidence({ rosterLog, offer: this.#accepted({ kind: 'successor', grants, provisional }) }),
    ]
  }

  /**
   * Starts the roster once the device has a protected state. Without `isCaughtUp`, the device must first have reached
   * the invitation's welcome.
   */
  async run(isCaughtUp: boolean): Promise<void> {
    const { state } = this
    await this.#inherit()
    const { offer: seed, group, info, seq } = state.current
    if (!group || !charterOf(group, this.#self)) return
    if (seed && (isCaughtUp || seq >= (seed.seq ?? 0)) && info.accepted && hasBasis(state.current, this.#self)) {
      const starts = seed.accepted && !hasStarted(this.#roster)
      const isRejected = starts ? await this.#isRejected(seed) : false
      if (isRejected === undefined || state.current.offer !== seed) return
      const start = starts && this.#record([startFrom(seed, isRejected)])
      await state.update(start, patchEvidence({ offer: undefined }))
    }
    if (!state.current.offer?.accepted) await this.#applyVouched()
    if (isUndecided(state.current, this.#self))
      await state.ensure(this.noteInvitation(!info.accepted, state.current.info.members))
  }

  async #inherit(): Promise<void> {
    const isDue = ({ info, offer: seed }: Snapshot) =>
      info.protected && seed?.accepted === true && seed.kind !== 'invitation' && !hasStarted(this.#roster)
    const replaces = inheritsFrom(this.state.current)
    if (replaces === undefined || !isDue(this.state.current)) return
    const before = await this.predecessor.settled(replaces, this.state.current)
    const { current } = this.state
    if (before && replacementState(before, current) === 'bound' && isDue(current))
      await this.state.ensure(this.notePredecessor(before))
  }

  async #applyVouched(): Promise<void> {
    const { vouchedIn } = this.state.current
    // The path is fetched before the roster starts, so that the app does not ask about members that the commits prove.
    const path = await this.#fetchPath()
    const { current } = this.state
    const { vouched } = current
    if (!vouched || current.offer?.accepted) return
    if (current.vouchedIn?.hash !== vouchedIn?.hash) return this.#applyVouched()
    const roster = this.#roster
    const event = { kind: 'bookmark', grants: vouched, former: vouchedIn?.former } as const
    // The first event starts the roster in the state where the device joined. The second adds the later grants.
    const events: Happening[] = hasStarted(roster) ? fromBookmark(current, roster) : [event, event]
    // The path's grants apply only once. In `vouched`, they would count again after their signer's removal.
    const gained = path ? minus(both(retrace(vouched, path, roster, this.#self), provableIn(roster)), vouched) : []
    if (gained.length > 0) events.push({ kind: 'bookmark', grants: gained })
    const added = membersIn(gained)
    const named = added.length > 0 && noteTurnover({ added, left: [], isRetraced: true })
    if (events.length > 0) await this.state.update(this.#record(events), named)
  }

  async #fetchPath(): Promise<Path | undefined> {
    const { group, rosterLog, vouched = [], vouchedIn } = this.state.current
    if (!group || !vouchedIn || minus(provableIn(this.#roster), vouched).length === 0) return undefined
    return this.#paths.fetch(vouchedIn, group.epoch, rosterLog?.rejoinedAt)
  }

  /** Reports whether the inviter's key is rejected. Returns undefined while the lookup may still answer. */
  async #isRejected({ by }: Seed): Promise<boolean | undefined> {
    const verified = by ? await this.trust.checkSender(by) : true
    const waited = performance.now() - (this.#waitingSince ??= performance.now())
    if (verified === undefined && waited < INVITER_PATIENCE_MS) {
      this.task.wakeWithin(250)
      return undefined
    }
    this.#waitingSince = undefined
    return verified === false
  }

  #accepted(seed: Seed, explicitly = false): Seed {
    return accepted(seed, explicitly, this.context.protection === 'strict')
  }

  #record(events: Happening[], profile?: EncodedProfile): Patch {
    return recorded(this.state.current, this.#self, events, profile)
  }

  get #insists(): boolean {
    return this.context.protection === 'required' || this.context.protection === 'strict'
  }

  get #roster() {
    return rosterIn(this.state.current, this.#self)
  }

  get #self(): string {
    return this.context.signer.did
  }
}

const plainSeed = (members: string[]): Seed => ({ kind: 'plain', grants: members.map(member), withRoles: true })
