// A store in one SQLite database, over whichever library the app has.
import { CatbirdError } from '../base/errors.js'
import { Serial } from '../base/serial.js'
import { withCommit, type Commit } from './journal.js'
import type { OpenStore, Store } from './store.js'

export interface SqliteConnection {
  /** Runs one statement, and returns rows as objects, with blobs as bytes. Errors must have SQLite's message. */
  query(sql: string, parameters: (string | Uint8Array)[]): unknown[] | Promise<unknown[]>
  close(): unknown
}

/** Opens a new connection to the database `name`, never a shared one, and creates the file if it is missing. */
export type SqliteDriver = (name: string) => SqliteConnection | Promise<SqliteConnection>

const WAIT = 'PRAGMA busy_timeout = 30000'
const LOCK = ['PRAGMA busy_timeout = 0', 'PRAGMA journal_mode = MEMORY', 'BEGIN EXCLUSIVE']
const SETUP = [
  WAIT,
  'PRAGMA page_size = 512',
  // A write-ahead log would keep deleted text.
  'PRAGMA journal_mode = DELETE',
  'PRAGMA secure_delete = ON',
  // With FULL, a power loss could bring the journal back, and undo a write whose key was already used.
  'PRAGMA synchronous = EXTRA',
  'PRAGMA fullfsync = ON',
]
const DELETE = 'DELETE FROM catbird WHERE key = ?'
const VACUUM_FULL = 1
/** A page of a table holds at most its size less this many bytes of a row. The rest is in overflow pages. */
const PAGE_OVERHEAD = 35

const says = (error: unknown, text: RegExp) => text.test(String(error))

/** Returns a rejection handler that runs `instead` if the disk is full. */
const ifFull = (instead: () => Promise<unknown>) => (error: unknown) => {
  if (!says(error, /disk is full|SQLITE_FULL/)) throw error
  return instead()
}

/** Returns a store in the database `name`. Its lock is a second, empty database, `name`.lock. */
export function sqliteStore(name: string, driver: SqliteDriver): Store {
  if (typeof name !== 'string' || name === '' || name === ':memory:' || typeof driver !== 'function')
    throw new CatbirdError('InvalidRequest', 'sqliteStore() needs the name of a file and a SqliteDriver')

  async function connect(file: string, statements: string[]): Promise<Database> {
    const db = new Database(await driver(file))
    await orClose(db, async () => {
      for (const sql of statements) await db.run(query => query(sql))
    })
    return db
  }

  /** The transaction ends with its process, and does not stop readers of the store. */
  async function lock() {
    try {
      const db = await connect(`${name}.lock`, LOCK)
      // Some libraries close a connection only when its statements have been collected.
      return { close: () => db.close('ROLLBACK') }
    } catch (cause) {
      if (!says(cause, /database is locked|SQLITE_BUSY/)) throw cause
      throw new CatbirdError('StoreLocked', `${name} is open elsewhere`, { cause })
    }
  }

  async function open() {
    const held = await lock()
    const db = await orClose(held, () => connect(name, SETUP))
    const opened = { db, close: () => db.close().finally(() => held.close()) }
    await orClose(opened, () => db.run(prepare))
    return opened
  }

  return {
    async open() {
      const { db, close } = await open()
      const { commit, ...writer } = await orClose({ close }, () => writerOf(db))
      return withCommit({ ...writer, get: key => read(db, key), close }, commit)
    },
    async openReadOnly() {
      const db = await connect(name, [WAIT, 'PRAGMA query_only = ON'])
      const ifEmpty = (error: unknown) => {
        if (!says(error, /no such table/)) throw error
        return undefined
      }
      return { get: key => read(db, key).catch(ifEmpty), close: () => db.close() }
    },
    async wipe() {
      const { db, close } = await open()
      await db.run(deleteAll).finally(close)
    },
  }
}

/** It writes nothing to a database that is ready, which therefore opens on a full disk. */
async function prepare(query: Query): Promise<void> {
  if ((await pragma(query, 'auto_vacuum')) !== VACUUM_FULL) await query('PRAGMA auto_vacuum = FULL')
  await query('CREATE TABLE IF NOT EXISTS catbird (key TEXT PRIMARY KEY, filler BLOB, value BLOB)')
}

