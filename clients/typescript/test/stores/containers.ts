// Turns each kind of store into JSON, and back. The recorder and the tests share it.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fake from 'fake-indexeddb'
import { openDB, type IDBPDatabase } from 'idb'

export type Files = Record<string, string>
export interface Database {
  version: number
  /** A value that is a string stands for bytes, in base64. */
  tables: Record<string, [IDBValidKey, unknown][]>
}

/** Returns the files of a directory in base64, by their names. */
export const dumpFiles = (directory: string): Files =>
  Object.fromEntries(readdirSync(directory).map(name => [name, readFileSync(join(directory, name), 'base64')]))

export function restoreFiles(directory: string, files: Files): void {
  mkdirSync(directory)
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content, 'base64')
}

/** Gives Node an empty IndexedDB, and the locks of a single tab. Returns the function that takes them away. */
export function provideIndexedDB(): () => void {
  // The classes stay, because a client can still be writing when its test ends.
  Object.assign(globalThis, Object.fromEntries(Object.entries(fake).filter(([name]) => name.startsWith('IDB'))))
  const globals = {
    indexedDB: new fake.IDBFactory(),
    navigator: { locks: { request: async (_name: string, _options: object, work: () => unknown) => work() } },
  }
  const before = Object.keys(globals).map(name => [name, Object.getOwnPropertyDescriptor(globalThis, name)] as const)
  for (const [name, value] of Object.entries(globals))
    Object.defineProperty(globalThis, name, { value, configurable: true })
  return () => {
    for (const [name, old] of before)
      if (old) Object.defineProperty(globalThis, name, old)
      else Reflect.deleteProperty(globalThis, name)
  }
}

export async function dumpIndexedDB(name: string): Promise<Database> {
  const db = await openDB(name)
  const tables: Database['tables'] = {}
  for (const table of db.objectStoreNames) {
    const [keys, values] = [await db.getAllKeys(table), await db.getAll(table)]
    const encode = (value: unknown) => (value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value)
    tables[table] = keys.map((key, i) => [key, encode(values[i])])
  }
  db.close()
  return { version: db.version, tables }
}

export async function restoreIndexedDB(name: string, { version, tables }: Database): Promise<void> {
  const decode = (value: unknown) => (typeof value === 'string' ? new Uint8Array(Buffer.from(value, 'base64')) : value)
  function upgrade(db: IDBPDatabase) {
    for (const [table, rows] of Object.entries(tables)) {
      const store = db.createObjectStore(table)
      for (const [key, value] of rows) void store.put(decode(value), key)
    }
  }
  const db = await openDB(name, version, { upgrade })
  db.close()
}
