import type { Events } from '../api/methods.gen.js'
import { RESPONSE_TIMEOUT_MS } from '../api/probe.js'
import { backoff, Deferred } from '../base/async.js'
import { hasCode } from '../base/errors.js'
import type { WorkerContext } from './context.js'

type Payload<K extends keyof Events> = Events[K] extends Record<string, never> ? unknown : Events[K]

export type ServerEvent = { [K in keyof Events]: { kind: K } & Payload<K> }[keyof Events] | { kind: 'disconnected' }

// Browsers do not expose pings. With a server that sends no heartbeats, an idle connection looks like a broken one.
const SILENCE_TIMEOUT_MS = 120_000
// How late a heartbeat may be. This period has its own timer, so that a busy event loop cannot use it up.
const GRACE_MS = 3000
const MAX_SPREAD_MS = 30_000

/** The connection for live events. */
export class Subscription {
  /** Resolves when the current attempt, or the pause after it, must end. */
  #restart = new Deferred<'restart'>()

  constructor(private readonly context: WorkerContext) {}

  /** Delivers live events until the lifetime ends, and reconnects with backoff. */
  async run(onEvent: (event: ServerEvent) => void): Promise<void> {
    const { context } = this
    const { api, lifetime } = context
    for (let failures = 0, isOpening = true; !lifetime.reason; failures++) {
      const restart = (this.#restart = new Deferred()).promise
      let spreadMs = 0
      try {
        const token = await Promise.race([this.#token(isOpening), restart])
        if (token !== 'restart')
          spreadMs = await connect(context, token, restart, event => {
            api.bundle?.noteEvent(event.kind)
            if (event.kind === 'ready') {
              failures = 0
              api.session.noteSubscription(event.serverTime)
            }
            if (event.kind === 'ready' || event.kind === 'devices') context.directory.refreshOwn.wake()
            onEvent(event)
          })
      } catch (error) {
        context.report(error)
      }
      api.session.noteSubscription()
      api.bundle?.noteEvent('disconnected')
      onEvent({ kind: 'disconnected' })
      const pauseMs = backoff(failures + 2) + Math.random() * spreadMs
      // A network that has just returned may still refuse the first attempt, so the backoff starts over.
      isOpening = (await Promise.race([lifetime.sleep(pauseMs), restart])) === 'restart'
      if (isOpening) failures = -1
    }
  }

  /**
   * Returns the token for a subscription. The WebSocket API does not expose a 401 response, so an HTTP request first
   * renews the session if it has ended. An app that is opening or waking up skips that request, unless the device may
   * have to repeat a removal before it sends anything.
   */
  async #token(isOpening: boolean): Promise<string> {
    const { api, registration } = this.context
    const isDirect = isOpening && !registration.hasRemovals
    const onFailure = (error: unknown) => {
      if (hasCode(error, 'TokenUnavailable')) throw error // The request would only call token() again.
    }
    const token = isDirect && (await api.session.subscriptionToken().catch(onFailure))
    if (token) return token
    api.session.noteSubscription()
    await registration.check(isDirect ? 1 : 2)
    return api.session.accessToken()
  }

  /** Drops the connection, and connects without a pause. */
  restart(): void {
    this.context.api.reconnect()
    this.#restart.resolve('restart')
  }
}

/**
 * Serves one connection, and returns the milliseconds over which clients should spread their reconnects. The result is
 * 0 unless the connection closed without warning, in which case all clients of the node may have lost theirs.
 */
async function connect(
  { api, lifetime }: WorkerContext,
  token: string,
  restart: Promise<unknown>,
  onEvent: (event: ServerEvent) => void,
): Promise<number> {
  const query = 'heartbeat=true&devices=true&bookmarks=true&preferences=true&links=true&calls=true'
  const url = `${api.http.url('subscribeEvents').href.replace(/^http/, 'ws')}?${query}`
  const socket = new WebSocket(url, ['xrpc.v1.json', `bearer.${token}`])
  const ended = new Deferred<number>()
  const end = () => ended.resolve(0)
  let timer = setTimeout(end, RESPONSE_TIMEOUT_MS)
  let silenceMs = SILENCE_TIMEOUT_MS
  let spreadMs = 0
  socket.onclose = socket.onerror = () => ended.resolve(spreadMs)
  socket.onmessage = ({ data }) => {
    try {
      const { payload } = JSON.parse(data)
      if (payload.heartbeatMs > 0) silenceMs = Math.min(payload.heartbeatMs, SILENCE_TIMEOUT_MS)
      clearTimeout(timer)
      timer = setTimeout(() => (timer = setTimeout(end, GRACE_MS)), silenceMs)
      const event: ServerEvent = { ...payload, kind: payload.$type.split('#')[1] }
      if (event.kind === 'ready' && payload.spreadMs > 0) spreadMs = Math.min(payload.spreadMs, MAX_SPREAD_MS)
      if (event.kind === 'reconnect') spreadMs = 0
      if (event.kind === 'ready' && event.calls) api.calls.open(frame => socket.send(frame))
      if (event.kind === 'result') api.calls.settle(event)
      else onEvent(event)
    } catch (error) {
      ended.reject(error)
    }
  }
  globalThis.addEventListener?.('offline', end)
  try {
    return await lifetime.during(() => Promise.race([ended.promise, restart.then(() => 0)]), end)
  } finally {
    globalThis.removeEventListener?.('offline', end)
    clearTimeout(timer)
    api.calls.close()
    socket.onmessage = null
    socket.close()
  }
}
