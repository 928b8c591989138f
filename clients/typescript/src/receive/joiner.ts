import { equal, fromBase64, sha256 } from '../base/bytes.js'
import { CatbirdError, ignore, toError } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import type { Commit, CommitOptions } from '../mls/engine.js'
import { enterEpoch, invitedBy } from '../state/epochs.js'
import { entered } from '../messages/heard.js'
import { parseHeader } from '../mls/header.js'
import { hasStarted } from '../protection/roster.js'
import { listedIn } from '../state/info.js'
import * as membership from '../state/membership.js'
import { patchPosition } from '../state/patch.js'
import { afterWelcome } from '../state/rotation.js'
import type { Pending } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { noteTurnover } from '../state/turnover.js'
import type { Guard } from '../trust/guard.js'
import { readUpTo, type Entries } from './entries.js'
import type { Log } from './log.js'

const MAX_USED_WELCOMES = 20
const NO_WELCOME = ['WelcomeNotFound', 'NotMember', 'ConvoNotFound']

/** Gets a device the keys of a group: from a welcome if there is one, or with an external commit. */
export class Joiner {
  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly log: Log,
    private readonly entries: Entries,
    private readonly guard: Guard,
  ) {}

  /**
   * Reads the log, using each welcome in turn. There is one welcome for each time that the account was added.
   * Afterwards the device is up to date, or has no keys and no welcome.
   */
  async readWithWelcomes(): Promise<void> {
    await this.confirmWelcome()
    while (!this.state.current.group && (await this.#useNextWelcome())) {
      await this.log.fetch()
      await this.confirmWelcome()
    }
  }

  /** Creates an external commit from the server's GroupInfo, or throws GroupBroken. */
  async createExternalCommit(options: CommitOptions): Promise<Commit> {
    const { api, engine, signer } = this.context
    const found = await api.call('getGroupInfo', { convoId: this.state.id }).catch(ignore('GroupInfoNotFound'))
    if (!found) throw new CatbirdError('GroupBroken', 'the last commit has no GroupInfo')
    const ratchetTree = found.ratchetTree === undefined ? undefined : fromBase64(found.ratchetTree)
    const commit = await engine
      .joinExternally(signer, fromBase64(found.groupInfo), { ...options, now: api.session.now(), ratchetTree })
      .catch((cause: unknown) => {
        throw new CatbirdError('GroupBroken', `cannot join with the GroupInfo: ${String(cause)}`, { cause })
      })
    if (commit.group.id !== this.state.id || commit.group.epoch !== found.epoch + 1) {
      throw new CatbirdError('GroupBroken', 'the GroupInfo belongs to another group or epoch')
    }
    return commit
  }

  /** Applies the commit with which this device has created or joined the group, if the log has it. */
  async findOwnCommit(pending: Pending): Promise<void> {
    if (!pending.next) return
    const { epoch } = this.context.engine.decode(pending.next)
    const own = (await this.#commitsOf(epoch)).find(c => equal(bytesOf(c.commitData), pending.message))
    if (!own || !(await this.log.skipTo(own.seq))) return
    const mark = { seq: own.seq, createdAt: own.createdAt }
    await this.entries.applyOwn(pending, mark, readUpTo(mark))
  }

  /** An unusable welcome is confirmed too, because the server would keep returning it. */
  async confirmWelcome(): Promise<void> {
    const { api, keyPackages, signer } = this.context
    // Check the log first, because after a restore the welcome's seq may belong to another welcome.
    if (this.state.current.welcome) await this.log.confirm()
    const { welcome } = this.state.current
    if (!welcome) return
    if (welcome.keyPackage) await keyPackages.consume(welcome.keyPackage)
    if (this.state.current.info.accepted) keyPackages.topUp()
    const input = { convoId: this.state.id, deviceId: signer.deviceId, seq: welcome.seq, success: true }
    await api.call('confirmWelcome', input).catch(ignore(...NO_WELCOME))
    await this.state.update(patchPosition({ welcome: undefined }))
  }

  /** Reports whether the account was a member before `seq`. The welcome there then only added this new device. */
  async #wasMemberBefore(seq: number): Promise<boolean> {
    const { api } = this.context
    if (!this.state.current.guarded) return false
    const input = { convoId: this.state.id, sinceSeq: seq - 1, limit: 1, markRead: false }
    const { periods = [] } = await api.call('getMessages', input)
    return periods.some(({ fromSeq, toSeq = seq }) => fromSeq < seq && seq <= toSeq)
  }

  /** Verifies a welcome's commit against the public state, which proves that the welcome is not an old one. */
  async #followCommit(epoch: number): Promise<void> {
    const { guard, state } = this
    if (!state.current.observed || !hasStarted(guard.roster)) return
    const message = (await this.#commitsOf(epoch)).map(commit => bytesOf(commit.commitData))[0]
    if (message) await state.update(await guard.notePublic(message, parseHeader(message)))
  }

  async #commitsOf(epoch: number) {
    const found = await this.context.api
      .call('getCommits', { convoId: this.state.id, fromEpoch: epoch, toEpoch: epoch })
      .catch(ignore('NotMember', 'ConvoNotFound'))
    return found?.commits ?? []
  }

  /** Reports whether there was a welcome, even an unusable one. */
  async #useNextWelcome(): Promise<boolean> {
    const { context, state } = this
    const { api, keyPackages, signer } = context
    await this.log.confirm()
    const { anchor, seq } = state.current
    const afterSeq = anchor && !anchor.loose ? anchor.seq : seq
    const found = await api
      .call('getWelcome', { convoId: state.id, deviceId: signer.deviceId, afterSeq })
      .catch(ignore(...NO_WELCOME))
    if (!found || found.seq <= afterSeq) return false
    // Another device may have accepted. Once the account is removed, only an unconfirmed welcome still shows that.
    if (found.accepted) await state.ensure(membership.accepted(true))
    // A commit raises the seq and the epoch, and a message only the seq. So a higher seq means earlier messages.
    const isLate = found.seq > found.epoch
    const isNewDevice = state.current.seq === 0 && isLate && found.accepted && (await this.#wasMemberBefore(found.seq))
    if ((state.current.seq > 0 || isNewDevice) && !(await this.log.skipTo(found.seq))) return true

    const hash = (await sha256(fromBase64(found.welcome))).slice(0, 32)
    const { usedWelcomes, welcomeEpoch } = state.current
    // Using a welcome twice would reuse the keys of its epoch.
    const isNew = !usedWelcomes.includes(hash) && found.epoch > welcomeEpoch
    const join = () =>
      keyPackages.open(found.welcome).catch((error: unknown) => {
        context.report(toError(error, 'InvalidMessage'), state.id)
        return undefined
      })
    const joined = isNew ? await join() : undefined
    const position = { seq: found.seq, anchor: undefined }
    if (joined?.group.id !== state.id || joined.group.epoch !== found.epoch) {
      await state.update(patchPosition({ ...position, welcome: { seq: found.seq } }))
      return true
    }
    const { group, used } = joined
    if (found.accepted) await this.#followCommit(group.epoch)
    const leaves = await this.entries.noteLeaves(group)
    // The server shows the members only to a current member.
    const members =
      listedIn(state.current).length > 0 ? undefined : [...new Set([signer, ...group.peers].map(leaf => leaf.did))]
    await state.update(
      patchPosition({
        ...position,
        usedWelcomes: [...usedWelcomes, hash].slice(-MAX_USED_WELCOMES),
        welcome: { seq: found.seq, keyPackage: used.hash },
      }),
      enterEpoch(state.current, group),
      !isNewDevice && invitedBy(joined.signer?.did),
      leaves,
      noteTurnover({ by: joined.signer?.did, added: [signer.did], left: [], isLate: isLate && !isNewDevice }),
      entered(state.current, group.epoch),
      this.guard.noteWelcome(joined, found.seq),
      afterWelcome(group.peers.length + 1),
      membership.active(),
      members && membership.withMembers(members),
    )
    return true
  }
}
