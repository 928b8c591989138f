// Reads the notices that the server keeps of deletions and timers, and stores those that the device has missed as
// ordinary messages. See docs/protocol.md.
import type { ConvoView } from '../api/api.js'
import type { NoticeView } from '../api/methods.gen.js'
import { backoff, type Task } from '../base/async.js'
import { fromBase64, sha256, toUtf8 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { composeDeletion } from '../content/compose.js'
import { contentId, roomUri } from '../content/mimi.js'
import { purgeIn } from '../content/purge.js'
import type { Deletable } from '../messages/indexer.js'
import type { DeviceKey } from '../mls/engine.js'
import { shortId } from '../protection/backlink.js'
import { openNotice, type Notice, type Opened, type Stamped } from '../protection/notice.js'
import { holeFor } from '../messages/heard.js'
import { inheritsFrom } from '../state/chain.js'
import { listedIn } from '../state/info.js'
import type { Timer } from '../state/messagefields.js'
import {
  adminsFor,
  doubtLateDeletion,
  mayHaveHistory,
  mayHaveMissed,
  mayLackTimers,
  noteLateDeletion,
  noticeKey,
  reviewed,
  timersRead,
  timersUnread,
  unwatch,
  type Review,
} from '../state/review.js'
import type { Item, Queued, Snapshot } from '../state/snapshot.js'
import { isNeverPlain, isUndecided } from '../state/standing.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { addTimers, compareSettings, entryOf, isValidTimer, inheritedTimers } from '../messages/timers.js'
import { addDeletions, hasSubject } from '../messages/trail.js'
import type { Holds } from '../trust/holds.js'
import { NO_ACCESS, putDeletion, putNotice } from './putnotice.js'
import type { Stamps } from './stamps.js'

const MAX_PAGES = 1000
const MAX_READ_TIMERS = 200
const MAX_RETRY_MS = 3_600_000

type Listed = Opened & Pick<NoticeView, 'admin' | 'createdAt'> & { stamped: Stamped }

export class Notices {
  /** The `timerAt` of the last entry of getConvos, until the timers are read. */
  #listed?: { timerAt?: string }
  /** The value of api.interruptions at which the timers were last read. */
  #timersReadAt = -1
  /** When the last missing message that has caused a review was found. */
  #holeAt?: number
  /** Whether the server lacks the current timer, as in a successor or after a restore. */
  #mustPublish = false
  /** When a notice last deleted a message. A getConvos response that was requested earlier may not show that notice. */
  #appliedAt = -Infinity
  /** A review that could not finish, and when to try it again. */
  #postponed?: { missed: Review; held: number; until: number; failures: number }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly holds: Holds,
    private readonly stamps: Stamps,
    private readonly task: Task,
    private readonly snapshotOf: (convoId: string) => Snapshot | undefined,
  ) {}

  async observe({ timerAt, lateDeletionAt }: ConvoView, requestedAt: number): Promise<void> {
    const { current } = this.state
    if (timerAt !== current.timersAt || (current.timers && !timerAt)) this.#listed = { timerAt }
    const isNewcomer = current.info.messageCount === 0 || !this.#mayRead
    if (this.#listed?.timerAt && isNewcomer) await this.state.ensure(timersUnread())
    if (lateDeletionAt === current.lateDeletionAt) return
    const { did } = this.context.signer
    const isOutdated = requestedAt <= this.#appliedAt
    await this.state.update(isOutdated ? mayHaveMissed(current, did) : noteLateDeletion(current, did, lateDeletionAt))
  }

  /** Deletes an own message by only storing its notice, for when no message can be sent. Reports whether it did. */
  async deleteLate(change: Queued): Promise<boolean> {
    const { context, state } = this
    const { deletes: target, erases = [], erasesElsewhere = [] } = (change.kind === 'send' && change.typed) || {}
    if (target === undefined || purgeIn(target)) return false
    const origin = await context.wait(async () => context.messages.index?.originOf(target))
    // A message that the device has never seen in the log is from its outbox.
    const isOwn = origin ? origin.sender === context.signer.did : erases.length + erasesElsewhere.length === 0
    if (!isOwn || (await context.wait(async () => context.messages.index?.isClosedVote(target)))) return false
    const stamped = await putDeletion(context, target).catch(ignore(...NO_ACCESS))
    if (!stamped) return false
    const createdAt = new Date(state.now()).toISOString()
    await this.#storeDeletion({ by: context.signer, createdAt, stamped }, target, false)
    // A restore may lose the notice, so the schedule for rereading the notices starts over.
    await state.update(unwatch())
    return true
  }

  /** Takes unstored messages of this account by id, and returns the ids for which the server has a deletion notice. */
  async findDeleted(messages: Map<string, { typed: boolean }>): Promise<string[]> {
    const found: string[] = []
    for await (const page of this.#pages('deletion')) {
      for (const entry of page) {
        const target = entry.notice.kind === 'deletion' ? entry.notice.target : ''
        const { typed } = messages.get(target) ?? {}
        if (typed === undefined) continue
        const message = { sender: this.context.signer.did, typed, imported: false }
        // Only somebody who has received a typed message knows its id.
        if (typed || (await this.#mayDelete(entry, message, { admins: [] }))) found.push(target)
      }
    }
    return found
  }

  /** Brings the timers up to date. Call it before each log entry, so that no message gets an outdated timer. */
  async readTimers(mayRead = this.#mayRead): Promise<void> {
    const { context, state } = this
    const isDue = this.#listed ?? (mayLackTimers(state.current) && this.#timersReadAt !== context.api.interruptions)
    if (isDue && mayRead) await this.#fetchTimers()
    const replaces = inheritsFrom(state.current)
    const predecessor = replaces === undefined ? undefined : this.snapshotOf(replaces)
    const before = state.current.timers?.at(-1)
    if (predecessor) await state.ensure(addTimers(state.current, inheritedTimers(predecessor, state.current)))
    const after = state.current.timers?.at(-1)
    if (after && (!before || compareSettings(before, after) < 0)) this.#mustPublish = true
  }

  /** Applies the notices that the device has missed. Read the log first, which usually has the same changes. */
  async review(): Promise<void> {
    const { state } = this
    await this.#watchHoles()
    const { missed, info } = state.current
    if (info.status === 'joining' || state.current.locked) return
    await this.readTimers()
    await this.#settleTimer()
    const held = state.current.holds.length
    const last = this.#postponed
    if (!missed) return
    if (last?.missed === missed && last.held === held && performance.now() < last.until) {
      this.task.wakeWithin(last.until - performance.now())
      return
    }
    if (this.#mayRead) await this.#fetchTimers()
    await this.#settleTimer()
    const isDecided = !mayHaveHistory(state.current) || (await this.#applyDeletions(missed))
    // A held message is not in the timeline yet, so the review must run again after it is released.
    if (isDecided && held === 0) return state.ensure(state.current.missed === missed && reviewed())
    const failures = (last?.failures ?? 0) + 1
    const wait = isDecided ? MAX_RETRY_MS : backoff(failures + 3, MAX_RETRY_MS)
    this.#postponed = { missed, held, failures, until: performance.now() + wait }
    this.task.wakeWithin(wait)
  }

  /** Starts a review when a message is missing. Its author may have stored a notice, but never sent the deletion. */
  async #watchHoles(): Promise<void> {
    const { current, self } = this.state
    const at = current.heard?.waiting.at(-1)?.at
    if (at === undefined || at === this.#holeAt) return
    this.#holeAt = at
    await this.state.update(mayHaveMissed(current, self))
  }

  /** Whether the notices may be read. That looks up their signers, which must not happen for an open invitation. */
  get #mayRead(): boolean {
    const { current } = this.state
    return current.info.accepted && !current.locked && !isUndecided(current, this.context.signer.did)
  }

  async #fetchTimers(): Promise<void> {
    const { context, state } = this
    const [listed, { interruptions }] = [this.#listed, context.api]
    const found: (Listed & { timer: Timer })[] = []
    for await (const page of this.#pages('timer')) {
      for (const entry of page) {
        if (entry.notice.kind !== 'timer') continue
        const { order, seconds } = entry.notice
        found.push({ ...entry, timer: { order, seconds, by: entry.by.did, at: Date.parse(entry.createdAt) } })
      }
    }
    const has = (timers: readonly Timer[], timer: Timer) => timers.some(known => compareSettings(known, timer) === 0)
    const added: Timer[] = []
    for (const entry of found.sort((a, b) => a.timer.at - b.timer.at).slice(-MAX_READ_TIMERS)) {
      const isNew = !has([...(state.current.timers ?? []), ...added], entry.timer)
      const timer = isNew && isValidTimer(entry.timer) && (await this.#checkTimer(entry, entry.timer))
      if (timer) added.push(timer)
    }
    await state.ensure(addTimers(state.current, added), listed && timersRead(listed.timerAt))
    const current = state.current.timers?.at(-1)
    this.#mustPublish = current !== undefined && !found.some(({ timer }) => compareSettings(timer, current) === 0)
    this.#timersReadAt = interruptions
    if (this.#listed === listed) this.#listed = undefined
  }

  /**
   * Returns the timer if it is valid. It is returned as `unproven` if this device has no messages yet, if the signer is
   * a member whose key cannot be checked now, or if the device may have missed timers. The other members still follow
   * such a timer even if its signer has since left, or the signer's key was stolen.
   */
  async #checkTimer({ by, isSigned }: Listed, timer: Timer): Promise<Timer | undefined> {
    const { current } = this.state
    const { info } = current
    if (!(await isSigned())) return undefined
    const isMember = info.members.includes(by.did) && !info.unconfirmed?.members.includes(by.did)
    const isGenuine = isMember && (await this.#isGenuine(by))
    if (isGenuine) return timer
    const counts = info.messageCount === 0 || isGenuine === undefined || mayLackTimers(current)
    return counts ? { ...timer, unproven: true } : undefined
  }

  /** Gives the current timer an entry in the timeline, and a notice on the server. */
  async #settleTimer(): Promise<void> {
    const { context, state } = this
    const entry = entryOf(state.current)
    if (entry) await state.update(await context.messages.write(entry))
    const timer = state.current.timers?.at(-1)
    if (!timer || timer.unproven || !this.#mustPublish || !this.#mayRead || state.current.info.status !== 'active')
      return
    // The server accepts the notice only from members who may set the timer.
    await putNotice(context, state.id, { kind: 'timer', ...timer }).catch(ignore(...NO_ACCESS, 'NotAuthorized'))
    this.#mustPublish = false
  }

  /**
   * Applies the deletion notices, and stores again the ones that the server has lost. Returns false if it must run
   * again, because the server has no room for them or a signer cannot be checked now.
   */
  async #applyDeletions(missed: Review): Promise<boolean> {
    const { context, state } = this
    let isDecided = true
    let announcedAt = state.current.lateDeletionAt
    const lost = new Map((await this.stamps.kept()).map(stamp => [noticeKey(stamp), stamp]))
    for await (const page of this.#pages('deletion')) {
      for (const { by, stamped } of page) lost.delete(noticeKey({ sender: by.did, ...stamped }))
      const targets = page.map(({ notice, admin }) =>
        notice.kind === 'deletion' && (admin || !purgeIn(notice.target)) ? notice.target : '',
      )
      const found = await context.wait(async () => context.messages.index?.findDeletable(targets))
      for (const [i, entry] of page.entries()) {
        const [target = '', stored] = [targets[i], found?.[i]]
        const message = stored ?? this.#missing(target, entry.by.did)
        const allowed = message && (await this.#mayDelete(entry, message, missed))
        if (message && allowed === undefined) isDecided = false
        if (!message || !allowed) continue
        announcedAt = await this.#announce(entry, announcedAt)
        if (stored) await this.#storeDeletion(entry, target, entry.by.did !== message.sender)
        else await this.#excuse(target, message)
      }
    }
    return (await this.stamps.passOn([...lost.values()])) && isDecided
  }

  /**
   * Makes all members read the notices, because the signer may have stopped before it sent the deletion. The notices up
   * to `announcedAt` are already announced. Returns the new value of `announcedAt`. A former member announces nothing,
   * so as not to reveal that it is online.
   */
  async #announce({ by, stamped, createdAt }: Listed, announcedAt = ''): Promise<string> {
    const isAnnounced = Date.parse(createdAt) <= Date.parse(announcedAt)
    if (isAnnounced || this.state.current.info.status === 'removed') return announcedAt
    await this.stamps.passOn([{ ...stamped, sender: by.did, createdAt }])
    return createdAt
  }

  /**
   * Describes a missing message that is known only from another message's backlink. If the target is the parent of a
   * missing reaction, its author can be any member.
   */
  #missing(target: string, signer: string): Deletable | undefined {
    const { current } = this.state
    const hole = holeFor(current, shortId(target))
    if (!hole) return undefined
    const isMember = current.info.members.includes(signer) && !current.info.unconfirmed?.members.includes(signer)
    const sender = !hasSubject(hole, shortId(target)) && isMember ? signer : hole.sender
    return { sender, typed: false, imported: false }
  }

  /** Records that a missing message was deleted. The task's next step then closes its hole. */
  async #excuse(target: string, { sender }: Deletable): Promise<void> {
    await this.state.update(addDeletions(this.state.current, [{ target: shortId(target), by: sender }]))
    this.task.wake()
  }

  /**
   * Reports whether the notice may delete the message, or returns undefined if that cannot be checked now. The server
   * does not know the id of a typed message before it is deleted, so the id proves that a member was involved. That is
   * accepted where no other proof can exist.
   */
  async #mayDelete({ by, admin, isSigned }: Listed, message: Deletable, missed: Review): Promise<boolean | undefined> {
    const { current } = this.state
    const isAuthor = by.did === message.sender
    const isAdmin = admin === true && current.info.directWith === undefined && !current.info.direct
    if ((!isAuthor && !isAdmin) || !(await isSigned())) return false
    const admins = adminsFor(current, this.context.signer.did, message.position)
    const proven = [...missed.admins, ...admins, ...(message.earlierAdmins ?? [])]
    const hasRole = isAuthor || !isNeverPlain(current) || proven.includes(by.did)
    const isPast = (missed.imported === true && message.imported) || (hasRole && !listedIn(current).includes(by.did))
    if (message.typed && isPast) return true
    const isGenuine = hasRole && (await this.#isGenuine(by))
    return isGenuine === undefined && isAuthor && message.typed ? this.#mayBeGenuine(by) : isGenuine
  }

  /** Waits for a slow lookup. A failed lookup counts as a yes, because it always fails for a deactivated account. */
  #mayBeGenuine(key: DeviceKey): Promise<boolean> {
    return this.context.wait(async ({ lookups }) => (await lookups.ofSender(key).catch(() => undefined)) !== 'rejected')
  }

  /**
   * A key that was genuine once stays valid for notices, because its record disappears when its device is removed or
   * its account is erased.
   */
  #isGenuine(key: DeviceKey): Promise<boolean | undefined> {
    return this.context.wait(async ({ lookups }) => {
      if (await lookups.verdicts.find(key)) return true
      const standing = await lookups.ofSenderPromptly(key)
      return standing && standing !== 'rejected'
    })
  }

  async #storeDeletion(
    { by, createdAt, stamped }: Pick<Listed, 'by' | 'createdAt' | 'stamped'>,
    target: string,
    byAdmin: boolean,
  ): Promise<void> {
    const { context, state } = this
    // The salt is fixed, so that the next review finds this deletion instead of storing another. That matters if the
    // message is in a predecessor where the deletion has no effect.
    const salt = toUtf8((await sha256(toUtf8(target))).slice(0, 16))
    const { data } = composeDeletion({ did: by.did, convoId: state.id }, { replaces: target, salt })
    if (await context.wait(async () => context.messages.index?.has(contentId(data, by.did, roomUri(state.id))))) return
    await this.#store({ sender: by.did, deviceId: by.deviceId, createdAt, data, stamped, ...(byAdmin && { byAdmin }) })
  }

  async #store(
    fields: Pick<Item, 'sender' | 'deviceId' | 'createdAt' | 'data' | 'stamped' | 'byAdmin'>,
  ): Promise<void> {
    const { state } = this
    const item: Item = { ...fields, seq: state.current.seq, typed: true, late: true, fromNotice: true }
    await this.holds.noteStored(item)
    this.#appliedAt = performance.now()
    await state.update(await this.context.messages.write(item), doubtLateDeletion())
  }

  async *#pages(kind: Notice['kind']): AsyncGenerator<Listed[], void> {
    const { context } = this
    const convoId = this.state.id
    for (let pages = 0, cursor: string | undefined; pages < MAX_PAGES; pages++) {
      const input = { convoId, kind, cursor }
      const page = await context.api.call('getNotices', input).catch(ignore(...NO_ACCESS))
      yield (page?.notices ?? []).flatMap(({ sender: did, notice, stamp = '', admin, createdAt }) => {
        const stamped = { notice: fromBase64(notice), stamp: fromBase64(stamp) }
        const opened = openNotice(context.engine, { convoId, did, kind }, stamped.notice)
        return opened ? [{ ...opened, stamped, admin, createdAt }] : []
      })
      if (!(cursor = page?.cursor)) return
    }
  }
}
