// Measures the command `catbird` on a device with 300 (CHATS) conversations of two members:
//   - the CPU time of a `send` that opens the store itself,
//   - the time of a `send` beside `serve`, against that of an empty Node program,
//   - whether `serve` keeps up with 30 webhooks a second for two minutes (SECONDS), and its memory.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Catbird, memoryStore, repositoryIdentity, type DeviceRecord, type Store } from '@catbird/client'
import { fileStore } from '@catbird/client/node'
import { randomId } from '../src/base/bytes.js'
import { STORE } from '../src/cli/home.js'
import { atMost, inTurns, median, report, setting } from './bench-figures.js'
import type { Cluster } from './support/cluster.js'
import { Command } from './support/command.js'
import { PASSWORD, startPds } from './support/httppds.js'

const CHATS = setting('CHATS', 300, 2)
const ROUNDS = setting('ROUNDS', 11, 1)
const SECONDS = setting('SECONDS', 120, 2)
const RATE = 30
const PRINT_CPU = `--import=data:text/javascript,process.on('exit',()=>console.log(JSON.stringify(process.cpuUsage())))`

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now()
  await work()
  return performance.now() - start
}

async function megabytesOf(pid?: number): Promise<number> {
  return Number((await promisify(execFile)('ps', ['-o', 'rss=', '-p', String(pid)])).stdout) / 1024
}

export async function command(cluster: Cluster): Promise<void> {
  const records = new Map<string, Map<string, DeviceRecord>>()
  const recordsOf = (did: string) => records.get(did) ?? records.set(did, new Map()).get(did)!
  const [pds, home] = [await startPds(cluster, recordsOf), mkdtempSync(join(tmpdir(), 'catbird-bench-'))]
  const cleanups: (() => unknown)[] = [() => pds.close()]
  const identity = repositoryIdentity({
    plcDirectory: pds.url,
    allowLocalhost: true,
    putRecord: ({ repo, rkey, record }) => Promise.resolve(recordsOf(repo).set(rkey, record)),
  })
  const open = (did: string, deviceId: string, store: Store) =>
    Catbird.open({ service: cluster.url, did, deviceId, token: () => cluster.token(did), store, identity })
  try {
    const [did, catbird] = [`did:plc:${randomId()}`, new Command(home)]
    assert.equal((await catbird.run(pds.login(did), '', { CATBIRD_PASSWORD: PASSWORD })).stderr, '')
    const reader = await open(`did:plc:${randomId()}`, 'laptop', memoryStore())
    cleanups.push(() => reader.close())
    const me = await open(did, [...recordsOf(did).keys()].join(), fileStore(join(home, STORE)))
    for (let i = 0; i < CHATS; i++) {
      const { id } = await me.create({ name: `Team ${String(i)}`, members: [reader.did] })
      while (!reader.inbox().some(chat => chat.id === id && chat.info.status === 'active'))
        await new Promise(resolve => void cleanups.push(reader.on('change', resolve)))
      await reader.conversation(id).post('Hello')
    }
    await me.catchUp()
    await me.close()

    const send = ['send', 'Team 0', 'The build has failed.']
    const [cpu = []] = await inTurns([send], ROUNDS, async args => {
      const { code, stdout, stderr } = await catbird.run(args, '', { NODE_OPTIONS: PRINT_CPU })
      assert.equal(code, 0, stderr)
      const { user, system } = JSON.parse(stdout) as NodeJS.CpuUsage
      return (user + system) / 1000
    })
    console.log(`a send alone: ${median(cpu).toFixed(0)} ms of CPU time, ${atMost(1000, median(cpu))}`)

    const serve = catbird.start({ after: stop => void cleanups.push(stop as () => unknown) }, 'serve', '--listen', '0')
    await serve.line()
    const url = await catbird.ok('hook', 'Team 0')
    const node = new Command(home, [process.execPath])
    const sides = [() => node.ok('-e', ''), () => catbird.ok(...send)]
    const [empty = [], beside = []] = await inTurns(sides, 3 * ROUNDS, timeOf)
    report('a send beside serve, in ms', ['Node', empty], ['send', beside], 2)

    const chat = reader.inbox().find(({ info }) => info.name === 'Team 0')!
    const [memory, answers, start] = [[] as Promise<number>[], [] as Promise<string>[], performance.now()]
    for (let i = 1; i <= RATE * SECONDS; i++) {
      await sleep(start + (1000 * i) / RATE - performance.now())
      const init = { method: 'POST', body: `Alert ${String(i)}`, headers: { 'idempotency-key': String(i) } }
      answers.push(fetch(url, init).then(response => response.text()))
      if (i % RATE === 0) memory.push(megabytesOf(serve.pid))
    }
    const lag = await timeOf(async () => {
      for await (const { text } of chat.messages({
        from: chat.info.messageCount - 1,
        signal: AbortSignal.timeout(60_000),
      }))
        if (text === `Alert ${String(RATE * SECONDS)}`) break
    })
    const refused = (await Promise.all(answers)).filter(text => text !== 'ok').length
    console.log(`serve: ${String(refused)} refused, ${atMost(0, refused)}`)
    console.log(`  the last message arrives after ${lag.toFixed(0)} ms, ${atMost(1000, lag)}`)
    const sizes = await Promise.all(memory)
    const quarter = (n: number) => sizes.slice(Math.floor((n * SECONDS) / 4), Math.ceil(((n + 1) * SECONDS) / 4))
    report('  its memory, in MB', ['second quarter', [median(quarter(1))]], ['last', [median(quarter(3))]], 1.1)
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
    rmSync(home, { recursive: true })
  }
}
