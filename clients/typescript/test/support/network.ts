import { Deferred } from '../../src/base/async.js'
import { methodOf } from './clients.js'

/** A device's way to the server, which a test can cut. */
export class Network {
  /** Selects the requests that fail. */
  refuses: (method?: string) => boolean = () => false
  /** Resolves at the next request that fails. */
  refused = new Deferred()
  readonly calls: (string | undefined)[] = []

  readonly fetch: typeof fetch = (url, init) => {
    if (!this.refuses(methodOf(url))) {
      this.calls.push(methodOf(url))
      return fetch(url, init)
    }
    this.refused.resolve()
    this.refused = new Deferred()
    return Promise.reject(new TypeError('offline'))
  }

  cut(): void {
    this.refuses = () => true
  }

  mend(): void {
    this.refuses = () => false
  }
}

/** Returns a fetch whose responses show a server's clock that is ahead. */
export function withServerClock(server: { aheadMs: number }, inner = fetch): typeof fetch {
  return async (url, init) => {
    const response = await inner(url, init)
    const body = (await response.json()) as { serverTime?: string }
    body.serverTime &&= new Date(Date.parse(body.serverTime) + server.aheadMs).toISOString()
    return Response.json(body, { status: response.status, headers: { 'x-request-id': 'shifted' } })
  }
}

/** Refuses a sender's commit that adds the devices which lack a leaf, so that its message is sent without them. */
export const withoutAddBack: typeof fetch = async (url, init) =>
  methodOf(url) === 'addMembers' && (init?.body as string).includes('"didList":[]')
    ? Response.json({ error: 'InvalidKeyPackage' }, { status: 400 })
    : fetch(url, init)
