import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const TIMEOUT_MS = 60_000

interface Request {
  groupInfo: Uint8Array
  commit?: Uint8Array
}

/** A process of test/mlscheck. */
export class MlsCheck {
  readonly #child
  readonly #lines

  constructor(...args: string[]) {
    this.#child = spawn('../../bin/mlscheck', args, { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#lines = createInterface(this.#child.stdout)
  }

  protected async call(request: object): Promise<unknown> {
    const fields = Object.entries(request).map(([name, value]: [string, unknown]) => [
      name,
      value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value,
    ])
    this.#child.stdin.write(`${JSON.stringify(Object.fromEntries(fields))}\n`)
    const [reply] = (await once(this.#lines, 'line', { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [string]
    return JSON.parse(reply)
  }

  close(): void {
    this.#child.stdin.end()
  }
}

/** The server's package mls. It follows one group. */
export class Validator extends MlsCheck {
  /** Sets the group or, with a commit, advances it. Throws the reason of a refusal. */
  async check(request: Request): Promise<{ epoch: number }> {
    const response = (await this.call(request)) as { error?: string; epoch: number }
    if (response.error) throw new Error(`package mls refused: ${response.error}`)
    return response
  }
}
