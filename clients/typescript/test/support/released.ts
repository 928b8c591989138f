import { execFileSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import type * as current from '@catbird/client'

/** The previous release. It is the only one that tests and benchmarks build: test/stores has what the others stored. */
export const RELEASE = '81a34f25'

/** Builds a released client if necessary, and returns the URL of its module. */
export function releasedUrl(commit = RELEASE): string {
  const script = ['../../tools/released-client.sh', commit]
  const directory = execFileSync('sh', script, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()
  return pathToFileURL(`${directory}/dist/index.js`).href
}

/** The released client has the current types, but lacks what was added since. */
export const importClient = (url: string): Promise<typeof current> => import(url)
