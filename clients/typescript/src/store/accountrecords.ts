import { sha256 } from '@noble/hashes/sha2.js'
import { BoundedMap } from '../base/boundedmap.js'
import { toHex, toUtf8 } from '../base/bytes.js'
import { MAX_SMALL_TOGETHER, type Records } from './store.js'

const MAX_CACHED = 20_000

/**
 * Runs `work` for the members of a group, many at a time. Their records then share a few transactions, between which
 * the store serves the app.
 */
export async function forMany<T>(items: T[], work: (item: T) => Promise<void>): Promise<void> {
  for (let i = 0; i < items.length; i += MAX_SMALL_TOGETHER)
    await Promise.all(items.slice(i, i + MAX_SMALL_TOGETHER).map(work))
}

/** One record in the store for each account, with a cache. */
export class AccountRecords<T> {
  readonly #cache = new BoundedMap<string, Promise<T | undefined>>(MAX_CACHED)

  constructor(
    private readonly records: Records,
    private readonly prefix: string,
  ) {}

  get(did: string): Promise<T | undefined> {
    return this.#cache.get(did) ?? this.#remember(did, this.records.get<T>(this.#key(did), MAX_SMALL_TOGETHER))
  }

  /** Changes of one account run in order. Nothing is written if `change` returns its argument. */
  async update(did: string, change: (value: T | undefined) => T | undefined): Promise<void> {
    const updated = this.get(did).then(async before => {
      const after = change(before)
      if (after !== before) await this.records.set(this.#key(did), after)
      return after
    })
    await this.#remember(did, updated)
  }

  #remember(did: string, value: Promise<T | undefined>): Promise<T | undefined> {
    this.#cache.set(did, value)
    value.catch(() => this.#cache.delete(did))
    return value
  }

  /** The hash is synchronous, so that the store operations of several accounts queue up together and are batched. */
  #key(did: string): string {
    return `${this.prefix}/${toHex(sha256(toUtf8(did))).slice(0, 32)}`
  }
}
