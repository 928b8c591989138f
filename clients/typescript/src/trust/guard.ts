import { fingerprint, publicPart } from '../account/lookups.js'
import type { Task } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import type { DeviceKey, Group, Joined, Leaf } from '../mls/engine.js'
import { ASK_CONFIRMATION, ASK_PROFILE, parseHeader, type Header } from '../mls/header.js'
import type { Unconfirmed } from '../model/types.js'
import { accountsOf, charterOf, may, minus, readCharter, union, type Charter } from '../protection/extension.js'
import { strangersIn } from '../protection/pair.js'
import { matchProfile, NO_PROFILE, openProfile, type EncodedProfile } from '../protection/profile.js'
import {
  applyClaim,
  approve,
  changesOf,
  provenFrom,
  remainderOf,
  statementOf,
  unconfirmedIn,
  type Claim,
  type Proven,
} from '../protection/proof.js'
import { publicState } from '../state/epochs.js'
import { patchEvidence, type Patch } from '../state/patch.js'
import type { Snapshot } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../state/taskcontext.js'
import type { Trust } from './trust.js'

const MAX_CLAIMS = 200
const MAX_PARKED = 20
/** How long a claim waits for its author's PDS. Then later claims pass it, and it is parked. */
const MAX_WAIT_MS = 30_000

/** The stored state that claims change. */
type Proof = Pick<Snapshot, 'proven' | 'claims' | 'parked' | 'profile'>

/**
 * Keeps messages of a protected conversation from accounts that no member has added.
 *
 * The MLS state follows every valid commit, because refusing one would cut the device off from the group. Each
 * change becomes a claim, and claims are applied in order once their authors are verified. The methods that
 * start with "note" return a patch, which the caller stores together with the new MLS state.
 */
