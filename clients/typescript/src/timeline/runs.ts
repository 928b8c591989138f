// Keeps imported messages in the order of time, whichever archive brings them first.
import type { Rows } from './rows.js'

/** Beyond this number of runs, a message is added to the end of an existing list. */
const MAX_RUNS = 32

/** A range of a list. Without `to`, it includes the rows that are added later. */
export interface Range {
  list: string
  from?: number
  to?: number
}

/** A range of imported messages, with the time of the first one. */
export interface Run extends Range {
  since: number
}

/** Returns the list to which a message with this time must be added. To make room for it, a run may be split. */
export async function listFor(rows: Rows<{ runs: Run[] }>, time: number): Promise<string> {
  const { runs } = rows.progress
  const at = runs.findLastIndex(({ since }) => since <= time)
  const run = runs[at]
  const nearest = run ?? runs[0]
  if (nearest && runs.length >= MAX_RUNS) return nearest.list
  const added = { list: `import${String(runs.length)}`, since: time }
  if (run) {
    const end = run.to ?? rows.count(run.list)
    const cut = await firstAfter(rows, run, end, time)
    if (cut === end && run.to === undefined) return run.list
    if (cut < end) runs.splice(at, 1, { ...run, to: cut }, { ...run, from: cut, since: await timeAt(rows, run, cut) })
  }
  runs.splice(at + 1, 0, added)
  return added.list
}

async function firstAfter(rows: Rows<unknown>, run: Run, end: number, time: number): Promise<number> {
  if ((await timeAt(rows, run, end - 1)) <= time) return end
  let [low, high] = [run.from ?? 0, end - 1]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if ((await timeAt(rows, run, middle)) <= time) low = middle + 1
    else high = middle
  }
  return low
}

async function timeAt(rows: Rows<unknown>, { list }: Run, index: number): Promise<number> {
  const row = await rows.get(list, index)
  return row.kind === 'message' ? Date.parse(row.source.at) : 0
}
