import type { ConvoView, Entry, Page, Period } from '../api/api.js'
import type { Task } from '../base/async.js'
import { ignore } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { parseHeader } from '../mls/header.js'
import { coversUnread, forgetCoverage } from '../messages/coverage.js'
import { epochStarted, keysMayBeUsed, keysSkipped } from '../state/epochs.js'
import { noteGaps, noteEarlier, whileMember } from '../messages/gaps.js'
import { forgetSenders, reviewHoles } from '../messages/heard.js'
import { patchPosition } from '../state/patch.js'
import * as queue from '../state/queue.js'
import { reviewed } from '../state/review.js'
import type { Mark, Snapshot } from '../state/snapshot.js'
import type { State } from '../state/state.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { isTombstone, withTombstones } from '../state/tombstones.js'
import { noteTurnover } from '../state/turnover.js'
import type { Holds } from '../trust/holds.js'
import type { Trust } from '../trust/trust.js'
import { readUpTo, type Entries } from './entries.js'
import { contradicts, rewind } from './rewind.js'

const MAX_BUFFERED = 100
/** Up to this many entries are read too quickly to need a loading indicator. */
const SHORT_BACKLOG = 20
/** A new device reads this many entries before its own commit, to see whether it has already missed a message. */
const NEW_DEVICE_LOOKBACK = 10
/** An unknown conversation that was idle this long was deleted after everybody left, and not lost in a restore. */
const ABANDONED_MS = 7 * 86_400_000
/** How long a missing message waits for its deletion, which a member sends after the server has deleted the entry. */
const DELETION_PATIENCE_MS = 5000
/** The wait instead of DELETION_PATIENCE_MS while the log has more pages. */
const BACKLOG_PATIENCE_MS = 60_000

/** Returns the input of getMessages with which a Log reads a page. */
export const pageInput = (convoId: string, sinceSeq: number, limit = 100) => ({
  convoId,
  sinceSeq,
  limit,
  markRead: false,
  deleted: true,
})

/** Returns a sinceSeq whose page starts with the device's last entry, to check that the log still has that entry. */
export const beforeAnchor = ({ seq, anchor }: Snapshot) => (seq === 0 ? 0 : (anchor?.seq ?? seq) - 1)

/** A page that came with the response of getConvos, and the value of api.interruptions at that request. */
export interface Ahead {
  sinceSeq: number
  page: Page
  interruptions: number
}

/**
 * Reads the server's log into a conversation, in order and exactly once.
 *
 * The server's database may have been restored whenever contact with it was interrupted. So the next read
 * starts at the last entry that the device has, and the device goes on only if that entry is unchanged.
 */
export class Log {
  /** Runs before each entry of a page is applied. `flush` stores the entries so far. */
  beforeEntry?: (entry: Mark, flush: () => Promise<void>) => Promise<void>
  readonly #buffer = new Map<number, Entry>()
  #ahead?: Ahead
  #lastSeq = 0
  /** The value of api.interruptions at which the log was last found to agree with the device. */
  #confirmedAt = -1
  #suspect = false
  /** When the account's newest message up to `lastSeq` was sent, according to getConvos. */
  #listed?: Pick<ConvoView, 'lastSeq' | 'lastMessageAt'>
  /** Up to this entry, the log has no message that is newer than the device. The first entry is always a commit. */
  #earlierUpTo = 1
  /** Set if getConvos has reported a different time for the anchor's seq, which means that a restore has reused it. */
  #reused?: { anchor: Mark; createdAt: string }

  constructor(
    private readonly context: TaskContext,
    private readonly state: State,
    private readonly entries: Entries,
    private readonly holds: Holds,
    private readonly trust: Trust,
  ) {}

  /** The end of the log, as far as the device has been told. */
  get lastSeq(): number {
    return this.#lastSeq
  }

  /** Whether notify() has announced every entry that the server has. */
  get isCurrent(): boolean {
    return this.context.online && this.#confirmed
  }

  /** Whether the device has stored all that the server has listed or announced since the last interruption. */
  get isRead(): boolean {
    return this.#confirmed && this.state.stored.seq >= this.#lastSeq
  }

