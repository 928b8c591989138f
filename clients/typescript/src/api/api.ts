import { backoff, Deferred, type Lifetime } from '../base/async.js'
import { CatbirdError, hasCode, refusesAccount, toError } from '../base/errors.js'
import type { AccountOptions } from '../model/types.js'
import type { Bundle } from './bundle.js'
import { Calls } from './calls.js'
import { Http, isQuery, ResponseError, type Input, type Method, type Output } from './http.js'
import type { MessageView } from './methods.gen.js'
import { Pace, type Origin } from './pace.js'
import { Session } from './session.js'

// The types of the API are generated. See docs/api.md.

export type {
  ConvoView,
  GetDevicesOutput as Devices,
  KnownConvo,
  MemberDevicesView as Member,
  PeriodView as Period,
} from './methods.gen.js'
export type Page = Omit<Output<'getMessages'>, 'messages'> & { messages: Entry[] }
/** An entry of the log. The `epoch` of a commit is the one that it starts. */
export type Entry = Omit<MessageView, 'id' | 'convoId'>
export type Request = { [M in Method]: { method: M; input: Input<M> } }[Method]

export type Caller = { call<M extends Method>(method: M, input: Input<M>, attempts?: number): Promise<Output<M>> }

export const MAX_ATTEMPTS = 8
/** The methods that have their own rate limit, so that a 429 for one of them does not slow down other requests. */
const OWN_LIMITS: Method[] = ['commit', 'removeDevice', 'sendEphemeral']

/** Calls the server, managing the session and retries. After a temporary error, the outcome of a call is unknown. */
export class Api {
  readonly http: Http
  readonly calls = new Calls()
  readonly pace: Pace
  readonly session: Session
  /** Increases whenever contact with the server was interrupted, which is when its database may have been restored. */
  interruptions = 0
  /** Why the account gets no session. If this is set, each request has its own service token. */
  refusal?: CatbirdError['code']
  /** Set for an open device, which has a subscription. */
  bundle?: Bundle
  readonly #pauses = new Set<Deferred>()

  constructor(
    options: AccountOptions & { deviceId?: string },
    private readonly lifetime: Lifetime,
  ) {
    this.pace = new Pace(lifetime)
    this.http = new Http(options, lifetime, headers => {
      this.pace.noteQuota(headers)
    })
    this.session = new Session(options, this.http, lifetime)
  }

  /**
   * Calls the server for the user. If `attempts` is 1 and the connection is interrupted while the request is queued,
   * the request is not sent.
   */
  async call<M extends Method>(
    method: M,
    input: Input<M>,
    attempts = MAX_ATTEMPTS,
    origin: Origin = { priority: 'user' },
  ): Promise<Output<M>> {
    const { interruptions } = this
    const bundled = this.bundle && (await this.bundle.answer(method, input))
    if (bundled) return bundled
    const send = () => {
      // The caller has compared the log with its state, and the database may have been restored since.
      if (attempts === 1 && interruptions !== this.interruptions)
        throw new CatbirdError('Unavailable', 'the connection was interrupted', { temporary: true })
      return this.#attempt(method, input, origin.convoId ?? method)
    }
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.pace.request(origin, send)
      } catch (cause) {
        this.lifetime.throwIfEnded()
        const error = toError(cause)
        if (attempt >= attempts || !isWorthRepeating(error)) throw error
        await this.pause(error, attempt)
      }
    }
  }

  /** Returns a caller for background requests. Those for `convoId` get priority once the user waits for it. */
  background(convoId?: string): Caller {
    return {
      call: (method, input, attempts) => this.call(method, input, attempts, { priority: 'background', convoId }),
    }
  }

  #tokenFor<M extends Method>(method: M, input: Input<M>): Promise<string> {
    const { session } = this
    if (this.refusal) return session.serviceToken(method)
    const removed = method === 'removeDevice' ? (input as Input<'removeDevice'>).deviceId : undefined
    return removed !== undefined && session.needsSignInToRemove(removed) ? session.signIn() : session.accessToken()
  }

  async #attempt<M extends Method>(method: M, input: Input<M>, subject: string): Promise<Output<M>> {
    const session = this.#tokenFor(method, input)
    try {
      const output = await this.http.request(method, input, await session)
      this.pace.noteSuccess()
      return output
    } catch (cause) {
      const error = toError(cause, 'NetworkError', true)
      const { status, retryAfterMs = 0 } = error instanceof ResponseError ? error : {}
      if (status === 401) this.session.discard(session)
      this.session.noteBan(error)
      if (error.temporary && status !== 429) this.interruptions++
      if (!error.temporary) this.pace.noteSuccess()
      else if (status !== 429) this.pace.noteFailure(subject, retryAfterMs)
      else if (!OWN_LIMITS.includes(method)) this.pace.noteRefusal(retryAfterMs)
      throw error
    } finally {
      if (!isQuery(method)) this.bundle?.noteChange(method)
    }
  }

  /** Waits before the next attempt. */
  async pause(error: CatbirdError, attempt: number): Promise<void> {
    const retryAfterMs = error instanceof ResponseError ? error.retryAfterMs : 0
    const ended = new Deferred()
    if (retryAfterMs === 0) this.#pauses.add(ended)
    await Promise.race([this.lifetime.sleep(retryAfterMs + backoff(attempt - 1, 5000)), ended.promise])
    this.#pauses.delete(ended)
  }

  /** Drops the connections that have died, and ends the pauses that the server has not asked for. */
  reconnect(): void {
    this.http.doubtConnections()
    this.pace.noteSuccess()
    for (const pause of this.#pauses) pause.resolve()
  }
}

/** Reports whether a call is retried after this error. Errors that the app must handle at once are not retried. */
export const isWorthRepeating = (error: CatbirdError) =>
  error.temporary &&
  !hasCode(error, 'SignedOut', 'DeviceRemoved', 'PdsTooOld') &&
  !refusesAccount(error.code) &&
  !Session.timedOut(error)
