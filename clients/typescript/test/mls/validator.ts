import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const TIMEOUT_MS = 60_000

interface Request {
  groupInfo: Uint8Array
  commit?: Uint8Array
  stored?: boolean
  repeat?: number
}

/** The server's package mls, in a process of test/mlscheck. It follows one group. */
export class Validator {
  readonly #child = spawn('../../bin/mlscheck', { stdio: ['pipe', 'pipe', 'inherit'] })
  readonly #lines = createInterface(this.#child.stdout)

  /** Sets the group or, with a commit, advances it. Throws the reason of a refusal. */
  async check(request: Request): Promise<{ epoch: number; cpuMs: number }> {
    const base64 = (bytes?: Uint8Array) => bytes && Buffer.from(bytes).toString('base64')
    const line = JSON.stringify({ ...request, groupInfo: base64(request.groupInfo), commit: base64(request.commit) })
    this.#child.stdin.write(`${line}\n`)
    const [reply] = (await once(this.#lines, 'line', { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [string]
    const response = JSON.parse(reply) as { error?: string; epoch: number; cpuMs: number }
    if (response.error) throw new Error(`package mls refused: ${response.error}`)
    return response
  }

  close(): void {
    this.#child.stdin.end()
  }
}
