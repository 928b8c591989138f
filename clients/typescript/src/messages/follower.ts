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
import { awaitsShare } from './awaited.js'
import { BATCH, Scrollback } from './scrollback.js'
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
  readonly scrollbacks = new Map<string, Scrollback>()
  readonly #cache: Cache
  readonly #behind = new Set<Scrollback>()
  /** The conversations with overdue messages that are hidden but not yet erased, and when the app was last notified. */
  readonly #overdue = new Map<Scrollback, number>()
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
    private readonly lastMessageOf: (scrollback: Scrollback) => Promise<LastMessage | undefined>,
    private readonly offerOf: (scrollback: Scrollback) => Promise<Pick<Summary, 'toSendAgain' | 'mayLack'>>,
  ) {
    this.#cache = new Cache(context.records)
  }

  follow(messages: MessagesView): void {
    const scrollback = new Scrollback(this.context, messages, this.#cache, this.scrollbacks)
    this.scrollbacks.set(scrollback.id, scrollback)
    messages.index = new Index(this, scrollback)
  }

  scrollbackOf(convoId: string): Scrollback {
    const scrollback = this.scrollbacks.get(convoId)
    if (!scrollback) throw new CatbirdError('ConvoNotFound', `this device has no conversation ${convoId}`)
    return scrollback
  }

  /** Stops following a conversation, and returns the keys of its pages. */
  release(id: string): Promise<string[]> {
    return this.exclusive(async () => {
      const scrollback = this.scrollbacks.get(id)
      if (!scrollback) return []
      const successors = scrollback.successors()
      this.scrollbacks.delete(id)
      this.#behind.delete(scrollback)
      this.#overdue.delete(scrollback)
      for (const successor of successors) await this.#publish(successor)
      const keys = scrollback.dropPages()
      this.#cache.evict(keys)
      return keys
    })
  }

  async forget(id: string): Promise<void> {
    await this.exclusive(async () => {
      const scrollback = this.scrollbacks.get(id)
      this.scrollbacks.delete(id)
      if (scrollback) this.#behind.delete(scrollback)
      if (scrollback) this.#overdue.delete(scrollback)
      await this.context.files.forget(id)
      for (const of of ['timeline', 'events'] as const) await this.context.records.delete(headKey(id, of))
    })
  }

  /** Loads the indexes after the states, and calls `migrate` before it updates them. A long backlog is left for later. */
  async load(migrate: () => Promise<void>): Promise<void> {
    const all = [...this.scrollbacks.values()]
    await this.context.records.preload(HEADS)
    await Promise.all(all.flatMap(scrollback => [scrollback.load(), scrollback.files.hasAny(scrollback.id)]))
    await migrate()
    const isShort = (scrollback: Scrollback) => scrollback.backlog <= BATCH && !scrollback.rows.progress.clearing
    for (const scrollback of all) if (!isShort(scrollback)) this.#behind.add(scrollback)
    for (const due = all.filter(isShort); due.length > 0;) {
      const batch = due.splice(0, LOADED_TOGETHER)
      // The steps below run one at a time, so first load what they need into the caches, in few transactions.
      await Promise.all(batch.map(this.lastMessageOf))
      for (const scrollback of batch) await this.read(scrollback, () => undefined, 1)
    }
  }

  wake(scrollback: Scrollback): void {
    this.#behind.add(scrollback)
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
  async read<T>(scrollback: Scrollback, work: () => T | Promise<T>, depth = Infinity): Promise<T> {
    for (;;) {
      this.#readAt = performance.now()
      const done = await this.exclusive(async () => {
        if (this.scrollbacks.get(scrollback.id) !== scrollback)
          throw new CatbirdError('ConvoNotFound', `this device has no conversation ${scrollback.id}`)
        for (const owner of scrollback.chain().slice(0, depth).reverse())
          if (!(await this.#step(owner))) return undefined
        const value = await work()
        await this.#settle(scrollback)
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
      for (const scrollback of this.scrollbacks.values())
        if (!scrollback.isSaved || scrollback.rows.nextDue) this.#behind.add(scrollback)
    }
    // A conversation that is added again goes to the end, so that each gets its turn.
    for (const scrollback of this.#behind) {
      this.#behind.delete(scrollback)
      await this.exclusive(async () => {
        if (this.scrollbacks.get(scrollback.id) !== scrollback) return
        if (!(await this.#step(scrollback))) this.#behind.add(scrollback)
        else if (isReview) await this.#save(scrollback)
      }).catch((error: unknown) => {
        this.#behind.add(scrollback)
        throw error
      })
    }
    this.#reviewBy(this.#reviewAt)
  }

  /** Saves only some search texts and schedules a review for the rest, so that messages expire on time in between. */
  async #save(scrollback: Scrollback): Promise<void> {
    await scrollback.saveWithTexts()
    scrollback.contents.forget()
    const pause = performance.now() < this.#readAt + TEXT_PAUSE_MS ? TEXT_PAUSE_MS : 0
    if (!scrollback.isSaved) this.#reviewBy(this.#now() + pause)
  }

  async #step(scrollback: Scrollback): Promise<boolean> {
    this.context.lifetime.throwIfEnded()
    const done = await scrollback.step()
    if (done) this.#noteOverdue(scrollback)
    if (done) await this.#discardErased(scrollback)
    await this.#settle(scrollback, done)
    return done
  }

  /** Discards each failed message or edit whose message was erased, so that its text does not stay on the device. */
  async #discardErased(scrollback: Scrollback): Promise<void> {
    for (const owner of scrollback.chain()) {
      for (const change of owner.state.current.failed) {
        for (const id of subjectsOf(change, owner.did, owner.id))
          if (await isOwnErased(scrollback, owner, id)) await this.outboxOf(owner.id).discard(change)
      }
    }
  }

  /** Refreshes the app regularly while messages are hidden only by the device's clock, and once more when that ends. */
  #noteOverdue(scrollback: Scrollback): void {
    const isOverdue = scrollback.isOverdue({ expiresAt: scrollback.rows.nextDue?.time })
    if (isOverdue) void this.context.api.session.checkTime()
    const since = this.#overdue.get(scrollback)
    if (isOverdue && performance.now() < (since ?? -Infinity) + MAX_SLEEP_MS) return
    scrollback.changed ||= isOverdue || since !== undefined
    if (isOverdue) this.#overdue.set(scrollback, performance.now())
    else this.#overdue.delete(scrollback)
  }

  /**
   * Saves the indexes that are due, and notifies the app. Predecessors are saved first: after a crash in between, a
   * successor can apply its changes to them again.
   */
  async #settle(scrollback: Scrollback, publish = true): Promise<void> {
    const chain = scrollback.chain()
    for (const owner of chain.toReversed()) await owner.save()
    if (publish && chain.some(owner => owner.changed)) {
      const oldest = chain.findLast(owner => owner.changed) ?? scrollback
      for (const affected of [oldest, ...oldest.successors()]) await this.#publish(affected)
    }
    for (const owner of chain) {
      owner.contents.forget()
      const due = owner.rows.nextDue?.time ?? Infinity
      this.#reviewBy(Math.min(due, owner.isSaved ? Infinity : this.#now() + SAVE_DELAY_MS))
    }
  }

  async #publish(scrollback: Scrollback): Promise<void> {
    scrollback.changed = false
    const { activeAt } = scrollback.rows.progress
    const lastMessage = await this.lastMessageOf(scrollback)
    const mentions: string[] = []
    for (const owner of scrollback.chain()) mentions.unshift(...(await openMentionsIn(owner)).map(({ row }) => row.id))
    const unsent = scrollback.chain().reduce((sum, owner) => sum + countPending(owner.snapshot), 0)
    scrollback.state.summarize({
      lastMessage,
      unsent: unsent > 0 ? unsent : undefined,
      awaitsShare: (await awaitsShare(scrollback)) || undefined,
      unreadMentions: mentions.length > 0 ? mentions : undefined,
      ...(await this.offerOf(scrollback)),
      unread: scrollback.chain().reduce((sum, owner) => sum + countUnread(owner.rows.progress.reading), 0),
      ...(activeAt > 0 && { activeAt: new Date(activeAt).toISOString() }),
    })
    this.context.emit({ kind: 'timeline', convoId: scrollback.id })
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
