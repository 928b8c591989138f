// Calls the app's handler for each new message. Conversations run concurrently, and the messages of each in order.
import { backoff, type Lifetime } from '../base/async.js'
import { CatbirdError, hasCode } from '../base/errors.js'
import { mayPost } from '../protection/extras.js'
import type { Conversation } from './conversation.js'
import {
  isMessage,
  type Incoming,
  type NewMessage,
  type NewMessageOptions,
  type Reader,
  type ReaderOptions,
} from './incoming.js'
import type { MemberEvent } from './members.js'

const MAX_PAUSE_MS = 60_000
/** By default, a message gets at least this many attempts, which take about five minutes. */
const MIN_ATTEMPTS = 10
/**
 * The further attempts that a failing message gets once the handler has succeeded on another message. A backend that
 * has just recovered often still refuses calls.
 */
const GRACE_ATTEMPTS = 5
/** The longest delay of setTimeout, which fires at once for a larger value. */
const MAX_TIMER_MS = 2 ** 31 - 1

/**
 * The signal is aborted when the call has reached its time limit, or the client stops. After a restart, the handler is
 * called again for each unfinished message and those handled ahead of it, so use `message.id` to do your own writes
 * only once. The first reply() is sent once across all attempts, so apologize for a failure only if `isLastAttempt`.
 */
export type MessageHandler = (message: NewMessage & { isLastAttempt: boolean }, signal: AbortSignal) => unknown

export type MemberHandler = (event: MemberEvent & { isLastAttempt: boolean }, signal: AbortSignal) => unknown

export interface HandlerOptions extends NewMessageOptions {
  /** Is called when another account has joined or left. Its calls are ordered and repeated like those for messages. */
  onMember?: MemberHandler
  /** How many calls run at a time, each for another conversation. Default: 8. */
  concurrency?: number
  /**
   * Skips a message after this many attempts, even during an outage. Ten take about five minutes. `Infinity` skips
   * none, and always keeps the order.
   */
  attempts?: number
  /** The time after which a call counts as failed. Default: 5 minutes. */
  timeoutMs?: number
}

/** @internal */
export interface Host {
  did: string
  lifetime: Lifetime
  openReader(options: ReaderOptions): Reader
  isOnline(): boolean
  report(error: CatbirdError, conversation: Conversation): void
}

/** What the client can tell about the work of a call. */
interface Work {
  hasText: boolean
  /** Whether the call has waited for something, such as a backend. */
  waited: boolean
}

/**
 * Reports whether a successful call did as much work as a failed one. A call that ignores its message, such as a photo,
 * succeeds even during an outage, and so does not show that the outage is over.
 */
const isLike = (success: Work, failure: Work) =>
  (success.hasText || !failure.hasText) && (success.waited || !failure.waited)

const workFor = (message: Incoming): Work => ({ hasText: isMessage(message) && message.text !== '', waited: false })

/** The latest failed attempt of a conversation's next message. */
interface Failure {
  id: string
  count: number
  work: Work
  /** The number of the last attempt. It is set once the handler has succeeded on another message. */
  lastAttempt?: number
  /** The later message that was most recently tried while this one was stuck. */
  tried?: Incoming
  /** Set while the conversation waits for the next attempt. */
  pause?: ReturnType<typeof setTimeout>
}

function checkLimit(name: string, value: number): number {
  if (value === Infinity || (Number.isInteger(value) && value > 0)) return value
  throw new CatbirdError('InvalidRequest', `${name} must be a positive integer or Infinity`)
}

/** @internal One call of Catbird.handleMessages. It treats a member event like a message. */
export class Dispatcher {
  readonly #concurrency: number
  readonly #attempts?: number
  readonly #timeoutMs: number
  readonly #onMember?: MemberHandler
  readonly #reader: Reader
  readonly #running = new Set<Promise<void>>()
  /** The conversations whose message is being handled, or waits for its next attempt. */
  readonly #busy = new Set<string>()
  /** The message that has failed in each conversation. */
  readonly #failed = new Map<string, Failure>()
  /** The indexes of the messages that were handled ahead of the cursor, by conversation and id. */
  readonly #handledEarly = new Map<string, Map<string, number>>()

  constructor(
    private readonly host: Host,
    private readonly handler: MessageHandler,
    options: HandlerOptions,
  ) {
    const { concurrency = 8, attempts, timeoutMs = 300_000, accept, all, signal, onMember } = options
    if (typeof handler !== 'function') throw new CatbirdError('InvalidRequest', 'the handler must be a function')
    if (onMember !== undefined && typeof onMember !== 'function')
      throw new CatbirdError('InvalidRequest', 'onMember must be a function')
    this.#onMember = onMember
    this.#concurrency = checkLimit('concurrency', concurrency)
    this.#attempts = attempts === undefined ? undefined : checkLimit('attempts', attempts)
    this.#timeoutMs = Math.min(checkLimit('timeoutMs', timeoutMs), MAX_TIMER_MS)
    this.#reader = host.openReader({ accept, all, signal, members: onMember !== undefined })
  }

