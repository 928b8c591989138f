import { Deferred } from './async.js'

/** One in this many starts of background work goes to the oldest, so that none waits for ever. */
const OLDEST_EVERY = 8

export type Priority = 'user' | 'background'

/** A place in a lane. */
export interface Turn {
  /** Undefined if the work can start at once. */
  ready?: Promise<void>
  /** Frees the place, or leaves the queue. */
  end: () => void
}

interface Entry {
  subject?: string
  priority: Priority
  started: Deferred
}

/**
 * Limits how much work of each priority runs at a time. The user's work starts in order. Background work starts newest
 * first, so that a conversation finishes what it has begun, and a new event does not wait behind a backlog.
 */
export class Lane {
  readonly #waiting: Record<Priority, Entry[]> = { user: [], background: [] }
  readonly #running = { user: new Set<Entry>(), background: new Set<Entry>() }
  #starts = 0

  /** `isHeld` is asked before each start. Call advance() when its answer may have changed. */
  constructor(
    private readonly limits: Record<Priority, number>,
    private readonly isHeld: (priority: Priority) => boolean,
  ) {}

  enter(priority: Priority, subject?: string): Turn {
    const entry = { subject, priority, started: new Deferred() }
    this.#waiting[priority].push(entry)
    this.advance()
    const end = () => {
      if (this.#running[entry.priority].delete(entry)) this.advance()
      else this.#waiting[entry.priority] = this.#waiting[entry.priority].filter(other => other !== entry)
    }
    return { ready: this.#running[priority].has(entry) ? undefined : entry.started.promise, end }
  }

  /** Makes the waiting work of a subject the user's. */
  promote(subject: string): void {
    const { user, background } = this.#waiting
    for (const entry of background) if (entry.subject === subject) user.push(Object.assign(entry, { priority: 'user' }))
    this.#waiting.background = background.filter(entry => entry.priority === 'background')
    this.advance()
  }

  /** Starts what can start. */
  advance(): void {
    for (const priority of ['user', 'background'] as const) {
      const [waiting, running] = [this.#waiting[priority], this.#running[priority]]
      while (waiting.length > 0 && running.size < this.limits[priority] && !this.isHeld(priority)) {
        const entry = priority === 'user' || ++this.#starts % OLDEST_EVERY === 0 ? waiting.shift() : waiting.pop()
        if (entry) running.add(entry)
        entry?.started.resolve()
      }
    }
  }
}
