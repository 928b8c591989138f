import { CatbirdError } from '../base/errors.js'

const MAX_WAITING = 1000

/** Starts calls in the order in which they were made, even if some must first resolve a handle. */
export class CallOrder {
  #last: Promise<unknown> = Promise.resolve()
  #waiting = 0

  /** Calls `start` once `input` is known and all earlier calls have started or failed. If possible, that is at once. */
  async run<I, T>(input: I | Promise<I>, start: (input: I) => Promise<T>): Promise<T> {
    if (input instanceof Promise)
      input.catch(() => undefined) // The caller gets the error when it is its turn.
    else if (this.#waiting === 0) return start(input)
    if (this.#waiting >= MAX_WAITING)
      throw new CatbirdError('QueueFull', 'too many calls are waiting for a handle', { temporary: true })
    this.#waiting++
    const started = this.#last.then(() => input).then(known => ({ result: start(known) })) // The next call does not wait for the result.
    this.#last = started.catch(() => undefined).then(() => this.#waiting--)
    return (await started).result
  }
}