export class Guard {
  #compared?: { charter: Charter; proven: Proven; unconfirmed?: Unconfirmed; agrees: boolean }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly trust: Trust,
    private readonly task: Task,
  ) {}

  charter(group = this.state.current.group): Charter | undefined {
    return charterOf(group, this.#self)
  }

  /** What the group grants without proof. */
  get unconfirmed(): Unconfirmed | undefined {
    return this.#compare()?.unconfirmed
  }

  /** Whether this device can confirm the members and roles to others. */
  get confirms(): boolean {
    const { proven, claims } = this.state.current
    return this.#compare() !== undefined && !this.unconfirmed && !proven?.assumed && claims.length === 0
  }

  /** Notes a commit that needed the keys of `before`. `account` is its sender according to the server, unless it is this device. */
  async noteCommit(before: Group, after: Group, message: Uint8Array, account?: string): Promise<Patch> {
    const own = account === undefined
    const [from, to] = [this.charter(before), this.charter(after)]
    if (!to) return []
    const header = parseHeader(message)
    const by = own ? this.context.signer : before.peers.find(leaf => leaf.index === header?.senderIndex)
    const opened = header?.sealedProfile && (await openProfile(before, header.sealedProfile))
    let evidence = this.#noteChange(from, to, by, header, opened)
    const { proven, ...rest } = { ...this.state.current, ...evidence }
    if (proven?.inviter !== undefined && header?.isExternalCommit) {
      const known = new Set(before.peers.map(fingerprint))
      const joiner = after.peers.find(leaf => leaf.did === proven.inviter && !known.has(fingerprint(leaf)))
      if (joiner)
        evidence = this.#add([this.#statement('return', to, { ...rest, proven }, joiner)], { ...rest, proven })
    }
    return patchEvidence({ ...evidence, asked: this.#noteRequests(to, account, header) })
  }

  /** Notes the external commit of this device, or its creation of the group. */
  noteEntry(group: Group, created: boolean): Patch {
    const charter = this.charter(group)
    const { proven } = this.state.current
    if (!charter) return []
    if (created) return patchEvidence({ proven: provenFrom(charter), claims: [], parked: [] })
    if (proven) return patchEvidence(this.#add([this.#statement('jump', charter, { ...this.state.current, proven })]))
    const alone = { ...charter, members: [this.#self], admins: [] }
    return patchEvidence({
      proven: this.context.protection === 'strict' ? provenFrom(alone) : { ...provenFrom(charter), assumed: true },
    })
  }

  /** Notes a profile that needs no proof: this device has set it, or an invitation shows it. */
  noteProfile(profile: EncodedProfile): Patch {
    return patchEvidence({ profile })
  }

  noteWelcome({ group, signer, extension }: Joined): Patch {
    const charter = this.charter(group)
    if (!charter) return []
    const confirms = extension?.[0] === 1
    const current = this.state.current
    const inviter = signer ? [signer.did] : []
    const proven = current.proven ?? {
      ...provenFrom({ members: union([this.#self], inviter), admins: inviter, policy: charter.policy }),
      assumed: confirms ? undefined : true,
      inviter: this.context.protection === 'strict' ? undefined : signer?.did,
    }
    const evidence = { ...current, proven }
    const profile = matchProfile(charter.profileHash, extension?.subarray(1))
    const claim: Claim =
      confirms || !current.proven
        ? { ...this.#statement('welcome', charter, evidence, signer), profile }
        : this.#statement('jump', charter, evidence)
    return patchEvidence(this.#add([claim], evidence))
  }

  /** Notes an application message of the current epoch. */
  noteMessage(sender: Leaf, header?: Header): Patch {
    const { proven, claims } = this.state.current
    const compared = header?.confirms ? this.#compare() : undefined
    if (!compared || !proven) return []
    const needed =
      !compared.agrees ||
      this.#emptied(compared.charter) !== undefined ||
      claims.length > 0 ||
      (proven.assumed === true && sender.did === this.#self)
    const recent = claims.slice(claims.map(claim => claim.kind === 'confirmation').lastIndexOf(false) + 1)
    if (
      !needed ||
      claims.length >= MAX_CLAIMS / 2 ||
      recent.some(c => c.by && fingerprint(c.by) === fingerprint(sender))
    )
      return []
    const claim = this.#statement('confirmation', compared.charter, { ...this.state.current, proven }, sender)
    return patchEvidence(this.#add([claim]))
  }

  /** Notes a commit that the device has no keys for, or a proposal, which such a commit may refer to. */
  async notePublic(message: Uint8Array, header?: Header): Promise<Patch> {
    const { group, observed, proven } = this.state.current
    const from = proven && (observed ?? group?.observe?.())
    // After a restore, the log has commits of other epochs.
    const followed = from && (await this.context.engine.follow?.(from, message).catch(() => undefined))
    if (!followed) return []
    const to = header?.isProposal ? undefined : readCharter(followed.after)
    const evidence = to && this.#noteChange(readCharter(followed.before), to, followed.sender, header)
    return [evidence && patchEvidence(evidence), publicState(followed.state)]
  }

  /**
   * Makes the proven state of a replaced conversation the start of this one. It does that again whenever the chain of
   * predecessors has grown, and reports whether it did.
   */
  async inherit(predecessor: Snapshot): Promise<boolean> {
    const { proven: own, ancestors = [] } = this.state.current
    const { proven } = predecessor
    const further = minus([predecessor.info.id, ...(predecessor.ancestors ?? [])], [...ancestors])
    if (!proven || further.length === 0) return false
    const charter = this.charter()
    const agrees = own && charter && !unconfirmedIn(charter, proven)
    await this.state.update(patchEvidence({ proven: agrees ? own : proven, ancestors: [...ancestors, ...further] }))
    return true
  }

  async approve(shown: Unconfirmed): Promise<void> {
    const { proven } = this.state.current
    const charter = this.charter()
    if (proven && charter) await this.state.update(patchEvidence({ proven: approve(proven, charter, shown) }))
    this.task.wake()
  }

  /** Applies the claims whose authors can be checked now. Reports whether none is left, or wakes the task in time. */
  async settle(): Promise<boolean> {
    const { context, state } = this
    for (let claim; (claim = state.current.claims[0]) && this.trust.mayLookUp;) {
      const verified = claim.by && (await this.trust.checkSender(claim.by))
      if (claim.by && verified === undefined && Math.abs(Date.now() - claim.at) < MAX_WAIT_MS) {
        this.task.wakeWithin(Math.min(1000, Math.max(100, context.lookups.retryIn(claim.by))))
        return false
      }
      const [, ...rest] = state.current.claims
      const { parked: before } = state.current
      const parked = claim.by && verified === undefined ? [...before, claim].slice(0, MAX_PARKED) : before
      const claims = [{ ...claim, verified: verified === true }, ...rest]
      await state.update(patchEvidence(this.#add([], { ...state.current, claims, parked })))
    }
    if (state.current.claims.length > 0) return false
    await this.#retryParked()
    await this.#barLeafless()
    return true
  }

  async #retryParked(): Promise<void> {
    const { context, state } = this
    const charter = this.charter()
    if (!charter || !this.trust.mayLookUp) return
    for (let i = 0, claim; (claim = state.current.parked[i]);) {
      const needed = this.unconfirmed !== undefined || charter.profileHash !== (state.current.profile?.hash ?? '')
      const verified = needed && claim.by ? await this.trust.checkSender(claim.by) : false
      if (verified === undefined && claim.by) {
        this.task.wakeWithin(Math.max(100, context.lookups.retryIn(claim.by)))
        i++
        continue
      }
      const parked = state.current.parked.filter((_, index) => index !== i)
      const late = verified ? [{ ...remainderOf(claim, charter), verified }] : []
      await state.update(patchEvidence(this.#add(late, { ...state.current, parked })))
    }
  }

  /**
   * An unproven account without a leaf receives nothing, so it need not hold up messages. That is how a device that
   * has missed the addition finds an account which the others have barred.
   */
  async #barLeafless(): Promise<void> {
    const { proven, group } = this.state.current
    const doubtful = minus(this.unconfirmed?.members ?? [], proven?.barred ?? [])
    if (!proven || !group || doubtful.length === 0) return
    const leafless = minus(doubtful, accountsOf(group.peers))
    if (leafless.length > 0)
      await this.state.update(patchEvidence({ proven: { ...proven, barred: union(proven.barred, leafless) } }))
  }

  /** Returns the leaves that must go before a message is sent, because their accounts were added without the right to. */
  barred({ peers }: Group): Leaf[] {
    const barred = this.state.current.proven?.barred ?? []
    return barred.length > 0 ? peers.filter(leaf => barred.includes(leaf.did)) : []
  }

  /** Returns why the group must not receive this, if so. An `invitation` also passes on the members that have no leaf. */
  objection(purpose: 'message' | 'invitation'): CatbirdError | undefined {
    const { proven, group, info } = this.state.current
    const [stranger] = strangersIn(group, info.directWith, this.#self)
    if (stranger !== undefined)
      return new CatbirdError('UnconfirmedMembers', `${JSON.stringify(stranger)} is in this direct conversation`)
    if (!this.charter()) {
      if (proven) return notProtected('the conversation has lost its protection')
      const insists = this.context.protection === 'required' || this.context.protection === 'strict'
      return insists ? notProtected('the conversation is plain until all its devices support protection') : undefined
    }
    const doubtful = minus(this.unconfirmed?.members ?? [], purpose === 'message' ? (proven?.barred ?? []) : [])
    if (doubtful.length === 0) return undefined
    const names = JSON.stringify(doubtful.slice(0, 3)) + (doubtful.length > 3 ? ' and others' : '')
    return new CatbirdError('UnconfirmedMembers', `there is no proof that a member has added ${names}`)
  }

  /** Ranks how much a confirmation by `did` proves to a device of the account `asker`. 0 is nothing. */
  weight(charter: Charter, did: string, asker: string): number {
    return did === asker ? 3 : charter.admins.includes(did) ? 2 : Number(may(charter, did, 'add'))
  }

  get #self(): string {
    return this.context.signer.did
  }

  #compare() {
    const { proven } = this.state.current
    const charter = this.charter()
    if (!proven || !charter) return undefined
    if (this.#compared?.charter !== charter || this.#compared.proven !== proven) {
      const unconfirmed = unconfirmedIn(charter, proven)
      const agrees = !unconfirmed && !unconfirmedIn({ ...charter, ...proven }, provenFrom(charter))
      this.#compared = { charter, proven, unconfirmed, agrees }
    }
    return this.#compared
  }

  #noteChange(from: Charter | undefined, to: Charter, by?: DeviceKey, header?: Header, profile?: Uint8Array): Proof {
    const { current } = this.state
    // A conversation is protected from its upgrade on, with the members that it has then.
    const evidence = { ...current, proven: current.proven ?? provenFrom(to) }
    const changes = changesOf(from ?? to, to, knownIn(evidence))
    const offered = profile !== undefined || changes.newProfileHash !== undefined
    const claim: Claim = { ...this.#claim('commit', by), ...changes }
    if (offered && to.profileHash !== current.profile?.hash) claim.profile = matchProfile(to.profileHash, profile)
    const idle = from && !offered && isIdle(claim, from)
    const confirmation = header?.confirms && by ? [this.#statement('confirmation', to, evidence, by)] : []
    return this.#add([...(idle ? [] : [claim]), ...confirmation], evidence)
  }

  /** Keeps the requests of other devices until a commit answers them at least as well as this device could. */
  #noteRequests(charter: Charter, sender?: string, header?: Header): Snapshot['asked'] {
    const { asked } = this.state.current
    let bits = asked?.bits ?? 0
    if (header?.sealedProfile) bits &= ~ASK_PROFILE
    const weight = (did = this.#self) => this.weight(charter, did, asked?.did ?? '')
    if (header?.confirms && weight(sender) >= weight()) bits &= ~ASK_CONFIRMATION
    if (header?.asks && sender) return { did: sender, bits: bits | header.asks }
    return asked && bits !== 0 ? { ...asked, bits } : undefined
  }

  #claim(kind: Claim['kind'], by?: DeviceKey) {
    const known = by && (by === this.context.signer || this.trust.has(by))
    return { kind, by: by && publicPart(by), verified: by ? known === true || undefined : false, at: Date.now() }
  }

  #statement(kind: Claim['kind'], charter: Charter, evidence: Known, by?: DeviceKey): Claim {
    const statement = statementOf(charter, evidence.proven, knownIn(evidence))
    return { ...this.#claim(kind, by), ...statement, profile: this.#emptied(charter) }
  }

  /** Returns the empty profile if the group has none, but this device still has one. Nobody passes that on. */
  #emptied({ profileHash }: Charter): EncodedProfile | undefined {
    const { profile, info } = this.state.current
    return profileHash === '' && (profile ? profile.hash : info.name) ? NO_PROFILE : undefined
  }

  /** Queues claims, and applies those at the front that need no lookup. */
  #add(claims: Claim[], evidence: Proof = this.state.current): Proof {
    let { proven, profile, parked } = evidence
    const queue = [...evidence.claims, ...claims]
    for (let claim; proven && (claim = queue[0]); queue.shift()) {
      const genuine = applyClaim(proven, claim, claim.by?.did, this.#self)
      const forged = applyClaim(proven, claim, undefined, this.#self)
      const matters = genuine.profile !== undefined || JSON.stringify(genuine.proven) !== JSON.stringify(forged.proven)
      if (claim.verified === undefined && matters && queue.length <= MAX_CLAIMS) break
      const result = claim.verified ? genuine : forged
      if (JSON.stringify(result.proven) !== JSON.stringify(proven)) proven = result.proven
      profile = result.profile ?? profile
      const { removed } = claim
      if (removed.length > 0 && parked.length > 0)
        parked = parked.map(old => ({ ...old, added: minus(old.added, removed) }))
    }
    return { proven, profile, parked, claims: queue.length + evidence.claims.length === 0 ? evidence.claims : queue }
  }
}

type Known = Proof & { proven: Proven }

const knownIn = ({ proven, claims, parked }: Known) =>
  union(proven.members, proven.barred, ...[...claims, ...parked].map(claim => claim.added))

const isIdle = ({ added, removed, appointed, admins, policy }: Claim, before: Charter) =>
  added.length + removed.length + appointed.length + Object.keys(policy).length === 0 &&
  admins.length === before.admins.length

export const notProtected = (message: string) => new CatbirdError('NotProtected', message)
