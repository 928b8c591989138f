import { backoff, type Lifetime } from '../base/async.js'
import { refusesAccount, toError, type CatbirdError } from '../base/errors.js'
import type { AccountOptions } from '../model/types.js'
import { Http, ResponseError, type Input, type Method, type Output } from './http.js'
import type { MessageView } from './methods.gen.js'
import { Session } from './session.js'

// The types of the API are generated. See docs/api.md.

export type { ConvoView, MemberDevicesView as Member, PeriodView as Period } from './methods.gen.js'
export type Page = Omit<Output<'getMessages'>, 'messages'> & { messages: Entry[] }
export type Devices = Output<'getDevices'>
/** An entry of the log. The `epoch` of a commit is the one that it starts. */
export type Entry = Omit<MessageView, 'id' | 'convoId'>
export type Request = { [M in Method]: { method: M; input: Input<M> } }[Method]

export const MAX_ATTEMPTS = 8

/** Calls the server, managing the session and retries. After a temporary error, the outcome of a call is unknown. */
export class Api {
  readonly http: Http
  readonly session: Session
  /** Increases whenever contact with the server was interrupted, which is when its database may have been restored. */
  interruptions = 0
  /** Why the account gets no session. If this is set, each request has its own service token. */
  refusal?: CatbirdError['code']

  constructor(
    options: AccountOptions & { deviceId?: string },
    private readonly lifetime: Lifetime,
  ) {
    this.http = new Http(options, lifetime)
    this.session = new Session(options, this.http, lifetime)
  }

  async call<M extends Method>(method: M, input: Input<M>, attempts = MAX_ATTEMPTS): Promise<Output<M>> {
    for (let attempt = 1; ; attempt++) {
      const session = this.refusal ? this.session.serviceToken(method) : this.session.accessToken()
      try {
        return await this.http.request(method, input, await session)
      } catch (cause) {
        this.lifetime.throwIfEnded()
        const error = toError(cause, 'NetworkError', true)
        const status = error instanceof ResponseError ? error.status : undefined
        if (status === 401) this.session.discard(session)
        this.session.noteBan(error)
        if (error.temporary && status !== 429) this.interruptions++
        if (attempt >= attempts || !isWorthRepeating(error)) throw error
        await this.pause(error, attempt)
      }
    }
  }

  /** Waits before the next attempt. */
  pause(error: CatbirdError, attempt: number): Promise<void> {
    return this.lifetime.sleep((error instanceof ResponseError ? error.retryAfterMs : 0) + backoff(attempt - 1, 5000))
  }
}

/** Reports whether a call is repeated before its error is passed on. The app must learn of a missing token at once. */
export const isWorthRepeating = (error: CatbirdError) =>
  error.temporary && error.code !== 'SignedOut' && !refusesAccount(error.code) && !Session.timedOut(error)
