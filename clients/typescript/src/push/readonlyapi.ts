import { Api } from '../api/api.js'
import type { Input, Method, Output } from '../api/http.js'
import type { Origin } from '../api/pace.js'
import { CatbirdError } from '../base/errors.js'
import type { KeptSession } from './keptsession.js'

const ALLOWED: Method[] = [
  'getBookmark',
  'getCommits',
  'getConvos',
  'getLinks',
  'getMessages',
  'getNotices',
  'getOutdated',
  'getPublicState',
  'getWelcome',
  'acceptConvo',
  'getPushKey',
  'putPushSubscription',
]

/**
 * An Api that leaves the server as the app expects to find it. It may replace the push subscription, because the app
 * registers that again at each connect.
 */
export class ReadOnlyApi extends Api {
  kept?: KeptSession
  #begun?: Promise<void>
  #ahead?: { input: string; page: Output<'getMessages'> }

  /** Fetches a page with its conversation. The next getMessages with this input returns it again. */
  async readAhead(input: Input<'getMessages'>): Promise<Output<'getMessages'>> {
    const page = await this.call('getMessages', { ...input, withConvo: true })
    this.#ahead = { input: JSON.stringify(input), page }
    return page
  }

  /** Resumes or starts a session, and makes no other request. */
  async startSession(): Promise<void> {
    await (this.#begun ??= this.kept?.begin())
    await this.session.accessToken()
  }

  /**
   * Stores the session, or else deletes it. An account has a limited number of sessions, so a leftover one could
   * displace the session of a device.
   */
  async finish(): Promise<void> {
    if (this.session.latest && !(await this.kept?.save())) await super.call('deleteSession', {}, 1)
  }

  override async call<M extends Method>(
    method: M,
    input: Input<M>,
    attempts?: number,
    origin?: Origin,
  ): Promise<Output<M>> {
    // The welcome must stay on the server for the app, because a notification does not store the keys from it.
    if (method === 'confirmWelcome') return { confirmed: true } satisfies Output<'confirmWelcome'>
    if (!ALLOWED.includes(method)) throw new CatbirdError('Unexpected', `a notification must not call ${method}`)
    if (method === 'getMessages' && this.#ahead?.input === JSON.stringify(input)) {
      const { page } = this.#ahead
      this.#ahead = undefined
      return page
    }
    await (this.#begun ??= this.kept?.begin())
    return super.call(method, input, attempts, origin)
  }
}
