import type { Api, Bytes, Entry } from './api.js'
import { backoff, Deferred, type Lifetime } from './async.js'

export type ServerEvent =
  | { kind: 'ready' | 'reconnect' | 'disconnected' }
  | { kind: 'message'; convoId: string; message: Omit<Entry, 'ciphertext'> & Partial<Entry> }
  | { kind: 'changed'; convoId: string; lastSeq: number }
  | { kind: 'convo' | 'welcome'; convoId: string }
  | { kind: 'read'; convoId: string; seq: number }
  | { kind: 'ephemeral'; convoId: string; sender: string; payload: Bytes }

const CONNECT_TIMEOUT_MS = 20_000
// Browsers do not expose pings, so an idle connection is indistinguishable from a broken one.
const SILENCE_TIMEOUT_MS = 120_000

/** Delivers live events until the lifetime ends, and reconnects with backoff. */
export async function subscribe(
  api: Api,
  lifetime: Lifetime,
  onEvent: (event: ServerEvent) => void,
  onError: (error: unknown) => void,
): Promise<void> {
  for (let failures = 0; !lifetime.reason; failures++) {
    try {
      // The WebSocket API does not expose a 401 response, so this call renews an expired session first.
      api.requireListed((await api.call('getDevices', {}, 2)).devices)
      await connect(api, lifetime, event => {
        if (event.kind === 'ready') failures = 0
        onEvent(event)
      })
    } catch (error) {
      onError(error)
    }
    onEvent({ kind: 'disconnected' })
    await lifetime.sleep(backoff(failures + 2))
  }
}

async function connect(api: Api, lifetime: Lifetime, onEvent: (event: ServerEvent) => void): Promise<void> {
  const Socket = globalThis.WebSocket ?? (await import('ws')).default
  const url = api.url('subscribeEvents').href.replace(/^http/, 'ws')
  const socket = new Socket(url, ['xrpc.v1.json', `bearer.${await api.accessToken()}`])
  const ended = new Deferred()
  const end = () => ended.resolve()
  let timer = setTimeout(end, CONNECT_TIMEOUT_MS)
  socket.onclose = socket.onerror = end
  socket.onmessage = ({ data }) => {
    clearTimeout(timer)
    timer = setTimeout(end, SILENCE_TIMEOUT_MS)
    try {
      const { payload } = JSON.parse(data)
      onEvent({ ...payload, kind: payload.$type.split('#')[1] })
    } catch (error) {
      ended.reject(error)
    }
  }
  try {
    await lifetime.during(() => ended.promise, end)
  } finally {
    clearTimeout(timer)
    socket.onmessage = null
    socket.close()
  }
}
