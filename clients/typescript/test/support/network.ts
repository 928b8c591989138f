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
