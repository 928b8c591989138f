// The lines between a test and the app. Each side calls the other's functions, with JSON that may contain bytes.
import { fromBase64, toBase64 } from '../../src/base/bytes.js'

/** Tells these lines from the prompts of Hermes. */
export const MARK = '@@'

type Functions = Record<string, (...args: never[]) => unknown>
type Line = { id: number; name?: string; args?: never[]; value?: unknown; error?: { code?: string; message: string } }

export type Call<F extends Functions> = <N extends keyof F & string>(
  name: N,
  ...args: Parameters<F[N]>
) => Promise<Awaited<ReturnType<F[N]>>>

function pack(_: string, value: unknown): unknown {
  if (value === undefined) return { $undefined: true }
  if (value instanceof ArrayBuffer) return { $buffer: toBase64(new Uint8Array(value)) }
  return value instanceof Uint8Array ? { $view: toBase64(value) } : value
}

function unpack(_: string, value: unknown): unknown {
  const { $view, $buffer, $undefined } = Object(value) as Record<string, string | undefined>
  if ($undefined) return undefined
  if ($buffer !== undefined) return fromBase64($buffer).buffer
  return $view === undefined ? value : fromBase64($view)
}

/** Hermes reads and prints only ASCII reliably. */
export const toAscii = (text: string) =>
  text.replace(/[^ -~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

export class Wire<Remote extends Functions> {
  /** What the other side can call. */
  readonly functions: Functions = {}
  readonly #waiting = new Map<number, (line: Line) => void>()
  #lastId = 0

  constructor(private readonly write: (line: string) => void) {}

  readonly call: Call<Remote> = (name, ...args) =>
    new Promise((resolve, reject) => {
      this.#waiting.set(++this.#lastId, ({ value, error }) => {
        if (error) reject(Object.assign(new Error(), error))
        else resolve(value as never)
      })
      this.#send({ id: this.#lastId, name, args: args as never[] })
    })

  receive(text: string): void {
    const line = JSON.parse(text, unpack) as Line
    const { id, name, args = [] } = line
    if (name === undefined) {
      this.#waiting.get(id)?.(line)
      this.#waiting.delete(id)
      return
    }
    new Promise(resolve => resolve(this.functions[name]!(...args))).then(
      value => this.#send({ id, value }),
      (error: Error & { code?: string }) =>
        this.#send({ id, error: { code: error.code, message: `${error.message}\n${String(error.stack)}` } }),
    )
  }

  /** Rejects the calls that have no result yet. */
  end(message: string): void {
    for (const [id, settle] of this.#waiting) settle({ id, error: { message } })
  }

  #send(line: Line): void {
    this.write(toAscii(JSON.stringify(line, pack)))
  }
}
