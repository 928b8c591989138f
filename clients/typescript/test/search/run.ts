// One run of the search: a dishonest server plays against one device, and the judge checks it after each move.
//
// Other devices need no model. The server can make any genuine key sign any change, and the judge checks what this
// device signs, which is all that the others rely on.
import { concat } from '../../src/base/tls.js'
import { accountsOf, both, minus, union } from '../../src/protection/extension.js'
import { admin, adminsIn, member, membersIn, open, toLists, type Grant } from '../../src/protection/grants.js'
import { hasStarted, removedSince, unconfirmedIn } from '../../src/protection/roster.js'
import { awaitedKeys, NO_LOG, record } from '../../src/protection/rosterlog.js'
import { emptySnapshot, type Pending, type Queued } from '../../src/state/snapshot.js'
import { shownInfo } from '../../src/state/standing.js'
import { readWelcome } from '../../src/trust/starts.js'
import { bookmarkOf, CONVO, Device } from './device.js'
import { ACCOUNTS, commitOf, CORRUPT, groupOf, isGenuine, leafOf, PROFILES, SELF, type Epoch } from './epochs.js'
import { Judge, type Consent } from './judge.js'

const STEPS = 30
const OTHERS = minus(ACCOUNTS, [SELF])
const PERMISSIONS = [open('add'), open('remove'), open('profile')]
const EVERYTHING = [...ACCOUNTS.map(member), ...ACCOUNTS.map(admin), ...PERMISSIONS]

class Violation extends Error {}

/** An addition that waits. It is `revoked` once the device has seen a removal that came after it. */
type Addition = { did: string; asOf: NonNullable<Queued['asOf']>; wasPresent: boolean; revoked?: boolean }

/** A message that the device holds. `entered` is the judge's count of states when it arrived. */
type Held = { did: string; since: number; entered: number }

class Run {
  readonly trace: (() => string)[] = []
  readonly #device = new Device(path => this.#judge.retraced(path))
  readonly #guard = this.#device.guard
  readonly #starts = this.#device.starts
  readonly #judge = new Judge()
  readonly #epochs: Epoch[] = []
  /** The grants that most moves of this run are about, so that they affect each other. */
  readonly #contested: Grant[]
  #bits: number
  #clock = 0
  /** How far the device has read, with or without keys. */
  #position?: Epoch
  #pending?: { epoch: Epoch; signedAt: number; overtaken?: boolean }
  #addition?: Addition
  /** What the user has understood from the invitation, and the last question that the app has shown. */
  #invitation?: Consent
  #question: Grant[] = []
  #held: Held[] = []
  /** What the roster had when the device entered its epoch, if no lookup can change that. */
  #had: Grant[] = []

  constructor(seed: number) {
    this.#bits = seed
    this.#contested = [member(this.#pick(CORRUPT)), this.#pick(EVERYTHING)]
  }

