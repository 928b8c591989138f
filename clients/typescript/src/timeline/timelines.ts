import type { WorkerContext } from '../account/context.js'
import type { ConvoView, KnownConvo } from '../api/api.js'
import { randomId } from '../base/bytes.js'
import { CatbirdError, fromData, ignore } from '../base/errors.js'
import { compose, composeTimer, type Composed } from '../content/compose.js'
import { closingIn, type MessageRow } from '../content/fold.js'
import { meaningOf } from '../content/meaning.js'
import { contentId, encodeReceipt, roomUri } from '../content/mimi.js'
import type { Change } from '../model/changes.js'
import type { NewDevice } from '../model/types.js'
import { mayHaveArrived } from '../state/failed.js'
import type { OutboxRequests, Ticket } from '../state/outbox.js'
import { nextSetting } from '../state/queue.js'
import { currentName, hasUnsentFiles } from '../state/renames.js'
import type { Item } from '../state/snapshot.js'
import { MAX_LEAD_MS } from '../messages/timers.js'
import { carryOver, eraseRest, isSameAction, notFound, plan } from './actions.js'
import { Cursors } from './cursors.js'
import type { Bound } from '../messages/blocks.js'
import { Follower } from '../messages/follower.js'
import type { Scrollback } from '../messages/scrollback.js'
import { MAX_RECEIPT } from '../messages/indexer.js'
import { findOriginal, newcomersSince } from '../catchup/newcomers.js'
import { summarizeOffer } from '../catchup/resend.js'
import { readWithGaps } from '../catchup/missed.js'
import { isShared } from '../catchup/share/choose.js'
import { inviteesOf, joinedAtIn, listedMembers } from './listed.js'
import { Passages } from './passages.js'
import { activePins } from './pins.js'
import { QUERIES, type Queries, type Question } from './queries.js'
import { evidenceOf, evidenceOfReaction, submitReport } from './reports.js'
import { Marks } from './marks.js'
import { scanStep } from './search.js'
import { mayBeUntidy, tidy } from './tidy.js'
import { checkArchived, exportPage, importPage, outlineOf } from './transfer.js'
import type { Action, Archived, ArchivedPage, Outline, Query, Reacted, Scan, ScanStep, Slice } from './types.js'
import { unreadImportedUpTo } from '../messages/importedunread.js'
import { keepUnseen, openMentionsIn } from '../messages/mentions.js'
import { countUnread, readUpTo } from '../messages/unread.js'
import { lastMessageOf, View } from './view.js'

const IMPORT_BATCH = 1024

/** The device's side of typed messages, timelines and unread counts. */
export class Timelines {
  readonly follower: Follower
  readonly cursors: Cursors
  readonly passages: Passages
  readonly #marks = new WeakMap<Scrollback, Marks>()
  /** The order of the last timer that the app has set, which may not be in an outbox yet. */
  #lastOrder = 0

  constructor(
    private readonly context: WorkerContext,
    private readonly outboxOf: (convoId: string) => OutboxRequests,
    private readonly readReceipts: boolean,
  ) {
    this.follower = new Follower(context, outboxOf, lastMessageOf, summarizeOffer)
    this.passages = new Passages(context, this.follower.scrollbacks, work => this.follower.exclusive(work))
    this.cursors = new Cursors(
      context.records,
      context.lifetime,
      this.follower.scrollbacks,
      (scrollback, work) => this.#show(scrollback, work),
      work => this.follower.exclusive(work),
      this.passages,
    )
  }

  /** Returns the table of queries as operations. */
  queries(): Queries {
    const bind =
      (query: Question) =>
      (convoId: string, ...args: never[]) => {
        const scrollback = this.#scrollback(convoId)
        return this.#show(scrollback, () => query(scrollback, ...args))
      }
    return Object.fromEntries(Object.entries(QUERIES).map(([name, query]) => [name, bind(query)])) as Queries
  }

