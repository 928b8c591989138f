// The client of docs/api.md.
import { randomUUID } from 'node:crypto'
import { on } from 'node:events'
import { WebSocket } from 'ws'

const NAMESPACE = 'blue.catbird.mls'
const TIMEOUT_MS = 60_000

export type Bytes = { $bytes: string }
export type Event = { $type: string; convoId?: string; sender?: string; payload?: Bytes }

export class Refusal extends Error {
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(`${code}: ${message}`)
  }
}

export class Service {
  constructor(
    private readonly url: string,
    private readonly token: string,
  ) {}

  query<T>(method: string, parameters: Record<string, string>) {
    return this.#request<T>(`${method}?${new URLSearchParams(parameters).toString()}`, {})
  }

  procedure<T>(method: string, input: object) {
    return this.#request<T>(method, {
      method: 'POST',
      body: JSON.stringify({ ...input, idempotencyKey: randomUUID() }),
    })
  }

  /** Calls `check` for `#ready` and for each later event, until it returns true. */
  async subscribeUntil(check: (event: Event) => Promise<boolean>) {
    const url = `${this.url.replace('http', 'ws')}/xrpc/${NAMESPACE}.subscribeEvents`
    const socket = new WebSocket(url, ['xrpc.v1.json', `bearer.${this.token}`])
    try {
      for await (const [frame] of on(socket, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) }))
        if (await check((JSON.parse(String(frame)) as { payload: Event }).payload)) return
    } finally {
      socket.terminate()
    }
  }

  async #request<T>(path: string, init: RequestInit) {
    const headers = { authorization: `Bearer ${this.token}`, 'content-type': 'application/json' }
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const response = await fetch(`${this.url}/xrpc/${NAMESPACE}.${path}`, { ...init, headers, signal })
    const body: unknown = await response.json()
    if (response.ok) return body as T
    const { error, message } = body as { error: string; message: string }
    throw new Refusal(error, `${path}: ${message}`)
  }
}
