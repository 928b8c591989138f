// Writes rising numbers to a store until it is killed, and reports each that is durable.
import { sqliteStore } from '@catbird/client'
import { fileStore, nodeSqlite } from '@catbird/client/node'
import { commitTo } from '../src/store/journal.js'

const [kind, directory = ''] = process.argv.slice(2)
const store = await (kind === 'file' ? fileStore(directory) : sqliteStore(`${directory}/db`, nodeSqlite())).open()
for (let n = 1; process.connected; n++) {
  const value = new Uint8Array(new Uint32Array(5000).fill(n).buffer)
  await commitTo(store, [
    ['count', value],
    ['twin', value],
  ])
  await new Promise(resolve => process.send?.(n, () => setTimeout(resolve, 2)))
}
