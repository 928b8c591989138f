// Measures how long a device takes to show one new message in each of 2,000 (CHATS) conversations: release 0.7 beside
// the current client. Each opens a copy of the same fileStore in a new process, on one node with the default rate limit.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Catbird, memoryStore } from '@catbird/client'
import type * as node from '@catbird/client/node'
import type { Job } from './bench-catchup-child.js'
import { measure, optionsFor, until } from './bench-catchup.js'
import { BRIEF, inTurns, moduleOf, report, setting, VERSIONS, type Version } from './bench-figures.js'
import { Cluster } from './support/cluster.js'
import { importClient } from './support/released.js'

const CHATS = setting('CHATS', 2000, 5)
const ROUNDS = setting('ROUNDS', 3, 1)
const MAX_RATIO = 1.18
/** The time in which an account gets its whole burst of requests back. */
const REFILL_MS = BRIEF ? 0 : 4000

/** Returns a job for each version. Their device has missed a message in each conversation. */
async function prepare(cluster: Cluster, root: string): Promise<Job[]> {
  const options = optionsFor(cluster, memoryStore())
  const directoryOf = (version: Version) => join(root, String(VERSIONS.indexOf(version)))
  const open = async (version: Version) => {
    const { fileStore } = (await import(new URL('node.js', moduleOf(version)).href)) as typeof node
    return (await importClient(moduleOf(version))).Catbird.open({ ...options, store: fileStore(directoryOf(version)) })
  }
  const [reader, sender] = [await open('release 0.7'), await Catbird.open(optionsFor(cluster, memoryStore()))]
  try {
    for (let i = 0; i < CHATS; i++) {
      const chat = await reader.create({ members: [sender.did] })
      await until(sender, () => sender.conversations().some(({ id }) => id === chat.id))
      await sender.conversation(chat.id).accept()
      await sender.conversation(chat.id).updateKeys() // Otherwise that commit would come with the first message.
      await chat.post('Hello')
    }
    await reader.close()
    await cluster.configure({ RATE_LIMIT_RPS: '50' })
    cpSync(directoryOf('release 0.7'), directoryOf('current'), { recursive: true })
    // A restart changes the tags of all members, as a restore does. This opening takes the new ones.
    const upgraded = await open('current')
    await upgraded.catchUp()
    await upgraded.close()
    for (const chat of sender.conversations()) await chat.post('Climbing on Thursday?')
  } finally {
    await Promise.all([reader.close(), sender.close()])
  }
  const shared = { service: cluster.url, did: options.did, unread: CHATS }
  return VERSIONS.map(version => ({ ...shared, module: moduleOf(version), directory: directoryOf(version) }))
}

export async function opening(): Promise<void> {
  const [cluster, root] = [await Cluster.start({}, 1), mkdtempSync(join(tmpdir(), 'catbird-opening-'))]
  try {
    const cpu: string[] = []
    const [released = [], current = []] = await inTurns(await prepare(cluster, root), ROUNDS, async job => {
      await sleep(REFILL_MS)
      const cost = await measure(job)
      cpu.push(cost.cpu.toFixed())
      return cost.elapsed
    })
    const name = `opening with news in ${String(CHATS)} conversations, in ms`
    report(name, [VERSIONS[0], released], [VERSIONS[1], current], MAX_RATIO)
    console.log(`  CPU time of the clients, in turn: ${cpu.join(', ')}`)
  } finally {
    await cluster.close()
    rmSync(root, { recursive: true, force: true })
  }
}
