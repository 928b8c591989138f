import type { ConvoView, Request } from './api.js'
import { backoff, Task } from './async.js'
import { equal, fromBase64, randomId, toBase64 } from './bytes.js'
import type { Context } from './context.js'
import type { Commit, Group } from './engine.js'
import { CatbirdError, hasCode, ignore, toError } from './errors.js'
import { fetchKeyPackages, type KeyPackages } from './keypackages.js'
import { Log } from './log.js'
import { Outbox } from './outbox.js'
import { Roster } from './roster.js'
import { State, type Pending } from './state.js'
import type { Change, Operations } from './types.js'

const MAX_CONFLICTS = 100
const MAX_ADDED_AT_ONCE = 50
// A device that others distrust would otherwise rejoin as fast as they remove it.
const REJOIN_INTERVAL_MS = 60_000

/**
 * Runs one conversation. Only its task changes the MLS state, in three steps:
 *
 *  1. Prepare: turn the first change of the outbox into a request, and store it as pending.
 *  2. Submit: repeat that request until the server stores or refuses it.
 *  3. Apply: read the log up to the request's entry. If another commit came first, start over.
 *
 * Each step starts from stored state, so the process can be killed at any point.
 */
export class Worker {
  readonly state: State
  readonly roster: Roster
  readonly outbox: Outbox
  readonly log: Log
  readonly task = new Task(
    () => this.#run(),
    error => this.context.report(error, this.id),
  )
  #checkMembers = false
  #conflicts = 0
  #rejoinAfter = 0
  #verifiedEpoch = 0

  constructor(
    private readonly context: Context,
    private readonly keyPackages: KeyPackages,
    private readonly device: Pick<Operations, 'change'>,
    readonly id: string,
  ) {
    this.state = new State(context, id)
    this.roster = new Roster(context, this.state)
    this.outbox = new Outbox(this.state, context.lifetime, () => this.task.wake())
    this.log = new Log(context, this.state, this.roster, this.outbox)
  }

  /** Fetches the members in the background. */
  checkMembers(): void {
    this.#checkMembers = true
    this.roster.invalidate()
    this.task.wake()
  }

  /** Merges an entry from getConvos, which may be older than the stored state. */
  async observe(view: ConvoView): Promise<void> {
    const { info } = this.state.current
    await this.state.updateInfo({
      name: view.metadata?.name ?? '',
      accepted: view.accepted,
      replacedBy: view.replacedBy ?? info.replacedBy,
      replaces: view.replaces ?? info.replaces,
    })
    this.log.notify(view.lastSeq)
    const listed = view.members?.map(m => m.did) ?? info.members
    if (info.status === 'removed' || listed.join() !== info.members.join()) this.checkMembers()
    else this.task.wake()
  }

  async #run(): Promise<void> {
    const { pending } = this.state.current
    const change = this.outbox.first
    try {
      if (pending) await this.#submit(pending)
      else if (change) await this.#prepare(change)
      else await this.#sync()
    } catch (cause) {
      const error = toError(cause)
      // A change never fails while the server may have stored it.
      if (error.temporary || this.state.current.pending) throw error
      if (hasCode(error, 'EpochMismatch', 'KeyPackageNotFound') && ++this.#conflicts < MAX_CONFLICTS) {
        if (this.#conflicts > 1) await this.context.lifetime.sleep(backoff(this.#conflicts - 1, 5000))
        return this.task.wake()
      }
      this.#conflicts = 0
      await this.#fail(error, change)
    }
    if (change !== this.outbox.first) this.#conflicts = 0
    if (pending || change || this.state.current.pending) this.task.wake()
  }

