import { equal } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { MAX_READ_TOGETHER, type OpenStore, type Write } from '../store/store.js'

const MAX_BYTES = 256 << 20

type Value = Uint8Array | undefined

function* inBatches(keys: string[]) {
  for (let i = 0; i < keys.length; i += MAX_READ_TOGETHER) yield keys.slice(i, i + MAX_READ_TOGETHER)
}

/** A private copy of a store that another process may be writing. It reads each value once, and keeps writes in memory. */
export class StoreView implements OpenStore {
  readonly #read = new Map<string, Value>()
  readonly #written = new Map<string, Value>()
  #bytes = 0

  constructor(private readonly source: Pick<OpenStore, 'get'>) {}

  /** The latest write to each key. A value stays the same object until the next one. */
  get written(): Write[] {
    return [...this.#written]
  }

  async get(key: string): Promise<Value> {
    if (this.#written.has(key)) return this.#written.get(key)?.slice()
    if (!this.#read.has(key)) this.#keep(this.#read, key, await this.source.get(key))
    return this.#read.get(key)?.slice()
  }

  async getAll(keys: string[]): Promise<Value[]> {
    const values: Value[] = []
    for (const some of inBatches(keys)) values.push(...(await Promise.all(some.map(key => this.get(key)))))
    return values
  }

  set(key: string, value: Uint8Array): Promise<void> {
    return this.commit([[key, value]])
  }

  delete(key: string): Promise<void> {
    return this.commit([[key, undefined]])
  }

  commit(writes: Write[]): Promise<void> {
    for (const [key, value] of writes) this.#keep(this.#written, key, value?.slice())
    return Promise.resolve()
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  /** Reports whether a value that was read has changed since. If none has, the values belong to one state of the store. */
  async isStale(keys = [...this.#read.keys()]): Promise<boolean> {
    const differs = async (key: string) => {
      const [before, now] = [this.#read.get(key), await this.source.get(key)]
      return before && now ? !equal(before, now) : before !== now
    }
    // The first value is the journal, which must be read before the others.
    for (const some of [keys.slice(0, 1), ...inBatches(keys.slice(1))])
      if ((await Promise.all(some.map(differs))).includes(true)) return true
    return false
  }

  #keep(values: Map<string, Value>, key: string, value: Value): void {
    this.#bytes += (value?.length ?? 0) - (values.get(key)?.length ?? 0)
    if (this.#bytes > MAX_BYTES) throw new CatbirdError('StoreFailed', 'too much has arrived since the app last ran')
    values.set(key, value)
  }
}
