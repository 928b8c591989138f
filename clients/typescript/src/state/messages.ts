import type { Records } from '../store/store.js'
import type { Item } from './snapshot.js'

const PAGE_MESSAGES = 64
/** A larger message always has a record of its own, which bounds the size of a page. */
const MAX_PAGED_BYTES = 4096
const MAX_CACHED_PAGES = 8

/** A message that has a record of its own leaves its place empty. */
type Page = (Item | null)[]

/** The pages that the conversations of a device have used last. */
const caches = new WeakMap<Records, Map<string, Promise<Page>>>()

const isSmall = (item: Item) => item.data.length <= MAX_PAGED_BYTES

/**
 * The stored messages of a conversation. One that arrives alone has a record of its own, and those that arrive together
 * share a page. A message counts only once a stored snapshot includes its position.
 */
export class Messages {
  /** The messages that flush() has yet to write, by position. */
  readonly #unwritten = new Map<number, Item>()
  readonly #cache: Map<string, Promise<Page>>

  constructor(
    private readonly records: Records,
    private readonly id: string,
  ) {
    this.#cache = caches.get(records) ?? new Map<string, Promise<Page>>()
    caches.set(records, this.#cache)
  }

  /** Removes what a crash has left after the `count` messages. Nothing else erases it, and it would hide later ones. */
  async recover(count: number): Promise<void> {
    const [page, single] = await Promise.all([this.#page(count), this.records.get(this.#ownKey(count))])
    if (single) await this.records.delete(this.#ownKey(count))
    const start = count - (count % PAGE_MESSAGES)
    if (start + page.length <= count) return
    for (let at = count; at <= start + page.length; at++) await this.records.delete(this.#ownKey(at))
    await this.#writePage(count, page.slice(0, count - start))
  }

  add(position: number, item: Item): void {
    this.#unwritten.set(position, item)
  }

  /** Reports whether the next message can share a write with the `count` messages before it. */
  hasRoom(count: number): boolean {
    const last = this.#unwritten.get(count - 1)
    return !last || (isSmall(last) && count % PAGE_MESSAGES !== 0)
  }

  /** Writes the messages before the position `count`. */
  async flush(count: number): Promise<void> {
    const due = [...this.#unwritten].filter(([position]) => position < count)
    const small = due.filter(([, item]) => isSmall(item))
    const [first] = small[0] ?? []
    const paged = first !== undefined && small.length > 1
    if (paged) {
      const page = [...(await this.#page(first))]
      for (const [position, item] of small) page[position % PAGE_MESSAGES] = item
      await this.records.delete(this.#ownKey(first)) // A crash may have left one.
      await this.#writePage(first, page)
    }
    for (const [position, item] of due) {
      if (!paged || !isSmall(item)) await this.records.set(this.#ownKey(position), item)
      this.#unwritten.delete(position)
    }
  }

  async read(position: number): Promise<Item> {
    const item = this.#unwritten.get(position) ?? (await this.#page(position))[position % PAGE_MESSAGES]
    return item ? { ...item, data: item.data.slice() } : this.records.require<Item>(this.#ownKey(position))
  }

  /** Replaces a message that flush() has written. */
  async replace(position: number, item: Item): Promise<void> {
    const page = await this.#page(position)
    const index = position % PAGE_MESSAGES
    if (page[index]) await this.#writePage(position, page.with(index, item))
    else await this.records.set(this.#ownKey(position), item)
  }

  /** Deletes all `count` messages, and what a crash may have left after them. */
  async deleteAll(count: number): Promise<void> {
    for (let start = 0; start <= count; start += PAGE_MESSAGES) {
      const page = await this.#page(start)
      const end = Math.min(start + PAGE_MESSAGES, Math.max(count, start + page.length) + 1)
      for (let at = start; at < end; at++) if (!page[at - start]) await this.records.delete(this.#ownKey(at))
      await this.#writePage(start, [])
    }
  }

  #page(position: number): Promise<Page> {
    const key = this.#pageKey(position)
    return this.#keep(key, this.#cache.get(key) ?? this.records.get<Page>(key).then(page => page ?? []))
  }

  #writePage(position: number, page: Page): Promise<void> {
    const key = this.#pageKey(position)
    void this.#keep(key, Promise.resolve(page))
    return page.length > 0 ? this.records.set(key, page) : this.records.delete(key)
  }

  #keep(key: string, page: Promise<Page>): Promise<Page> {
    this.#cache.delete(key)
    this.#cache.set(key, page)
    const [oldest = key] = this.#cache.keys()
    if (this.#cache.size > MAX_CACHED_PAGES) this.#cache.delete(oldest)
    return page
  }

  #ownKey(position: number): string {
    return `message/${this.id}/${String(position)}`
  }

  #pageKey(position: number): string {
    return `messages/${this.id}/${String(Math.floor(position / PAGE_MESSAGES))}`
  }
}
