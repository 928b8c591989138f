// Opens a store with one version of the client, waits until a conversation has enough unread messages, and reports its CPU time.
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
  convoId: string
  unread: number
}

const [job] = (await once(process, 'message')) as [Job]
const { Catbird } = await importClient(job.module)
const { fileStore } = (await import(new URL('node.js', job.module).href)) as typeof node
const token = () => new DevServer(job.service).token(job.did)
await token() // Loads Node's HTTP client.

const store = fileStore(job.directory)
const identity = { verify: () => Promise.resolve(true) }
const before = process.cpuUsage()
const client = await Catbird.open({ service: job.service, did: job.did, deviceId: 'laptop', token, store, identity })
await new Promise<void>(resolve => {
  client.on('change', ({ id, info }) => {
    if (id === job.convoId && info.unread >= job.unread) resolve()
  })
})
await client.close()
const { user, system } = process.cpuUsage(before)
process.send?.((user + system) / 1000, () => process.exit())
