import type { WorkerContext } from '../account/context.js'
import { Task } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import { Serial } from '../base/serial.js'
import type { Summary } from '../model/internal.js'
import type { LastMessage } from '../model/types.js'
import { subjectsOf } from '../state/failed.js'
import type { OutboxRequests } from '../state/outbox.js'
import { countPending } from '../state/unsent.js'
import { headKey, HEADS } from '../store/heads.js'
import { BATCH, History } from './history.js'
import { isOwnErased } from './indexer.js'
import { openMentionsIn } from './mentions.js'
import type { MessagesView } from './messages.js'
import { Index } from './queries.js'
import { Cache } from './rows.js'
import { countUnread } from './unread.js'

/** How many conversations load() handles at once. Their last pages must all fit into the cache. */
const LOADED_TOGETHER = 100
const SAVE_DELAY_MS = 10_000
/** While the index is being read, missing search texts are added only this often. */
const TEXT_PAUSE_MS = 1000
// The longest wait for a timer. It is short because timers stand still while a computer sleeps.
const MAX_SLEEP_MS = 1000

/**
 * Keeps the indexes of all conversations up to date in the background, and erases content when it expires.
 *
 * A reference can cross from one conversation into another, so only one piece of work runs at a time. Each is short.
 */
export class Follower {
  readonly histories = new Map<string, History>()
  readonly #cache: Cache
  readonly #behind = new Set<History>()
  /** The conversations with overdue messages that are hidden but not yet erased, and when the app was last notified. */
  readonly #overdue = new Map<History, number>()
  readonly #task = new Task(
    () => this.#run(),
    error => {
      this.context.report(error)
    },
  )
  readonly #queue = new Serial()
  /** When all conversations must be saved and checked for expired messages, by the server's clock. */
  #reviewAt = Infinity
  /** When read() was last called, by performance.now(). */
  #readAt = -Infinity
  #started = false

  constructor(
    private readonly context: WorkerContext,
    private readonly outboxOf: (convoId: string) => Pick<OutboxRequests, 'discard'>,
    private readonly lastMessageOf: (history: History) => Promise<LastMessage | undefined>,
    private readonly offerOf: (history: History) => Promise<Pick<Summary, 'toSendAgain' | 'mayLack'>>,
  ) {
    this.#cache = new Cache(context.records)
  }

  follow(messages: MessagesView): void {
    const history = new History(this.context, messages, this.#cache, this.histories)
    this.histories.set(history.id, history)
    messages.index = new Index(this, history)
  }

  historyOf(convoId: string): History {
    const history = this.histories.get(convoId)
    if (!history) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${convoId}`)
    return history
  }

  /** Stops following a conversation, and returns the keys of its pages. */
  release(id: string): Promise<string[]> {
    return this.exclusive(async () => {
      const history = this.histories.get(id)
      if (!history) return []
      const successors = history.successors()
      this.histories.delete(id)
      this.#behind.delete(history)
      this.#overdue.delete(history)
      for (const successor of successors) await this.#publish(successor)
      const keys = history.dropPages()
      this.#cache.evict(keys)
      return keys
    })
  }

  async forget(id: string): Promise<void> {
    await this.exclusive(async () => {
      const history = this.histories.get(id)
      this.histories.delete(id)
      if (history) this.#behind.delete(history)
      if (history) this.#overdue.delete(history)
      await this.context.files.forget(id)
      for (const of of ['timeline', 'events'] as const) await this.context.records.delete(headKey(id, of))
    })
  }

  /** Loads the indexes after the states. A long backlog, as in a store of an earlier version, is left for later. */
  async load(): Promise<void> {
    const all = [...this.histories.values()]
    await this.context.records.preload(HEADS)
    await Promise.all(all.flatMap(history => [history.load(), history.files.hasAny(history.id)]))
    const isShort = (history: History) => history.backlog <= BATCH && !history.rows.progress.clearing
    for (const history of all) if (!isShort(history)) this.#behind.add(history)
    for (const due = all.filter(isShort); due.length > 0;) {
      const batch = due.splice(0, LOADED_TOGETHER)
      // The steps below run one at a time, so first load what they need into the caches, in few transactions.
      await Promise.all(batch.map(this.lastMessageOf))
      for (const history of batch) await this.read(history, () => undefined, 1)
    }
  }

  wake(history: History): void {
    this.#behind.add(history)
    this.#task.wake()
  }

  /** Starts the background work, or checks all conversations again because the clock may have changed. */
  review(): void {
    this.#started = true
    this.#reviewAt = 0
    this.#task.wake()
  }

  stop(): void {
    this.#task.stop()
  }

  exclusive<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(work)
  }

  /** Runs `work` once the conversation and its first `depth` - 1 predecessors are up to date. */
  async read<T>(history: History, work: () => T | Promise<T>, depth = Infinity): Promise<T> {
    for (;;) {
      this.#readAt = performance.now()
      const done = await this.exclusive(async () => {
        if (this.histories.get(history.id) !== history)
          throw new CatbirdError('ConvoNotFound', `this device has no conversation ${history.id}`)
        for (const owner of history.chain().slice(0, depth).reverse()) if (!(await this.#step(owner))) return undefined
        const value = await work()
        await this.#settle(history)
        return { value }
      })
      if (done) return done.value
    }
  }

  async #run(): Promise<void> {
    this.context.api.session.clock.noteSetback()
    const isReview = this.#now() >= this.#reviewAt
    if (isReview) {
      this.#reviewAt = Infinity
      for (const history of this.histories.values())
        if (!history.isSaved || history.rows.nextDue) this.#behind.add(history)
    }
    // A conversation that is added again goes to the end, so that each gets its turn.
    for (const history of this.#behind) {
      this.#behind.delete(history)
      await this.exclusive(async () => {
        if (this.histories.get(history.id) !== history) return
        if (!(await this.#step(history))) this.#behind.add(history)
        else if (isReview) await this.#save(history)
      }).catch((error: unknown) => {
        this.#behind.add(history)
        throw error
      })
    }
    this.#reviewBy(this.#reviewAt)
  }

  /** Saves only some search texts and schedules a review for the rest, so that messages expire on time in between. */
  async #save(history: History): Promise<void> {
    await history.saveWithTexts()
    history.contents.forget()
    const pause = performance.now() < this.#readAt + TEXT_PAUSE_MS ? TEXT_PAUSE_MS : 0
    if (!history.isSaved) this.#reviewBy(this.#now() + pause)
  }

  async #step(history: History): Promise<boolean> {
    this.context.lifetime.throwIfEnded()
    const done = await history.step()
    if (done) this.#noteOverdue(history)
    if (done) await this.#discardErased(history)
    await this.#settle(history, done)
    return done
  }

  /** Discards each failed message or edit whose message was erased, so that its text does not stay on the device. */
  async #discardErased(history: History): Promise<void> {
    for (const owner of history.chain()) {
      for (const change of owner.state.current.failed) {
        for (const id of subjectsOf(change, owner.did, owner.id))
          if (await isOwnErased(history, owner, id)) await this.outboxOf(owner.id).discard(change)
      }
    }
  }

  /** Refreshes the app regularly while messages are hidden only by the device's clock, and once more when that ends. */
  #noteOverdue(history: History): void {
    const isOverdue = history.isOverdue({ expiresAt: history.rows.nextDue?.time })
    if (isOverdue) void this.context.api.session.checkTime()
    const since = this.#overdue.get(history)
    if (isOverdue && performance.now() < (since ?? -Infinity) + MAX_SLEEP_MS) return
    history.changed ||= isOverdue || since !== undefined
    if (isOverdue) this.#overdue.set(history, performance.now())
    else this.#overdue.delete(history)
  }

  /**
   * Saves the indexes that are due, and notifies the app. Predecessors are saved first: after a crash in between, a
   * successor can apply its changes to them again.
   */
  async #settle(history: History, publish = true): Promise<void> {
    const chain = history.chain()
    for (const owner of chain.toReversed()) await owner.save()
    if (publish && chain.some(owner => owner.changed)) {
      const oldest = chain.findLast(owner => owner.changed) ?? history
      for (const affected of [oldest, ...oldest.successors()]) await this.#publish(affected)
    }
    for (const owner of chain) {
      owner.contents.forget()
      const due = owner.rows.nextDue?.time ?? Infinity
      this.#reviewBy(Math.min(due, owner.isSaved ? Infinity : this.#now() + SAVE_DELAY_MS))
    }
  }

  async #publish(history: History): Promise<void> {
    history.changed = false
    const { activeAt } = history.rows.progress
    const lastMessage = await this.lastMessageOf(history)
    const mentions: string[] = []
    for (const owner of history.chain()) mentions.unshift(...(await openMentionsIn(owner)).map(({ row }) => row.id))
    const unsent = history.chain().reduce((sum, owner) => sum + countPending(owner.snapshot), 0)
    history.state.summarize({
      lastMessage,
      unsent: unsent > 0 ? unsent : undefined,
      unreadMentions: mentions.length > 0 ? mentions : undefined,
      ...(await this.offerOf(history)),
      unread: history.chain().reduce((sum, owner) => sum + countUnread(owner.rows.progress.reading), 0),
      ...(activeAt > 0 && { activeAt: new Date(activeAt).toISOString() }),
    })
    this.context.emit({ kind: 'timeline', convoId: history.id })
  }

  #reviewBy(time: number): void {
    this.#reviewAt = Math.min(this.#reviewAt, time)
    const wait = this.#overdue.size > 0 ? MAX_SLEEP_MS : Math.min(this.#reviewAt - this.#now(), MAX_SLEEP_MS)
    if (this.#started && this.#reviewAt < Infinity) this.#task.wakeWithin(wait)
  }

  #now(): number {
    return this.context.api.session.clock.estimate()
  }
}
