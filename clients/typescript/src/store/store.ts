import { decode, encode } from '@msgpack/msgpack'
import { Lifetime, within } from '../base/async.js'
import { importKey, seal, unseal, type Key } from '../base/bytes.js'
import { CatbirdError, toError } from '../base/errors.js'
import { Serial } from '../base/serial.js'
import { commitTo, isFasterTogether, replayJournal, withCommit } from './journal.js'

/** Holds the keys and messages of one device. */
export interface Store {
  /** Set if browser tabs share the store. Tabs with the same name elect one that opens it. */
  readonly sharedName?: string
  /** Set if open() makes an earlier OpenStore throw StoreLocked, so a frozen tab is replaced. Needs openReadOnly. */
  readonly preempts?: boolean
  /** Opens the store for exclusive use, or throws StoreLocked. */
  open(): Promise<OpenStore>
  /** Opens the store without locking it, even if it is open elsewhere. readNotification prefers it to open(). */
  openReadOnly?(): Promise<Pick<OpenStore, 'get' | 'close'>>
  /** Deletes all values of a store that is not open. Catbird.signOut needs it. */
  wipe?(): Promise<void>
}

export interface OpenStore {
  /** Up to 16 calls run at once, or 128 with `commit`. */
  get(key: string): Promise<Uint8Array | undefined>
  /** Replaces the value atomically. Resolve only once it is durable: after a lost write, a key can be reused. */
  set(key: string, value: Uint8Array): Promise<void>
  delete(key: string): Promise<void>
  /** Applies all writes or none, durably. `undefined` deletes. Without it, the client keeps a slower journal. */
  commit?(writes: [key: string, value: Uint8Array | undefined][]): Promise<void>
  /**
   * Reads ahead the values whose keys start with `prefix`, because get() is about to ask for all of them.
   * @internal
   */
  preload?(prefix: string): Promise<void>
  close(): Promise<void>
}

/** A write without a value deletes the key. */
export type Write = [key: string, value: Uint8Array | undefined]

export const put = (key: string, value: unknown): Write => [key, pack(value)]
export const drop = (key: string): Write => [key, undefined]

/** The key of an unencrypted record with which moveFileStore marks a store that must not be used. */
export const MOVING = 'moving'

/** Opens a store for a device. */
export async function openForDevice(store: Store): Promise<OpenStore> {
  const opened = await store.open()
  try {
    const advice = 'let moveFileStore() finish, and open the store that it has moved the device to'
    if (await opened.get(MOVING))
      throw new CatbirdError('StoreFailed', `the store was moved, or its move was interrupted: ${advice}`)
    await replayJournal(opened)
    return opened
  } catch (error) {
    await opened.close()
    throw error
  }
}

/** Returns a store that is lost when the process ends. */
export function memoryStore(): Store {
  const values = new Map<string, Uint8Array>()
  let locked = false
  return {
    openReadOnly: async () => ({ get: async key => values.get(key)?.slice(), close: async () => {} }),
    async wipe() {
      if (locked) throw new CatbirdError('StoreLocked', 'the store is open')
      values.clear()
    },
    async open() {
      if (locked) throw new CatbirdError('StoreLocked', 'the store is already open')
      locked = true
      const opened: OpenStore = {
        get: async key => values.get(key)?.slice(),
        set: async (key, value) => void values.set(key, value.slice()),
        delete: async key => void values.delete(key),
        close: async () => void (locked = false),
      }
      return withCommit(opened, async writes => {
        const copies = writes.map(([key, value]): Write => [key, value?.slice()])
        for (const [key, value] of copies)
          if (value) values.set(key, value)
          else values.delete(key)
      })
    },
  }
}

/** The time after which an operation of the store counts as failed. */
export const STORE_TIMEOUT_MS = 120_000
const RESUME_TIMEOUT_MS = 10_000

/** Times out an operation in two stages, because a single timer is already overdue when a suspended app resumes. */
function inTime<T>(operation: Promise<T>): Promise<T> {
  const timedOut = () => Promise.reject(new Error(`no result after ${STORE_TIMEOUT_MS / 1000} s`))
  const lastChance = () => within<unknown>(RESUME_TIMEOUT_MS, operation, timedOut)
  return within<unknown>(STORE_TIMEOUT_MS - RESUME_TIMEOUT_MS, operation, lastChance) as Promise<T>
}

/** How many values are read at once. Each can be a message of 10 MiB. */
export const MAX_READ_TOGETHER = 16
/** The limit instead of MAX_READ_TOGETHER for pages, which are small, and for values that stay in memory anyway. */
export const MAX_SMALL_TOGETHER = 128

const LARGE_BYTES = 1 << 16
const BIN_32 = 0xc6

/** Encodes a value as Records stores it. The result fills its buffer, because IndexedDB stores the whole buffer. */
export function pack(value: unknown): Uint8Array {
  const fields = typeof value === 'object' && value?.constructor === Object ? Object.entries<unknown>({ ...value }) : []
  const [name, large] = fields.find(([, field]) => field instanceof Uint8Array && field.length > LARGE_BYTES) ?? []
  if (!(large instanceof Uint8Array)) return encode(value, { ignoreUndefined: true }).slice()

  // To write the large field only once, encode it last as an empty value, and then replace that value's two bytes.
  const start = pack(Object.fromEntries([...fields.filter(field => field[0] !== name), [name, new Uint8Array()]]))
  const bytes = new Uint8Array(start.length + 3 + large.length)
  bytes.set(start)
  bytes[start.length - 2] = BIN_32
  new DataView(bytes.buffer).setUint32(start.length - 1, large.length)
  bytes.set(large, start.length + 3)
  return bytes
}

