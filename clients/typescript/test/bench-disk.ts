// Measures what a message takes on the disk, and how long it takes to store, in fileStore and in sqliteStore.
// A device receives 1,000 (MESSAGES) of 50 characters, one at a time.
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Catbird, memoryStore, sqliteStore, type Store } from '@catbird/client'
import { fileStore, nodeSqlite } from '@catbird/client/node'
import { randomId } from '../src/base/bytes.js'
import { atMost, setting } from './bench-figures.js'
import type { Cluster } from './support/cluster.js'

const MESSAGES = setting('MESSAGES', 1000, 20)
/** Half of the block that a file for each message would take. */
const MAX_KIB = 2
const TEXT = 'Climbing on Thursday? I can bring the longer rope.'

/** Returns the allocated bytes, as du does. */
const sizeOf = (directory: string) =>
  ['.', ...readdirSync(directory)].reduce((sum, name) => sum + 512 * statSync(join(directory, name)).blocks, 0)

async function measure(cluster: Cluster, directory: string, store: Store) {
  const identity = { verify: () => Promise.resolve(true) }
  const optionsFor = (store: Store, did = `did:plc:${randomId()}`) => {
    return { service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did), store, identity }
  }
  const options = optionsFor(store)
  const [sender, first] = [await Catbird.open(optionsFor(memoryStore())), await Catbird.open(options)]
  const chat = await first.create({ members: [sender.did] })
  await first.close()
  const before = sizeOf(directory)
  const reader = await Catbird.open(options)
  while (sender.inbox().length === 0) await new Promise(resolve => sender.on('change', resolve))
  const [messages, start] = [reader.conversation(chat.id).messages(), performance.now()]
  for (let i = 0; i < MESSAGES; i++) await Promise.all([sender.conversation(chat.id).post(TEXT), messages.next()])
  const ms = (performance.now() - start) / MESSAGES
  await Promise.all([sender.close(), reader.close()])
  return { bytes: (sizeOf(directory) - before) / MESSAGES, ms }
}

export async function disk(cluster: Cluster): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'catbird-disk-'))
  try {
    const [files, database] = [join(root, 'files'), join(root, 'sqlite')]
    const costs = {
      fileStore: await measure(cluster, files, fileStore(files)),
      sqliteStore: await measure(cluster, database, sqliteStore(join(database, 'db'), nodeSqlite())),
    }
    console.log(`receiving ${MESSAGES} messages of ${TEXT.length} characters, one at a time`)
    for (const [name, { bytes, ms }] of Object.entries(costs))
      console.log(
        `  ${name}: ${ms.toFixed(1)} ms and ${(bytes / 1024).toFixed(2)} KiB of disk for each, ${atMost(MAX_KIB, bytes / 1024)}`,
      )
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
