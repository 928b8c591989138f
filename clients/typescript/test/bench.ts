// Runs the benchmarks of the client: all of them, or those that FIGURES names. BRIEF=1 only checks that they work.
import { list, live, scan } from './bench-browser.js'
import { catchup } from './bench-catchup.js'
import { command } from './bench-command.js'
import { commit } from './bench-commit.js'
import { disk } from './bench-disk.js'
import { large, largest } from './bench-large.js'
import { memory } from './bench-memory.js'
import { opening } from './bench-opening.js'
import { page } from './bench-page.js'
import { search } from './bench-search.js'
import { largeShare, share } from './bench-share.js'
import { timeline } from './bench-timeline.js'
import { upload } from './bench-upload.js'
import { Cluster } from './support/cluster.js'

// A child process starts with its parent's peak memory, so `memory` runs while this process is small.
const figures: Record<string, (cluster: Cluster) => Promise<void>> = {
  memory,
  upload,
  timeline,
  catchup,
  opening,
  disk,
  page,
  search,
  list,
  scan,
  live,
  large,
  largest,
  share,
  largeShare,
  commit,
  command,
}
const chosen = process.env.FIGURES?.match(/\S+/g) ?? Object.keys(figures)
const unknown = chosen.filter(name => !(name in figures))
if (unknown.length > 0) throw new Error(`unknown figure ${unknown}: choose from ${Object.keys(figures).join(', ')}`)

const cluster = await Cluster.start()
try {
  for (const [name, measure] of Object.entries(figures)) if (chosen.includes(name)) await measure(cluster)
} finally {
  await cluster.close()
}