  /**
   * Returns the id of the message. With `named`, the app has chosen `changeId`, and may use it again. With
   * `supersedes`, it takes the place of that message, unless a queued change already does.
   */
  async post(convoId: string, changeId: string, message: Composed, named: boolean, supersedes?: string) {
    const { state } = this.#scrollback(convoId)
    const messageId = contentId(message.data, this.context.signer.did, roomUri(convoId))
    const id = state.current.outbox.find(other => supersedes && other.supersedes === supersedes)?.id ?? changeId
    const anew = supersedes !== undefined && { supersedes, messageId, next: [{ kind: 'supersede' as const }] }
    await this.outboxOf(convoId).add({ kind: 'send', id, ...message, ...(named && { messageId }), ...anew })
    // If an earlier message had this change id, that message was sent instead, so its id is returned.
    return state.current.finished.find(change => change.id === id)?.messageId ?? currentName(state.current, messageId)
  }

  /** Waits for the message with this change id, and returns its id. Returns undefined if there is none. */
  async earlierPost(convoId: string, id: string): Promise<string | undefined> {
    const { state } = this.#scrollback(convoId)
    const queued = state.current.outbox.find(change => change.id === id)
    if (queued?.kind === 'send') await this.outboxOf(convoId).add(queued)
    const finished = state.current.finished.find(change => change.id === id)
    if (finished?.error) throw fromData(finished.error)
    return finished?.messageId
  }

  async act(convoId: string, changeId: string, action: Action): Promise<void> {
    const scrollback = this.#scrollback(convoId)
    const queued = this.#show(scrollback, () => this.#queue(scrollback, changeId, action))
    const { message, tickets, isDeletion } = await this.context.lifetime.saving(queued)
    await Promise.all(tickets.map(ticket => ticket.outcome))
    const deleted =
      isDeletion && (await this.follower.read(scrollback, () => new View(scrollback).find(message.row.id)))
    if (!deleted) return
    // A message that still has a change has failed to send, so it only needs to be discarded.
    if (deleted.change) await this.outboxOf(deleted.owner.id).discard(deleted.change)
    else await eraseRest(this.context, deleted, message.row)
  }

