// Measures memory, stored bytes, CPU time and requests: the client of release 0.2 beside the current one.
// Each runs in its own process, and both are members of the same groups.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import type { Commands } from './bench-child.js'
import { invite, inviteWithoutGroup, prepareGroup } from './bench-group.js'
import type { Cluster } from './support/cluster.js'
import { RELEASE, releasedUrl } from './support/released.js'

const MESSAGES = 100
const SENDERS = 20
const PENDING = 150
const COMMAND_TIMEOUT_MS = 180_000

type Result<C extends keyof Commands> = Awaited<ReturnType<Commands[C]>>
type Call = <C extends keyof Commands>(name: C, ...args: Parameters<Commands[C]>) => Promise<Result<C>>
type Usage = Result<'usage'>
/** A value for the released client and for the current one. */
type Both<T> = [released: T, current: T]
type Clients = Both<{ call: Call; did: string }>

const map = <T, U>([a, b]: Both<T>, f: (value: T, i: 0 | 1) => U): Both<U> => [f(a, 0), f(b, 1)]
const each = <T>(clients: Clients, f: (call: Call) => Promise<T>) => Promise.all(map(clients, c => f(c.call)))
const didsOf = (clients: Clients) => clients.map(c => c.did)

/** Runs `work` with a new process and a new account for each version. */
async function withClients<T>(cluster: Cluster, work: (clients: Clients) => Promise<T>): Promise<T> {
  const urls: Both<string> = [releasedUrl(), pathToFileURL('dist/index.js').href]
  const children = map(urls, url => fork('build/test/bench-child.js', [url, cluster.url]))
  const connect = async (child: (typeof children)[0]) => {
    const reply = async () =>
      (await once(child, 'message', { signal: AbortSignal.timeout(COMMAND_TIMEOUT_MS) }))[0].result
    const call = ((...command: unknown[]) => (child.send(command), reply())) as Call
    await reply()
    return { call, did: await call('open') }
  }
  try {
    return await work(await Promise.all(map(children, connect)))
  } finally {
    for (const child of children) child.kill()
  }
}

/** Returns what each client uses during `work`, divided by `count`. */
async function usage(clients: Clients, count: number, work: () => Promise<unknown>): Promise<Both<Usage>> {
  const before = await each(clients, call => call('usage'))
  await work()
  return map(await each(clients, call => call('usage')), (after, i) => ({
    bytes: (after.bytes - before[i].bytes) / count,
    requests: (after.requests - before[i].requests) / count,
    cpuMs: (after.cpuMs - before[i].cpuMs) / count,
  }))
}

/** Adds both clients to a group. Returns the cost of joining, and a function that measures receiving. */
async function enter(cluster: Cluster, clients: Clients, leaves: number, senders: number) {
  const group = await prepareGroup(cluster, leaves, didsOf(clients), senders)
  const joining = await usage(clients, 1, async () => {
    await group.add()
    await each(clients, call => call('joined', 1))
    await each(clients, call => call('accept', group.id))
    await each(clients, call => call('joined', 1)) // A client verifies the members' devices once it has accepted.
  })
  let received = 0
  const receive = (senders: number) =>
    usage(clients, MESSAGES, async () => {
      for (let i = 0; i < MESSAGES; i++) {
        await group.send(i % senders)
        received++
        await each(clients, call => call('received', group.id, received))
      }
    })
  return { id: group.id, joining, receive }
}

const number = (value: number) => value.toLocaleString('en', { maximumSignificantDigits: 3 })

function print(name: string, values: Both<string>, requirement: string, holds: boolean): void {
  console.log(`${name}\n  ${RELEASE}: ${values[0]}\n  current: ${values[1]}`)
  console.log(`  ${requirement}: ${holds ? 'holds' : 'DOES NOT HOLD'}`)
  if (!holds) process.exitCode = 1
}