async function read(db: Database, key: string): Promise<Uint8Array | undefined> {
  const [row] = await db.run(query => query('SELECT value FROM catbird WHERE key = ?', key))
  // Some libraries turn an empty blob into NULL.
  return row ? new Uint8Array((row as { value: ArrayBuffer | null }).value ?? new ArrayBuffer(0)) : undefined
}

/**
 * When SQLite moves rows between the pages of a table, it leaves copies that secure_delete never clears. It does clear
 * overflow pages, so a filler pushes all of each value into those.
 */
async function writerOf(db: Database): Promise<Pick<OpenStore, 'set' | 'delete'> & { commit: Commit }> {
  const pageSize = await db.run(query => pragma(query, 'page_size'))
  const filler = `zeroblob(${String(pageSize - PAGE_OVERHEAD)} - length(?))`
  let version = await db.run(query => pragma(query, 'data_version'))

  /** The lock misses a process that has another name for the file, or that has found the lock's file deleted. */
  async function transact(query: Query, work: () => Promise<unknown>): Promise<void> {
    await query('BEGIN IMMEDIATE')
    let isAlone = false
    try {
      isAlone = (await pragma(query, 'data_version')) === version
      if (!isAlone) throw new CatbirdError('StoreLocked', 'another process has written to the store')
      await work()
      await query('COMMIT')
    } catch (error) {
      await query('ROLLBACK').catch(() => undefined) // SQLite may have done that itself.
      if (isAlone) version = await pragma(query, 'data_version') // A failed write can change it.
      throw error
    }
  }

  const commit: Commit = writes =>
    db.run(query =>
      transact(query, async () => {
        for (const [key, value] of writes) {
          // Some libraries bind the whole buffer of a view, so the value is copied.
          if (value) await query(`REPLACE INTO catbird VALUES (?, ${filler}, ?)`, key, key, new Uint8Array(value))
          else await query(DELETE, key)
        }
      }),
    )
  return {
    commit,
    set: (key, value) => commit([[key, value]]),
    delete: key =>
      db.run(async query => {
        const remove = () => transact(query, () => query(DELETE, key))
        await remove().catch(ifFull(() => inSmallSteps(query, remove)))
      }),
  }
}

/**
 * Overwriting a value needs room for its copy in the journal. This only frees its pages, and then moves the last pages
 * of the file into them, which leaves as little behind.
 */
async function inSmallSteps(query: Query, remove: () => Promise<void>): Promise<void> {
  const free = () => pragma(query, 'freelist_count')
  try {
    await query('PRAGMA auto_vacuum = INCREMENTAL')
    await query('PRAGMA secure_delete = FAST')
    await remove()
    // The bound is for a database that was created without auto_vacuum.
    for (let most = await free(); most > 0 && (await free()) > 0; most--) await query('PRAGMA incremental_vacuum(32)')
  } finally {
    await query('PRAGMA secure_delete = ON')
    await query('PRAGMA auto_vacuum = FULL')
  }
}

/** The pages are cut off the file. Overwriting them would first copy the whole database into the journal. */
async function deleteAll(query: Query): Promise<void> {
  const remove = () => query('DELETE FROM catbird')
  await query('PRAGMA secure_delete = FAST')
  await remove().catch(ifFull(() => query('PRAGMA journal_mode = MEMORY').then(remove)))
}

async function pragma(query: Query, name: string): Promise<number> {
  const [row] = (await query(`PRAGMA ${name}`)) as [Record<string, unknown>]
  return Number(row[name])
}

async function orClose<T>(opened: { close(): Promise<void> }, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    await opened.close().catch(() => undefined)
    throw error
  }
}

type Query = (sql: string, ...parameters: (string | Uint8Array)[]) => Promise<unknown[]>

/** Uses a connection for one thing at a time: a write is not committed while another statement is active. */
class Database {
  readonly #queue = new Serial()
  #closed?: Promise<unknown>

  constructor(private readonly connection: SqliteConnection) {}

  run<T>(work: (query: Query) => T | Promise<T>): Promise<T> {
    if (this.#closed) return Promise.reject(new CatbirdError('Closed', 'the store is closed'))
    return this.#queue.run(() => work(async (sql, ...parameters) => this.connection.query(sql, parameters)))
  }

  async close(lastSql?: string): Promise<void> {
    this.#closed ??= this.run(async query => lastSql && query(lastSql)).finally(() => this.connection.close())
    await this.#closed
  }
}
