import { execFileSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import type * as current from '@catbird/client'

export const RELEASE = '21f0b9e'

/** Builds the released client if necessary, and returns the URL of its module. */
export function releasedUrl(): string {
  const script = ['../../tools/released-client.sh', RELEASE]
  const directory = execFileSync('sh', script, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()
  return pathToFileURL(`${directory}/dist/index.js`).href
}

/** The released client has the current types, but lacks what was added since. */
export const importClient = (url: string): Promise<typeof current> => import(url)
