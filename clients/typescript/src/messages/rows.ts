import { BoundedMap } from '../base/boundedmap.js'
import type { AwaitedRow, MessageRow, Source } from '../content/fold.js'
import type { Gap, Policy } from '../model/types.js'
import { headKey } from '../store/heads.js'
import { MAX_SMALL_TOGETHER, put, type Records, type Write } from '../store/store.js'
import type { MemberChange } from './members.js'

export const PAGE_ROWS = 64
const SEGMENT_ROWS = 64 * PAGE_ROWS
export const TEXT_ROWS = 16 * PAGE_ROWS
const MAX_CACHED = 128

/** The list of the stored messages and the events. Imported messages have lists of their own. */
export const MAIN = 'main'
/** The list of the rows that the timeline does not show. */
export const HIDDEN = 'hidden'

/** For `role`, the member `did` has become an admin or stopped being one. For `described`, `did` is the author. */
export type GroupChange =
  | { kind: 'role'; did: string; admin: boolean }
  | { kind: 'described'; did?: string }
  /** From now on, `who` may do `action`. For `post`, see `mayPost()`. */
  | { kind: 'permission'; action: keyof Policy | 'post'; who: Policy[keyof Policy] }
  /** `did` has set `info.history`. */
  | { kind: 'history'; did?: string; shared: boolean }

export type MemberRow = Extract<EventRow, MemberChange>

/** A `closed` row is hidden: it turned out false, or is a placeholder. */
export type EventRow = { id: string; at: string; closed?: true } & (
  | MemberChange
  | { kind: 'device'; did: string; deviceId: string }
  | { kind: 'timer'; did: string; seconds: number; unverified?: true }
  | { kind: 'renamed'; did?: string; name: string }
  | GroupChange
  | { kind: 'missing'; gap: Gap }
)

/** An edit, a deletion, a reaction or a receipt. */
export interface ReferenceRow {
  kind: 'reference'
  id: string
  sender: string
  source: Source
  target?: string
  isReaction?: boolean
  /** Set if the row only gives its target a second id. */
  isAlias?: true
  expiresAt?: number
  erased?: 'deleted' | 'expired'
}

export type Row = MessageRow | EventRow | ReferenceRow | AwaitedRow

export interface Found<R = Row> {
  list: string
  index: number
  row: R
}

export interface List {
  count: number
  /** The rows before this index have their fingerprint in a segment. */
  sealed: number
  /** The rows before this index have their text in a record for searching. */
  texts?: number
  /** The time at which the next row of a page expires, by the page's number. */
  due: Record<string, number>
  /** The ranges of pages in which all rows have expired. */
  hollow: [first: number, last: number][]
}

interface Head<Progress> {
  generation: number
  lists: Record<string, List>
  progress: Progress
}

export const isShown = (row: Row) =>
  row.kind === 'message' ? row.erased !== 'expired' : !('closed' in row && row.closed)
export const dueAt = (row: Row) =>
  (row.kind === 'message' || row.kind === 'reference') && row.erased !== 'expired' ? row.expiresAt : undefined

const pageOf = (index: number) => Math.floor(index / PAGE_ROWS)
const slot = (list: string, index: number) => `${list}/${String(index)}`

/** FNV-1a, cut to a size that JavaScript engines keep unboxed. */
function fingerprint(id: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < id.length; i++) hash = Math.imul(hash ^ id.charCodeAt(i), 0x01000193)
  return hash >>> 2
}

/** The pages and segments that the conversations of a device have used last. */
export class Cache {
  readonly #values = new BoundedMap<string, unknown[]>(MAX_CACHED)

  constructor(readonly records: Records) {}

  async get<T>(key: string): Promise<T[]> {
    const value = this.#values.get(key) ?? (await this.records.get<T[]>(key, MAX_SMALL_TOGETHER)) ?? []
    this.#values.set(key, value)
    return value as T[]
  }

  /** Returns the write, which the caller must commit before the next get(). */
  set(key: string, value: unknown[]): Write {
    this.#values.set(key, value)
    return put(key, value)
  }

  evict(keys: string[]): void {
    for (const key of keys) this.#values.delete(key)
  }
}

/**
 * The index of one conversation: lists of rows, stored in pages. Segments hold a fingerprint of each row's id.
 *
 * Changes stay in memory until commit() stores them, together with the caller's progress. Calls must not overlap.
 */
export class Rows<Progress> {
  generation = 0
  lists: Record<string, List> = {}
  readonly #changed = new Map<string, Found>()
  #absent = new Set<string>()

