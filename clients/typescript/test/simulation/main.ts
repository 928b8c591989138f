// Runs many seeds of the simulation: 1 to 200 and 40 ordinary months, or those in SEED, such as 7 or 1-20,35.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { Cluster } from '../support/cluster.js'
import { releasedUrl } from '../support/released.js'
import { reviewExcuses } from './excuses.js'
import { simulate } from './run.js'
import { countEach, summarize, type Tally } from './tally.js'
import { FIRST_MONTH } from './world.js'

const STEPS = 30
const MAX_PROCESSES = 4
const tallies: Tally[] = []

function parseSeeds(text: string): number[] {
  return text.split(',').flatMap(range => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? []
    if (!first || Number(last) < Number(first)) throw new Error('SEED must list numbers or ranges, such as 1-20,35')
    return Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i)
  })
}

/** Each process has its own cluster, because a run restores the database. Reports whether all seeds have passed. */
async function runHere(seeds: number[]): Promise<boolean> {
  const cluster = await Cluster.start()
  const failed: number[] = []
  for (const seed of seeds) {
    try {
      const { ledger, views, kind, attacks, imports, tally } = await simulate(cluster, seed, STEPS)
      // A month has few excuses, and would only raise the ceilings of the other runs.
      if (seed < FIRST_MONTH) tallies.push(tally)
      if (seed < FIRST_MONTH) process.send?.(tally)
      const reasons = new Set(views.flatMap(view => view.gaps.map(gap => gap.reason)))
      const shown = views.reduce((sum, view) => sum + view.messages.length, 0)
      console.log(
        `seed ${seed} (${kind}${[...(attacks ?? [])].map(name => `, ${name}`).join('')}): ${ledger.sent.size} sent, ${shown} shown, ${imports} imports, ${tally.events.length} events, excuses: ${countEach(tally.excuses)}, gaps: ${[...reasons].join(', ') || 'none'}`,
      )
    } catch (error) {
      failed.push(seed)
      console.log(`\n${error instanceof Error ? error.message : error}\n`)
    }
  }
  await cluster.close()
  if (failed.length > 0) console.log(`failed seeds: ${failed.join(',')}`)
  return failed.length === 0
}

async function runInChildren(seeds: number[], count: number): Promise<boolean> {
  const exits = Array.from({ length: count }, (_, i) => {
    const SEED = seeds.filter((_, n) => n % count === i).join()
    const child = fork(process.argv[1]!, { env: { ...process.env, SEED } })
    process.once('exit', () => child.kill())
    child.on('message', tally => tallies.push(tally as Tally))
    return once(child, 'exit')
  })
  process.once('SIGTERM', () => process.exit(1))
  return (await Promise.all(exits)).every(([code]) => code === 0)
}

const seeds = parseSeeds(process.env.SEED || '1-200,1001-1040')
releasedUrl() // A build during a run would stop all devices.
const processes = process.send ? 1 : Math.min(seeds.length, availableParallelism(), MAX_PROCESSES)
process.exitCode = (await (processes > 1 ? runInChildren(seeds, processes) : runHere(seeds))) ? 0 : 1
if (!process.send) {
  const { lines, exceeded } = reviewExcuses(tallies.map(tally => tally.excuses))
  console.log(['', summarize(tallies), 'How often each excuse has applied, and its ceiling:', ...lines].join('\n'))
  if (exceeded.length > 0) {
    console.log(['', 'These excuses are above their ceiling:', ...exceeded].join('\n'))
    process.exitCode = 1
  }
}