  async run(): Promise<void> {
    try {
      for (let message; (message = await this.#reader.next(this.#busy));) {
        const work: Promise<void> = this.#handle(message)
          .catch((error: unknown) => {
            this.#reader.fail(error)
          })
          .finally(() => this.#running.delete(work))
        this.#running.add(work)
        while (this.#running.size >= this.#concurrency) await Promise.race(this.#running)
      }
    } catch (error) {
      this.#reader.throwUnlessClosed(error)
    } finally {
      await Promise.all(this.#running)
      for (const { pause } of this.#failed.values()) clearTimeout(pause)
      this.#reader.close()
    }
  }

  async #handle(message: Incoming): Promise<void> {
    const { convoId, id } = message
    this.#busy.add(convoId)
    const last = this.#failed.get(convoId)
    const earlier = last?.id === id ? last : undefined
    const count = (earlier?.count ?? 0) + 1
    const [isLast, work] = [count >= (this.#attempts ?? earlier?.lastAttempt ?? Infinity), workFor(message)]
    if (this.#handledEarly.get(convoId)?.has(id) || (await this.#attempt(message, isLast, work))) {
      await this.#reader.handled(message)
      this.#forgetEarly(message)
      this.#failed.delete(convoId)
      this.#release(convoId)
      return
    }
    const failure: Failure = { id, count, work, lastAttempt: earlier?.lastAttempt, tried: earlier?.tried }
    this.#failed.set(convoId, failure)
    const wasStuck = this.#isStuck(failure)
    if (wasStuck) await this.#tryLaterMessage(message, failure)
    const resume = () => {
      this.#resume(convoId, failure)
    }
    failure.pause = setTimeout(resume, wasStuck && !this.#isStuck(failure) ? 0 : backoff(2 * count + 1, MAX_PAUSE_MS))
  }

  /** Reports whether the attempts go on until the handler succeeds on another message. */
  #isStuck({ count, lastAttempt }: Failure): boolean {
    return this.#attempts === undefined && lastAttempt === undefined && count >= MIN_ATTEMPTS - 1
  }

  /** Calls the handler, and reports a failure. Returns false if the message must come again. */
  async #attempt(message: Incoming, isLast: boolean, work = workFor(message)): Promise<boolean> {
    // Only a call that starts after a failure shows that the handler works again. A last attempt does not count,
    // because the handler may just send an apology.
    const stuck = isLast ? [] : [...this.#failed].filter(([, each]) => each.id !== message.id && this.#isStuck(each))
    const nextTurn = setTimeout(() => (work.waited = true))
    try {
      await this.#call(message, isLast)
    } catch (cause) {
      this.host.lifetime.throwIfEnded()
      // In a group for announcements, another attempt would be refused too.
      const isRefused = hasCode(cause, 'NotAuthorized') && !mayPost(message.conversation.info, this.host.did)
      // Without a network, every message would fail.
      const temporary = !isRefused && (!isLast || !this.host.isOnline())
      const subject = isMessage(message) ? `message ${message.id}` : `the event that ${message.did} has ${message.kind}`
      const text = `the handler has failed on ${subject}, which ${temporary ? 'comes again' : 'is skipped'}`
      const error = new CatbirdError('HandlerFailed', `${text}: ${String(cause)}`, { cause, temporary })
      this.host.report(error, message.conversation)
      return !temporary
    } finally {
      clearTimeout(nextTurn)
    }
    for (const [convoId, failure] of stuck.filter(([, each]) => isLike(work, each.work))) {
      failure.lastAttempt ??= failure.count + GRACE_ATTEMPTS
      if (failure.pause !== undefined) this.#resume(convoId, failure)
    }
    return true
  }

  /**
   * Tries the handler on a later message of the conversation, a different one each time. Without this, one bad message
   * would stop a bot that has a single conversation.
   */
  async #tryLaterMessage(stuck: Incoming, failure: Failure): Promise<void> {
    const later = (failure.tried && (await this.#unhandledAfter(failure.tried))) ?? (await this.#unhandledAfter(stuck))
    failure.tried = later
    if (!later || !(await this.#attempt(later, false))) return
    const early = this.#handledEarly.get(later.convoId) ?? new Map<string, number>()
    this.#handledEarly.set(later.convoId, early.set(later.id, isMessage(later) ? later.index : Infinity))
  }

  async #unhandledAfter(message: Incoming): Promise<Incoming | undefined> {
    let later = await this.#reader.after(message)
    while (later && this.#handledEarly.get(later.convoId)?.has(later.id)) later = await this.#reader.after(later)
    return later
  }

  /** Forgets every early-handled message that the cursor has passed, including deleted ones that it never returns. */
  #forgetEarly(message: Incoming): void {
    const early = this.#handledEarly.get(message.convoId)
    const index = isMessage(message) ? message.index : -1
    for (const [id, at] of early ?? []) if (at <= index || id === message.id) early?.delete(id)
    if (early?.size === 0) this.#handledEarly.delete(message.convoId)
  }

  /** Resolves when the handler has returned, and the replies that it has begun have an outcome. */
  async #call(message: Incoming, isLastAttempt: boolean): Promise<void> {
    const { lifetime } = this.host
    const abort = new AbortController()
    const replies: Promise<unknown>[] = []
    let ended: Error | undefined
    const reply: NewMessage['reply'] = async draft => {
      // After a timeout, later messages may already have been handled, so this reply would be out of order.
      if (ended) throw ended
      const sent = message.reply(draft)
      replies.push(sent)
      return await sent
    }
    const work = async () => {
      if (isMessage(message)) await this.handler({ ...message, reply, isLastAttempt }, abort.signal)
      else await this.#onMember?.({ ...message, reply, isLastAttempt }, abort.signal)
      while (replies.length > 0) await Promise.allSettled(replies.splice(0))
    }
    const timeOut = () => {
      throw (ended = new CatbirdError('TimedOut', `no result after ${String(this.#timeoutMs)} ms`))
    }
    try {
      await lifetime.limit(this.#timeoutMs, work, timeOut)
    } finally {
      ended ??= lifetime.reason
      if (ended) abort.abort(ended)
    }
  }

  /** Ends the pause, so that the cursor returns the failed message again. */
  #resume(convoId: string, failure: Failure): void {
    clearTimeout(failure.pause)
    failure.pause = undefined
    this.#release(convoId)
  }

  #release(convoId: string): void {
    this.#busy.delete(convoId)
    this.#reader.wake()
  }
}
