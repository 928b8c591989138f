import { decode } from '@msgpack/msgpack'
import { drop, MAX_SMALL_TOGETHER, pack, put, type Records, type Write } from './store.js'

/** The size up to which parts are kept in the head. */
const INLINE_BYTES = 2048

interface Head {
  /** The encoded parts that changed last, oldest first. */
  inline: [name: string, bytes: Uint8Array][]
  /** The other parts, which each have a record. */
  slots: string[]
}

/**
 * Stores named values as one whole, but writes only those that have changed. Small parts that changed recently are
 * kept in the head, so that most updates write one record.
 */
export class Parts {
  #values: Record<string, unknown> = {}
  readonly #inline = new Map<string, Uint8Array>()
  readonly #slots = new Set<string>()

  constructor(
    private readonly records: Records,
    private readonly key: string,
  ) {}

  async load(): Promise<Record<string, unknown> | undefined> {
    const head = await this.records.get<Head>(this.key, MAX_SMALL_TOGETHER)
    if (!head) return undefined
    for (const [name, bytes] of head.inline) {
      this.#inline.set(name, bytes.slice())
      this.#values[name] = decode(bytes)
    }
    const read = async (name: string) => {
      this.#slots.add(name)
      this.#values[name] = await this.records.require(this.#keyOf(name), MAX_SMALL_TOGETHER)
    }
    await Promise.all(head.slots.map(read))
    return this.#values
  }

  /**
   * Returns the writes that replace all parts. The caller must commit them. A part counts as changed unless it is the
   * identical value as in the last call.
   */
  writesFor(values: Record<string, unknown>): Write[] {
    const changed = Object.keys({ ...this.#values, ...values }).filter(name => values[name] !== this.#values[name])
    const writes: Write[] = []
    const moveOut = (name: string, bytes: Uint8Array) => {
      this.#inline.delete(name)
      this.#slots.add(name)
      writes.push([this.#keyOf(name), bytes])
    }
    for (const name of changed) {
      this.#inline.delete(name)
      if (this.#slots.delete(name)) writes.push(drop(this.#keyOf(name)))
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
    return [...writes, put(this.key, { inline: [...this.#inline], slots: [...this.#slots] } satisfies Head)]
  }

  save(values: Record<string, unknown>): Promise<void> {
    return this.records.commit(this.writesFor(values))
  }

  /** The keys of all its records. */
  get keys(): string[] {
    return [this.key, ...Array.from(this.#slots, name => this.#keyOf(name))]
  }

  /** Reads one part, without load(). */
  async read(name: string): Promise<unknown> {
    const head = await this.records.get<Head>(this.key)
    const inline = head?.inline.find(([other]) => other === name)
    return inline ? decode(inline[1]) : this.records.get(this.#keyOf(name))
  }

  /** Like `keys`, without load(). */
  async storedKeys(): Promise<string[]> {
    const head = await this.records.get<Head>(this.key)
    return [this.key, ...(head?.slots ?? []).map(name => this.#keyOf(name))]
  }

  #keyOf(name: string): string {
    return `part/${this.key}/${name}`
  }
}
