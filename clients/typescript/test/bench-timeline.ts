// Measures how the cost of opening a client and a timeline grows with the number of messages.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { decode, encode } from '@msgpack/msgpack'
import { Catbird, type OpenStore, type Options } from '@catbird/client'
import { randomId } from '../src/base/bytes.js'
import { composeMessage } from '../src/content/compose.js'
import type { Archived } from '../src/timeline/types.js'
import { BRIEF, report, setting } from './bench-figures.js'
import type { Cluster } from './support/cluster.js'

const [SMALL, LARGE] = BRIEF ? [500, 1000] : [1000, 100_000]
const ROUNDS = setting('ROUNDS', 21, 1)
const PAGE = 500
const TARGET = 2

type Origin = 'received' | 'imported'

function message(convoId: string, seq: number, sender = `did:plc:${'a'.repeat(24)}`): Archived {
  const { data } = composeMessage({ did: sender, convoId }, { text: `message ${String(seq)} of the benchmark` })
  return { seq, sender, deviceId: 'phone', createdAt: new Date(1e12 + seq * 1000).toISOString(), data, typed: true }
}

/** Writes messages as the device would have received them, which is much faster than sending them. */
export function receive(values: Map<string, Uint8Array>, id: string, count: number, sender?: string): void {
  for (let i = 0; i < count; i++) values.set(`message/${id}/${String(i)}`, encode(message(id, i + 1, sender)).slice())
  const head = decode(values.get(`conversation/${id}`) ?? []) as { inline: [string, Uint8Array][] }
  const grow = (bytes: Uint8Array) => {
    const main = decode(bytes) as { info: object }
    return encode({ ...main, info: { ...main.info, messageCount: count } }).slice()
  }
  const key = `part/conversation/${id}/main`
  const outside = values.get(key)
  if (outside) values.set(key, grow(outside))
  const inline = head.inline.map(([name, bytes]) => [name, name === 'main' ? grow(bytes) : bytes])
  values.set(`conversation/${id}`, encode({ ...head, inline }))
}

/** Fills a store, and returns a function that measures opening it. */
async function prepare(cluster: Cluster, origin: Origin, count: number) {
  const values = new Map<string, Uint8Array>()
  let reads = 0
  const store: OpenStore = {
    get: key => Promise.resolve((reads++, values.get(key)?.slice())),
    set: (key, value) => Promise.resolve(void values.set(key, value)),
    delete: key => Promise.resolve(void values.delete(key)),
    close: () => Promise.resolve(),
  }
  const did = `did:plc:${randomId()}`
  const options: Options = {
    ...{ service: cluster.url, did, deviceId: 'laptop', token: () => cluster.token(did) },
    store: { open: () => Promise.resolve(store) },
    identity: { verify: () => Promise.resolve(true) },
  }
  const first = await Catbird.open(options)
  const { id, info } = await first.create()
  await first.close()
  if (origin === 'received') receive(values, id, count)

  options.fetch = () => Promise.reject(new Error('offline'))
  const client = await Catbird.open(options)
  for (let at = 0; origin === 'imported' && at < count; at += PAGE)
    await client.gateway.call(
      'importMessages',
      info,
      Array.from({ length: PAGE }, (_, i) => message(id, at + i + 1)),
    )
  await client.conversation(id).timeline()
  // The client stores the texts for searching in the background.
  for (let seen = -1; seen < reads; await sleep(3000)) seen = reads
  await client.close()

  return async () => {
    const [start, before] = [performance.now(), reads]
    const opened = await Catbird.open(options)
    const { entries } = await opened.conversation(id).timeline()
    const cost = { ms: performance.now() - start, reads: reads - before }
    const last = entries.at(-1)
    assert.deepEqual([entries.length, last?.kind === 'message' && last.seq], [50, count])
    await opened.close()
    return cost
  }
}

export async function timeline(cluster: Cluster): Promise<void> {
  for (const origin of ['received', 'imported'] as const) {
    const [openSmall, openLarge] = [await prepare(cluster, origin, SMALL), await prepare(cluster, origin, LARGE)]
    const rounds = []
    for (let i = 0; i < ROUNDS; i++) rounds.push({ small: await openSmall(), large: await openLarge() })
    for (const field of ['ms', 'reads'] as const)
      report(
        `opening a client and a timeline of ${origin} messages, ${field}`,
        [`${String(SMALL)} messages`, rounds.map(r => r.small[field])],
        [`${String(LARGE)} messages`, rounds.map(r => r.large[field])],
        TARGET,
      )
  }
}
