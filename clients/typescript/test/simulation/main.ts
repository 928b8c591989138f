// Runs many seeds of the simulation: 1 to 200, or those in SEED, such as 7 or 1-20.
import { Cluster } from '../support/cluster.js'
import { simulate } from './run.js'

const STEPS = 30
// A run mostly waits. Each needs its own cluster, because it restores the database.
const CLUSTERS = 2

const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(process.env.SEED || '1-200') ?? []
if (!first || Number(last) < Number(first)) throw new Error('SEED must be a number or a range, such as 7 or 1-20')
const seeds = Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i)
const failed: number[] = []

async function run(cluster: Cluster, seed: number): Promise<void> {
  try {
    const { ledger, views } = await simulate(cluster, seed, STEPS)
    const reasons = new Set(views.flatMap(view => view.gaps.map(gap => gap.reason)))
    const shown = views.reduce((sum, view) => sum + view.messages.length, 0)
    console.log(`seed ${seed}: ${ledger.sent.size} sent, ${shown} shown, gaps: ${[...reasons].join(', ') || 'none'}`)
  } catch (error) {
    failed.push(seed)
    console.log(`\n${error instanceof Error ? error.message : error}\n`)
  }
}

async function work(): Promise<void> {
  const cluster = await Cluster.start()
  for (let seed; (seed = seeds.shift()) !== undefined;) await run(cluster, seed)
  await cluster.close()
}

await Promise.all(seeds.slice(0, CLUSTERS).map(work))
if (failed.length > 0) console.log(`failed seeds: ${failed.join(', ')}`)
process.exitCode = failed.length > 0 ? 1 : 0
