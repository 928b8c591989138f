// Measures the peak memory of a process that sends and receives a large message, with release 0.7 and the current client.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { inTurns, moduleOf, reportVersions, setting, VERSIONS } from './bench-figures.js'
import type { Cluster } from './support/cluster.js'

const TIMEOUT_MS = 180_000

export async function memory(cluster: Cluster): Promise<void> {
  const peaks = await inTurns(VERSIONS, setting('ROUNDS', 3, 1), async version => {
    const child = fork('build/test/bench-memory-child.js', [moduleOf(version), cluster.url])
    try {
      const [bytes] = (await once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [number]
      return bytes / 1e6
    } finally {
      child.kill()
    }
  })
  reportVersions('peak memory of a process that sends and receives one 9 MB message, in MB', peaks)
}
