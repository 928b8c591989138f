import { backoff, within, type Lifetime } from '../base/async.js'
import { fromBase64 } from '../base/bytes.js'
import { CatbirdError, hasCode, refusesAccount, toError } from '../base/errors.js'
import { parseObject } from '../base/json.js'
import type { AccountOptions } from '../model/types.js'
import { Clock } from './clock.js'
import { PREFIX, ResponseError, type Http, type Method } from './http.js'

const TOKEN_TIMEOUT_MS = 30_000
const MAX_BAN_PAUSE_MS = 60_000
/** How long a caller waits for the server's time, and how soon it is requested again. */
const TIME_PATIENCE_MS = 2000
const TIME_RETRY_MS = 5000
// A single refusal may be a reused token or a key that the server has not fetched yet.
const REFUSALS_UNTIL_SIGNED_OUT = 3

/** The names with which a PDS and the AT Protocol's client libraries report that the user must sign in again. */
const SIGNED_OUT = [
  'AccountTakedown',
  'AuthenticationRequired',
  'AuthMissing',
  'ExpiredToken',
  'InvalidToken',
  'SignedOut',
  'TokenInvalidError',
  'TokenRefreshError',
  'TokenRevokedError',
]

class TokenTimeout extends Error {}

/** Exchanges the app's service tokens for an access token, and learns the server's time from the exchange. */
export class Session {
  readonly clock = new Clock()
  /** Whether the user must sign in before the device can connect. */
  signedOut = false
  /** What the server supports, according to the last session. */
  features: string[] = []
  /** Called when `signedOut` has changed. */
  onChange?: () => void
  /** Called with each new access token before its first use. */
  admit?: (accessToken: string) => Promise<void>
  #accessToken?: Promise<string>
  #refusals = 0
  #timeCheck?: { startedAt: number; done: Promise<void> }
  /** The operator's refusal of the account, and until when it answers calls in place of the server. */
  #ban?: { error: CatbirdError; until: number; count: number }

  constructor(
    private readonly options: Pick<AccountOptions, 'did' | 'token'> & { deviceId?: string },
    private readonly http: Http,
    private readonly lifetime: Lifetime,
  ) {}

  /** Reports whether `error` means that the app's token() did not return. */
  static timedOut(error: CatbirdError): boolean {
    return error.cause instanceof TokenTimeout
  }

  /** Returns the server's time in milliseconds. It is the device's time until there is a session. */
  now(): number {
    return this.clock.isLive ? this.clock.earliest() : Date.now()
  }

  /** Requests the server's time if the clock is in doubt, and waits briefly for it. It never rejects. */
  checkTime(): Promise<void> {
    if (!this.clock.isInDoubt || this.lifetime.reason) return Promise.resolve()
    const startedAt = performance.now()
    if (this.#timeCheck && startedAt < this.#timeCheck.startedAt + TIME_RETRY_MS) return this.#timeCheck.done
    // The old token stays in use until then, because it works while the PDS is down.
    const renew = async () => {
      const token = await (this.clock.isLive ? this.#create() : this.accessToken())
      this.#accessToken = Promise.resolve(token)
    }
    const renewed = renew().catch(() => undefined)
    this.#timeCheck = { startedAt, done: within(TIME_PATIENCE_MS, renewed, () => undefined) }
    return this.#timeCheck.done
  }

  /** A check of the time that has failed without a connection must not delay the next one. */
  noteConnected(): void {
    this.#timeCheck = undefined
    void this.checkTime()
  }

  accessToken(): Promise<string> {
    return (this.#accessToken ??= this.#create().catch((failure: unknown) => {
      this.#accessToken = undefined
      // Without a session the request was not sent, so this error must not count as a refusal of the request.
      const { code, message, cause = failure } = toError(failure, 'NetworkError')
      const text = refusesAccount(code) ? message : `cannot create a session: ${message}` // Apps show a refusal.
      throw new CatbirdError(code, text, { cause, temporary: true })
    }))
  }

  /** Forgets a result of accessToken() that the server has refused. */
  discard(accessToken: Promise<string>): void {
    if (this.#accessToken === accessToken) this.#accessToken = undefined
  }

  /** After a ban, all calls share one request for a session, at intervals that grow to about a minute. */
  noteBan(error: unknown): void {
    if (!(error instanceof ResponseError) || !hasCode(error, 'AccountBanned', 'AccountNotAllowed')) return
    this.#accessToken = undefined
    if (this.#ban && performance.now() < this.#ban.until) return
    const count = (this.#ban?.count ?? 0) + 1
    this.#ban = { error, count, until: performance.now() + backoff(count + 3, MAX_BAN_PAUSE_MS) }
  }

  async #create(): Promise<string> {
    if (this.#ban && performance.now() < this.#ban.until) throw this.#ban.error
    const token = await this.serviceToken('createSession')
    const { accessToken, serverTime, features } = await this.http
      .request('createSession', { deviceId: this.options.deviceId }, token)
      .catch((error: unknown) => {
        this.noteBan(error)
        const refused = error instanceof ResponseError && error.status === 401 && SIGNED_OUT.includes(error.code)
        if (refused && ++this.#refusals >= REFUSALS_UNTIL_SIGNED_OUT) this.#setSignedOut(true)
        throw error
      })
    this.clock.set(serverTime ? Date.parse(serverTime) : Date.now())
    this.#timeCheck = undefined
    this.features = Array.isArray(features) ? features : [] // Release 21f0b9e sends none.
    this.#refusals = 0
    this.#ban = undefined
    this.#setSignedOut(false)
    await this.admit?.(accessToken)
    return accessToken
  }

  /** Gets a token for one request from the app. */
  async serviceToken(method: Method): Promise<string> {
    const onTimeout = () => {
      throw new TokenTimeout(`no result after ${String(TOKEN_TIMEOUT_MS / 1000)} s`)
    }
    try {
      const token = await this.lifetime.limit(TOKEN_TIMEOUT_MS, () => this.options.token(PREFIX + method), onTimeout)
      if (!token) throw new CatbirdError('SignedOut', 'the result is empty')
      // After a switch of accounts, the server would seem to have lost this device and its conversations.
      const issuer = issuerOf(token) ?? this.options.did
      if (issuer !== this.options.did) throw new CatbirdError('SignedOut', `the token is for ${JSON.stringify(issuer)}`)
      return token
    } catch (cause) {
      this.lifetime.throwIfEnded()
      const signedOut = meansSignedOut(cause)
      if (signedOut) this.#setSignedOut(true)
      throw new CatbirdError(signedOut ? 'SignedOut' : 'TokenUnavailable', `token() failed: ${String(cause)}`, {
        cause,
      })
    }
  }

  #setSignedOut(signedOut: boolean): void {
    if (this.signedOut === signedOut) return
    this.signedOut = signedOut
    this.onChange?.()
  }
}

/** Examines the error and its causes, because libraries wrap the errors of the layers below them. */
function meansSignedOut(error: unknown, depth = 4): boolean {
  if (typeof error !== 'object' || error === null || depth === 0) return false
  const { status, code, name, error: xrpcName, cause } = error as Record<string, unknown>
  const names = [code, name, xrpcName, (error.constructor as { name?: string } | undefined)?.name]
  return status === 401 || SIGNED_OUT.some(known => names.includes(known)) || meansSignedOut(cause, depth - 1)
}

/** Returns the account that a JWT names, without verifying it. */
function issuerOf(token: string): string | undefined {
  try {
    const { iss } = parseObject(fromBase64((token.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/'))) ?? {}
    return typeof iss === 'string' ? iss : undefined
  } catch {
    return undefined // The server refuses it.
  }
}
