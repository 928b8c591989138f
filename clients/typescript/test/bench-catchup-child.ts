// Opens a store with one version of the client, waits until it has enough unread messages, and reports what that has cost.
import { once } from 'node:events'
import type * as node from '@catbird/client/node'
import { DevServer } from './support/dev.js'
import { importClient } from './support/released.js'

export interface Job {
  /** The URL of the client's dist/index.js. */
  module: string
  service: string
  did: string
  directory: string
  /** The sum of all conversations. */
  unread: number
}

/** In milliseconds. `elapsed` ends with the last message, and `cpu` includes closing. */
export interface Cost {
  elapsed: number
  cpu: number
}

const [job] = (await once(process, 'message')) as [Job]
const { Catbird } = await importClient(job.module)
const { fileStore } = (await import(new URL('node.js', job.module).href)) as typeof node
const token = () => new DevServer(job.service).token(job.did)
await token() // Loads Node's HTTP client.

const store = fileStore(job.directory)
const identity = { verify: () => Promise.resolve(true) }
const [before, start] = [process.cpuUsage(), performance.now()]
const client = await Catbird.open({ service: job.service, did: job.did, deviceId: 'laptop', token, store, identity })
await new Promise<void>(resolve => {
  const counts = new Map<string, number>()
  let sum = 0
  client.on('change', ({ id, info }) => {
    sum += info.unread - (counts.get(id) ?? 0)
    counts.set(id, info.unread)
    if (sum >= job.unread) resolve()
  })
})
const elapsed = performance.now() - start
await client.close()
const { user, system } = process.cpuUsage(before)
process.send?.({ elapsed, cpu: (user + system) / 1000 } satisfies Cost, () => process.exit())
