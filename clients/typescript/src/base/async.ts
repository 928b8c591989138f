/** A substitute for Promise.withResolvers, which React Native lacks. Unhandled rejections are ignored. */
export class Deferred<T = void> {
  resolve!: (value: T) => void
  reject!: (error: unknown) => void
  readonly promise = new Promise<T>((resolve, reject) => {
    this.resolve = resolve
    this.reject = reject
  })

  constructor() {
    this.promise.catch(() => {})
  }
}

/** Returns a random delay in milliseconds that doubles with each failure, up to `max`. */
export const backoff = (failures: number, max = 30_000) =>
  Math.min(100 * 2 ** failures, max) * (0.5 + Math.random() / 2)

/** Settles like `work`, or like `onTimeout` after `ms` milliseconds. The work itself is not canceled. */
export async function within<T>(ms: number, work: Promise<T>, onTimeout: () => T = timedOut(ms)): Promise<T> {
  const timeout = new Deferred()
  const timer = setTimeout(timeout.resolve, ms)
  try {
    return await Promise.race([work, timeout.promise.then(onTimeout)])
  } finally {
    clearTimeout(timer)
  }
}

/** Settles like `work`, or rejects with the signal's reason as soon as it is aborted. */
export async function abortable<T>(work: Promise<T>, signal?: AbortSignal): Promise<T> {
  const aborted = new Deferred<never>()
  const abort = () => aborted.reject(signal?.reason)
  if (signal?.aborted) abort()
  signal?.addEventListener('abort', abort)
  try {
    return await Promise.race([aborted.promise, work])
  } finally {
    signal?.removeEventListener('abort', abort)
  }
}

/** Like abortable, but does not start the work if the signal is aborted already. */
export async function unlessAborted<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
  signal?.throwIfAborted()
  return abortable(work(), signal)
}

const timedOut = (ms: number) => (): never => {
  throw new Error(`no result after ${ms / 1000} s`)
}

/** The lifetime of a device. Unlike an AbortSignal in Node, it accepts any number of listeners without a warning. */
export class Lifetime {
  reason?: Error
  readonly #listeners = new Set<() => void>()
  readonly #saving = new Set<Promise<unknown>>()

  /** Marks work that stores what the app has asked for, so that saved() waits for it. It must need no network. */
  saving<T>(work: Promise<T>): Promise<T> {
    const forget = () => this.#saving.delete(work)
    this.#saving.add(work)
    work.then(forget, forget)
    return work
  }

  /** Resolves when the work that was passed to saving() has settled. Returns undefined if there is none. */
  saved(): Promise<unknown> | undefined {
    return this.#saving.size > 0 ? Promise.allSettled(this.#saving) : undefined
  }

  end(reason: Error): void {
    this.reason ??= reason
    for (const listener of this.#listeners) listener()
  }

  throwIfEnded(): void {
    if (this.reason) throw this.reason
  }

  /** Runs `work`, and calls `cancel` if the lifetime ends before the work is done. */
  async during<T>(work: () => Promise<T>, cancel: () => void): Promise<T> {
    this.throwIfEnded()
    this.#listeners.add(cancel)
    try {
      return await work()
    } finally {
      this.#listeners.delete(cancel)
    }
  }

  /** Like within(), but also rejects when the lifetime ends. Use it for functions of the app, which may never return. */
  limit<T>(ms: number, work: () => Promise<T>, onTimeout?: () => T): Promise<T> {
    const ended = new Deferred<T>()
    return this.during(
      () => within(ms, Promise.race([work(), ended.promise]), onTimeout),
      () => ended.reject(this.reason),
    )
  }

  /** Waits for `ms` milliseconds, or until the lifetime ends. */
  async sleep(ms: number): Promise<void> {
    if (this.reason) return
    const done = new Deferred()
    const timer = setTimeout(done.resolve, ms)
    await this.during(() => done.promise, done.resolve)
    clearTimeout(timer)
  }
}

/** Background work that runs at least once after each wake(), never concurrently, and again after a failure. */
export class Task {
  #requested = false
  #running = false
  #stopped = false
  #failures = 0
  #retry?: ReturnType<typeof setTimeout>
  #alarm?: { at: number; timer: ReturnType<typeof setTimeout> }

  constructor(
    private readonly work: () => Promise<void>,
    private readonly onError: (error: unknown) => void,
  ) {}

  wake(): void {
    this.#requested = true
    if (!this.#running) void this.#run()
  }

  wakeAfter(ms: number): void {
    clearTimeout(this.#retry)
    if (!this.#stopped) this.#retry = setTimeout(() => this.wake(), ms)
  }

  /**
   * Runs the work after at most `ms` milliseconds. Other runs do not cancel that, but an earlier alarm replaces it. So
   * work that finds itself too early must call this again.
   */
  wakeWithin(ms: number): void {
    const at = performance.now() + ms
    if (this.#stopped || (this.#alarm && this.#alarm.at <= at)) return
    clearTimeout(this.#alarm?.timer)
    const ring = () => {
      this.#alarm = undefined
      this.wake()
    }
    this.#alarm = { at, timer: setTimeout(ring, Math.max(ms, 1)) }
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#alarm?.timer)
    clearTimeout(this.#retry)
  }

  async #run(): Promise<void> {
    clearTimeout(this.#retry)
    this.#running = true
    try {
      while (this.#requested && !this.#stopped) {
        this.#requested = false
        await this.work()
        this.#failures = 0
      }
    } catch (error) {
      if (this.#stopped) return
      this.wakeAfter(backoff(this.#failures++))
      this.onError(error)
    } finally {
      this.#running = false
    }
  }
}
