import { BoundedMap } from '../base/boundedmap.js'
import { CatbirdError } from '../base/errors.js'
import { drop, MAX_SMALL_TOGETHER, put, type Records, type Write } from '../store/store.js'
import type { Item } from '../state/snapshot.js'

const PAGE_MESSAGES = 64
/** A larger message always has a record of its own, which bounds the size of a page. */
const MAX_PAGED_BYTES = 4096
const MAX_CACHED_PAGES = 8

/** A message that has a record of its own leaves its place empty. */
type Page = (Item | null)[]

/** The pages that the conversations of a device have used last. */
const caches = new WeakMap<Records, BoundedMap<string, Promise<Page>>>()

const isSmall = (item: Item) => item.data.length <= MAX_PAGED_BYTES
const startOf = (position: number) => position - (position % PAGE_MESSAGES)

/**
 * The records of a conversation's stored messages. Those that arrive together share a page. One that arrives alone has
 * a record of its own until the last message of its page is written.
 */
export class Pages {
  /** The messages that are not in the store yet, by position. */
  readonly #unwritten = new Map<number, Item>()
  /** The pages in the last result of writesFor(), by key. */
  readonly #writing = new Map<string, Page>()
  readonly #cache: BoundedMap<string, Promise<Page>>

  constructor(
    private readonly records: Records,
    private readonly id: string,
  ) {
    this.#cache = caches.get(records) ?? new BoundedMap(MAX_CACHED_PAGES)
    caches.set(records, this.#cache)
  }

  add(position: number, item: Item): void {
    this.#unwritten.set(position, item)
  }

  /** Whether the next message can share a write with those before it. */
  get hasRoom(): boolean {
    return [...this.#unwritten].every(([position, item]) => isSmall(item) && (position + 1) % PAGE_MESSAGES !== 0)
  }

  /** Returns the writes for the messages before the position `count`. Call stored() once they are committed. */
  async writesFor(count: number): Promise<Write[]> {
    const due = [...this.#unwritten].filter(([position]) => position < count)
    const writes: Write[] = []
    for (const start of new Set(due.map(([position]) => startOf(position)))) {
      const added = due.filter(([position]) => startOf(position) === start)
      const small = added.filter(([, item]) => isSmall(item))
      const singles = count >= start + PAGE_MESSAGES ? await this.#smallSingles(start) : []
      const paged = singles.length + small.length > 1 ? [...singles, ...small] : []
      for (const entry of added) if (!paged.includes(entry)) writes.push(put(this.#ownKey(entry[0]), entry[1]))
      if (paged.length === 0) continue
      const page = await this.#pageWith(start, paged)
      this.#writing.set(this.#pageKey(start), page)
      writes.push(put(this.#pageKey(start), page), ...singles.map(([position]) => drop(this.#ownKey(position))))
    }
    return writes
  }

  stored(count: number): void {
    for (const [key, page] of this.#writing) this.#cache.set(key, Promise.resolve(page))
    this.#writing.clear()
    for (const position of this.#unwritten.keys()) if (position < count) this.#unwritten.delete(position)
  }

  async read(position: number): Promise<Item> {
    const inPage = async () => (await this.#page(position))[position % PAGE_MESSAGES]
    const shared = this.#unwritten.get(position) ?? (await inPage())
    const single = shared ? undefined : await this.records.get<Item>(this.#ownKey(position))
    if (single) return single
    const item = shared ?? (await inPage()) // It may have moved into its page just now.
    if (!item) throw new CatbirdError('StoreFailed', `the record ${this.#ownKey(position)} is missing`)
    return { ...item, data: item.data.slice() }
  }

  /** Replaces a message that is in the store. */
  async replace(position: number, item: Item): Promise<void> {
    const [key, index] = [this.#pageKey(position), position % PAGE_MESSAGES]
    const before = await this.#page(position)
    if (!before[index]) return this.records.set(this.#ownKey(position), item)
    const page = before.with(index, item)
    this.#cache.set(key, Promise.resolve(page))
    await this.records.set(key, page)
  }

  /** Deletes all `count` messages. */
  async deleteAll(count: number): Promise<void> {
    for (let start = 0; start < count; start += PAGE_MESSAGES) {
      const page = await this.#page(start)
      for (let at = start; at < Math.min(start + PAGE_MESSAGES, count); at++)
        if (!page[at - start]) await this.records.delete(this.#ownKey(at))
      this.#cache.delete(this.#pageKey(start))
      await this.records.delete(this.#pageKey(start))
    }
  }

  /** Returns the messages of a page that have a record of their own and fit into the page. */
  async #smallSingles(start: number): Promise<[number, Item][]> {
    const page = await this.#page(start)
    const read = async (_: unknown, i: number): Promise<[number, Item][]> => {
      if (page[i] || this.#unwritten.has(start + i)) return []
      const item = await this.records.get<Item>(this.#ownKey(start + i))
      return item && isSmall(item) ? [[start + i, item]] : []
    }
    return (await Promise.all(Array.from({ length: PAGE_MESSAGES }, read))).flat()
  }

  async #pageWith(start: number, added: [number, Item][]): Promise<Page> {
    const page = [...(await this.#page(start))]
    for (const [position, item] of added) page[position - start] = item
    return page
  }

  #page(position: number): Promise<Page> {
    const key = this.#pageKey(position)
    const page = this.#cache.get(key) ?? this.records.get<Page>(key, MAX_SMALL_TOGETHER).then(stored => stored ?? [])
    this.#cache.set(key, page)
    return page
  }

  #ownKey(position: number): string {
    return `message/${this.id}/${String(position)}`
  }

  #pageKey(position: number): string {
    return `messages/${this.id}/${String(Math.floor(position / PAGE_MESSAGES))}`
  }
}
