import { backoff, Deferred, Task, type Lifetime } from '../base/async.js'
import { Lane, type Priority, type Turn } from '../base/lane.js'

// A browser opens six connections to an HTTP/1.1 server, so background work leaves two to the user.
const REQUESTS = { user: 8, background: 4 }
const LOOKUPS = { user: Infinity, background: 8 }
const STEPS = { user: Infinity, background: 16 }
/** The share of the account's rate limit that each priority leaves unused, also for the account's other devices. */
const RESERVE = { user: 0.15, background: 0.5 }
const MAX_RATE_WAIT_MS = 10_000
/** Background work resumes when the user's change has caused no request for this long, or has taken MAX_PAUSE_MS. */
const PAUSE_MS = 1500
const MAX_PAUSE_MS = 10_000
/** During a pause, background work gets one turn after this many of the user's requests. */
const USER_STREAK = 16
/** Failures of this many different conversations or methods in a row are the server's, and delay all others. */
const FAILURES_UNTIL_SHARED = 3

/** Whom a request is for. */
export type Origin = { priority: Priority; convoId?: string }

/** The changes of one conversation that the user waits for. */
type Awaited = { count: number; since: number; pauseUntil: number }

function extendPause(awaited: Awaited): void {
  awaited.pauseUntil = Math.min(performance.now() + PAUSE_MS, awaited.since + MAX_PAUSE_MS)
}

/**
 * Decides when the requests of a device and the steps of its conversations run.
 *
 * Only a few steps compute and write at a time, so the store's queue stays short. While the user waits for a change,
 * the background work of other conversations pauses.
 */
export class Pace {
  readonly #requests = new Lane(REQUESTS, priority =>
    this.#isBefore(Math.max(this.#rateAt[priority], priority === 'user' ? 0 : Math.max(this.#retryAt, this.#pauseEnd))),
  )
  readonly #steps = new Lane(STEPS, priority => priority === 'background' && this.#isBefore(this.#pauseEnd))
  readonly #lookups = new Lane(LOOKUPS, priority => priority === 'background' && this.#isBefore(this.#pauseEnd))
  readonly #alarm = new Task(
    () => {
      this.#advance()
      return Promise.resolve()
    },
    () => undefined,
  )
  readonly #awaited = new Map<string, Awaited>()
  /** The conversation of the user's latest call. */
  #focus?: string
  #streak = 0
  /** When the rate limit allows the next request. */
  readonly #rateAt = { user: 0, background: 0 }
  #retryAt = 0
  readonly #failing = new Set<string>()
  #failures = 0

  constructor(private readonly lifetime: Lifetime) {
    const ended = new Deferred()
    const stop = () => {
      this.#alarm.stop()
      this.#advance()
    }
    lifetime.during(() => ended.promise, ended.resolve).then(stop, stop)
  }

  /** Lets a conversation go first until another one does, because the user is looking at it. */
  focus(convoId: string): void {
    if (this.#focus === convoId) return
    this.#focus = convoId
    this.#promote(convoId)
  }

  /** Lets a conversation go first, and pauses the others, until the user's `work` has settled. */
  attend(convoId: string, work: Promise<unknown>): void {
    const now = performance.now()
    const awaited = this.#awaited.get(convoId) ?? { count: 0, since: now, pauseUntil: 0 }
    this.#awaited.set(convoId, Object.assign(awaited, { since: now, pauseUntil: now + PAUSE_MS }))
    if (awaited.count++ === 0) this.#promote(convoId)
    const done = () => {
      if (--awaited.count === 0) this.#awaited.delete(convoId)
      if (this.#awaited.size === 0) this.#streak = 0
      this.#advance()
    }
    work.then(done, done)
  }

  /** Returns the turn of a conversation's step to compute and write. */
  step(convoId: string): Turn {
    return this.#steps.enter(this.#priorityOf(convoId), convoId)
  }

  /** Returns the turn of a conversation to look up a member's key, outside the server. */
  lookup(convoId: string): Turn {
    return this.#lookups.enter(this.#priorityOf(convoId), convoId)
  }

  /** Reports whether a running step should give up its turn. */
  pauses(convoId: string): boolean {
    return this.#priorityOf(convoId) === 'background' && performance.now() < this.#pauseEnd
  }

  /** Calls `send` in its turn. Background work for a conversation has the priority of that conversation. */
  async request<T>({ priority, convoId }: Origin, send: () => Promise<T>): Promise<T> {
    const turn = this.#requests.enter(priority === 'user' ? priority : this.#priorityOf(convoId), convoId)
    try {
      if (turn.ready) await turn.ready
      this.lifetime.throwIfEnded()
      return await send()
    } finally {
      // Any change may be waiting for a request without a conversation, such as those with which the device connects.
      if (priority === 'user' && convoId === undefined) this.#awaited.forEach(extendPause)
      this.#noteProgress(convoId)
      turn.end()
    }
  }

  /** Takes the RateLimit headers of a response. They count the requests of all the account's devices. */
  noteQuota(headers: Headers): void {
    const [limit = NaN, remaining = NaN, seconds = NaN] = ['limit', 'remaining', 'reset'].map(name =>
      parseInt(headers.get(`ratelimit-${name}`) ?? ''),
    )
    const interval = (seconds * 1000) / (limit - remaining)
    for (const priority of ['user', 'background'] as const) {
      const wait = Math.min((RESERVE[priority] * limit - remaining) * interval, MAX_RATE_WAIT_MS)
      if (wait > 0) this.#rateAt[priority] = Math.max(this.#rateAt[priority], performance.now() + wait)
    }
  }

  /** Records a temporary error of a request about `subject`. The user's requests are not delayed by that of another. */
  noteFailure(subject: string, retryAfterMs: number): void {
    if (this.#failing.size < FAILURES_UNTIL_SHARED) this.#failing.add(subject)
    if (this.#failing.size < FAILURES_UNTIL_SHARED) return
    const now = performance.now()
    if (now >= this.#retryAt) this.#retryAt = now + retryAfterMs + backoff(this.#failures++, 5000)
  }

  /** Records a 429 that concerns the whole account. */
  noteRefusal(retryAfterMs: number): void {
    this.#rateAt.background = Math.max(this.#rateAt.background, performance.now() + retryAfterMs)
  }

  /** Ends the shared backoff. */
  noteSuccess(): void {
    this.#retryAt = 0
    this.#failing.clear()
    this.#failures = 0
  }

  #priorityOf(convoId?: string): Priority {
    return convoId !== undefined && (convoId === this.#focus || this.#awaited.has(convoId)) ? 'user' : 'background'
  }

  get #pauseEnd(): number {
    let end = 0
    if (this.#streak < USER_STREAK) for (const { pauseUntil } of this.#awaited.values()) end = Math.max(end, pauseUntil)
    return end
  }

  #noteProgress(convoId = ''): void {
    const awaited = this.#awaited.get(convoId)
    if (!awaited) return
    extendPause(awaited)
    if (++this.#streak < USER_STREAK) return
    this.#advance()
    this.#streak = 0
  }

  /** Reports whether `time` is still ahead, and then looks at the lanes again at that time. */
  #isBefore(time: number): boolean {
    const wait = this.lifetime.reason ? 0 : time - performance.now()
    if (wait > 0) this.#alarm.wakeWithin(wait)
    return wait > 0
  }

  #promote(convoId: string): void {
    this.#requests.promote(convoId)
    this.#steps.promote(convoId)
    this.#lookups.promote(convoId)
  }

  #advance(): void {
    this.#requests.advance()
    this.#steps.advance()
    this.#lookups.advance()
  }
}
