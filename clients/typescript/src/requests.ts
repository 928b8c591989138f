import type { Request } from './api.js'
import { randomId, toBase64 } from './bytes.js'
import type { WorkerContext } from './context.js'
import type { Commit, CommitOptions, Group, Leaf } from './engine.js'
import { readersOf } from './epochs.js'
import { CatbirdError, hasCode, toError } from './errors.js'
import { encodeLoss, encodeMessageId } from './header.js'
import { fetchKeyPackages, type Invitation } from './invitees.js'
import type { Latecomers } from './latecomers.js'
import type { Outbox } from './outbox.js'
import type { Roster } from './roster.js'
import { isRotationDue } from './rotation.js'
import type { Pending, Queued, State } from './state.js'

/** How long adding an account waits for its PDS. The changes behind it in the outbox wait too. */
const INVITATION_PATIENCE_MS = 10_000

type Of<K extends Queued['kind']> = Extract<Queued, { kind: K }>

/** Turns changes into requests for the current epoch, and stores each as the pending one. */
export class Requests {
  #invitation?: { change: Queued; startedAt: number }

  constructor(
    private readonly context: WorkerContext,
    private readonly state: State,
    private readonly roster: Roster,
    private readonly outbox: Outbox,
    private readonly latecomers: Latecomers,
  ) {}

  /** Prepares the message, or a commit that must come before it. Returns false if it has to wait for a lookup. */
  async send(group: Group, change: Of<'send' | 'resend'>): Promise<boolean> {
    const { state } = this
    await this.context.registration.awaitRecord()
    const unwanted = await this.roster.unwantedInMessage(group)
    if (!unwanted) return false
    const { repair, loss } = state.current
    if (unwanted.length > 0 || group.hasProposals || repair || loss?.notice === 'due' || isRotationDue(state.current)) {
      await this.#commit(group, unwanted)
    } else if (change.kind === 'resend' && !this.#couldAllRead(group, change)) {
      const refusal = new CatbirdError('NotAuthorized', 'the group has other members now')
      await this.outbox.finish(change, {}, change.forRejoined ? undefined : refusal) // A rejoined device has a gap.
    } else {
      const data = change.kind === 'send' ? change.data : (await state.readMessage(change.position)).data
      const { group: after, message } = await group.encrypt(
        data,
        encodeMessageId(change.key, change.lostAt ? Date.parse(change.lostAt) : undefined, change.mayRepeatSince),
      )
      const request = { method: 'send', epoch: group.epoch, idempotencyKey: randomId() } as const
      // The message's key is used up, whether or not the server stores the message.
      await state.update({ group: after, pending: { request, message, completes: change.key } })
    }
    return true
  }

  /** Prepares a commit that replaces this device's leaf key. */
  async updateKeys(group: Group, change?: Queued): Promise<void> {
    await this.#commit(group, await this.roster.unwantedInCommit(group), change)
  }

  async create(change: Of<'create'>): Promise<void> {
    const { api, engine, signer } = this.context
    const initialMembers = [...new Set(change.dids)].filter(did => did !== signer.did)
    await api.session.accessToken() // for the server's time
    const group = await engine.createGroup(signer, this.state.id, api.session.now())
    const invitation = { dids: [signer.did, ...initialMembers], required: initialMembers, group, remove: [] }
    const { messages, hashes } = await this.#invite(change, invitation)
    const commit = await group.commit(messages, [], this.commitOptions(change))
    const input = {
      groupId: this.state.id,
      cipherSuite: engine.cipherSuite,
      initialMembers,
      metadata: { name: change.name },
      keyPackageHashes: hashes,
      ...commitInput(commit),
    }
    await this.#stage(commit, { method: 'createConvo', input }, { completes: change.key, rotates: true })
  }

