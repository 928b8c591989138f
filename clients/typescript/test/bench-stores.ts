// The stores that bench-browser.ts measures. Release 0.7 writes them, and the current client takes over a copy.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { decode, encode } from '@msgpack/msgpack'
import * as current from '@catbird/client'
import { randomId } from '../src/base/bytes.js'
import { moduleOf } from './bench-figures.js'
import { receive } from './bench-timeline.js'
import type { Cluster } from './support/cluster.js'
import { storeWith } from './support/crashes.js'
import { importClient } from './support/released.js'

const identity = { verify: () => Promise.resolve(true) }
/** A client that has written nothing for this long has finished its background work. */
const QUIET_MS = 3000

type Client = typeof current
export type Values = Map<string, Uint8Array>

export function openOnline(client: Client, cluster: Cluster, did: string, values: Values = new Map()) {
  const options = { service: cluster.url, did, deviceId: 'web', token: () => cluster.token(did), identity }
  return client.Catbird.open({ ...options, store: storeWith('transactions', values) })
}

/** Opens a store offline, and lets the client do all that it does by itself, such as indexing and migrating. */
async function settle(client: Client, did: string, values: Values): Promise<Values> {
  let writes = 0
  const offline = () => Promise.reject(new Error('offline'))
  const store = storeWith('transactions', values, () => writes++)
  const options = { service: 'http://127.0.0.1:1', did, deviceId: 'web', token: offline, fetch: offline }
  const me = await client.Catbird.open({ ...options, store, identity })
  for (const chat of me.conversations()) (await chat.timeline()).close()
  for (let seen = -1; seen < writes; await sleep(QUIET_MS)) seen = writes
  await me.close()
  return values
}

/** Returns the store of each client. With FIXTURES, that of release 0.7 is kept in this directory for the next run. */
async function both(name: string, fill: (client: Client, did: string, values: Values) => Promise<void>) {
  const did = `did:plc:${name}`
  const directory = process.env.FIXTURES
  const file = directory && `${directory}/${name}`
  const isKept = file !== undefined && existsSync(file)
  const values: Values = new Map(isKept ? (decode(readFileSync(file)) as [string, Uint8Array][]) : [])
  if (!isKept) {
    const client = await importClient(moduleOf('release 0.7'))
    await fill(client, did, values)
    await settle(client, did, values)
    if (directory) mkdirSync(directory, { recursive: true })
    if (file) writeFileSync(file, encode([...values]))
  }
  const copy = new Map(Array.from(values, ([key, bytes]) => [key, new Uint8Array(bytes)]))
  return { did, 'release 0.7': values, current: await settle(current, did, copy) }
}

/** Each conversation is a group of three accounts with two messages. */
export const manyConversations = (cluster: Cluster, count: number) =>
  both(`conversations-${String(count)}`, async (client, did, values) => {
    const me = await openOnline(client, cluster, did, values)
    const start = async (name: string, members: string[]) => {
      const chat = await me.create({ name, members })
      await chat.post('Who is coming on Thursday?')
      await chat.post(`I have booked the hall for ${name}.`)
    }
    const names = Array.from({ length: count }, (_, i) => `Group ${String(i)}`)
    while (names.length > 0) {
      // An account can invite another one ten times a day.
      const members = [randomId(), randomId()].map(id => `did:plc:${id}`)
      await Promise.all(members.map(async member => (await openOnline(client, cluster, member)).close()))
      await Promise.all(names.splice(0, 10).map(name => start(name, members)))
    }
    await me.close()
  })

/** All messages are in one conversation. */
export const manyMessages = (cluster: Cluster, count: number) =>
  both(`messages-${String(count)}`, async (client, did, values) => {
    const me = await openOnline(client, cluster, did, values)
    const { id } = await me.create()
    await me.close()
    receive(values, id, count)
  })