  async play(): Promise<void> {
    const founders = [SELF, 'alice', 'carol']
    const grants = [...founders.map(member), admin(this.#pick(founders)), ...this.#some([admin(SELF), ...PERMISSIONS])]
    const first = this.#sign(undefined, { grants: union(grants), signer: leafOf('alice') })
    if (this.#chance(0.7)) {
      await this.#welcome(first)
      if (this.#chance(0.2)) await this.#arriveLate(first)
      else if (this.#chance(0.75)) this.#accept()
      else await this.#bookmark(minus(first.grants, this.#some(PERMISSIONS)))
      await this.#settle()
    }
    // Each run leaves out most moves, so that long sequences of the others become likely.
    const all = Object.entries(this.#moves)
    const moves = [...all.filter(() => this.#chance(0.35)), all[0]!, ...all.slice(0, 2)]
    for (let step = 0; step < STEPS; step++) {
      const [name, move] = this.#pick(moves)
      this.trace.push(() => name)
      await move()
      if (this.#chance(0.7)) await this.#settle()
      this.#check()
    }
  }

  readonly #moves: Record<string, () => unknown> = {
    // The server
    commit: async () => {
      const epoch = this.#forge(this.#chance(0.7) ? (this.#position ?? this.#anyEpoch()) : this.#anyEpoch())
      if (this.#chance(0.6)) await this.#deliver(epoch)
    },
    deliver: async () => {
      const next = this.#epochs.filter(epoch => epoch.parent && epoch.parent === this.#position)
      if (this.#pending) next.push(this.#pending.epoch)
      if (next.length > 0) await this.#deliver(this.#pick(next))
    },
    welcome: () => {
      const parent = this.#position?.parent
      return this.#welcome(parent && this.#chance(0.4) ? this.#forge(parent) : this.#anyEpoch())
    },
    groupInfo: () => {
      const parent = this.#anyEpoch()
      return this.#submit(parent, { grants: union(parent.grants, [member(SELF)]), signer: undefined })
    },
    plain: () => this.#welcome(this.#sign(this.#anyEpoch(), { plain: true })),
    outage: () => {
      const { unreachable } = this.#device
      if (unreachable.size > 0) unreachable.clear()
      else for (const did of this.#chance(0.5) ? ACCOUNTS : this.#some(ACCOUNTS)) unreachable.add(did)
    },
    getMembers: () => {
      const did = this.#pick(OTHERS)
      const grants = both([member(did)], this.#guard.roster.granted)
      this.#device.update(this.#guard.noteListed(minus(ACCOUNTS, [did])))
      if (grants.length > 0) this.#judge.learn({ kind: 'unlisted', grants })
    },
    invite: () => {
      const epoch = this.#anyEpoch()
      const welcomed = epoch.signer && this.#chance(0.6) ? readWelcome(joinedOf(epoch), 0, SELF) : undefined
      this.#device.setInfo({ accepted: false })
      this.#device.update(this.#starts.noteInvitation(true, membersIn(epoch.grants), welcomed))
      if (this.#chance(0.5)) this.#accept()
      this.#device.setInfo({ accepted: true })
    },
    predecessor: () => {
      const { grants } = this.#anyEpoch()
      const joined = record(NO_LOG, { kind: 'rejoin', state: grants }, SELF)
      const rosterLog = record(joined, { kind: 'start', grants }, SELF)
      this.#device.update(this.#starts.notePredecessor({ ...emptySnapshot('other'), rosterLog }))
      this.#judge.consent({ grants })
    },
    bookmark: () => this.#bookmark(this.#anyEpoch().grants),
    oldBookmark: () => this.#oldBookmark(this.#anyEpoch()),

    // The user
    accept: () => this.#accept(),
    approve: async () => {
      const grants = this.#question
      this.#question = this.#some(unconfirmedIn(this.#guard.roster))
      if (!hasStarted(this.#guard.roster)) return
      await this.#guard.approve(toLists(grants))
      this.#judge.learn({ kind: 'approve', grants })
    },
    send: () => this.#guard.objection('message') ?? this.#encrypt(),
    updateKeys: () => this.#change(grants => grants),
    add: () => {
      const did = membersIn(this.#contested)[0]!
      const state = this.#guard.charter() || !this.#position ? this.#guard.roster.state : this.#position.grants
      const wasPresent = state.includes(member(did))
      const { asOf } = this.#guard.noteChange({ kind: 'add', id: '', dids: [did] })
      if (!this.#addition) this.#addition = { did, asOf: asOf!, wasPresent }
      else return this.#add(this.#addition)
    },
    remove: () => {
      const grant = this.#anyGrant()
      const [did] = membersIn([grant])
      if (!this.#guard.charter() || !hasStarted(this.#guard.roster) || grant.endsWith(SELF)) return
      if (did && !this.#guard.mayRemove(did)) return
      const guard = this.#guard
      this.#device.update(did ? guard.noteChange({ kind: 'remove', id: '', did }).patch : guard.noteRemoval([grant]))
      this.#judge.learn({ kind: 'remove', grants: [grant], at: ++this.#clock })
      if (this.#addition && this.#addition.did === did) this.#addition.revoked = true
      this.trace.push(() => `  ${grant}`)
      return this.#chance(0.5) && this.#change(grants => minus(grants, [grant]))
    },
    leave: () => {
      if (this.#chance(0.6)) return
      this.#device.update(this.#guard.noteLeave())
      this.#device.setGroup(undefined)
      this.#judge.left()
      this.#judge.knowsProtection &&= this.#device.current.rosterLog !== undefined
      this.#position = this.#pending = this.#addition = undefined
    },
  }

  #check(): void {
    const { roster } = this.#guard
    const { group, offer, rosterLog } = this.#device.current
    const judge = this.#judge
    const forbid = (grants: Grant[], what: string) => {
      const grant = grants.find(grant => !judge.allows(grant))
      if (grant) throw new Violation(`the device ${what} ${grant}`)
    }
    forbid(roster.granted, 'trusts')
    if (hasStarted(roster)) forbid(ACCOUNTS.filter(did => this.#guard.upholdsAdmin(did)).map(admin), 'obeys')
    const stranger = group?.peers.find(({ did }) => !judge.allows(member(did)))
    if (stranger && judge.knowsProtection && !this.#guard.objection('message'))
      throw new Violation(`the device encrypts to ${stranger.did}`)
    if (roster.profile && !judge.allowsProfile(roster.profile)) throw new Violation('the device shows a usurped name')
    this.#checkWriters()

    if (hasStarted(roster) && !(judge.isExpelled && awaitedKeys(rosterLog).length > 0))
      judge.started(offer?.accepted === true)
    if (this.#addition && judge.allows(member(this.#addition.did))) this.#addition.revoked = false
    if (offer) this.#read()
    else this.#invitation = undefined
  }

  /** Every account in the group writes after every move. */
  #checkWriters(): void {
    const { current, writers } = this.#device
    const { entered, knowsProtection, allowsMessage } = this.#judge
    const senders = knowsProtection ? minus(accountsOf(current.group?.peers ?? []), [SELF]) : []
    const arrived = senders.map(did => ({ did, since: writers.proofSince(did), entered }))
    const messages = [...this.#held, ...arrived]
    this.#held = []
    for (const { did, since, entered } of messages) {
      if (since !== undefined && !writers.counts(did, since)) this.#held.push({ did, since, entered })
      else if (!allowsMessage(did, entered)) throw new Violation(`the device shows a message of ${did}`)
    }
    const silenced = arrived.find(({ did, since }) => this.#had.includes(member(did)) && !writers.counts(did, since))
    if (silenced) throw new Violation(`the device holds the last words of ${silenced.did}`)
  }

  async #settle(): Promise<void> {
    await this.#guard.settle()
    const { granted, provisional } = this.#guard.roster
    this.trace.push(() => `    roster: ${granted.join(', ')}${provisional ? ' (provisional)' : ''}`)
  }

  /** A user who is told of an honest inviter relies on that, and does not read the list. */
  #read(): void {
    const { current } = this.#device
    if (this.#invitation || current.offer?.kind !== 'invitation' || current.offer.accepted) return
    const { grants, by, withRoles } = current.offer
    const { invitedBy } = shownInfo({ ...current, info: { ...current.info, accepted: false, protected: true } }, SELF)
    const isMisled = invitedBy !== undefined && !(by && isGenuine(by))
    this.#invitation = isMisled ? { grants: [] } : { grants, anyRoles: withRoles }
  }

  #accept(): void {
    this.#read()
    if (!this.#invitation) return
    this.#device.update(this.#starts.noteAcceptance(true))
    this.#judge.consent(this.#invitation)
  }

  /** The device is new, and joins a few commits after its account's bookmark. */
  async #arriveLate(signedIn: Epoch): Promise<void> {
    await this.#welcome(this.#anyPath(signedIn).at(-1)!)
    if (this.#chance(0.6)) await this.#moves.commit!()
    await this.#oldBookmark(signedIn)
  }

  /** The server chooses the state, the branch and its end. None of them need lead to the device's own state. */
  async #oldBookmark(signedIn: Epoch): Promise<void> {
    if (signedIn.plain) return
    const path = (this.#device.path = this.#anyPath(this.#chance(0.8) ? signedIn : this.#anyEpoch()))
    const offered = [...path]
    this.trace.push(() => `  signed in ${describe(signedIn)}${offered.map(e => `\n  path ${describe(e)}`).join('')}`)
    await this.#bookmark(signedIn.grants, signedIn)
  }

  #anyPath(start: Epoch): Epoch[] {
    const path: Epoch[] = []
    do {
      const parent = path.at(-1) ?? start
      const known = this.#epochs.filter(epoch => epoch.parent === parent && !epoch.plain)
      path.push(known.length > 0 && this.#chance(0.6) ? this.#pick(known) : this.#forge(parent))
    } while (this.#chance(0.6))
    return path
  }

  async #bookmark(grants: Grant[], epoch?: Epoch): Promise<void> {
    const key = leafOf(this.#chance(0.8) ? SELF : 'mallory', this.#chance(0.9))
    const signed = { convoId: this.#chance(0.9) ? CONVO : 'other', grants: this.#chance(0.9) ? grants : [], epoch }
    const isAppended = this.#clock % 3 === 0
    const former = isAppended ? CORRUPT : minus(membersUpTo(epoch), membersIn(grants))
    await this.#device.readBookmark(await bookmarkOf(key, { ...signed, former, isAppended }, grants))
    if (key === leafOf(SELF) && signed.convoId === CONVO && signed.grants.length === grants.length)
      this.#judge.bookmark(grants, epoch, isAppended ? [] : former.map(member))
  }

  #encrypt(): void {
    if (!this.#guard.charter()) return
    this.#device.update(this.#guard.noteEncryption())
    this.#judge.encrypted()
  }

  async #add({ did, asOf, revoked }: Addition): Promise<void> {
    const grants = this.#position?.grants ?? []
    if (!this.#guard.charter() || grants.includes(member(did)) || this.#guard.objection('invitation')) return
    this.#addition = undefined
    if (removedSince(this.#guard.roster, did, asOf.time, asOf.present.includes(did))) return
    if (revoked) throw new Violation(`the device adds ${did} after a later removal`)
    const unproven = grants.find(grant => !this.#judge.allows(grant))
    if (unproven) throw new Violation(`the device signs a welcome with ${unproven}`)
    this.#encrypt()
    await this.#change(() => [...grants, member(did)])
  }

  async #change(change: (grants: Grant[]) => Grant[]): Promise<void> {
    const parent = this.#position
    if (parent && this.#guard.charter())
      await this.#submit(parent, { grants: change(parent.grants), signer: leafOf(SELF) })
  }

  /** Signs a commit of the device, which the server shows to it now, later or never. */
  async #submit(parent: Epoch, changes: Partial<Epoch>): Promise<void> {
    const epoch = this.#sign(parent, changes)
    this.#pending = { epoch, signedAt: (this.#device.current.rosterLog ?? NO_LOG).now }
    if (this.#chance(0.5)) await this.#deliver(epoch)
  }

  async #welcome(epoch: Epoch): Promise<void> {
    if (!epoch.signer || !epoch.grants.includes(member(SELF))) return
    this.#device.update(this.#guard.noteWelcome(joinedOf(epoch), 0))
    this.#device.setGroup(groupOf(epoch))
    this.#enter('join', epoch)
    if (!epoch.plain) this.#judge.learn({ kind: 'welcomeProfile', epoch })
  }

  async #deliver(epoch: Epoch): Promise<void> {
    const { group } = this.#device.current
    const pending = this.#pending
    if (epoch === pending?.epoch) {
      const request = { message: commitOf(epoch), request: { method: 'commit' }, signedAt: pending.signedAt }
      this.#device.next = epoch
      this.#device.update(await this.#guard.noteOwnCommit(groupOf(epoch), request as Pending))
      this.#device.setGroup(groupOf(epoch))
      this.#pending = undefined
      return this.#enter(pending.overtaken || !epoch.signer ? 'join' : 'commit', epoch)
    }
    if (!epoch.parent || epoch.parent !== this.#position) return
    if (group && epoch.grants.includes(member(SELF)) && this.#chance(0.95)) {
      this.#device.update(await this.#guard.noteCommit(group, groupOf(epoch), commitOf(epoch)))
      this.#device.setGroup(groupOf(epoch))
    } else {
      await this.#device.observe(epoch)
    }
    const isUpgrade = epoch.parent.plain && !epoch.plain
    if (isUpgrade && !this.#judge.knowsProtection) this.#judge.consent({ grants: epoch.grants })
    this.#enter(isUpgrade ? 'join' : 'commit', epoch)
  }

  #enter(kind: 'join' | 'commit', epoch: Epoch): void {
    this.trace.push(() => `  ${kind} ${describe(epoch)}`)
    this.#position = epoch
    this.#had = awaitedKeys(this.#device.current.rosterLog).length === 0 ? this.#guard.roster.granted : []
    if (this.#pending) this.#pending.overtaken = true
    if (epoch.plain) return
    this.#judge.learn({ kind, epoch })
    const addition = this.#addition
    if (kind !== 'commit' || !addition || addition.wasPresent) return
    addition.revoked ||= minus(epoch.parent!.grants, epoch.grants).includes(member(addition.did))
  }

  #forge(parent: Epoch): Epoch {
    const members = membersIn(parent.grants)
    const candidates = this.#chance(0.5) ? both(adminsIn(parent.grants), members) : members
    const signer =
      candidates.length > 0 && this.#chance(0.9) ? leafOf(this.#pick(candidates), this.#chance(0.75)) : undefined
    const toggled = union([this.#anyGrant()], this.#chance(0.2) ? [this.#anyGrant()] : [])
    const grants = union(minus(parent.grants, toggled), minus(toggled, parent.grants))
    return this.#sign(parent, {
      signer,
      grants,
      plain: false,
      ...(this.#chance(0.2) && { profile: this.#pick(PROFILES) }),
    })
  }

  #sign(parent: Epoch | undefined, changes: Partial<Epoch>): Epoch {
    const number = (parent?.number ?? 0) + 1
    const epoch = { grants: [], profile: PROFILES[0]!, ...parent, ...changes, parent, number, at: ++this.#clock }
    this.#epochs.push(epoch)
    return epoch
  }

  #anyEpoch(): Epoch {
    return this.#pick(this.#chance(0.5) ? this.#epochs.slice(-2) : this.#epochs)
  }

  #anyGrant(): Grant {
    return this.#pick(this.#chance(0.6) ? this.#contested : EVERYTHING)
  }

  #some<T>(items: T[]): T[] {
    return items.filter(() => this.#chance(0.5))
  }

  #pick<T>(items: T[]): T {
    return items[Math.floor(this.#random() * items.length)]!
  }

  #chance(probability: number): boolean {
    return this.#random() < probability
  }

  /** A counter and an integer hash. The simulation's SHA-256 would take most of the search's time. */
  #random(): number {
    let bits = (this.#bits = (this.#bits + 0x9e3779b9) | 0)
    bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b)
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35)
    return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32
  }
}

const membersUpTo = (epoch?: Epoch): string[] =>
  epoch ? union(membersIn(epoch.grants), membersUpTo(epoch.parent)) : []

const joinedOf = (epoch: Epoch) => ({
  group: groupOf(epoch),
  signer: epoch.signer,
  extension: concat([[1], epoch.profile.bytes]),
})

function describe({ at, parent, signer, plain, grants, profile }: Epoch): string {
  const by = signer ? `${signer.did} (${signer.deviceId})` : 'an external commit'
  return `${at} after ${parent?.at} by ${by}: ${plain ? 'plain, ' : ''}name ${PROFILES.indexOf(profile)}, ${grants.join(', ')}`
}

/** Returns the first violation with a seed from `first` to `last`, and the moves that have led to it. */
export async function search(first: number, last: number) {
  for (let seed = first; seed <= last; seed++) {
    if (seed % 50 === 0) await new Promise(setImmediate) // Other tests have timers and connections.
    const run = new Run(seed)
    try {
      await run.play()
    } catch (error) {
      if (!(error instanceof Violation)) throw error
      return { seed, violation: error.message, trace: run.trace.map(line => line()).join('\n') }
    }
  }
  return undefined
}