/**
 * Encodes and encrypts the values of a store. Operations run in the order of the calls.
 * A failure stops the device, because its state in memory is then ahead of the store.
 */
export class Records {
  readonly #queue = new Serial()
  /** The last operation, if it is a read that has not started. */
  #read?: { keys: string[]; limit: number; values: Promise<unknown[]> }
  /** The last operation, if it is a commit that has not started. */
  #commit?: { writes: Write[]; done: Promise<void> }
  readonly #later = new Map<string, Uint8Array>()

  constructor(
    private readonly store: OpenStore,
    private readonly lifetime: Lifetime,
    private readonly secret?: Key,
  ) {}

  /** Reads that wait next to each other run together, up to the lowest `limit` among them. */
  get<T>(key: string, limit = MAX_READ_TOGETHER): Promise<T | undefined> {
    // The manual promises this limit to a store without commit().
    if (!this.store.commit) limit = MAX_READ_TOGETHER
    if (!this.#read || this.#read.keys.length >= Math.min(limit, this.#read.limit)) {
      const keys: string[] = []
      const values = this.#enqueue(`read ${key}; check storeKey`, () => {
        if (this.#read?.keys === keys) this.#read = undefined
        return Promise.all(keys.map(async one => this.#decode(one, await this.store.get(one))))
      })
      this.#read = { keys, limit, values }
    }
    this.#read.limit = Math.min(limit, this.#read.limit)
    const index = this.#read.keys.push(key) - 1
    return this.#read.values.then(values => values[index] as T | undefined)
  }

  /** Says that get() is about to ask for all records whose keys start with `prefix`. */
  preload(prefix: string): Promise<void> {
    return this.#enqueue(`read ${prefix}`, async () => this.store.preload?.(prefix))
  }

  /** Like get, for a record that the device can do without. One that cannot be decrypted counts as missing. */
  tryGet<T>(key: string): Promise<T | undefined> {
    return this.#enqueue(`read ${key}`, async () =>
      this.#decode<T>(key, await this.store.get(key)).catch(() => undefined),
    )
  }

  /** Like set, for a record that the device can do without. It returns a failure instead of stopping the device. */
  trySet(key: string, value: unknown): Promise<Error | undefined> {
    const failure = (cause: unknown) => new Error(String(cause), { cause })
    return this.#enqueue(`write ${key}`, () => this.#write([put(key, value)]).then(() => undefined, failure))
  }

  /** Like get, but throws StoreFailed if the record is missing. */
  async require<T>(key: string, limit?: number): Promise<T> {
    const value = await this.get<T>(key, limit)
    if (value === undefined) throw new CatbirdError('StoreFailed', `the record ${key} is missing`)
    return value
  }

  set(key: string, value: unknown): Promise<void> {
    return this.commit([put(key, value)])
  }

  /** Stores a value together with the next commit, if one comes. Until then, get() returns the old value. */
  setLater(key: string, value: unknown): void {
    this.#later.set(key, pack(value))
  }

  /**
   * Applies all writes or none. Of two writes to a key, the later one counts. Commits that wait next to each other
   * share a transaction, so that many small ones do not hold up the rest.
   */
  commit(writes: Write[]): Promise<void> {
    const [key] = writes.at(-1) ?? []
    if (key === undefined) return Promise.resolve()
    const waiting = this.#commit?.writes ?? []
    if (!this.#commit || waiting.length >= MAX_SMALL_TOGETHER || !isFasterTogether(this.store, waiting, writes)) {
      const all: Write[] = []
      const done = this.#enqueue(`write ${key}`, () => {
        if (this.#commit?.writes === all) this.#commit = undefined
        return this.#write([...new Map(all)])
      })
      this.#commit = { writes: all, done }
    }
    for (const write of [...this.#later, ...writes]) this.#commit.writes.push(write)
    this.#later.clear()
    return this.#commit.done
  }

  delete(key: string): Promise<void> {
    return this.#enqueue(`delete ${key}`, () => this.store.delete(key))
  }

  async close(): Promise<void> {
    await this.#queue.run(() => undefined)
    await within(STORE_TIMEOUT_MS, this.store.close())
  }

  async #decode<T>(key: string, bytes: Uint8Array | undefined): Promise<T | undefined> {
    return bytes && (decode(this.secret ? await unseal(this.secret, key, bytes) : bytes) as T)
  }

  async #write(writes: Write[]): Promise<void> {
    const { secret } = this
    const sealed =
      secret && writes.map(async ([key, bytes]): Promise<Write> => [key, bytes && (await seal(secret, key, bytes))])
    return commitTo(this.store, sealed ? await Promise.all(sealed) : writes)
  }

  #enqueue<T>(action: string, operation: () => Promise<T>): Promise<T> {
    this.#read = this.#commit = undefined
    return this.#queue.run(async () => {
      this.lifetime.throwIfEnded()
      try {
        return await inTime(operation())
      } catch (cause) {
        const error = new CatbirdError('StoreFailed', `cannot ${action}: ${cause}`, { cause })
        this.lifetime.end(error)
        throw error
      }
    })
  }
}

/** Opens a store for one piece of work, without a device. */
export async function withRecords<T>(
  { storeKey }: { storeKey?: Key | Uint8Array },
  open: () => Promise<OpenStore>,
  work: (records: Records) => Promise<T>,
): Promise<T> {
  try {
    const key = storeKey instanceof Uint8Array ? await importKey(storeKey) : storeKey
    const records = new Records(await within(STORE_TIMEOUT_MS, open()), new Lifetime(), key)
    return await work(records).finally(() => records.close())
  } catch (error) {
    throw toError(error, 'StoreFailed')
  }
}
