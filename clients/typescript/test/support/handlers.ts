import type { TestContext } from 'node:test'
import { Deferred, within } from '../../src/base/async.js'

/** A list whose length a test can wait for. */
export class Log<T> {
  readonly items: T[] = []
  #added = new Deferred()

  readonly add = (item: T): void => {
    this.items.push(item)
    this.#added.resolve()
    this.#added = new Deferred()
  }

  async reaches(length: number): Promise<T[]> {
    while (this.items.length < length) await within(60_000, this.#added.promise)
    return [...this.items]
  }
}

/** Shortens the pauses between attempts, which grow to a minute. */
export function shortenPauses(t: TestContext): void {
  const original = setTimeout
  t.mock.method(globalThis, 'setTimeout', (run: () => void, ms?: number, ...args: []) =>
    original(run, run.name === 'resume' ? 1 : ms, ...args),
  )
}