  constructor(
    private readonly cache: Cache,
    private readonly convoId: string,
    public progress: Progress,
  ) {}

  async load(): Promise<void> {
    const head = await this.cache.records.get<Head<Progress>>(headKey(this.convoId, 'timeline'))
    if (!head) return
    this.generation = head.generation
    this.lists = head.lists
    this.progress = head.progress
  }

  count(list: string): number {
    return this.lists[list]?.count ?? 0
  }

  async get(list: string, index: number): Promise<Row> {
    const row = this.#changed.get(slot(list, index))?.row ?? (await this.stored(list, index))
    if (!row) throw new Error(`the index of ${this.convoId} lacks the row ${slot(list, index)}`)
    return row
  }

  /** Returns a row as the last commit has left it. */
  async stored(list: string, index: number): Promise<Row | undefined> {
    return (await this.cache.get<Row>(this.#pageKey(list, pageOf(index))))[index % PAGE_ROWS]
  }

  /** The rows that the next commit stores. */
  get changed(): Iterable<Found> {
    return this.#changed.values()
  }

  put(found: Found): void {
    this.#changed.set(slot(found.list, found.index), found)
    const [list, time, page] = [this.lists[found.list], dueAt(found.row), pageOf(found.index)]
    if (list && time !== undefined) list.due[page] = Math.min(time, list.due[page] ?? time)
  }

  append<R extends Row>(list: string, row: R): Found<R> {
    const found = { list, index: (this.lists[list] ??= { count: 0, sealed: 0, due: {}, hollow: [] }).count++, row }
    this.#absent.delete(row.id)
    this.put(found)
    return found
  }

  /** Like put, for a row whose id has changed. */
  rename(found: Found): void {
    const list = this.lists[found.list]
    if (list) list.sealed = Math.min(list.sealed, pageOf(found.index) * PAGE_ROWS)
    this.#absent.delete(found.row.id)
    this.put(found)
  }

  /** Returns the row with this id or alias. An `awaited` row is returned only if no other row has the id. */
  async find(id: string): Promise<Found | undefined> {
    if (this.#absent.has(id)) return undefined
    const print = fingerprint(id)
    let awaited: Found | undefined
    for (const list of new Set([MAIN, ...Object.keys(this.lists)])) {
      for await (const index of this.#candidates(list, id, print)) {
        const row = await this.get(list, index)
        if (row.id === id && row.kind === 'reference' && row.isAlias) return this.find(row.target ?? '')
        if (row.id === id && row.kind !== 'awaited') return { list, index, row }
        if (row.id === id) awaited = { list, index, row }
      }
    }
    return awaited
  }

  /** Checks many ids in one pass, so that find() returns at once for those that have no row. */
  async prefetch(ids: string[]): Promise<void> {
    const wanted = new Set(ids.map(fingerprint))
    for (const [list, { count, sealed }] of Object.entries(this.lists)) {
      for (let index = sealed; index < count; index++) wanted.delete(fingerprint((await this.get(list, index)).id))
      for (let n = 0; n * SEGMENT_ROWS < sealed; n++)
        for (const print of await this.cache.get<number>(this.#segmentKey(list, n))) wanted.delete(print)
    }
    this.#absent = new Set(ids.filter(id => wanted.has(fingerprint(id))))
  }

  /** Yields the rows that are shown, from `start` on, in the direction of `step`. */
  async *walk(list: string, start: number, step: 1 | -1): AsyncGenerator<Found, void> {
    for (let index = start; index >= 0 && index < this.count(list); index += step) {
      const page = pageOf(index)
      const hollow = this.lists[list]?.hollow.find(([first, last]) => first <= page && page <= last)
      if (hollow) {
        index = step > 0 ? (hollow[1] + 1) * PAGE_ROWS - 1 : hollow[0] * PAGE_ROWS
        continue
      }
      const row = await this.get(list, index)
      if (isShown(row)) yield { list, index, row }
    }
  }

  /** The page that has the next row to expire. */
  get nextDue(): { list: string; page: number; time: number } | undefined {
    let next: { list: string; page: number; time: number } | undefined
    for (const [list, { due }] of Object.entries(this.lists))
      for (const [page, time] of Object.entries(due))
        if (time < (next?.time ?? Infinity)) next = { list, page: Number(page), time }
    return next
  }

  /** Calls `expire` for each row of the page that has expired by `now`. */
  async sweep(name: string, page: number, now: number, expire: (found: Found) => Promise<void>): Promise<void> {
    const list = this.lists[name]
    if (!list) return
    let [next, gone] = [Infinity, 0]
    for (let index = page * PAGE_ROWS; pageOf(index) === page && index < list.count; index++) {
      const row = await this.get(name, index)
      const time = dueAt(row) ?? Infinity
      if (time <= now) await expire({ list: name, index, row })
      else next = Math.min(next, time)
      if (time <= now || !isShown(row)) gone++
    }
    if (next < Infinity) list.due[page] = next
    else Reflect.deleteProperty(list.due, page)
    if (gone < PAGE_ROWS) return
    const touching = list.hollow.filter(([first, last]) => first - 1 <= page && page <= last + 1)
    const ends = [page, ...touching.flat()]
    list.hollow = [...list.hollow.filter(range => !touching.includes(range)), [Math.min(...ends), Math.max(...ends)]]
  }

  /** Stores the changes and the progress in one transaction, together with the result of `more`. */
  async commit(more: () => Write[]): Promise<void> {
    const values = new Map<string, unknown[]>()
    for (const { list, index, row } of this.#changed.values()) {
      const key = this.#pageKey(list, pageOf(index))
      const page = values.get(key) ?? [...(await this.cache.get<Row>(key))]
      page[index % PAGE_ROWS] = row
      values.set(key, page)
    }
    for (const [name, list] of Object.entries(this.lists)) await this.#seal(name, list, values)
    this.#changed.clear()
    const { generation, lists, progress } = this
    const writes = [...more(), ...Array.from(values, ([key, value]) => this.cache.set(key, value))]
    await this.cache.records.commit([
      ...writes,
      put(headKey(this.convoId, 'timeline'), { generation, lists, progress } satisfies Head<Progress>),
    ])
  }

  /** Empties the index. Returns the keys of its records, which the caller must delete after the next commit. */
  reset(): string[] {
    const keys = Object.entries(this.lists).flatMap(([list, { count, texts = 0 }]) => [
      ...Array.from({ length: Math.ceil(count / PAGE_ROWS) }, (_, n) => this.#pageKey(list, n)),
      ...Array.from({ length: Math.ceil(count / SEGMENT_ROWS) }, (_, n) => this.#segmentKey(list, n)),
      ...Array.from({ length: Math.ceil(texts / TEXT_ROWS) }, (_, n) => this.textKey(list, n * TEXT_ROWS)),
    ])
    this.generation++
    this.lists = {}
    this.#changed.clear()
    return keys
  }

  /** Returns the key of the record that has the text of a row. */
  textKey(list: string, index: number): string {
    return `timeline/${this.convoId}/${String(this.generation)}/texts/${slot(list, Math.floor(index / TEXT_ROWS))}`
  }

  /** Yields the indexes at which the id may be, newest first. */
  async *#candidates(list: string, id: string, print: number): AsyncGenerator<number, void> {
    const { count = 0, sealed = 0 } = this.lists[list] ?? {}
    for (let index = count - 1; index >= sealed; index--) {
      const row = this.#changed.get(slot(list, index))?.row ?? (await this.get(list, index))
      if (row.id === id) yield index
    }
    for (let n = Math.ceil(sealed / SEGMENT_ROWS) - 1; n >= 0; n--) {
      const prints = await this.cache.get<number>(this.#segmentKey(list, n))
      for (let at = prints.indexOf(print); at >= 0; at = prints.indexOf(print, at + 1)) yield n * SEGMENT_ROWS + at
    }
  }

  /** Adds the fingerprints of full pages to the segments, and puts the changed segments into `values`. */
  async #seal(name: string, list: List, values: Map<string, unknown[]>): Promise<void> {
    const end = pageOf(list.count) * PAGE_ROWS
    while (list.sealed < end) {
      const n = Math.floor(list.sealed / SEGMENT_ROWS)
      const stop = Math.min(end, (n + 1) * SEGMENT_ROWS)
      const prints = (await this.cache.get<number>(this.#segmentKey(name, n))).slice(0, list.sealed % SEGMENT_ROWS)
      for (let index = list.sealed; index < stop; index++) prints.push(fingerprint((await this.get(name, index)).id))
      values.set(this.#segmentKey(name, n), prints)
      list.sealed = stop
    }
  }

  #pageKey(list: string, n: number): string {
    return `timeline/${this.convoId}/${String(this.generation)}/rows/${slot(list, n)}`
  }

  #segmentKey(list: string, n: number): string {
    return `timeline/${this.convoId}/${String(this.generation)}/ids/${slot(list, n)}`
  }
}
