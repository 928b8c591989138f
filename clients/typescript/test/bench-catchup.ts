// Measures the CPU time for a backlog of messages: release 0.7 beside the current client, in the same conversation.
// Each opens its fileStore in a new process, and runs until all 5,000 (MESSAGES) count as unread.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Catbird, memoryStore, type Options } from '@catbird/client'
import type * as node from '@catbird/client/node'
import { randomId } from '../src/base/bytes.js'
import type { Cost, Job } from './bench-catchup-child.js'
import { inTurns, moduleOf, reportVersions, setting, VERSIONS } from './bench-figures.js'
import type { Cluster } from './support/cluster.js'
import { importClient } from './support/released.js'

const MESSAGES = setting('MESSAGES', 5000, 50)
const ROUNDS = setting('ROUNDS', 3, 1)
const TIMEOUT_MS = 600_000
const TEXT = 'Climbing on Thursday? The weather looks good, and I can bring the rope.'

export function optionsFor(cluster: Cluster, store: Options['store']): Options {
  const did = `did:plc:${randomId()}`
  const identity = { verify: () => Promise.resolve(true) }
  return { service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did), store, identity }
}

export async function until(client: Catbird, condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise(resolve => client.on('change', resolve))
}

/** Returns a job for each version. Their devices have joined a conversation, and have then missed MESSAGES. */
async function prepare(cluster: Cluster, root: string): Promise<Job[]> {
  const readers = await Promise.all(
    VERSIONS.map(moduleOf).map(async module => {
      const { fileStore } = (await import(new URL('node.js', module).href)) as typeof node
      const directory = join(root, randomId())
      const client = await (await importClient(module)).Catbird.open(optionsFor(cluster, fileStore(directory)))
      return { module, directory, client }
    }),
  )
  const sender = await Catbird.open(optionsFor(cluster, memoryStore()))
  const chat = await sender.create({ members: readers.map(({ client }) => client.did) })
  for (const { client } of readers) {
    await until(client, () => client.conversations().some(({ info }) => info.status === 'active'))
    await client.conversation(chat.id).accept()
    await client.conversation(chat.id).updateKeys()
  }
  await Promise.all(readers.map(({ client }) => client.close()))
  for (let i = 0; i < MESSAGES; i++) await chat.post(TEXT)
  await sender.close()
  const shared = { service: cluster.url, unread: MESSAGES }
  return readers.map(({ module, directory, client }) => ({ ...shared, module, directory, did: client.did }))
}

/** Runs a job in a new process, on a copy of its store. */
export async function measure(job: Job): Promise<Cost> {
  const directory = `${job.directory}-${randomId()}`
  cpSync(job.directory, directory, { recursive: true })
  const child = fork('build/test/bench-catchup-child.js')
  try {
    child.send({ ...job, directory })
    const [cost] = (await once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [Cost]
    return cost
  } finally {
    child.kill()
  }
}

export async function catchup(cluster: Cluster): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'catbird-catchup-'))
  try {
    const times = await inTurns(await prepare(cluster, root), ROUNDS, async job => (await measure(job)).cpu)
    reportVersions(`catching up on ${String(MESSAGES)} messages with fileStore, CPU time in ms`, times)
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
