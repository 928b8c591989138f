import type { Source } from '../content/fold.js'
import type { Item, Mark } from '../state/snapshot.js'
import type { Records } from '../store/store.js'
import { marksOf } from './duplicates.js'
import type { Location, MessagesView } from './messages.js'

export type Erasure = NonNullable<Item['erased']>

/** Reads and erases the content of a conversation's stored and imported messages. */
export class Contents {
  /** The page that was read last. Neighboring messages are usually in the same page. */
  #last?: { page: number; items: Promise<Item[]> }

  constructor(
    private readonly records: Records,
    private readonly messages: MessagesView,
  ) {}

  async read({ position, offset }: Pick<Source, 'position' | 'offset'>): Promise<Item | undefined> {
    return offset === undefined ? this.messages.read(position) : (await this.imported(position))[offset]
  }

  /** Returns the log entries that carry the message or a repetition of it. */
  async marksOf(location: Location): Promise<Mark[] | undefined> {
    const item = await this.read(location)
    return item && marksOf(this.records, this.messages.state.id, item)
  }

  async erase(source: Source, why: Erasure): Promise<void> {
    if (source.offset === undefined) return this.messages.erase(source.position, why)
    if (!(await this.read(source))?.erased)
      await this.amend(source, { data: new Uint8Array(), proof: undefined, erased: why })
  }

  /** Changes fields of an imported message. */
  async amend({ position, offset = 0 }: Location, fields: Partial<Item>): Promise<void> {
    const items = await this.imported(position)
    const item = items[offset]
    if (!item) return
    this.forget()
    await this.records.set(this.keyOf(position), items.with(offset, { ...item, ...fields }))
  }

  imported(page: number): Promise<Item[]> {
    if (this.#last?.page !== page)
      this.#last = { page, items: this.records.get<Item[]>(this.keyOf(page)).then(items => items ?? []) }
    return this.#last.items
  }

  /** Frees the memory of the last page. */
  forget(): void {
    this.#last = undefined
  }

  keyOf(page: number): string {
    return `imported/${this.messages.state.id}/${String(page)}`
  }
}
