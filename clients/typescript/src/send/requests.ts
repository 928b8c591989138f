import { fetchKeyPackages, type Invitees } from '../account/invitees.js'
import type { Request } from '../api/api.js'
import type { Task } from '../base/async.js'
import { randomId, toBase64 } from '../base/bytes.js'
import { CatbirdError, hasCode, toError } from '../base/errors.js'
import { concat } from '../base/tls.js'
import { settleLacks } from '../catchup/audience.js'
import { nextCopy } from '../catchup/resend.js'
import { meaningOf } from '../content/meaning.js'
import { reportTag } from '../content/mimi.js'
import { uploadsIn } from '../files/ref.js'
import type { Commit, CommitOptions, Group, Leaf } from '../mls/engine.js'
import {
  encodeJoins,
  encodeLink,
  encodeLoss,
  encodeMessageId,
  encodeNotice,
  encodeProof,
  encodeRemoved,
  encodeReportTag,
  encodeSentAgain,
} from '../mls/header.js'
import { ACTIONS } from '../model/limits.js'
import type { Policy, Profile, ProfileChange, Sending } from '../model/types.js'
import { accountsOf, both, minus } from '../protection/extension.js'
import { notSharing, sharesHistory } from '../protection/extras.js'
import { admin, open, standingOf } from '../protection/grants.js'
import { sealLink } from '../protection/link.js'
import { encodeStamped } from '../protection/notice.js'
import { checkPartner, DIRECT_POLICY } from '../protection/pair.js'
import { encodeProfile, type EncodedProfile } from '../protection/profile.js'
import { hasStarted } from '../protection/roster.js'
import { NO_LOG } from '../protection/rosterlog.js'
import type { Joiner } from '../receive/joiner.js'
import type { Notices } from '../receive/notices.js'
import type { Stamps } from '../receive/stamps.js'
import { couldAllRead, keysUsed, readersOf } from '../state/epochs.js'
import { listedIn } from '../state/info.js'
import type { Outbox } from '../state/outbox.js'
import { lacksProfile, profileHashIn } from '../state/profiles.js'
import { isRotationDue } from '../state/rotation.js'
import type { Pending, Queued } from '../state/snapshot.js'
import { isNeverPlain } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { expiryOnServer, timerRefused } from '../messages/timers.js'
import { joinsFor, linkFor } from '../messages/trail.js'
import { isWithdrawn, secondsLeft } from '../state/typed.js'
import { notProtected, type Guard } from '../trust/guard.js'
import type { Roster } from '../trust/roster.js'
import type { AddBack } from './addback.js'
import type { Amendment, Amendments } from './amendments.js'
import { Clearance, type Purpose } from './clearance.js'
import { proofFor } from './proofs.js'
import * as membership from '../state/membership.js'
import * as queue from '../state/queue.js'

/** How long adding an account waits for its PDS. The changes behind it in the outbox wait too. */
const INVITATION_PATIENCE_MS = 10_000

type Effects = Pick<Pending, 'completes' | 'rotates' | 'profile'>
type Of<K extends Queued['kind']> = Extract<Queued, { kind: K }>

