import { createRequire } from 'node:module'
import { nodeSqlite } from '@catbird/client/node'

/** Node's own SQLite. Node 20 has none, and gets the same module from a package. */
export const testDriver = process.getBuiltinModule('node:sqlite')
  ? nodeSqlite()
  : nodeSqlite(createRequire(import.meta.url)('@photostructure/sqlite').DatabaseSync)
