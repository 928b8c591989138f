import { join } from 'node:path'
import { sqliteStore } from '@catbird/client'
import { fileStore, nodeSqlite } from '@catbird/client/node'
import type { KINDS } from './crashes.js'

/** Returns a store of that kind which outlasts its process. */
export const crashStore = (kind: (typeof KINDS)[number], directory: string) =>
  kind === 'transactions' ? sqliteStore(join(directory, 'db'), nodeSqlite()) : fileStore(directory)
