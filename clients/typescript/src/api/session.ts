import { backoff, Deferred, within, type Lifetime } from '../base/async.js'
import { toBase64 } from '../base/bytes.js'
import { CatbirdError, hasCode, refusesAccount, toError } from '../base/errors.js'
import type { AccountOptions, Removal, Retention } from '../model/types.js'
import { Clock, type Reading } from './clock.js'
import { PREFIX, ResponseError, type Http, type Input, type Method, type Output } from './http.js'
import { claimOf, deviceToken, type SessionKey } from './tokens.js'

const TOKEN_TIMEOUT_MS = 30_000
const MAX_ISSUER_LAG_SECONDS = 5
const MAX_BAN_PAUSE_MS = 60_000
/** How long a caller waits for the server's time, and how soon it is requested again. */
const TIME_PATIENCE_MS = 2000
const TIME_RETRY_MS = 5000
/** An access token is valid for an hour. */
const FRESH_MS = 55 * 60_000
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

/** What a session needs of a device that stays signed in. */
export interface KeyHolder {
  /** The key that starts sessions. Set once the server has stored its public key. */
  readonly key?: SessionKey | undefined
  /** The public key that the server is asked to store when a service token starts a session. */
  readonly signatureKey?: Uint8Array
  noteSignIn?(audience: string, keyStored: boolean): Promise<void>
  /** Returns false if a DeviceRemoved error may refer to an earlier device with the same id. */
  believesRemoval(): boolean
  /** When the device registered, by the server's clock. */
  registeredAt?(): number
  /** Stores a session that the key has started, for the next process. */
  keep?(session: Kept): void
}

/** What another process needs to continue a session. */
export interface Resumable {
  accessToken: string
  features: string[]
  reading: Reading
}

type Created = Output<'createSession'>

/** `startedAt` is by the device's clock. */
export type Kept = Created & { service: string; startedAt: number }

const isFresh = (startedAt: number) => Math.abs(Date.now() - startedAt) < FRESH_MS

const isRefusal = (error: unknown): error is ResponseError => error instanceof ResponseError && error.status === 401

/**
 * Exchanges a service token from the app, or a token that the device signs, for an access token. The response also
 * provides the server's time.
 */
export class Session {
  readonly clock = new Clock()
  /** Whether the user must sign in before the device can connect. */
  signedOut = false
  /** Set if the server reports this device as removed. Only a device that stays signed in keeps running then. */
  removed?: Removal
  holder?: KeyHolder
  /** A request to join, by which a private service may admit the account. */
  link?: Input<'createSession'>['link']
  /** What the server supports, according to the last session. */
  features: string[] = []
  /** The server's retention, according to the last session. */
  retention: Retention = { seconds: 0, minSeconds: 0 }
  /** Called when `signedOut` or `removed` has changed. */
  onChange?: () => void
  /** The last session that this process has started. */
  latest?: Resumable
  /**
   * Called before the first use of a session from a service token. Sessions from the device's key need no such check,
   * because the server refuses the key of a removed device.
   */
  admit?: (accessToken: string) => Promise<void>
  #accessToken?: Promise<string>
  #startedAt?: number
  /** The session of an earlier process, until a subscription has tried it. */
  #kept?: Kept
  /** Resolves with the server's time if the first subscription succeeds. */
  readonly #subscribed = new Deferred<string | undefined>()
  #refusals = 0
  #keyRefusals = 0
  #timeCheck?: { startedAt: number; done: Promise<void> }
  /** The server's refusal of the account or the device. Until `until`, calls fail with `error` without a request. */
  #ban?: { error: CatbirdError; until: number; count: number }