  setTimer(convoId: string, id: string, seconds: number): Promise<void> {
    const { api, signer } = this.context
    const { current } = this.#scrollback(convoId).state
    const now = Math.min(api.session.clock.estimate(), api.session.clock.earliest() + MAX_LEAD_MS / 2)
    this.#lastOrder = Math.max(now, this.#lastOrder + 1)
    const known = [nextSetting(current), current.timers?.at(-1)].map(setting => (setting?.order ?? 0) + 1)
    const order = Math.max(this.#lastOrder, ...known)
    const timer = composeTimer({ did: signer.did, convoId }, { order, seconds })
    return this.outboxOf(convoId).add({ kind: 'send', id, ...timer })
  }

  async newcomers(convoId: string, id: string): Promise<string[]> {
    const scrollback = this.#scrollback(convoId)
    const message = await this.follower.read(scrollback, () => new View(scrollback).find(id))
    if (!message) throw notFound(id)
    const original = await this.follower.read(scrollback, () => findOriginal(scrollback, message.row.id))
    if (!original) return [] // The message is still in the outbox.
    if (
      original.owner === scrollback &&
      (await this.follower.read(scrollback, () => isShared(scrollback, original.row)))
    )
      return []
    const listed = original.isWitnessed ? undefined : await listedMembers(this.context, original.owner)
    return newcomersSince(scrollback, original, listed)
  }

  /** A closed poll needs no `hasReadAll`, because its votes come before its closing. */
  hasAllVotes(convoId: string, id: string, hasReadAll: boolean): Promise<boolean> {
    const scrollback = this.#scrollback(convoId)
    return readWithGaps(this.context.api, this.follower, scrollback, async missed => {
      const { owner, row, change } = (await new View(scrollback).find(id)) ?? {}
      if (change || !owner || !row) return change !== undefined
      const closing = closingIn(row)
      const isClosed = closing !== undefined && closing.queued === undefined
      return (hasReadAll || isClosed) && missed.hasAllReactions(owner, row)
    })
  }

  activePins(convoId: string): Promise<string[]> {
    return activePins(this.context, this.follower, this.#scrollback(convoId))
  }

  /** Must be called when a conversation or its timeline has changed. */
  tidy(convoId: string): void {
    const scrollback = this.follower.scrollbacks.get(convoId)
    if (!scrollback || !mayBeUntidy(scrollback)) return
    const queue = (change: Change) => this.outboxOf(convoId).queue(change)
    this.#inBackground(
      convoId,
      this.follower.read(scrollback, () => tidy(scrollback, queue)),
    )
  }

  invitees(convoId: string): Promise<string[]> {
    return inviteesOf(this.context, this.#scrollback(convoId))
  }

  withSuccessors(convoId: string): string[] {
    const successors = this.#scrollback(convoId).successors()
    return [convoId, ...successors.map(({ id }) => id)]
  }

  /** Returns a page of the stored messages. */
  async stored(convoId: string, from: number): Promise<Item[]> {
    const scrollback = this.#scrollback(convoId)
    const page = await scrollback.messages.page(from)
    // A reader sees each message only once. So wait for the index, which may still discard an edit, and for the
    // server's time, which may show that a message has not expired.
    const isEdit = (item: Item) => meaningOf(item, 0).kind === 'edit'
    const inDoubt = this.context.api.session.clock.isInDoubt && page.some(item => item.erased === 'expired')
    if (!inDoubt && !page.some(isEdit)) return page
    await this.#show(scrollback, () => undefined)
    return (await scrollback.messages.page(from)).slice(0, page.length)
  }

  slice(convoId: string, query: Query): Promise<Slice> {
    const scrollback = this.#scrollback(convoId)
    return this.#show(scrollback, () => new View(scrollback).slice(query))
  }

  scan(scan: Scan): Promise<ScanStep> {
    const scrollback = this.#scrollback(scan.convoId)
    return this.#show(scrollback, () => scanStep(scrollback, scan))
  }

  async report(convoId: string, id: string, reason: string, text: string, reaction?: Reacted): Promise<void> {
    const scrollback = this.#scrollback(convoId)
    const evidence = await this.follower.read(scrollback, () =>
      reaction
        ? evidenceOfReaction(this.context, scrollback, id, reaction)
        : evidenceOf(this.context, scrollback, id, text),
    )
    await submitReport(this.context, evidence, reason)
  }

  async clear(convoId: string): Promise<void> {
    const scrollback = this.#scrollback(convoId)
    await this.follower.read(scrollback, async () => {
      for (const owner of scrollback.chain()) {
        await owner.clear()
        await this.outboxOf(owner.id).discard()
      }
    })
    await this.follower.read(scrollback, () => undefined)
  }

  /** Returns a page of messages, oldest first, without erased ones, and by default without disappearing ones. */
  export(convoId: string, cursor?: string, disappearing?: boolean, until?: Bound): Promise<ArchivedPage> {
    const scrollback = this.#scrollback(convoId)
    return this.follower.read(scrollback, () => exportPage(scrollback, cursor, disappearing, until))
  }

  outline(convoId: string): Promise<Outline> {
    const scrollback = this.#scrollback(convoId)
    return this.follower.read(scrollback, () => outlineOf(scrollback))
  }

  async import(convoId: string, messages: Archived[]): Promise<void> {
    const scrollback = this.#scrollback(convoId)
    checkArchived(messages)
    for (let at = 0; at < messages.length; at += IMPORT_BATCH) {
      const batch = messages.slice(at, at + IMPORT_BATCH)
      await this.follower.read(scrollback, () =>
        importPage(scrollback, batch, this.context.api.session.clock.earliest()),
      )
    }
    await this.follower.read(scrollback, () => undefined)
  }

  /** The unread count drops at once on this device. If the server is unreachable, it gets the read position later. */
  async markRead(convoId: string, upTo?: number, seen?: string[]): Promise<void> {
    const scrollback = this.#scrollback(convoId)
    const seq = upTo ?? scrollback.state.stored.seq
    const isSeenUpTo =
      (last = Infinity) =>
      (row: MessageRow) =>
        seen?.includes(row.id) ?? row.source.seq <= last
    const isBehind = ({ state, rows: { progress } }: Scrollback) =>
      state.current.seq > progress.reading.seq || progress.reading.unseen !== undefined
    const predecessors = scrollback.chain().slice(1).filter(isBehind)
    for (const earlier of predecessors) await this.#read(earlier, earlier.state.current.seq, isSeenUpTo())
    const ids = await this.#read(scrollback, Math.min(seq, scrollback.state.stored.seq), isSeenUpTo(upTo))
    await this.#marksOf(scrollback).mark(seq, ids)
    for (const earlier of predecessors)
      await this.#marksOf(earlier).mark(earlier.rows.progress.reading.seq).catch(ignore('NotMember', 'ConvoNotFound'))
  }

  /** Queues the receipts that wait for the end of a burst. */
  flushReceipts(): void {
    for (const scrollback of this.follower.scrollbacks.values()) this.#marks.get(scrollback)?.flushReceipt()
  }

  /** Another device of the account, or this one, has read up to `seq`. */
  noteRead(convoId: string, seq: number): void {
    this.#inBackground(convoId, this.#read(this.#scrollback(convoId), seq))
  }

  noteDevice({ did, deviceId }: NewDevice): void {
    for (const scrollback of this.follower.scrollbacks.values()) {
      const { accepted, status, members } = scrollback.state.current.info
      if (!accepted || status === 'removed' || status === 'replaced' || !members.includes(did)) continue
      scrollback.events.noteDevice(did, deviceId)
      this.follower.wake(scrollback)
    }
  }

  /** Applies what an entry of getConvos shows about the time when the device was away, or did not exist yet. */
  observe(view: ConvoView): void {
    const scrollback = this.#scrollback(view.id)
    const { progress } = scrollback.rows
    const joinedAt = view.members?.find(member => member.did === scrollback.did)?.joinedAt ?? view.createdAt
    const isNew = progress.activeAt === 0
    const activeAt = Math.max(Date.parse(joinedAt), isNew ? Date.parse(view.lastMessageAt ?? joinedAt) : 0)
    if (activeAt > progress.activeAt) {
      progress.activeAt = activeAt
      scrollback.touch(false)
    }
    const memberSince = Math.min(joinedAtIn(view, scrollback.did), progress.joinedAt ?? Infinity)
    const rejoinedAt = joinedAtIn(view, scrollback.did) > memberSince ? joinedAtIn(view, scrollback.did) : undefined
    if (view.members && (memberSince !== progress.joinedAt || rejoinedAt !== progress.rejoinedAt)) {
      Object.assign(progress, { joinedAt: memberSince, rejoinedAt })
      scrollback.touch() // Save now, because the server does not send the members again once the device has them.
    }
    // An `unsent` read position may have reached the server after all. Send it only if messages are unread there.
    if (progress.reading.unsent && view.unreadCount > 0)
      this.#inBackground(view.id, this.#marksOf(scrollback).mark(progress.reading.seq))
    scrollback.counted = { lastSeq: view.lastSeq, count: view.unreadCount }
    this.follower.wake(scrollback)
  }

  /** Returns the unread count that the server should have, or undefined if observe() has work to do even then. */
  expectedUnread(convoId: string): number | undefined {
    const { joinedAt, reading } = this.#scrollback(convoId).rows.progress
    const hasWork = joinedAt === undefined || reading.imported !== undefined || (reading.unsent && reading.count > 0)
    return hasWork ? undefined : reading.count
  }

  /** Like observe, when the server has the expected count. The count is kept for held and imported messages. */
  noteUnchanged({ convoId, lastSeq, unreadCount = 0 }: KnownConvo): void {
    this.#scrollback(convoId).counted = { lastSeq, count: unreadCount }
  }

  /** Like Follower.read, but first gives the server a moment to say whether a message has really disappeared. */
  async #show<T>(scrollback: Scrollback, work: () => T | Promise<T>): Promise<T> {
    const { session } = this.context.api
    const hasOverdue = () => scrollback.chain().some(owner => owner.isOverdue({ expiresAt: owner.rows.nextDue?.time }))
    if (session.clock.isInDoubt && (await this.follower.read(scrollback, hasOverdue))) await session.checkTime()
    return this.follower.read(scrollback, work)
  }

  /** Queues the changes for an action while the index is locked, so that the next action sees them in the outbox. */
  async #queue(scrollback: Scrollback, changeId: string, action: Action) {
    const view = new View(scrollback)
    // A message that is hidden as overdue can still be deleted: if the clock is wrong, the other members still have it.
    const message = await view.find(action.target, action.kind !== 'delete')
    if (!message || (message.row.erased === 'expired' && action.kind !== 'delete')) throw notFound(action.target)
    const { change, owner } = message
    const outbox = this.outboxOf(owner.id)
    const tickets: Ticket[] = []
    let isDeletion = false
    // A separate edit would be lost if the upload failed, because the message then gets another id.
    if (action.kind === 'edit' && change && !change.error && hasUnsentFiles(change)) {
      const revised = await outbox.revise(change, await carryOver(owner, view, message, action))
      if (revised) this.context.emit({ kind: 'stored', convoId: scrollback.id, changeId: `${changeId}/0` })
      if (revised) return { message, tickets: [revised], isDeletion }
    }
    if (change?.error && !(action.kind === 'delete' && mayHaveArrived(change))) {
      if (action.kind === 'retry' && owner !== scrollback) {
        // The new message is stored before the old one is discarded.
        const carried = await carryOver(scrollback, view, message)
        tickets.push(await this.outboxOf(scrollback.id).queue({ kind: 'send', id: changeId, ...carried }))
        await outbox.discard(change)
      } else if (action.kind === 'retry') tickets.push(await outbox.retry(change))
      else if (action.kind === 'discard' || action.kind === 'delete') await outbox.discard(change)
      else throw new CatbirdError('InvalidRequest', 'the message has failed: retry or discard it')
    } else if (action.kind === 'discard') {
      throw new CatbirdError('InvalidRequest', 'only a failed message can be discarded: delete it instead')
    } else if (action.kind === 'retry') {
      if (change) tickets.push(await outbox.queue(change))
    } else if (action.kind !== 'delete' || !change || !(await outbox.cancel(change))) {
      const messages = await plan(scrollback, view, message, action, this.context.api.session.clock.earliest())
      const send = (composed: Composed, i: number) =>
        this.outboxOf(scrollback.id).queue({ kind: 'send', id: `${changeId}/${String(i)}`, ...composed })
      tickets.push(
        ...(await Promise.all(messages.length > 0 ? messages.map(send) : this.#awaitEarlier(scrollback, action))),
      )
      isDeletion = action.kind === 'delete'
    }
    return { message, tickets, isDeletion }
  }

  /** An action can look done because an equal action is still in the outbox. It then shares that action's outcome. */
  #awaitEarlier(scrollback: Scrollback, action: Action): Promise<Ticket>[] {
    return scrollback
      .chain()
      .flatMap(({ id, snapshot }) =>
        snapshot.outbox.filter(change => isSameAction(change, action)).map(change => this.outboxOf(id).queue(change)),
      )
  }

  /**
   * Marks the messages up to `seq` as read, and returns the ids for a receipt. `isSeen` is given if the user has read
   * them on this device. The mentions for which it returns false then stay unseen.
   */
  #read(scrollback: Scrollback, seq: number, isSeen?: (row: MessageRow) => boolean): Promise<string[]> {
    const work = async () => {
      const { reading } = scrollback.rows.progress
      const before = { ...reading }
      const wanted = isSeen && this.readReceipts ? MAX_RECEIPT : 0
      const unseen = isSeen && (await openMentionsIn(scrollback)).filter(({ row }) => !isSeen(row))
      const ids = [
        ...(await unreadImportedUpTo(scrollback, seq, wanted)),
        ...(await readUpTo(scrollback.rows, seq, wanted)),
      ]
      if (unseen) keepUnseen(reading, unseen)
      if (isSeen && reading.seq > before.seq) reading.unsent = true
      if (countUnread(reading) !== countUnread(before) || reading.unseen?.join() !== before.unseen?.join())
        scrollback.touch()
      else if (reading.seq !== before.seq) scrollback.touch(false)
      return ids
    }
    return this.follower.read(scrollback, work, 1)
  }

  #marksOf(scrollback: Scrollback): Marks {
    const marks =
      this.#marks.get(scrollback) ??
      new Marks(this.context, scrollback, ids => {
        this.#sendReceipt(scrollback, ids)
      })
    this.#marks.set(scrollback, marks)
    return marks
  }

  #sendReceipt({ did, id: convoId, state }: Scrollback, ids: string[]): void {
    const { accepted, status } = state.current.info
    if (!accepted || status !== 'active') return // Sending would accept an invitation.
    const receipt = compose({ did, convoId }, { part: encodeReceipt(ids.slice(-MAX_RECEIPT)) })
    this.#inBackground(convoId, this.outboxOf(convoId).add({ kind: 'send', id: randomId(), ...receipt }))
  }

  #inBackground(convoId: string, work: Promise<unknown>): void {
    work.catch(ignore('NotMember', 'ConvoNotFound', 'ConvoReplaced')).catch((error: unknown) => {
      this.context.report(error, convoId)
    })
  }

  #scrollback(convoId: string): Scrollback {
    return this.follower.scrollbackOf(convoId)
  }
}
