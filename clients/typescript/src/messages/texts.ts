// The text that a search reads instead of the messages. It could be computed from them, but that takes 100 times longer.
//
// A record has the current text of up to 1,024 rows. It changes in the transaction that changes one of those rows, so a
// text is gone before its message is. The newest rows of a list have no text yet.
import type { Source } from '../content/fold.js'
import { searchTextOf } from '../content/match.js'
import { meaningOf } from '../content/meaning.js'
import { MAX_READ_TOGETHER, put, type Records, type Write } from '../store/store.js'
import type { Scrollback } from './scrollback.js'
import { HIDDEN, PAGE_ROWS, TEXT_ROWS, type Found, type Row } from './rows.js'

/** It bounds the size of a record. */
const MAX_LENGTH = 1000
/** How many rows get their text in one transaction. */
const MAX_ADDED = 4 * PAGE_ROWS

/** It is null if only the message has the text: a long one, or an edit that another conversation stores and erases. */
export type Text = string | null

const currentSource = (row: Row) =>
  row.kind === 'message' && !row.erased ? (row.edits?.at(-1) ?? row.source) : undefined
const versionOf = (source?: Source) => source && [source.convoId, source.position, source.offset].join()

export class Texts {
  constructor(
    private readonly scrollback: Scrollback,
    private readonly records: Records,
  ) {}

  /** A list that has a full page of rows without their text. */
  get behind(): string | undefined {
    const { rows } = this.scrollback
    return Object.keys(rows.lists).find(list => list !== HIDDEN && rows.count(list) >= this.count(list) + PAGE_ROWS)
  }

  /** The rows before this index have their text. */
  count(list: string): number {
    return this.scrollback.rows.lists[list]?.texts ?? 0
  }

  /** Returns the record that has the text of a row, at `index % TEXT_ROWS`. */
  async read(list: string, index: number): Promise<Text[]> {
    return (await this.records.get<Text[]>(this.scrollback.rows.textKey(list, index))) ?? []
  }

  /** Returns the writes that must join the next commit of the rows. With `extend`, they also add some texts. */
  async writesWithRows(extend: boolean): Promise<Write[]> {
    const { rows } = this.scrollback
    const due: Found[] = []
    for (const found of rows.changed) {
      if (found.index >= this.count(found.list)) continue
      const before = await rows.stored(found.list, found.index)
      if (versionOf(before && currentSource(before)) !== versionOf(currentSource(found.row))) due.push(found)
    }
    const name = extend ? this.behind : undefined
    const list = name === undefined ? undefined : rows.lists[name]
    if (name === undefined || !list) return this.#writesFor(due)
    const start = this.count(name)
    const end = Math.min(start + MAX_ADDED, list.count - (list.count % PAGE_ROWS))
    for (let index = start; index < end; index++) due.push({ list: name, index, row: await rows.get(name, index) })
    const writes = await this.#writesFor(due)
    list.texts = end
    return writes
  }

  async #writesFor(due: Found[]): Promise<Write[]> {
    const values = new Map<string, Text[]>()
    for (let at = 0; at < due.length; at += MAX_READ_TOGETHER) {
      const batch = due.slice(at, at + MAX_READ_TOGETHER)
      const texts = await Promise.all(batch.map(({ row }) => this.#textOf(row)))
      for (const [i, { list, index }] of batch.entries()) {
        const key = this.scrollback.rows.textKey(list, index)
        const record = values.get(key) ?? (await this.read(list, index))
        record[index % TEXT_ROWS] = texts[i] ?? null
        values.set(key, record)
      }
    }
    return Array.from(values, ([key, record]) => put(key, record))
  }

  async #textOf(row: Row): Promise<Text> {
    const source = currentSource(row)
    if (source?.convoId !== undefined) return null
    const item = source && (await this.scrollback.contents.read(source))
    if (!item || item.erased) return ''
    const meaning = meaningOf(item, 4 * (MAX_LENGTH + 1))
    const text = meaning.text.length > MAX_LENGTH ? meaning.text : searchTextOf(meaning)
    return text.length > MAX_LENGTH ? null : text
  }
}