  constructor(
    private readonly options: Pick<AccountOptions, 'did' | 'service' | 'token'> & { deviceId?: string },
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
    // The old token stays in use until the new one arrives, because it works even while the PDS is down.
    const renew = async () => {
      const token = await (this.clock.isLive ? this.#create() : this.accessToken())
      this.#accessToken = Promise.resolve(token)
    }
    const renewed = renew().catch(() => undefined)
    this.#timeCheck = { startedAt, done: within(TIME_PATIENCE_MS, renewed, () => undefined) }
    return this.#timeCheck.done
  }

  /** Checks the time at once, even if a check failed a moment ago while the device was offline. */
  noteConnected(): void {
    this.#timeCheck = undefined
    void this.checkTime()
  }

  accessToken(): Promise<string> {
    return (this.#accessToken ??= this.#create().catch((failure: unknown) => {
      this.#accessToken = undefined
      // Without a session the request was not sent, so this error must not count as a refusal of the request.
      const { code, message, contact, cause = failure } = toError(failure, 'NetworkError')
      const text = refusesAccount(code) ? message : `cannot create a session: ${message}` // Apps show a refusal.
      throw new CatbirdError(code, text, { cause, contact, temporary: true })
    }))
  }

  /**
   * Lets the first subscription try the session of an earlier process. Requests wait for the outcome, which shows that
   * the session is still valid, and brings the server's time.
   */
  tryFirst(kept?: Kept): void {
    if (kept?.service === this.options.service && isFresh(kept.startedAt)) this.#kept = kept
  }

  /**
   * Returns the token for a subscription. A refused subscription gives no reason, so a device with a key first replaces
   * a session that may have expired.
   */
  subscriptionToken(): Promise<string> {
    if (this.holder?.key && !isFresh(this.#startedAt ?? Date.now())) this.#accessToken = this.#startedAt = undefined
    return this.#kept ? Promise.resolve(this.#kept.accessToken) : this.accessToken()
  }

  /** Takes the server's time from a subscription that is ready. `serverTime` is missing if the subscription has ended. */
  noteSubscription(serverTime?: string): void {
    this.#subscribed.resolve(serverTime)
    if (!serverTime) this.#kept = undefined
    else if (this.holder && this.clock.isInDoubt) this.clock.set(Date.parse(serverTime))
  }

  /** Continues a session of an earlier process. If the server refuses it, the next attempt starts a new one. */
  resume({ accessToken, features, reading }: Resumable): void {
    this.clock.set(reading.server + Date.now() - reading.wall)
    this.features = features
    this.#accessToken = Promise.resolve(accessToken)
  }

  /** Forgets a result of accessToken() that the server has refused. */
  discard(accessToken: Promise<string>): void {
    if (this.#accessToken === accessToken) this.#accessToken = undefined
  }

  /** After a ban, all calls share one request for a session, at intervals that grow to about a minute. */
  noteBan(error: unknown): void {
    if (error instanceof ResponseError && hasCode(error, 'AccountBanned', 'AccountNotAllowed')) this.#pause(error)
  }

  /** Treats a removal like a ban and keeps retrying, because the server may be wrong. Returns the error to throw. */
  noteRemoval(erasedAt = ''): CatbirdError {
    const error = new CatbirdError('DeviceRemoved', 'this device was removed from the account', { temporary: true })
    this.#pause(error)
    // An account can start anew after an erasure, and remove one of its new devices.
    const isErased = Date.parse(erasedAt) >= (this.holder?.registeredAt?.() ?? 0)
    this.#set({ signedOut: false, removed: isErased ? 'account' : 'device' })
    return error
  }

  /** Reports whether removing `deviceId` needs a service token. A device's key may remove only that device. */
  needsSignInToRemove(deviceId: string): boolean {
    return this.holder !== undefined && deviceId !== this.options.deviceId
  }

  /** Exchanges a service token for an additional access token. A failure does not affect the device's own session. */
  async signIn({ withKey = false } = {}): Promise<string> {
    if (this.#ban && performance.now() < this.#ban.until) throw this.#ban.error
    const { holder, options } = this
    const key = withKey ? holder?.signatureKey : undefined
    const input = { deviceId: options.deviceId, signatureKey: key && { $bytes: toBase64(key) }, link: this.link }
    const { created, token } = await this.#exchange(input, await this.serviceToken('createSession'))
    await this.#begin(created, this.admit)
    if (key) await holder?.noteSignIn?.(claimOf(token, 'aud') ?? options.service, created.keyStored === true)
    return created.accessToken
  }

  /**
   * Exchanges the token, and retries ExpiredToken with new tokens for a few seconds. After a revocation, the server
   * refuses the tokens of a PDS whose clock is behind until that clock passes the time of the revocation.
   */
  async #exchange(input: Input<'createSession'>, token: string): Promise<{ created: Created; token: string }> {
    for (let lag = 0; ; lag++) {
      try {
        return { created: await this.#request(input, token), token }
      } catch (error) {
        if (!hasCode(error, 'ExpiredToken') || lag === MAX_ISSUER_LAG_SECONDS) throw error
        await this.lifetime.sleep(1000)
        const next = await this.serviceToken('createSession')
        if (next === token) throw error
        token = next
      }
    }
  }

  #pause(error: CatbirdError): void {
    this.#accessToken = undefined
    if (this.#ban && performance.now() < this.#ban.until) return
    const count = (this.#ban?.count ?? 0) + 1
    this.#ban = { error, count, until: performance.now() + backoff(count + 3, MAX_BAN_PAUSE_MS) }
  }

  async #create(): Promise<string> {
    if (this.#ban && performance.now() < this.#ban.until) throw this.#ban.error
    const kept = this.#kept
    const serverTime = kept && (await within(TIME_PATIENCE_MS, this.#subscribed.promise, () => undefined))
    this.#kept = undefined
    if (serverTime) return this.#begin({ ...kept, serverTime })
    const key = this.holder?.key
    const result = key && (await this.#tryKey(key))
    if (result && !isRefusal(result)) {
      this.holder?.keep?.({ ...result, service: this.options.service, startedAt: Date.now() })
      return this.#begin(result)
    }
    if (result?.code === 'DeviceRemoved' && this.holder?.believesRemoval()) throw this.noteRemoval(result.erasedAt)
    const mayPass = result && !hasCode(result, 'UnknownDeviceKey') && ++this.#keyRefusals < REFUSALS_UNTIL_SIGNED_OUT
    try {
      return await this.signIn({ withKey: true })
    } catch (error) {
      const refused = isRefusal(error) && SIGNED_OUT.includes(error.code)
      if (!hasCode(error, 'SignedOut') && !(refused && ++this.#refusals >= REFUSALS_UNTIL_SIGNED_OUT)) throw error
      if (mayPass) throw new CatbirdError('Unavailable', `the device's token was refused: ${result.message}`)
      this.#set({ signedOut: true, removed: this.removed })
      throw error
    }
  }

  /** Returns the session or the refusal. The second attempt has the server's time, in case the device's is wrong. */
  async #tryKey(key: SessionKey, serverTime?: number): Promise<Created | ResponseError> {
    try {
      return await this.#request(
        { deviceId: key.deviceId },
        await deviceToken(key, serverTime ?? this.clock.estimate()),
      )
    } catch (error) {
      if (!isRefusal(error)) throw error
      const isFinal = serverTime !== undefined || hasCode(error, 'UnknownDeviceKey', 'DeviceRemoved')
      return isFinal ? error : this.#tryKey(key, error.serverTime ?? Date.now())
    }
  }

  #request(input: Input<'createSession'>, token: string): Promise<Created> {
    return this.http.request('createSession', input, token).catch((error: unknown) => {
      this.noteBan(error)
      throw error
    })
  }

  async #begin(created: Created & Partial<Kept>, admit?: Session['admit']): Promise<string> {
    const { accessToken, serverTime, features, retentionSeconds = 0, minRetentionSeconds = 0 } = created
    this.retention = { seconds: retentionSeconds, minSeconds: minRetentionSeconds }
    this.clock.set(Date.parse(serverTime))
    this.#timeCheck = undefined
    this.features = features
    this.#refusals = this.#keyRefusals = 0
    this.#set({ signedOut: false, removed: this.removed })
    await admit?.(accessToken)
    this.latest = { accessToken, features, reading: { server: this.now(), wall: Date.now() } }
    this.#startedAt = created.startedAt ?? Date.now()
    this.#ban = undefined
    this.#set({ signedOut: false, removed: undefined })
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
      const issuer = claimOf(token, 'iss') ?? this.options.did
      if (issuer !== this.options.did) throw new CatbirdError('SignedOut', `the token is for ${JSON.stringify(issuer)}`)
      return token
    } catch (cause) {
      this.lifetime.throwIfEnded()
      if (hasCode(cause, 'PdsTooOld')) throw cause
      const code = meansSignedOut(cause) ? 'SignedOut' : 'TokenUnavailable'
      throw new CatbirdError(code, `token() failed: ${String(cause)}`, { cause })
    }
  }

  #set({ signedOut, removed }: Pick<Session, 'signedOut' | 'removed'>): void {
    if (this.signedOut === signedOut && this.removed === removed) return
    this.signedOut = signedOut
    this.removed = removed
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
