import type { Events } from '../api/methods.gen.js'
import { RESPONSE_TIMEOUT_MS } from '../api/probe.js'
import { backoff, Deferred } from '../base/async.js'
import type { WorkerContext } from './context.js'

type Payload<K extends keyof Events> = Events[K] extends Record<string, never> ? unknown : Events[K]

export type ServerEvent = { [K in keyof Events]: { kind: K } & Payload<K> }[keyof Events] | { kind: 'disconnected' }

// Browsers do not expose pings. With a server that sends no heartbeats, an idle connection looks like a broken one.
const SILENCE_TIMEOUT_MS = 120_000
// How late a heartbeat may be. It has its own timer, so a busy event loop cannot use the time up.
const GRACE_MS = 3000

/** The connection for live events. */
export class Subscription {
  /** Resolves when the current attempt, or the pause after it, must end. */
  #restart = new Deferred<'restart'>()

  constructor(private readonly context: WorkerContext) {}

  /** Delivers live events until the lifetime ends, and reconnects with backoff. */
  async run(onEvent: (event: ServerEvent) => void): Promise<void> {
    const { context } = this
    const { lifetime, registration } = context
    for (let failures = 0; !lifetime.reason; failures++) {
      const restart = (this.#restart = new Deferred()).promise
      try {
        // The WebSocket API does not expose a 401 response, so this call renews an expired session first.
        if ((await Promise.race([registration.check(2), restart])) !== 'restart')
          await connect(context, restart, event => {
            context.api.bundle?.noteEvent(event.kind)
            if (event.kind === 'ready') failures = 0
            if (event.kind === 'ready' || event.kind === 'devices') context.directory.refreshOwn.wake()
            onEvent(event)
          })
      } catch (error) {
        context.report(error)
      }
      context.api.bundle?.noteEvent('disconnected')
      onEvent({ kind: 'disconnected' })
      // A network that has just returned may still refuse the first attempt, so the backoff starts over.
      if (await Promise.race([lifetime.sleep(backoff(failures + 2)), restart])) failures = -1
    }
  }

  /** Drops the connection, and connects without a pause. */
  restart(): void {
    this.context.api.reconnect()
    this.#restart.resolve('restart')
  }
}

async function connect(
  { api, lifetime }: WorkerContext,
  restart: Promise<unknown>,
  onEvent: (event: ServerEvent) => void,
): Promise<void> {
  const Socket = globalThis.WebSocket ?? (await import('ws')).default
  const query = 'heartbeat=true&devices=true&bookmarks=true&preferences=true&links=true&calls=true'
  const url = `${api.http.url('subscribeEvents').href.replace(/^http/, 'ws')}?${query}`
  const socket = new Socket(url, ['xrpc.v1.json', `bearer.${await api.session.accessToken()}`])
  const ended = new Deferred()
  const end = () => ended.resolve()
  let timer = setTimeout(end, RESPONSE_TIMEOUT_MS)
  let silenceMs = SILENCE_TIMEOUT_MS
  socket.onclose = socket.onerror = end
  socket.onmessage = ({ data }) => {
    try {
      const { payload } = JSON.parse(data)
      if (payload.heartbeatMs > 0) silenceMs = Math.min(payload.heartbeatMs, SILENCE_TIMEOUT_MS)
      clearTimeout(timer)
      timer = setTimeout(() => (timer = setTimeout(end, GRACE_MS)), silenceMs)
      const event: ServerEvent = { ...payload, kind: payload.$type.split('#')[1] }
      if (event.kind === 'ready' && event.calls) api.calls.open(frame => socket.send(frame))
      if (event.kind === 'result') api.calls.settle(event)
      else onEvent(event)
    } catch (error) {
      ended.reject(error)
    }
  }
  globalThis.addEventListener?.('offline', end)
  try {
    await lifetime.during(() => Promise.race([ended.promise, restart]), end)
  } finally {
    globalThis.removeEventListener?.('offline', end)
    clearTimeout(timer)
    api.calls.close()
    socket.onmessage = null
    socket.close()
  }
}
