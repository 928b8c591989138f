import { decode } from '@msgpack/msgpack'
import { pack, type Records } from './store.js'

/** The size up to which parts are kept in the head. */
const INLINE_BYTES = 2048

type Slot = 0 | 1

interface Head {
  /** The encoded parts that changed last, oldest first. */
  inline: [name: string, bytes: Uint8Array][]
  /** Which of its two records holds each other part. */
  slots: Record<string, Slot>
  /** The records that this head made obsolete. They may hold old keys, and a crash may have kept them. */
  obsolete: string[]
  /** The keys of other records that this head does not count, and that a crash may have left. */
  stray?: string[]
}

/**
 * Stores named values as one atomic whole, but writes only those that have changed.
 *
 * A store only replaces single records atomically. So a part is first written to the one of its two
 * records that is not in use, and then the head switches to it. Small parts that changed recently are
 * kept in the head itself, so that most updates need one write.
 *
 * A store cannot list its keys. So the head names a record before it is written, and load() deletes it after a crash.
 */
export class Parts {
  #head?: Head
  #values: Record<string, unknown> = {}
  readonly #inline = new Map<string, Uint8Array>()
  readonly #slots = new Map<string, Slot>()

  constructor(
    private readonly records: Records,
    private readonly key: string,
  ) {}

  async load(): Promise<Record<string, unknown> | undefined> {
    const head = await this.records.get<Head>(this.key)
    if (!head) return undefined
    for (const [name, bytes] of head.inline) {
      this.#inline.set(name, bytes.slice())
      this.#values[name] = decode(bytes)
    }
    for (const [name, slot] of Object.entries(head.slots)) {
      this.#slots.set(name, slot)
      this.#values[name] = await this.records.require(this.#recordKey(`${name}/${String(slot)}`))
    }
    for (const record of head.obsolete) await this.records.delete(this.#recordKey(record))
    for (const key of head.stray ?? []) await this.records.delete(key)
    this.#head = { inline: [...this.#inline], slots: head.slots, obsolete: [] }
    return this.#values
  }

  /** Writes records that count from the next save() on. */
  async writeAhead(records: [key: string, bytes: Uint8Array][]): Promise<void> {
    if (records.length === 0) return
    this.#head &&= { ...this.#head, stray: [...(this.#head.stray ?? []), ...records.map(([key]) => key)] }
    await Promise.all([
      this.#head && this.records.set(this.key, this.#head),
      ...records.map(([key, bytes]) => this.records.setPacked(key, bytes)),
    ])
  }

  /**
   * Replaces all parts, and then deletes the records of `dropped`. A part counts as changed unless it is the identical
   * value as in the last call.
   */
  async save(values: Record<string, unknown>, dropped?: string[]): Promise<void> {
    const before = new Map(this.#slots)
    const changed = Object.keys({ ...this.#values, ...values }).filter(name => values[name] !== this.#values[name])
    const moved: [string, Uint8Array][] = []
    const moveOut = (name: string, bytes: Uint8Array) => {
      const slot = before.get(name) === 0 ? 1 : 0
      this.#inline.delete(name)
      this.#slots.set(name, slot)
      moved.push([this.#recordKey(`${name}/${String(slot)}`), bytes])
    }
    for (const name of changed) {
      this.#inline.delete(name)
      this.#slots.delete(name)
      if (values[name] === undefined) continue
      const bytes = pack(values[name])
      if (bytes.length > INLINE_BYTES) moveOut(name, bytes)
      else this.#inline.set(name, bytes)
    }
    let size = [...this.#inline.values()].reduce((sum, bytes) => sum + bytes.length, 0)
    for (const [name, bytes] of this.#inline) {
      if (size <= INLINE_BYTES) break
      size -= bytes.length
      moveOut(name, bytes)
    }
    this.#values = values

    // Records runs these in order, and stops after a failure.
    const obsolete = [...before].filter(([name, slot]) => this.#slots.get(name) !== slot).map(pair => pair.join('/'))
    const written = this.writeAhead(moved)
    this.#head = { inline: [...this.#inline], slots: Object.fromEntries(this.#slots), obsolete }
    await Promise.all([
      written,
      this.records.set(this.key, { ...this.#head, stray: dropped }),
      ...obsolete.map(record => this.records.delete(this.#recordKey(record))),
      ...(dropped ?? []).map(key => this.records.delete(key)),
    ])
  }

  /** The keys of all its records, and of those that a crash may have left. */
  get keys(): string[] {
    return [
      this.key,
      ...Object.keys(this.#values).flatMap(name => [0, 1].map(slot => this.#recordKey(`${name}/${String(slot)}`))),
    ]
  }

  async delete(): Promise<void> {
    await this.records.delete(this.key)
    for (const pair of this.#slots) await this.records.delete(this.#recordKey(pair.join('/')))
  }

  #recordKey(record: string): string {
    return `part/${this.key}/${record}`
  }
}
