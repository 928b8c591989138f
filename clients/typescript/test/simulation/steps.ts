// A story takes several steps, and yields the call of each.
import { setTimeout as sleep } from 'node:timers/promises'

export type Steps = Generator<Promise<unknown> | undefined, void>

/** How many steps a story waits for something before it gives up. */
export const PATIENCE = 8
export const WAIT_MS = 250

export function* pause(steps: number): Steps {
  for (let i = 0; i < steps; i++) yield undefined
}

export function* waitFor(condition: () => unknown): Steps {
  for (let i = 0; i < PATIENCE && !condition(); i++) yield sleep(WAIT_MS)
}

/** Waits for work that can take longer than a step, for at most `steps`. */
export function* finish(work: Promise<unknown>, steps = Infinity): Steps {
  const progress = { isDone: false }
  const done = work.then(() => (progress.isDone = true))
  for (let i = 0; i < steps && !progress.isDone; i++) yield done
}