  /** Records that the log has reached `seq`. Passing the entry saves a request. */
  notify(seq: number, entry?: Entry): void {
    const { seq: read, anchor } = this.state.current
    if (entry && seq <= read && entry.createdAt > (anchor?.createdAt ?? '')) this.doubt()
    this.#lastSeq = Math.max(this.#lastSeq, seq)
    if (entry && this.#confirmed && this.#buffer.size < MAX_BUFFERED) this.#buffer.set(seq, entry)
  }

  /** Compares the end of the log with a view that was requested when api.interruptions had the given value. */
  observe(view: ConvoView, interruptions: number, ahead?: Ahead): void {
    this.#listed = { lastSeq: view.lastSeq, lastMessageAt: view.lastMessageAt }
    this.#ahead = ahead
    this.compare(view, interruptions)
  }

  /** Like observe, if only the end of the server's log is known. */
  compare({ lastSeq, lastEntryAt }: Pick<ConvoView, 'lastSeq' | 'lastEntryAt'>, interruptions: number): void {
    const { seq, anchor } = this.state.current
    const isCurrent = interruptions === this.context.api.interruptions
    if (isCurrent && anchor?.seq === lastSeq && lastEntryAt && lastEntryAt !== anchor.createdAt)
      this.#reused = { anchor, createdAt: lastEntryAt }
    if (lastSeq > seq || seq === 0) return this.notify(lastSeq)
    if (lastSeq !== seq || anchor?.seq !== seq || anchor.createdAt !== lastEntryAt) return this.doubt()
    if (!this.#suspect && !this.#confirmed) this.#confirm(interruptions)
  }

  /** Makes the next catchUp() compare the log with the device's state. */
  doubt(): void {
    this.#suspect = true
  }

  /** Applies the entries that notify() has announced. */
  async catchUp(): Promise<void> {
    const { state } = this
    if (this.#suspect || (this.context.online && coversUnread(state.current))) await this.fetch()
    while (state.current.group && state.current.seq < this.#lastSeq) {
      const entry = this.#confirmed ? this.#buffer.get(state.current.seq + 1) : undefined
      await (entry ? this.entries.apply(entry) : this.fetch(this.#ahead))
    }
    this.#ahead = undefined
    this.#buffer.clear()
  }

  /** Like catchUp, but also makes sure that the log agrees with the device. Call it before writing to the log. */
  async confirm(): Promise<void> {
    if (this.#ahead) await this.catchUp()
    if (!this.#confirmed && this.state.current.seq > 0) this.doubt()
    await this.catchUp()
  }

  /** Fetches and applies new entries for as long as the device has their keys. */
  fetch(ahead?: Ahead): Promise<void> {
    return this.#read(() => this.state.current.group !== undefined, Infinity, ahead)
  }

  /**
   * Applies the entries of a push, and skips the messages between them without recording gaps. So only a notification
   * may call this, on its own view of the store. Returns false if the device lacks a commit.
   */
  applyPushed(entries: Entry[]): Promise<boolean> {
    const { state } = this
    return state.batch(async () => {
      for (const entry of entries) {
        const before = state.current
        if (entry.seq <= before.seq) continue
        if (before.group?.epoch !== entry.epoch - (entry.messageType === 'commit' ? 1 : 0)) return false
        const skipped = entry.seq - before.seq - 1
        // A review of the notices would only request the timers, and the caller has checked that the device has them.
        await state.updateSoon(reviewed(), skipped > 0 ? [keysSkipped(before, skipped), forgetSenders()] : [])
        await this.entries.apply(entry)
      }
      return true
    })
  }

  /** Asks whether the part of the log that the account may read goes beyond the device's position. */
  async hasUnread(): Promise<boolean> {
    const { seq } = this.state.current
    const page = await this.#page(seq, 1).catch(ignore('NotAccepted'))
    return page !== undefined && page.lastSeq > seq
  }

  /** Records what the device has missed before `seq`, where it gets new keys. Returns false if it detects a restore. */
  async skipTo(seq: number): Promise<boolean> {
    const { state } = this
    if (state.current.seq === 0 && seq > 2) await this.#skipEarlier(seq)
    const { loss } = state.current
    if (state.current.seq < seq - 1) await this.#read(() => state.current.loss?.until === loss?.until, seq - 1)
    return state.current.loss?.until === loss?.until
  }

  /** Skips the entries before `end` that are older than the device, with a gap if there were messages among them. */
  async #skipEarlier(end: number): Promise<void> {
    const { context, state } = this
    const isEarlier = (time: string) => Date.parse(time) < context.registration.since
    const { messages } = await this.#page(Math.max(0, end - 1 - NEW_DEVICE_LOOKBACK), NEW_DEVICE_LOOKBACK)
    const entries = messages.filter(entry => entry.seq < end && isEarlier(entry.createdAt))
    const isMessage = (entry: Entry) =>
      entry.messageType !== 'commit' &&
      !isTombstone(state.current, entry) &&
      !parseHeader(bytesOf(entry.ciphertext))?.isProposal
    const [last, message] = [entries.at(-1), entries.findLast(isMessage)]
    // Earlier messages may be further back, or have expired. `lastMessageAt` shows whether there were any, unless the
    // last message is newer than the device. Then the caller has to read the whole log.
    const listed = this.#listed
    const isKnown = listed !== undefined && (listed.lastMessageAt === undefined || isEarlier(listed.lastMessageAt))
    if (isKnown) this.#earlierUpTo = listed.lastSeq
    else if (!message) return
    const until = message?.createdAt ?? listed?.lastMessageAt
    const gap = until !== undefined && noteEarlier(state.current, message?.seq ?? last?.seq ?? end - 1, until)
    if (last || gap) await state.update(last && readUpTo(last), gap)
  }

  /** Brings the gaps of withheld messages up to date, and wakes the task when the next one is due. */
  async reviewMissing(task?: Task, patience = DELETION_PATIENCE_MS): Promise<void> {
    const { state } = this
    const { patch, wait } = reviewHoles(state.current, state.now(), patience)
    await state.ensure(patch)
    if (wait < Infinity) task?.wakeWithin(wait)
  }

  get #confirmed(): boolean {
    return !this.#suspect && this.#confirmedAt === this.context.api.interruptions
  }

  #confirm(interruptions: number): void {
    this.#buffer.clear()
    this.#confirmedAt = interruptions
  }

  /** Applies entries up to `end` while `canApply` holds. Without `ahead`, it makes at least one request. */
  async #read(canApply: () => boolean, end: number, ahead?: Ahead): Promise<void> {
    try {
      await this.#readPages(canApply, end, ahead)
    } finally {
      this.state.noteLoading('log', false)
    }
  }

  async #readPages(canApply: () => boolean, end: number, ahead?: Ahead): Promise<void> {
    const { state } = this
    for (; ; ahead = undefined) {
      const announced = this.#lastSeq
      const page = await this.#nextPage(canApply() ? undefined : 1, ahead)
      // A higher seq that was announced before this request was lost in a restore, so the page's `lastSeq` wins.
      this.#lastSeq = this.#lastSeq === announced ? page.lastSeq : Math.max(this.#lastSeq, page.lastSeq)
      if (page.messages.length > SHORT_BACKLOG) {
        state.noteLoading('log', true)
        this.trust.prefetchSenders(page.messages.map(({ sender }) => sender))
      }
      if (!(await state.batch(() => this.#applyPage(page, canApply, end)))) return
      if (!canApply() || state.current.seq >= end) return
      if (!page.cursor) return this.#finish(page, end)
      await this.reviewMissing(undefined, BACKLOG_PATIENCE_MS)
    }
  }

  /** Handles the end of the log. If an archive claims to cover seqs beyond that end, the claim is dropped. */
  async #finish({ lastSeq, periods }: Page, end: number): Promise<void> {
    await this.#skipExpired(Math.min(lastSeq, end), periods)
    const { current } = this.state
    if (lastSeq <= end && coversUnread(current)) await this.state.update(forgetCoverage(current, current.seq + 1))
  }

  /** Applies the entries of a page, and reports whether it has reached the end of the page. */
  async #applyPage({ messages, periods }: Page, canApply: () => boolean, end: number): Promise<boolean> {
    for (const entry of messages) {
      if (entry.seq <= this.state.current.seq) continue
      if (canApply()) await this.#skipExpired(Math.min(entry.seq - 1, end), periods, entry)
      if (!canApply() || entry.seq > end) return false
      await this.beforeEntry?.(entry, () => this.state.flush())
      await this.entries.apply(entry)
    }
    return true
  }

  /** Returns a page that continues the device's log, after going back if the server has lost entries. */
  async #nextPage(limit?: number, ahead?: Ahead): Promise<Page> {
    const { context, state } = this
    for (; ; ahead = undefined) {
      const { seq, anchor } = state.current
      const { interruptions } = context.api
      const confirmed = this.#confirmed && anchor !== undefined
      const sinceSeq = confirmed ? seq : beforeAnchor(state.current)
      // The page in `ahead` is used only if there was no interruption, doubt or newer entry since it was requested.
      const isRecent = ahead?.interruptions === interruptions && !this.#suspect && ahead.page.lastSeq >= this.#lastSeq
      const given = isRecent && ahead?.sinceSeq === sinceSeq ? withTombstones(ahead.page) : undefined
      this.#ahead = undefined
      this.#suspect = false
      if (!confirmed) this.#confirmedAt = -1
      const page =
        given ??
        (await this.#page(sinceSeq, limit).catch((error: unknown) => {
          this.#suspect ||= !confirmed
          throw error
        }))
      if (confirmed && interruptions !== context.api.interruptions) continue
      if (page.lastSeq === 0 && anchor && context.api.session.now() - Date.parse(anchor.createdAt) > ABANDONED_MS)
        return page
      if (
        page.lastSeq < seq ||
        (!confirmed && (contradicts(state.current, page) || (await this.#commitsDiffer(page))))
      ) {
        this.#confirmedAt = -1
        this.#suspect = true
        this.#lastSeq = 0
        await state.update(
          await rewind(
            context.messages,
            this.holds,
            since => this.#page(since),
            context.signer.did,
            context.api.session.now(),
          ),
        )
        continue
      }
      if (!confirmed) this.#confirm(interruptions)
      if (!anchor || anchor.loose) await this.#adoptAnchor(page.messages.find(entry => entry.seq === seq))
      if (!confirmed && this.#reused?.anchor === anchor && page.messages[0]?.seq !== anchor?.seq)
        await this.#reportReuse()
      return page
    }
  }

  /** Detects a restore by the epoch's commit if the anchor has expired. Commits are kept longer than messages. */
  async #commitsDiffer({ messages }: Page): Promise<boolean> {
    const { anchor, epochStart, group } = this.state.current
    if (!group || !anchor || !epochStart || messages[0]?.seq === anchor.seq) return false
    const { messages: kept } = await this.#page(epochStart.seq - 1)
    // The log has a later epoch at seqs where the device has read other entries.
    if (kept.some(e => e.seq < anchor.seq && e.epoch > group.epoch && e.createdAt > anchor.createdAt)) return true
    const [entry] = kept
    if (entry?.seq === epochStart.seq) return entry.createdAt !== epochStart.createdAt
    // The commit may have expired too. In that case, no later entry belongs to an earlier epoch or starts this one.
    return entry !== undefined && entry.epoch - (entry.messageType === 'commit' ? 1 : 0) < group.epoch
  }

  /**
   * Reports the whole epoch as lost. The entries that replaced the lost ones have expired, so the exact range cannot be
   * found.
   */
  async #reportReuse(): Promise<void> {
    if (!this.#reused) return
    const { anchor, createdAt } = this.#reused
    const range = { fromSeq: (this.state.current.epochStart?.seq ?? 0) + 1, toSeq: anchor.seq }
    const until = Date.parse(anchor.createdAt)
    this.#reused = undefined
    await this.state.update(
      patchPosition({ anchor: { seq: anchor.seq, createdAt } }),
      queue.reportLoss({ ...range, until }),
      noteGaps('restored', range),
    )
  }

  /** Takes the anchor from the log after a welcome, which has the seq of its commit, but not the time. */
  async #adoptAnchor(entry?: Entry): Promise<void> {
    if (entry?.seq !== this.state.current.seq) return
    const anchor = { seq: entry.seq, createdAt: entry.createdAt }
    const header = parseHeader(bytesOf(entry.ciphertext))
    await this.state.update(
      patchPosition({ anchor }),
      entry.messageType === 'commit' && [epochStarted(anchor), await this.entries.noteLoss(anchor, header)],
    )
  }

  /** Moves on to `seq`, because the server has nothing to read up to there. */
  async #skipExpired(seq: number, periods?: Period[], next?: Entry): Promise<void> {
    const before = this.state.current
    const { anchor, group, loss, pending, seq: read } = before
    if (seq <= read) return
    const existed =
      group !== undefined || (anchor ? Date.parse(anchor.createdAt) >= this.context.registration.since : read > 0)
    const ranges = whileMember((existed ? read : Math.max(read, this.#earlierUpTo)) + 1, seq, periods)
    const [period] = whileMember(read + 1, seq, periods)
    const isNews = read > 0 && !(loss && next && Date.parse(next.createdAt) <= loss.until)
    // The periods are only the server's claim. A real absence also ends the device's epoch.
    const keysFit = group && (!next || next.epoch === group.epoch + (next.messageType === 'commit' ? 1 : 0))
    const wasOut = isNews && !keysFit && (period?.fromSeq !== read + 1 || period.toSeq !== seq)
    const skipped = [
      patchPosition({ seq }),
      ranges.length > 0 && noteGaps('expired', ...ranges),
      wasOut && noteTurnover({ added: [], left: [], wasOut, at: next?.createdAt }),
    ]
    if (ranges.length === 0 || !existed) return this.state.update(skipped)
    await this.state.update(
      skipped,
      keysSkipped(before, seq - read),
      // A clone of this device's store may have sent some of the expired entries.
      keysMayBeUsed(before),
      queue.mayRepeat(before, anchor ? Date.parse(anchor.createdAt) : 0),
      pending && queue.stage({ ...pending, mayHaveExpired: true }),
    )
  }

  /** An account that was never a member, as far as the server knows, has an empty log. */
  async #page(sinceSeq: number, limit?: number): Promise<Page> {
    const input = pageInput(this.state.id, sinceSeq, limit)
    const page = await this.context.api.call('getMessages', input).catch(ignore('NotMember', 'ConvoNotFound'))
    return page ? withTombstones(page) : { messages: [], lastSeq: 0 }
  }
}
