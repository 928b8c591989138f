// What the benchmarks share: their sizes, their baseline, and how they judge a figure.
import assert from 'node:assert/strict'
import { pathToFileURL } from 'node:url'
import { releasedUrl } from './support/released.js'

/** A brief run only checks that the benchmarks work. It uses little data, and no figure can fail it. */
export const BRIEF = Boolean(process.env.BRIEF)

/** Returns the number in an environment variable, or else the default of this kind of run. */
export const setting = (name: string, full: number, brief: number) =>
  Number(process.env[name] ?? (BRIEF ? brief : full))

export const VERSIONS = ['release 0.7', 'current'] as const
export type Version = (typeof VERSIONS)[number]

/** Returns the URL of a client's dist/index.js. */
export const moduleOf = (version: Version) =>
  version === 'current' ? pathToFileURL('dist/index.js').href : releasedUrl()

/** The current client must keep 85% of the release's speed. */
export const MAX_COST_RATIO = 1 / 0.85

export function median(values: number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  return ((sorted[(sorted.length - 1) >> 1] ?? NaN) + (sorted[sorted.length >> 1] ?? NaN)) / 2
}

/** Returns the verdict on a figure, and makes the run fail if the figure is above its limit. */
export function atMost(limit: number, figure: number): string {
  assert.ok(Number.isFinite(figure), 'the benchmark has measured nothing')
  if (BRIEF) return 'not judged'
  if (figure > limit) process.exitCode = 1
  return `at most ${limit.toLocaleString('en')}: ${figure > limit ? 'DOES NOT HOLD' : 'holds'}`
}

type Series = [label: string, rounds: number[]]

/** Prints the rounds of two sides, and judges the ratio of their medians. */
export function report(name: string, base: Series, measured: Series, limit = MAX_COST_RATIO): void {
  const ratio = median(measured[1]) / median(base[1])
  const list = ([label, rounds]: Series) => `${label}: ${rounds.map(n => n.toFixed(n < 100 ? 1 : 0)).join(', ')}`
  console.log(`${name}\n  ${list(base)}; ${list(measured)}\n  ${ratio.toFixed(3)} ×, ${atMost(limit, ratio)}`)
}

/** Measures the sides in turn, and returns the rounds of each. */
export async function inTurns<T>(sides: readonly T[], rounds: number, measure: (side: T) => Promise<number>) {
  const figures = sides.map((): number[] => [])
  for (let i = 0; i < rounds; i++) for (const [at, side] of sides.entries()) figures[at]?.push(await measure(side))
  return figures
}

/** Reports the rounds of the two VERSIONS. */
export function reportVersions(name: string, [released = [], current = []]: number[][]): void {
  report(name, [VERSIONS[0], released], [VERSIONS[1], current])
}