  async #fail(error: CatbirdError, change?: Change): Promise<void> {
    if (hasCode(error, 'NotMember', 'ConvoNotFound')) {
      await this.#end('removed')
    } else if (hasCode(error, 'GroupBroken')) {
      await this.state.updateInfo({ status: 'broken' })
    } else if (!change) {
      throw error
    }
    if (change && change === this.outbox.first && !(await this.outbox.finish({}, error)))
      this.context.report(error, this.id)
  }

  /** Reads the rest of the log, and deletes the group's keys. */
  async #end(status: 'removed' | 'replaced'): Promise<void> {
    if (this.state.current.info.status === status) return
    await this.log.fetch()
    const accepted = status === 'replaced' && this.state.current.info.accepted
    await this.state.update({ group: undefined, trusted: [], info: { status, accepted } })
  }

  /** Brings the device up to date. It may leave an external commit pending. */
  async #sync(): Promise<void> {
    const { state } = this
    if (this.#checkMembers) {
      this.#checkMembers = false
      await this.roster.refresh().catch(error => {
        this.#checkMembers ||= toError(error).temporary
        throw error
      })
    }
    if (state.current.info.status === 'removed') return
    await this.log.catchUp()
    if (!state.current.group && state.current.info.status !== 'replaced') await this.#join()
    await this.#confirmWelcome()
    if (state.current.info.replacedBy && !state.current.pending) return this.#end('replaced')

    // Verify new leaves early, while their keys are still published. Sending and receiving repeat a failed lookup.
    const { group } = state.current
    if (group && group.epoch !== this.#verifiedEpoch) {
      this.#verifiedEpoch = group.epoch
      await this.roster.verify(group, group.peers).catch(ignore('IdentityUnavailable'))
    }
  }

  async #join(): Promise<void> {
    await this.roster.refresh()
    if (await this.#joinByWelcome()) return this.log.fetch().then(() => this.task.wake())
    if (this.state.current.info.replacedBy) return
    if (!this.outbox.first && Date.now() < this.#rejoinAfter) return this.task.wakeAfter(this.#rejoinAfter - Date.now())

    const { api, engine, signer } = this.context
    const found = await api.call('getGroupInfo', { convoId: this.id }).catch(ignore('GroupInfoNotFound'))
    if (!found) throw new CatbirdError('GroupBroken', 'the last commit has no GroupInfo')
    const commit = await engine.joinExternally(signer, fromBase64(found.groupInfo)).catch(cause => {
      throw new CatbirdError('GroupBroken', `the GroupInfo is invalid: ${cause}`, { cause })
    })
    if (commit.group.id !== this.id || commit.group.epoch !== found.epoch + 1) {
      throw new CatbirdError('GroupBroken', 'the GroupInfo belongs to another group or epoch')
    }
    await this.#stage(commit, { method: 'commit', input: { convoId: this.id, ...commitInput(commit) } }, false)
  }

  async #joinByWelcome(): Promise<boolean> {
    const { api, engine, signer } = this.context
    const found = await api
      .call('getWelcome', { convoId: this.id, deviceId: signer.deviceId })
      .catch(ignore('WelcomeNotFound'))
    if (!found) return false
    const joined = await engine
      .join(fromBase64(found.welcome), this.keyPackages.stored)
      .catch(error => void this.context.report(toError(error, 'InvalidMessage'), this.id))
    // Using a welcome twice would reuse the keys of its epoch.
    if (
      joined?.group.id !== this.id ||
      joined.group.epoch !== found.epoch ||
      found.epoch <= this.state.current.welcomeEpoch
    ) {
      await this.state.update({ welcome: { ...this.state.current.welcome, epoch: found.epoch } })
      return false
    }
    await this.state.update({
      group: joined.group,
      seq: found.seq,
      welcomeEpoch: found.epoch,
      welcome: { epoch: found.epoch, keyPackage: joined.used.hash },
      info: { status: 'active' },
    })
    return true
  }

  async #confirmWelcome(): Promise<void> {
    const { api, signer } = this.context
    const { welcome } = this.state.current
    if (!welcome) return
    if (welcome.keyPackage) await this.keyPackages.consume(welcome.keyPackage)
    // An unusable welcome is confirmed too, because the server would keep offering it.
    // The server confirms the newest welcome, which is a different one if the account was added again.
    const input = { convoId: this.id, deviceId: signer.deviceId }
    const newest = await api.call('getWelcome', input).catch(ignore('WelcomeNotFound'))
    if (newest?.epoch === welcome.epoch)
      await api.call('confirmWelcome', { ...input, success: true }).catch(ignore('WelcomeNotFound'))
    await this.state.update({ welcome: undefined })
  }

  async #prepare(change: Change): Promise<void> {
    if (change.kind === 'create') return this.#prepareCreate(change.name, change.dids)
    if (change.kind === 'leave') return this.#leave(change.id)
    if (change.kind === 'replace') return this.#replace(change.id, change.successor)

    await this.#sync()
    const { group, info } = this.state.current
    if (info.status === 'removed')
      throw new CatbirdError('NotMember', 'the account is not a member of this conversation')
    if (info.status === 'replaced')
      throw new CatbirdError('ConvoReplaced', `the conversation was replaced by ${info.replacedBy}`)
    if (!group) return // The device is still joining.
    if (change.kind === 'add') this.roster.invalidate() // A cached member may have just left.
    const unwanted = await this.roster.unwanted(group, change.kind === 'remove' ? change.did : undefined)
    if (!unwanted) {
      await this.log.fetch()
      throw new CatbirdError('EpochMismatch', 'the conversation is at another epoch')
    }
    if (change.kind === 'send' && unwanted.length === 0 && !group.hasProposals)
      return this.#prepareMessage(group, change.data)

    const convoId = this.id
    if (change.kind === 'add') {
      const didList = [...new Set(change.dids)].filter(did => !this.state.current.info.members.includes(did))
      if (didList.length === 0) return void (await this.outbox.finish({}))
      const { messages, hashes } = change.withoutWelcome
        ? { messages: [], hashes: [] }
        : await fetchKeyPackages(this.context, didList, change.allowMissing ? [] : didList)
      const commit = await group.commit(messages, unwanted)
      return this.#stage(
        commit,
        { method: 'addMembers', input: { convoId, didList, keyPackageHashes: hashes, ...commitInput(commit) } },
        true,
      )
    }
    const commit = await group.commit([], unwanted)
    const input = { convoId, ...commitInput(commit) }
    if (change.kind === 'remove')
      return this.#stage(commit, { method: 'leaveConvo', input: { ...input, targetDid: change.did } }, true)
    return this.#stage(commit, { method: 'commit', input }, change.kind === 'updateKeys')
  }

  async #prepareMessage(before: Group, data: Uint8Array): Promise<void> {
    const { group, message } = await before.encrypt(data)
    const input = {
      convoId: this.id,
      epoch: group.epoch,
      ciphertext: { $bytes: toBase64(message) },
      idempotencyKey: randomId(),
    }
    // The message's key is used up, whether or not the server stores the message.
    await this.state.update({
      group,
      pending: { request: { method: 'sendMessage', input }, message, completesChange: true },
    })
  }

  async #prepareCreate(name: string, dids: string[]): Promise<void> {
    const { engine, signer } = this.context
    const initialMembers = [...new Set(dids)].filter(did => did !== signer.did)
    const { messages, hashes } = await fetchKeyPackages(this.context, [signer.did, ...initialMembers], initialMembers)
    const commit = await (await engine.createGroup(signer, this.id)).commit(messages, [])
    const input = {
      groupId: this.id,
      cipherSuite: engine.cipherSuite,
      initialMembers,
      metadata: { name },
      keyPackageHashes: hashes,
      ...commitInput(commit),
    }
    await this.#stage(commit, { method: 'createConvo', input }, true)
  }

  #stage({ message, group }: Commit, request: Request, completesChange: boolean): Promise<void> {
    return this.state.update({ pending: { request, message, next: group.encode(), completesChange } })
  }

  async #submit(pending: Pending): Promise<void> {
    const { api } = this.context
    const { request } = pending
    let refusal: CatbirdError | undefined
    try {
      if (request.method === 'sendMessage') {
        const { seq, receivedAt } = await api.call(request.method, request.input)
        this.log.notify(seq, { seq, createdAt: receivedAt, messageType: 'app', ciphertext: request.input.ciphertext })
      } else {
        await api.call(request.method, request.input)
      }
    } catch (error) {
      refusal = toError(error)
      if (refusal.temporary) throw refusal
    }
    // Check the log even after a refusal: the idempotency key of an earlier attempt may have expired.
    if (!this.state.current.group) await this.#findOwnCommit(pending)
    await this.log.catchUp()
    if (this.state.current.pending) await this.log.fetch()
    if (!this.state.current.pending) return

    // If the request succeeded, its entry is no longer readable. It must not be sent again.
    if (!refusal && pending.completesChange) await this.outbox.finish({ pending: undefined })
    else await this.state.update({ pending: undefined })
    if (refusal) throw refusal
  }

  /** Applies the commit with which this device has created or joined the group, if the log has it. */
  async #findOwnCommit(pending: Pending): Promise<void> {
    if (!pending.next) return
    const { api, engine } = this.context
    const { epoch } = engine.decode(pending.next)
    const found = await api
      .call('getCommits', { convoId: this.id, fromEpoch: epoch, toEpoch: epoch })
      .catch(ignore('NotMember', 'ConvoNotFound'))
    const own = found?.commits.find(c => equal(fromBase64(c.commitData.$bytes), pending.message))
    if (!own) return
    if (!pending.completesChange) this.#rejoinAfter = Date.now() + REJOIN_INTERVAL_MS
    await this.log.applyOwn(pending, own)
  }

  // MLS does not let a member commit its own removal. The next sender removes the unlisted leaves.
  async #leave(idempotencyKey: string): Promise<void> {
    await this.context.api.call('leaveConvo', { convoId: this.id, idempotencyKey }).catch(ignore('NotMember'))
    await this.#end('removed')
    await this.outbox.finish({})
  }

  // Members are added last, so that a caller who loses the race has invited nobody.
  async #replace(id: string, successor: string): Promise<void> {
    await this.roster.refresh()
    const { name, members } = this.state.current.info
    await this.device.change(successor, { kind: 'create', id, name, dids: [] })
    try {
      if (this.state.current.info.replacedBy !== successor) {
        await this.context.api.call('replaceConvo', { convoId: this.id, newConvoId: successor, idempotencyKey: id })
      }
    } catch (error) {
      if (!toError(error).temporary) await this.device.change(successor, { kind: 'leave', id: `${id}-leave` })
      throw error
    }
    await this.state.updateInfo({ replacedBy: successor })
    for (let i = 0; i < members.length; i += MAX_ADDED_AT_ONCE) {
      // The old conversation is read-only by now, so every member must be added. Members without a
      // welcome join by an external commit.
      const add = { kind: 'add', dids: members.slice(i, i + MAX_ADDED_AT_ONCE), allowMissing: true } as const
      await this.device
        .change(successor, { ...add, id: randomId() })
        .catch(() => this.device.change(successor, { ...add, id: randomId(), withoutWelcome: true }))
    }
    await this.#end('replaced')
    await this.outbox.finish({})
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