  async add(group: Group, change: Of<'add'>): Promise<void> {
    this.roster.invalidate() // A cached member may have just left.
    const remove = await this.roster.unwantedInCommit(group)
    const didList = [...new Set(change.dids)].filter(did => !this.state.current.info.members.includes(did))
    if (didList.length === 0) {
      await this.outbox.finish(change)
      return undefined
    }
    const { messages, hashes } = change.withoutWelcome
      ? { messages: [], hashes: [] }
      : await this.#invite(change, { dids: didList, required: didList, group, remove })
    const commit = await group.commit(messages, remove, this.commitOptions(change))
    const input = { convoId: this.state.id, didList, keyPackageHashes: hashes, ...commitInput(commit) }
    await this.#stage(commit, { method: 'addMembers', input }, { completes: change.key })
  }

  // A removal reveals nothing, and must work while several accounts cannot be verified.
  async remove(group: Group, change: Of<'remove'>): Promise<void> {
    if (change.lostAt) this.roster.invalidate()
    const unlisted = await this.roster.unlisted(group)
    // Since the restore, somebody may have removed the account or added it again.
    const joinedAt = this.roster.joinedAt(change.did)
    if (change.lostAt && (!joinedAt || joinedAt > change.lostAt)) {
      await this.outbox.finish(change)
      return undefined
    }
    const remove = group.peers.filter(leaf => leaf.did === change.did || unlisted.includes(leaf))
    const commit = await group.commit([], remove, this.commitOptions())
    const input = { convoId: this.state.id, targetDid: change.did, ...commitInput(commit) }
    this.roster.invalidate()
    await this.#stage(commit, { method: 'leaveConvo', input }, { completes: change.key, rotates: true })
  }

  /** Stores a commit that adds and removes no account. */
  stageCommit(commit: Commit, change?: Queued): Promise<void> {
    const input = { convoId: this.state.id, ...commitInput(commit) }
    return this.#stage(commit, { method: 'commit', input }, { completes: change?.key, rotates: true })
  }

  /** The next commit reports a loss. So does a repeated addition, because new members cannot read earlier commits. */
  commitOptions(addition?: Queued): CommitOptions {
    const { loss } = this.state.current
    const announce = loss !== undefined && (loss.notice === 'due' || addition?.lostAt !== undefined)
    return {
      now: this.context.api.session.now(),
      authenticatedData: announce ? encodeLoss(loss) : undefined,
      oldGroupInfo: this.latecomers.needOldForm,
    }
  }

  async #commit(group: Group, remove: Leaf[], change?: Queued): Promise<void> {
    await this.stageCommit(await group.commit([], remove, this.commitOptions()), change)
  }

  #stage({ message, group }: Commit, request: Request, effects: Pick<Pending, 'completes' | 'rotates'>): Promise<void> {
    const announces = this.state.current.loss?.notice === 'due'
    return this.state.update({ pending: { request, message, next: group.encode(), announces, ...effects } })
  }

  /** A restore can bring back a removed member, who must not receive what was sent after its removal. */
  #couldAllRead(group: Group, { position, forRejoined }: Of<'resend'>): boolean {
    const readers = new Map(forRejoined ? readersOf(this.state.current) : this.state.current.readers)
    return group.peers.every(({ did }) => did === this.context.signer.did || (readers.get(did) ?? Infinity) <= position)
  }

  /** Retries while a PDS is down. Then it rejects the change or, if the change allows that, goes on without the account. */
  async #invite(change: Of<'create' | 'add'>, invitation: Omit<Invitation, 'skipUnverified'>) {
    if (this.#invitation?.change !== change) this.#invitation = { change, startedAt: performance.now() }
    const overdue = performance.now() - this.#invitation.startedAt > INVITATION_PATIENCE_MS
    const optional = change.allowMissing === true
    try {
      const required = optional ? [] : invitation.required
      return await fetchKeyPackages(this.context, { ...invitation, required, skipUnverified: optional && overdue })
    } catch (error) {
      if (overdue && hasCode(error, 'IdentityUnavailable')) await this.outbox.finish(change, {}, toError(error))
      throw error
    }
  }
}

function commitInput({ message, groupInfo, welcome }: Commit) {
  return {
    commit: toBase64(message),
    groupInfo: toBase64(groupInfo),
    welcomeMessage: welcome && toBase64(welcome),
    idempotencyKey: randomId(),
  }
}
