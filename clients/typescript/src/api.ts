import { backoff, type Lifetime } from './async.js'
import { CatbirdError, toError } from './errors.js'
import type { Options } from './types.js'

// The parts of the API that the client uses. See docs/api.md.

export type Bytes = { $bytes: string }
export type Entry = { seq: number; messageType: 'app' | 'commit'; createdAt: string; ciphertext: Bytes }
export type Member = { did: string; devices: { deviceId: string }[] }

export interface ConvoView {
  id: string
  lastSeq: number
  accepted: boolean
  members?: { did: string }[]
  metadata?: { name?: string }
  replacedBy?: string
  replaces?: string
}

type InConvo = { convoId: string }
type OfDevice = { deviceId: string }
type Keyed = { idempotencyKey: string }
type CommitInput = Keyed & { commit: string; groupInfo: string }
type WelcomeInput = CommitInput & { welcomeMessage?: string; keyPackageHashes: { did: string; hash: string }[] }

/** The input and output of each method. */
interface Methods {
  acceptConvo: [InConvo, unknown]
  addMembers: [InConvo & WelcomeInput & { didList: string[] }, unknown]
  commit: [InConvo & CommitInput, unknown]
  confirmWelcome: [InConvo & OfDevice & { success: boolean }, unknown]
  createConvo: [
    WelcomeInput & { groupId: string; cipherSuite: string; initialMembers: string[]; metadata: { name: string } },
    unknown,
  ]
  createSession: [OfDevice, { accessToken: string }]
  getCommits: [
    InConvo & { fromEpoch: number; toEpoch: number },
    { commits: { seq: number; createdAt: string; commitData: Bytes }[] },
  ]
  getConvos: [{ limit: number; members: boolean; cursor?: string }, { conversations: ConvoView[]; cursor?: string }]
  getDevices: [object, { devices: OfDevice[] }]
  getGroupInfo: [InConvo, { groupInfo: string; epoch: number }]
  getKeyPackages: [
    { dids: string[]; cipherSuite: string },
    { keyPackages: (OfDevice & { did: string; keyPackage: string; keyPackageHash: string })[] },
  ]
  getMembers: [InConvo, { members: Member[]; epoch: number }]
  getMessages: [
    InConvo & { sinceSeq: number; limit: number; markRead: boolean },
    { messages: Entry[]; cursor?: string },
  ]
  getWelcome: [InConvo & OfDevice, { welcome: string; seq: number; epoch: number }]
  leaveConvo: [InConvo & Keyed & Partial<CommitInput> & { targetDid?: string }, unknown]
  listKeyPackages: [OfDevice, { keyPackages: { keyPackageHash: string; expires: string; lastResort: boolean }[] }]
  publishKeyPackages: [
    OfDevice &
      Keyed & { replace: boolean; keyPackages: { keyPackage: string; cipherSuite: string; lastResort: boolean }[] },
    unknown,
  ]
  removeDevice: [OfDevice, unknown]
  replaceConvo: [InConvo & Keyed & { newConvoId: string }, unknown]
  sendEphemeral: [InConvo & { payload: Bytes }, unknown]
  sendMessage: [InConvo & Keyed & { ciphertext: Bytes; epoch: number }, { seq: number; receivedAt: string }]
  updateRead: [InConvo & { seq: number }, unknown]
}

type Method = keyof Methods
export type Request = { [M in Method]: { method: M; input: Methods[M][0] } }[Method]

const PREFIX = 'blue.catbird.mls.'
const MAX_ATTEMPTS = 8
const TIMEOUT_MS = 60_000

class ResponseError extends CatbirdError {
  readonly status: number
  readonly retryAfterMs: number

  constructor({ status, headers }: Response, body: { error?: string; message?: string }) {
    const temporary = status >= 500 || ([401, 408, 429].includes(status) && body.error !== 'KeyPackageLimit')
    super(body.error ?? 'NetworkError', body.message ?? `HTTP status ${status}`, { temporary })
    this.status = status
    this.retryAfterMs = Math.min(Number(headers.get('retry-after')) * 1000 || 0, TIMEOUT_MS)
  }
}

/** Calls the server, managing the session and retries. After a temporary error, the outcome of a call is unknown. */
export class Api {
  /** Whether this device has registered with the server. */
  registered = false
  #session?: Promise<string>

  constructor(
    private readonly options: Options,
    private readonly lifetime: Lifetime,
  ) {}

  url(method: string): URL {
    return new URL(`/xrpc/${PREFIX}${method}`, this.options.service)
  }

  async call<M extends Method>(method: M, input: Methods[M][0], attempts = MAX_ATTEMPTS): Promise<Methods[M][1]> {
    for (let attempt = 1; ; attempt++) {
      const session = this.accessToken()
      try {
        return await this.#request(method, input, await session)
      } catch (cause) {
        this.lifetime.throwIfEnded()
        const error = toError(cause, 'NetworkError', true)
        const response = error instanceof ResponseError ? error : undefined
        if (response?.status === 401 && this.#session === session) this.#session = undefined
        if (!error.temporary || attempt >= attempts) throw error
        await this.lifetime.sleep((response?.retryAfterMs ?? 0) + backoff(attempt - 1, 5000))
      }
    }
  }

  accessToken(): Promise<string> {
    return (this.#session ??= this.#createSession().catch(cause => {
      this.#session = undefined
      // Without a session the request was not sent, so this error must not count as a refusal of the request.
      const { code, message } = toError(cause, 'NetworkError')
      throw new CatbirdError(code, `cannot create a session: ${message}`, { cause, temporary: true })
    }))
  }

  /** Stops this device and throws DeviceRemoved unless `devices` includes it. */
  requireListed(devices: OfDevice[]): void {
    if (devices.some(d => d.deviceId === this.options.deviceId)) return
    this.lifetime.end(new CatbirdError('DeviceRemoved', 'this device was removed from the account'))
    this.lifetime.throwIfEnded()
  }

  async #createSession(): Promise<string> {
    this.lifetime.throwIfEnded()
    const token = await this.options.token(`${PREFIX}createSession`)
    const { accessToken } = await this.#request('createSession', { deviceId: this.options.deviceId }, token)
    // A removed device must not use a new session: publishing key packages would register it again.
    if (this.registered) this.requireListed((await this.#request('getDevices', {}, accessToken)).devices)
    return accessToken
  }

  async #request<M extends Method>(method: M, input: Methods[M][0], token: string): Promise<Methods[M][1]> {
    const { fetch = globalThis.fetch } = this.options
    const url = this.url(method)
    const controller = new AbortController()
    const headers = new Headers({ authorization: `Bearer ${token}` })
    const init: RequestInit = { headers, signal: controller.signal, cache: 'no-store' }
    if (/^(get|list)/.test(method)) {
      for (const [name, values] of Object.entries(input)) {
        for (const value of [values ?? []].flat()) url.searchParams.append(name, String(value))
      }
    } else {
      headers.set('content-type', 'application/json')
      init.method = 'POST'
      init.body = JSON.stringify(input)
    }
    const abort = () => controller.abort()
    const timer = setTimeout(abort, TIMEOUT_MS)
    const send = async () => {
      const response = await fetch(url, init)
      if (!response.ok) throw new ResponseError(response, await response.json().catch(() => ({})))
      return response.json()
    }
    return this.lifetime.during(send, abort).finally(() => clearTimeout(timer))
  }
}