/** Prints a cost in a small group and in a large one, and checks their ratio. */
function printGrowth(name: string, field: keyof Usage, small: Both<Usage>, large: Both<Usage>, limit: number): void {
  const ratios = map(small, (cost, i) => large[i][field] / cost[field])
  const values = map(ratios, (r, i) => `${number(small[i][field])} and ${number(large[i][field])} (${number(r)} ×)`)
  print(name, values, `at most ${limit} ×`, ratios[1] <= limit)
}

export async function stored(cluster: Cluster): Promise<void> {
  const measure = (leaves: number) =>
    withClients(cluster, async clients => {
      const { receive } = await enter(cluster, clients, leaves, SENDERS)
      return { one: await receive(1), many: await receive(SENDERS) }
    })
  const [small, large] = [await measure(10), await measure(1000)]
  const name = 'bytes stored for one received message, 10 and 1,000 leaves'
  printGrowth(`${name}, one sender`, 'bytes', small.one, large.one, 2)
  printGrowth(`${name}, 8 and ${SENDERS} senders`, 'bytes', small.many, large.many, 2)
}

export async function cpu(cluster: Cluster): Promise<void> {
  const measure = (leaves: number) =>
    withClients(cluster, async clients => {
      const { id, receive } = await enter(cluster, clients, leaves, 1)
      await receive(1) // Warms up the compiler.
      const receiving = await receive(1)
      // The clients send in turn, so that receiving the other's messages does not count.
      const send = async (i: 0 | 1) => {
        await clients[i].call('received', id, (2 + i) * MESSAGES)
        return (await usage(clients, MESSAGES, () => clients[i].call('send', id, MESSAGES)))[i]
      }
      const sending: Both<Usage> = [await send(0), await send(1)]
      return { receiving, sending }
    })
  const [small, large] = [await measure(10), await measure(300)]
  printGrowth('CPU ms to receive a message, 10 and 300 leaves', 'cpuMs', small.receiving, large.receiving, 2)
  printGrowth('CPU ms to send a message, 10 and 300 leaves', 'cpuMs', small.sending, large.sending, 2)
}

export async function join(cluster: Cluster): Promise<void> {
  const measure = (leaves: number) => withClients(cluster, async c => (await enter(cluster, c, leaves, 1)).joining)
  // Linear growth is 3 ×. The tree is padded to a power of two, which can add a little.
  printGrowth('bytes stored while joining, 100 and 300 leaves', 'bytes', await measure(100), await measure(300), 3.3)
}

export async function invitation(cluster: Cluster): Promise<void> {
  await oneMoreInvitation(cluster, invite, 'pending')
  await oneMoreInvitation(cluster, inviteWithoutGroup, 'pending that cannot be joined')
}

function oneMoreInvitation(cluster: Cluster, send: typeof invite, pending: string): Promise<void> {
  return withClients(cluster, async clients => {
    const inviteUpTo = async (from: number, to: number) => {
      for (let i = from; i < to; i++) await send(cluster, didsOf(clients))
      await each(clients, call => call('joined', to))
    }
    await inviteUpTo(0, PENDING)
    const cost = await usage(clients, 1, () => inviteUpTo(PENDING, PENDING + 1))
    const name = `requests caused by one more invitation, with ${PENDING} ${pending}`
    print(
      name,
      map(cost, c => number(c.requests)),
      'at most 5',
      cost[1].requests <= 5,
    )
  })
}

export function memory(cluster: Cluster): Promise<void> {
  return withClients(cluster, async clients => {
    const used = await each(clients, call => call('transfer', 9_000_000))
    const values = map(used, ({ before, peak }) => `${number(peak / 1e6)} MB (${number(before / 1e6)} MB before)`)
    const ratio = used[1].peak / used[0].peak
    const name = 'peak memory of a process that sends and receives one 9 MB message'
    print(name, values, `${number(ratio)} ×, at most a third`, ratio <= 1 / 3)
  })
}
