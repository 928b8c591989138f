// Gives imported messages their place by time, among each other and among the stored ones. No row ever moves: the
// timeline is a sequence of ranges of lists.
import { MAIN, PAGE_ROWS, type Rows } from './rows.js'

/** Beyond this number of runs, a message follows the one that was imported last. */
const MAX_RUNS = 512
const IMPORTED = 'imported'

/** A range of a list. Without `to`, it includes the rows that are added later. */
export interface Range {
  list: string
  from?: number
  to?: number
}

/** A range with the time of its first row. */
export interface Run extends Range {
  since: number
}

type Index = Rows<{ runs: Run[] }>

/** The rows of the main list that come after all imported ones. */
const tailOf = (runs: Run[]) => ({ list: MAIN, from: runs.findLast(({ list }) => list === MAIN)?.to ?? 0 })

/** Returns what the timeline shows, oldest first. */
export const rangesOf = (runs: Run[]): Range[] => [...runs, tailOf(runs)]

export const contains = ({ list, from = 0, to = Infinity }: Range, place: { list: string; index: number }) =>
  list === place.list && from <= place.index && place.index < to

/** Returns the list to which a row with this time must be added. To make room for it, a run may be split. */
export async function listFor(rows: Index, time: number): Promise<string> {
  const { runs } = rows.progress
  if (runs.length >= MAX_RUNS) return IMPORTED
  const tail = tailOf(runs)
  const to = await firstAfter(rows, tail, time)
  if (to > tail.from) {
    const since = Math.min(time, Math.max(await timeAt(rows, MAIN, tail.from), runs.at(-1)?.since ?? 0))
    runs.push({ ...tail, to, since })
  }
  const at = runs.findLastIndex(({ since }) => since <= time)
  await split(rows, at, time)
  const run = runs[at]
  if (run && run.to === undefined) return run.list
  const from = rows.count(IMPORTED)
  for (const open of runs) if (open.list === IMPORTED) open.to ??= from
  runs.splice(at + 1, 0, { list: IMPORTED, from, since: time })
  return IMPORTED
}

/** Makes the rows of a run that are later than `time` a run of their own. */
async function split(rows: Index, at: number, time: number): Promise<void> {
  const { runs } = rows.progress
  const run = runs[at]
  if (!run) return
  const cut = await firstAfter(rows, run, time)
  if (cut < (run.to ?? rows.count(run.list)))
    runs.splice(at, 1, { ...run, to: cut }, { ...run, from: cut, since: await timeAt(rows, run.list, cut) })
}

/**
 * Moves stored messages before the imported ones that are newer: an archive can be ahead of the device.
 * Reports whether there were any.
 */
export async function placeStored(rows: Index): Promise<boolean> {
  const { runs } = rows.progress
  const start = tailOf(runs).from
  while (runs.length > 0 && runs.length < MAX_RUNS && tailOf(runs).from < rows.count(MAIN)) {
    const tail = tailOf(runs)
    const time = await timeAt(rows, MAIN, tail.from)
    const at = runs.findLastIndex(({ list, since }) => list === MAIN || since <= time)
    if (runs[at]?.list !== MAIN) await split(rows, at, time)
    const [previous, next] = [runs[at], runs[at + 1]]
    if (!next) break
    const to = await firstAfter(rows, tail, next.since)
    if (to === tail.from) break
    if (previous?.list === MAIN) previous.to = to
    else runs.splice(at + 1, 0, { ...tail, to, since: time })
  }
  return tailOf(runs).from > start
}

async function firstAfter(rows: Index, { list, from = 0, to = rows.count(list) }: Range, time: number) {
  if (from === to || (await timeAt(rows, list, to - 1)) <= time) return to
  if ((await timeAt(rows, list, from)) > time) return from
  let [low, high] = [from, to - 1]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if ((await timeAt(rows, list, middle)) <= time) low = middle + 1
    else high = middle
  }
  return low
}

/** An event has the time at which the device learned of it, but it is no newer than the next message. */
async function timeAt(rows: Index, list: string, index: number): Promise<number> {
  let time = Infinity
  for (let at = index; at < Math.min(rows.count(list), index + PAGE_ROWS); at++) {
    const row = await rows.get(list, at)
    if (row.kind === 'message') return Math.min(time, Date.parse(row.source.at))
    if (list !== MAIN && 'at' in row) return Date.parse(row.at)
    if ('at' in row) time = Math.min(time, Date.parse(row.at))
  }
  return time
}
