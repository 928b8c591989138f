// Keeps lookups within the rate limits of the hosts that answer them. A limit usually applies to an IP address, so all
// devices in one room share it. Each device therefore stops early, and leaves the rest to more urgent requests.
import { within } from '../base/async.js'
import { BoundedMap } from '../base/boundedmap.js'
import { HostPaused } from '../model/identity.js'

/** What a lookup is for. A key is urgent because messages wait for it. A name, a handle or a picture can come later. */
export type Urgency = 'key' | 'name'

/** The share of a limit that each kind of lookup leaves unused. The last tenth is for people who sign in. */
const RESERVE = { key: 0.1, name: 0.5 }
const MAX_HOSTS = 1000
const MAX_PAUSE_MS = 3_600_000
/** Bounds the pause until RateLimit-Reset, because the host's clock may differ from the device's. */
const RESET_MS = { min: 5000, max: 300_000 }
/** The pause after a refusal that names no time. It doubles with each refusal. */
const BACKOFF_MS = { min: 5000, max: 60_000 }
/** How much longer name lookups pause than key lookups, and how long a name lookup waits for running key lookups. */
const HEAD_START_MS = 30_000
const YIELD_MS = 2000
/** A host with fewer accounts may belong to one member, who could use its pauses to delay a group. */
const SHARED_FROM_ACCOUNTS = 5
/** How long a host counts as up after a response. It exceeds the longest wait between two lookups of a key. */
const UP_MS = 90_000

class Host {
  readonly pausedUntil = { key: 0, name: 0 }
  readonly keyRequests = new Set<Promise<unknown>>()
  readonly accounts = new Set<string>()
  refusals = 0
  answeredAt = -Infinity

  constructor(private readonly origin: string) {}

  pause(urgency: Urgency, ms: number): void {
    const { pausedUntil } = this
    const until = performance.now() + Math.min(ms, MAX_PAUSE_MS)
    if (urgency === 'key') pausedUntil.key = Math.max(pausedUntil.key, until)
    pausedUntil.name = Math.max(pausedUntil.name, until + Math.min(ms, HEAD_START_MS))
  }

  /**
   * Applies the rate limit in a response. A refused name lookup pauses no key lookups, because pictures may have a
   * limit of their own.
   */
  note({ status, headers }: Response, urgency: Urgency): void {
    if (status < 500) this.answeredAt = performance.now()
    const retryAfter = retryAfterOf(headers)
    const reset = resetOf(headers)
    if (status === 429 || (status === 503 && retryAfter)) {
      if (performance.now() >= this.pausedUntil[urgency]) this.refusals++
      this.pause(urgency, retryAfter ?? reset ?? Math.min(BACKOFF_MS.min * 2 ** (this.refusals - 1), BACKOFF_MS.max))
      throw this.error(urgency, `it has returned ${String(status)}`)
    }
    if (performance.now() >= this.pausedUntil.name) this.refusals = 0
    const left = Number(headers.get('ratelimit-remaining') ?? NaN) / Number(headers.get('ratelimit-limit') ?? NaN)
    if (reset && left < RESERVE.name) this.pause(left < RESERVE.key ? 'key' : 'name', reset)
  }

  error(urgency: Urgency, why: string): HostPaused {
    const ms = this.pausedUntil[urgency] - performance.now()
    const message = `lookups at ${this.origin} pause for ${String(Math.ceil(ms / 1000))} s: ${why}`
    return new HostPaused(message, ms)
  }
}

/** Returns Retry-After in milliseconds. A browser hides this header unless the host exposes it. */
function retryAfterOf(headers: Headers): number | undefined {
  const value = headers.get('retry-after') ?? ''
  const ms = /^\d+$/.test(value) ? Number(value) * 1000 : Date.parse(value) - Date.now()
  return ms > 0 ? ms : undefined
}

/** The reference PDS sends a Unix time that is rounded down, and other servers a number of seconds. */
function resetOf(headers: Headers): number | undefined {
  const seconds = Number(headers.get('ratelimit-reset'))
  const ms = (seconds + 1) * 1000 - (seconds > 1e9 ? Date.now() : 0)
  return seconds > 0 ? Math.min(Math.max(ms, RESET_MS.min), RESET_MS.max) : undefined
}

/** The pauses of all origins: the PLC directory, PDSes, the hosts of did:web and the handle resolver. */
export class Hosts {
  readonly #hosts = new BoundedMap<string, Host>(MAX_HOSTS)

  /** Records that a key of the account depends on the origin. */
  noteAccount(origin: string, did: string): void {
    const { accounts } = this.#host(origin)
    if (accounts.size < SHARED_FROM_ACCOUNTS) accounts.add(did)
  }

  /** Reports whether several accounts depend on the origin, and the origin has recently responded or been paused. */
  isSharedAndUp(origin: string): boolean {
    const { accounts, answeredAt, pausedUntil } = this.#host(origin)
    return accounts.size >= SHARED_FROM_ACCOUNTS && performance.now() < Math.max(answeredAt, pausedUntil.key) + UP_MS
  }

  /** Throws HostPaused during a pause. */
  check(origin: string, urgency: Urgency): void {
    const host = this.#host(origin)
    if (performance.now() < host.pausedUntil[urgency]) throw host.error(urgency, 'its rate limit is used up')
  }

  /** Sends a request to the origin. Throws HostPaused during a pause, or if the origin refuses and a pause starts. */
  async send(origin: string, urgency: Urgency, request: () => Promise<Response>): Promise<Response> {
    const host = this.#host(origin)
    if (urgency === 'name' && host.keyRequests.size > 0)
      await within<unknown>(YIELD_MS, Promise.allSettled(host.keyRequests), () => undefined)
    this.check(origin, urgency)
    const sent = request()
    if (urgency === 'key') host.keyRequests.add(sent)
    const response = await sent.finally(() => host.keyRequests.delete(sent))
    try {
      host.note(response, urgency)
    } catch (error) {
      response.body?.cancel().catch(() => undefined)
      throw error
    }
    return response
  }

  #host(origin: string): Host {
    const host = this.#hosts.get(origin) ?? new Host(origin)
    this.#hosts.set(origin, host)
    return host
  }
}
