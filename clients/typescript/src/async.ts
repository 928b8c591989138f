/** A substitute for Promise.withResolvers, which Node 20 lacks. Unhandled rejections are ignored. */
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

/** The lifetime of a device. Unlike an AbortSignal in Node, it accepts any number of listeners without a warning. */
export class Lifetime {
  reason?: Error
  readonly #listeners = new Set<() => void>()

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

  stop(): void {
    this.#stopped = true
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