/** Turns changes into requests for the current epoch, and stores each as the pending one. */
export class Requests {
  #invitation?: { change: Queued; startedAt: number }
  readonly #clearance: Clearance
  /** The request for the profile that this device's commits have last made. */
  #askedFor?: string
  /** The epoch in which this device has last tried an upgrade. */
  #upgraded?: Pick<Group, 'peers' | 'epoch'>

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly parts: {
      roster: Roster
      outbox: Outbox
      guard: Guard
      amendments: Amendments
      stamps: Stamps
      notices: Notices
      addBack: AddBack
    },
    task: Task,
  ) {
    this.#clearance = new Clearance(state, parts.guard, parts.outbox, task)
  }

  get mustAskForProfile(): boolean {
    const request = this.#profileRequest
    return request !== undefined && request !== this.#askedFor
  }

  /** No member has read the commit's request for the profile, so that is due again. */
  commitRefused(): void {
    this.#askedFor = undefined
  }

  /** An answer may have come from a member who was unconfirmed, or may be lost in a restore. Then it is a new request. */
  get #profileRequest(): string | undefined {
    const { amendments, guard } = this.parts
    const hash = amendments.lackedProfile
    return hash === undefined
      ? undefined
      : JSON.stringify([hash, !guard.objection('message'), this.state.current.rosterLog?.rejoinedAt])
  }

  /** Prepares the message, or a commit that must come before it. Returns false if it has to wait for a lookup. */
  async send(group: Group, change: Of<'send' | 'resend' | 'sendAgain'>): Promise<boolean> {
    const { state } = this
    const { outbox } = this.parts
    if (change.kind === 'resend' && (await this.#dropIfErased(change))) return true
    await this.context.wait(({ registration }) => registration.awaitRecord())
    if (!(await this.#clearReaders(group))) return state.current.pending !== undefined
    if (change.kind === 'send' && !change.typed?.silent && !change.canceled)
      checkPartner(state.current.info.directWith, listedIn(state.current))
    const { repair, loss } = state.current
    if (group.hasProposals || repair || loss?.notice === 'due' || isRotationDue(state.current)) {
      await this.#commit(group, [])
    } else if (change.canceled) {
      await outbox.finish(change)
    } else if (change.kind === 'send' && change.typed?.timer && !this.parts.guard.maySetTimer(state.self)) {
      throw timerRefused()
    } else if (change.kind === 'send' && change.typed?.share && !sharesHistory(state.current.info)) {
      throw notSharing()
    } else if (change.kind === 'resend' && !this.#couldAllRead(group, change)) {
      const refusal = new CatbirdError('NotAuthorized', 'the group has other members or devices now')
      await outbox.finish(change, [], change.forRejoined ? undefined : refusal) // A rejoined device has a gap.
    } else if (await this.#isProven(group, 'message')) {
      if (this.parts.addBack.isDue(group, change)) await this.#addBack(group)
      else if (change.kind === 'send')
        await this.#encrypt(group, change, change.data, change.typed, expiryOnServer(state.current, change.typed))
      else await (change.kind === 'resend' ? this.#repeat(group, change) : this.#sendAgain(group, change))
    } else {
      return state.current.pending !== undefined
    }
    return true
  }

  /** With or without a commit, the next step checks the message's readers again. */
  async #addBack(group: Group): Promise<void> {
    const { addBack, amendments, guard } = this.parts
    const found = await addBack.find(group)
    if (!found) return
    await this.state.ensure(guard.noteEncryption())
    const options = await amendments.options(group, [], { withLeaf: found.hashes.map(({ did }) => did) })
    const commit = await group.commit(found.messages, [], this.#options(options)).catch((error: unknown) => {
      this.context.report(error, this.state.id)
    })
    if (!commit) return
    const input = { convoId: this.state.id, didList: [], keyPackageHashes: found.hashes, ...commitInput(commit) }
    await this.#stage(commit, { method: 'addMembers', input }, {})
  }

  /** Prepares a commit that replaces this device's leaf key. */
  async updateKeys(group: Group, change?: Queued): Promise<void> {
    await this.#commit(group, await this.parts.roster.unwantedInCommit(group), change)
  }

  async create(change: Of<'create'>): Promise<void> {
    const { api, engine, protection, signer } = this.context
    const { amendments } = this.parts
    const initialMembers = this.#clearance.stillWanted(change).filter(did => did !== signer.did)
    const { directWith = change.directWith } = this.state.current.info
    await this.state.ensure(membership.direct(directWith))
    await this.context.wait(device => device.api.session.accessToken()) // for the server's time and features
    const group = await engine.createGroup(signer, this.state.id, api.session.now())
    const wasProtected = isNeverPlain(this.state.current)
    const insists = change.protect === true || wasProtected || protection === 'required' || protection === 'strict'
    if (insists && !group.canProtect) throw notProtected('the engine does not support protection')
    const invitation = { dids: [signer.did, ...initialMembers], required: initialMembers, group, remove: [] }
    const { messages, hashes } = await this.#invite(change, { ...invitation, protect: insists })
    // A conversation that is created again, or replaces a plain one, may still have older devices to add.
    const prefers = protection !== 'off' && change.protect !== false && !change.lostAt && group.canProtect === true
    const protect = insists || (prefers && messages.every(message => engine.supportsProtection?.(message)))
    const profile = protect ? this.#firstProfile(change, change.profileHash) : undefined
    const others = {
      added: initialMembers,
      withLeaf: hashes.map(({ did }) => did),
      policy: directWith ? DIRECT_POLICY : (this.#provenPolicy ?? change.policy),
    }
    const options = this.#options(profile && (await amendments.protect(group, others, profile)), change)
    const commit = await group.commit(messages, [], options)
    const input = {
      groupId: this.state.id,
      cipherSuite: engine.cipherSuite,
      initialMembers,
      metadata: protect ? undefined : { name: change.name },
      directWith,
      keyPackageHashes: hashes,
      ...commitInput(commit, change),
    }
    await this.#stage(commit, { method: 'createConvo', input }, { completes: change.key, rotates: true, profile })
  }

  /** Returns false if it has to wait. */
  async add(group: Group, change: Of<'add'>): Promise<boolean> {
    const { amendments, outbox, roster } = this.parts
    roster.invalidate() // A cached member may have just left.
    const remove = await roster.unwantedInCommit(group)
    if (roster.departed(group).length > 0) return this.#commit(group, remove).then(() => true)
    const didList = this.#clearance.stillWanted(change).filter(did => !this.state.current.info.members.includes(did))
    if (didList.length === 0) return outbox.finish(change).then(() => true)
    if (!(await this.#isProven(group, 'invitation'))) return this.state.current.pending !== undefined
    amendments.requireRight(group, 'add')
    const { messages, hashes } = change.withoutWelcome
      ? { messages: [], hashes: [] }
      : await this.#invite(change, {
          dids: didList,
          required: didList,
          group,
          remove,
          protect: group.extension !== undefined,
        })
    const amendment = { added: didList, withLeaf: hashes.map(({ did }) => did) }
    // The user may have removed somebody while the key packages were fetched.
    if (this.parts.guard.objection('invitation') || change !== outbox.first) return true
    await this.state.ensure(this.parts.guard.noteEncryption())
    const commit = await group.commit(
      messages,
      remove,
      this.#options(await amendments.options(group, remove, amendment), change),
    )
    const input = { convoId: this.state.id, didList, keyPackageHashes: hashes, ...commitInput(commit, change) }
    await this.#stage(commit, { method: 'addMembers', input }, { completes: change.key })
    return true
  }

  // A removal reveals nothing, and must work while several accounts cannot be verified.
  async remove(group: Group, change: Of<'remove'>): Promise<void> {
    const { guard, outbox, roster } = this.parts
    if (change.lostAt) roster.invalidate()
    const unlisted = await roster.unlisted(group)
    // Since the restore, somebody may have removed the account or added it again.
    const joinedAt = roster.joinedAt(change.did)
    const isAbsent = !joinedAt && guard.charter()?.members.includes(change.did) === false
    const cancelsAddition =
      isAbsent && this.state.current.outbox.some(c => c.kind === 'add' && c.dids.includes(change.did))
    if (change.lostAt ? !joinedAt || joinedAt > change.lostAt : cancelsAddition) {
      await outbox.finish(change)
      return undefined
    }
    const remove = group.peers.filter(leaf => leaf.did === change.did || unlisted.includes(leaf))
    const amendment = { removed: change.did }
    const hasLeft = change.eviction !== undefined || roster.departed(group).includes(change.did)
    if (!hasLeft && group.extension && !guard.mayRemove(change.did)) return this.#evictAbsentAdmin(change)
    if (!change.lostAt) await this.state.ensure(guard.noteRemovalOnce(change.did))
    if (hasLeft) return this.#commit(group, remove, change, amendment)
    // A successor whom the group does not list yet. No commit of this device could name the next one.
    const isOnlyAdmin = group.extension && roster.admins.join() === change.did
    if (isOnlyAdmin && !roster.present.includes(change.did)) return this.#evictAbsentAdmin(change)
    const commit = await group.commit([], remove, await this.#optionsToRemove(group, remove, amendment))
    const input = { convoId: this.state.id, targetDid: change.did, ...commitInput(commit) }
    roster.invalidate()
    await this.#stage(commit, { method: 'leaveConvo', input }, { completes: change.key, rotates: true })
  }

  /** The server lets any member remove an admin once all admins have been absent for a year. */
  async #evictAbsentAdmin(change: Of<'remove'>): Promise<void> {
    const { roster } = this.parts
    await roster.refresh()
    if (!roster.admins.includes(change.did) || both(roster.admins, roster.present).length > 0)
      throw new CatbirdError('NotAuthorized', `only an admin can remove ${change.did}`)
    await this.state.update(queue.evicting(this.state.current, change, 'started'))
  }

  /** Prepares a change of the roles or the profile. Returns false if it has to wait. */
  async configure(group: Group, change: Of<'configure'>): Promise<boolean> {
    const { amendments, roster } = this.parts
    roster.invalidate()
    const remove = await roster.unwantedInCommit(group)
    if (roster.departed(group).length > 0) await this.#commit(group, remove)
    else if (!group.extension && (await this.upgrade(group)) === 0) return true
    else if (!change.profile) await this.#changeRoles(group, remove, change)
    else if (this.#wouldErase(change.profile)) await this.#awaitProfile(group, change)
    else if ((await this.#clearReaders(group)) && (await this.#isProven(group, 'message')))
      await this.#commit(group, [], change, amendments.configure(group, change))
    return this.state.current.pending !== undefined
  }

  #wouldErase({ name, description, picture }: ProfileChange): boolean {
    return [name, description, picture].includes(undefined) && lacksProfile(this.state.current, this.context.signer.did)
  }

  async #awaitProfile(group: Group, change: Queued): Promise<void> {
    this.parts.amendments.requireRight(group, 'profile')
    if (this.mustAskForProfile) await this.updateKeys(group)
    else this.#clearance.awaitProfile(change)
  }

  /** A device that lacks the profile sets only its hash. The members who have it then pass it on. */
  #firstProfile(
    { name = '', description = '', picture, extras }: Partial<Profile> & { extras?: Uint8Array },
    hash: string | undefined,
  ): EncodedProfile {
    const { profile, spareProfile } = this.state.current
    if (hash === undefined) return profile ?? encodeProfile({ name, description, picture }, extras)
    return [profile, spareProfile].find(known => known?.hash === hash) ?? { hash, bytes: new Uint8Array() }
  }

  /** What the change takes away counts at once, whatever the server answers. */
  async #changeRoles(group: Group, remove: Leaf[], change: Of<'configure'>): Promise<void> {
    const { amendments, guard } = this.parts
    const amendment = amendments.configure(group, change)
    const closed = ACTIONS.filter(action => change.policy?.[action] === 'admins').map(open)
    const taken = change.dismiss === undefined ? closed : [admin(change.dismiss)]
    // The commit counts only with this account's role.
    await this.state.ensure(guard.noteRemoval(minus(both(taken, guard.roster.state), [admin(this.context.signer.did)])))
    await this.#commit(group, remove, change, amendment)
  }

  /** Prepares the answer to other devices' requests, or a commit that must come before it. */
  async answer(group: Group, answer: Amendment): Promise<void> {
    if ((await this.#clearReaders(group)) && !this.parts.guard.objection('message'))
      await this.#commit(group, [], undefined, answer)
  }

  /** Returns 0 if it has prepared a commit towards protecting a plain group, or else the milliseconds until it can. */
  async upgrade(group: Group): Promise<number> {
    const { amendments, roster } = this.parts
    const hasTried = this.#upgraded?.peers === group.peers && this.#upgraded.epoch === group.epoch
    const wait = hasTried ? Infinity : await amendments.timeToUpgrade(group)
    if (wait > 0) return wait
    this.#upgraded = { peers: group.peers, epoch: group.epoch }
    const remove = await roster.unwantedInCommit(group)
    if (remove.length > 0) return this.#commit(group, remove).then(() => 0)
    const { info } = this.state.current
    const profile = this.#firstProfile(info, profileHashIn(this.state.current, this.context.signer.did))
    const options = await amendments.protect(
      group,
      { added: listedIn(this.state.current), policy: info.directWith ? DIRECT_POLICY : this.#provenPolicy },
      profile,
    )
    await this.#stageCommit(await group.commit([], [], this.#options(options)), { profile })
    return 0
  }

  /** Prepares an external commit. */
  async join(joiner: Joiner): Promise<void> {
    await this.#stageCommit(await joiner.createExternalCommit(this.#options(this.parts.amendments.joinOptions())))
  }

  /** Finishes a repetition whose content is gone, and reports whether it did. */
  async #dropIfErased(change: Of<'resend'>): Promise<boolean> {
    await this.context.wait(async () => this.context.messages.index?.caughtUp()) // The log may have had its deletion.
    const item = await this.context.messages.read(change.position)
    const withdrawn = isWithdrawn(item, this.context.api.session.now())
    if (!withdrawn && !item.erased) return false
    const missed = !withdrawn && !change.forRejoined
    await this.parts.outbox.finish(
      change,
      [],
      missed ? new CatbirdError('InvalidRequest', 'the history was cleared') : undefined,
    )
    return true
  }

  async #repeat(group: Group, change: Of<'resend'>): Promise<void> {
    const item = await this.context.messages.read(change.position)
    const expiresIn = secondsLeft(item, this.context.api.session.now())
    if (item.erased || (expiresIn ?? 1) <= 0) return // The next step drops it.
    await this.#encrypt(group, change, item.data, item.typed && { ...item.sending, expiresIn }, expiresIn)
  }

  /** Prepares the next copy, or finishes the change. Devices that have the message recognize it by its id. */
  async #sendAgain(group: Group, change: Of<'sendAgain'>): Promise<void> {
    const { context, state } = this
    if (change.ids.length === 0) {
      await this.parts.outbox.finish(change)
      return
    }
    const next = await nextCopy(context, this.parts.notices, change)
    const { current } = state
    const { directWith, unreachable } = current.info
    if ('settled' in next)
      return state.update(settleLacks(current, next.settled, unreachable), queue.copying(current, change.key))
    if (directWith !== undefined && !group.peers.some(leaf => leaf.did === directWith))
      throw new CatbirdError('NoKeyPackages', 'the other account has no device in the conversation')
    if (this.parts.guard.objection('message')) return
    const { item, position } = next
    const { kind, expiresAt, files } = meaningOf(item, 0)
    const expiresIn = expiresAt === undefined ? undefined : Math.ceil((Date.parse(expiresAt) - state.now()) / 1000)
    const sentAt = item.firstSent ?? Date.parse(item.createdAt)
    // New devices of release 0.3 drop a message with the time of its original, so only a disappearing one has it.
    const id = encodeMessageId(item.id ?? change.key, expiresIn === undefined ? undefined : sentAt, sentAt)
    const attachments = kind === 'edit' ? [] : [...new Set(uploadsIn(files, state.id).map(file => file.id))]
    const sending = item.typed && { attachments, silent: kind === 'edit' || directWith === undefined, expiresIn }
    await this.#encrypt(group, change, item.data, sending, expiresIn, {
      position,
      header: concat([id, encodeSentAgain()]),
    })
  }

  async #encrypt(
    group: Group,
    change: Queued,
    data: Uint8Array,
    sending?: Sending,
    expiresIn?: number,
    again?: { position: number; header: Uint8Array },
  ): Promise<void> {
    const { key, lostAt, mayRepeatSince } = change
    const { stamps } = this.parts
    const proof = expiresIn === undefined ? await proofFor(this.context, change, again) : undefined
    const first = change.kind === 'resend' && sending?.deletes ? await stamps.repeat(change.position) : undefined
    const stamped = first ?? (sending?.deletes === undefined ? undefined : await stamps.request(sending.deletes))
    // The user may have removed somebody during that request.
    if (sending?.deletes !== undefined && this.parts.guard.objection('message')) return
    if (!this.parts.outbox.find(key)) return // The user has deleted it in the meantime.
    const content = { sender: this.context.signer.did, data, typed: sending && (true as const), createdAt: '' }
    const [link, numbered] = linkFor(this.state.current, change, content, this.state.now())
    const { group: after, message } = await group.encrypt(
      data,
      concat([
        again?.header ?? encodeMessageId(key, lostAt ? Date.parse(lostAt) : undefined, mayRepeatSince),
        link ? encodeLink(await sealLink(group, link)) : [],
        link ? encodeJoins(joinsFor(this.state.current, link)) : [],
        proof ? encodeProof(proof) : [],
        sending ? encodeReportTag(reportTag(data)) : [],
        stamped ? encodeNotice(encodeStamped(stamped)) : [],
      ]),
    )
    const timed = expiresIn === undefined ? sending : { ...sending, expiresIn }
    const request = { method: 'send', epoch: group.epoch, idempotencyKey: randomId(), sending: timed } as const
    const missed = this.parts.roster.leafless(group)
    const partly = minus(accountsOf(this.parts.roster.absent(group)), [this.context.signer.did, ...missed])
    const pending: Pending = {
      ...{ request, message, completes: key, position: again?.position },
      ...(missed.length > 0 && { missedBy: missed }),
      ...(partly.length > 0 && { partlyMissedBy: partly }),
    }
    const dated = queue.writtenBy(this.state.current, key, this.state.now())
    // The message's key is used up, whether or not the server stores the message.
    await this.state.update(keysUsed(after), numbered, dated, queue.stage(pending), this.parts.guard.noteEncryption())
  }

  /** Reports whether all leaves may read what follows. Otherwise it prepares their removal, or wakes the task in time. */
  async #clearReaders(group: Group): Promise<boolean> {
    const { roster } = this.parts
    const unwanted = await roster.unwantedInMessage(group)
    if (!unwanted) return false
    if (unwanted.length + roster.departed(group).length === 0) return true
    await this.#commit(group, unwanted)
    return false
  }

  #isProven(group: Group, purpose: Purpose): Promise<boolean> {
    return this.#clearance.check(purpose, async () => !group.extension && (await this.upgrade(group)) === 0)
  }

  get #provenPolicy(): Policy | undefined {
    const { roster } = this.parts.guard
    return hasStarted(roster) ? standingOf(roster.granted).policy : undefined
  }

  /** The next commit reports a loss. So does a repeated addition, because new members cannot read earlier commits. */
  #options(protection: CommitOptions = {}, addition?: Queued): CommitOptions {
    const { loss } = this.state.current
    const announce = loss !== undefined && (loss.notice === 'due' || addition?.lostAt !== undefined)
    return {
      ...protection,
      now: this.context.api.session.now(),
      authenticatedData: concat([announce ? encodeLoss(loss) : [], protection.authenticatedData ?? []]),
    }
  }

  /** The commit says whom it removes on purpose, so that the others can tell that from a departure. */
  async #optionsToRemove(group: Group, remove: Leaf[], amendment?: Amendment): Promise<CommitOptions> {
    const options = this.#options(await this.parts.amendments.options(group, remove, amendment))
    const staying = both(minus(accountsOf(remove), [amendment?.removed ?? '']), listedIn(this.state.current))
    // A plain group cannot show that a member stays without a leaf.
    if (!group.extension && staying.length > 0) return options
    return {
      ...options,
      authenticatedData: concat([options.authenticatedData ?? [], encodeRemoved(amendment?.removed)]),
    }
  }

  async #commit(group: Group, remove: Leaf[], change?: Queued, amendment?: Amendment): Promise<void> {
    const options = await this.#optionsToRemove(group, remove, amendment)
    this.#askedFor = this.#profileRequest
    await this.#stageCommit(await group.commit([], remove, options), { completes: change?.key })
  }

  /** Stores a commit that adds and removes no listed account. */
  #stageCommit(commit: Commit, effects?: Effects): Promise<void> {
    const input = { convoId: this.state.id, ...commitInput(commit) }
    return this.#stage(commit, { method: 'commit', input }, { ...effects, rotates: true })
  }

  #stage({ message, group }: Commit, request: Request, effects: Effects): Promise<void> {
    const announces = this.state.current.loss?.notice === 'due'
    const { now: signedAt } = this.state.current.rosterLog ?? NO_LOG
    return this.state.update(queue.stage({ request, message, next: group.encode(), announces, signedAt, ...effects }))
  }

  /** A restore can bring back a removed member, and a PDS can add a device. Neither must get what it could not read. */
  #couldAllRead(group: Group, { position, forRejoined }: Of<'resend'>): boolean {
    return couldAllRead(group, forRejoined ? readersOf(this.state.current) : this.state.current.readers, position)
  }

  /** Retries while a PDS is down. Then it rejects the change or, if the change allows that, goes on without the account. */
  async #invite(change: Of<'create' | 'add'>, invitation: Omit<Invitees, 'skipUnverified'>) {
    if (this.#invitation?.change !== change) this.#invitation = { change, startedAt: performance.now() }
    const overdue = performance.now() - this.#invitation.startedAt > INVITATION_PATIENCE_MS
    const optional = change.allowMissing === true
    try {
      const required = optional ? [] : invitation.required
      const invitees = { ...invitation, required, skipUnverified: optional && overdue }
      return await this.context.wait(device => fetchKeyPackages(device, invitees))
    } catch (error) {
      if (overdue && hasCode(error, 'IdentityUnavailable')) await this.parts.outbox.finish(change, [], toError(error))
      throw error
    }
  }
}

function commitInput({ message, groupInfo, welcome }: Commit, addition?: Queued) {
  return {
    ...(addition?.lostAt && { repeated: true }),
    commit: toBase64(message),
    groupInfo: toBase64(groupInfo),
    welcomeMessage: welcome && toBase64(welcome),
    idempotencyKey: randomId(),
  }
}
