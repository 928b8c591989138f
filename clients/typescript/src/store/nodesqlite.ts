import { mkdir, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { errno } from './lockfile.js'
import type { SqliteDriver } from './sqlite.js'

interface Statement {
  /** better-sqlite3 sets it to false if only run() works. */
  reader?: boolean
  all(...parameters: (string | Uint8Array)[]): unknown[]
  run(...parameters: (string | Uint8Array)[]): unknown
}

type Library = new (path: string) => { prepare(sql: string): Statement; close(): unknown }

/** Returns a driver for `node:sqlite`, or for a class such as better-sqlite3's. Only their owner can read its files. */
export function nodeSqlite(Database?: Library): SqliteDriver {
  return async path => {
    const Connection: Library = Database ?? process.getBuiltinModule('node:sqlite').DatabaseSync
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    // Only a new file may be opened here: closing one drops the locks that this process has on it.
    await writeFile(path, '', { flag: 'wx', mode: 0o600 }).catch((error: unknown) => {
      if (errno(error) !== 'EEXIST') throw error
    })
    const db = new Connection(path)
    const statements = new Map<string, Statement>() // The store has a fixed set of them.
    return {
      query(sql, parameters) {
        const statement = statements.get(sql) ?? db.prepare(sql)
        statements.set(sql, statement)
        if (statement.reader !== false) return statement.all(...parameters)
        statement.run(...parameters)
        return []
      },
      close: () => db.close(),
    }
  }
}
