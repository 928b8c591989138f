import { Deferred, type Lifetime } from '../base/async.js'
import { BoundedMap } from '../base/boundedmap.js'
import { toUtf8 } from '../base/bytes.js'
import { CatbirdError, refusesAccount } from '../base/errors.js'
import { parseObject, stringify } from '../base/json.js'
import type { AccountOptions } from '../model/types.js'
import type { Methods } from './methods.gen.js'
import { dropDeadConnections, PROBE_TIMEOUT_MS, RESPONSE_TIMEOUT_MS } from './probe.js'

export type Method = keyof Methods
export type Input<M extends Method> = Methods[M]['input']
export type Output<M extends Method> = Methods[M]['output']

export const PREFIX = 'blue.catbird.mls.'

/** Reports whether a method is called with GET. A test checks it against VERBS, a table too large to ship in apps. */
export const isQuery = (method: Method) => /^(get(?!Updates)|list|export)/.test(method)

const SILENCE_TIMEOUT_MS = 60_000
// fetch does not report the progress of an upload, so a large one gets the time that a slow connection needs.
const UPLOAD_BYTES_PER_MS = 20
const MAX_RESPONSE_BYTES = 64 << 20
// How long a proxy must keep returning 413 before the client treats that as a size limit, and stops retrying.
const TOO_LARGE_PATIENCE_MS = 30_000
// The header that names a conversation's owner. If a request has it, a load balancer sends the request to that node.
const OWNER_HEADER = 'catbird-owner'
export const MAX_OWNERS = 1000

/** The errors with which Catbird refuses a request for good, by status. Any other response may come from a proxy. */
export const REFUSALS: Record<number, string[] | undefined> = {
  400: [
    'ExpirationTooFar',
    'InvalidCipherSuite',
    'InvalidCommit',
    'InvalidCursor',
    'InvalidEpochRange',
    'InvalidKeyPackage',
    'InvalidReport',
    'InvalidRequest',
    'PushUnavailable',
    'QuotaExceeded',
    'TooManyBlocks',
    'TooManyDevices',
    'TooManyDids',
    'TooManyKeyPackages',
    'TooManyMembers',
    'UploadTooLarge',
    'UploadsDisabled',
  ],
  403: ['AccountBanned', 'AccountInactive', 'AccountNotAllowed', 'NotAccepted', 'NotAuthorized', 'NotMember'],
  404: [
    'ConvoNotFound',
    'GroupInfoNotFound',
    'BookmarkNotFound',
    'KeyPackageNotFound',
    'LinkNotFound',
    'MethodNotFound',
    'PublicStateNotFound',
    'UploadNotFound',
    'WelcomeNotFound',
  ],
  409: [
    'AlreadyMember',
    'BackupConflict',
    'ConvoAlreadyExists',
    'ConvoReplaced',
    'CreatorBlocked',
    'DirectConvoExists',
    'EpochMismatch',
    'IdempotencyConflict',
    'LinkFull',
    'PushKeyChanged',
    'TargetNotMember',
  ],
  413: ['MessageTooLarge'],
  429: ['InvitationLimit', 'KeyPackageLimit'],
}

/**
 * A field that every response of the method has, which distinguishes the response from a captive portal's JSON. Methods
 * that are not listed have empty results.
 */
const RESULT_FIELDS: { [M in Method]?: keyof Output<M> & string } = {
  addMembers: 'newEpoch',
  commit: 'newEpoch',
  confirmWelcome: 'confirmed',
  createConvo: 'id',
  createSession: 'accessToken',
  exportAccount: 'records',
  getBackups: 'backups',
  getBlocks: 'blocks',
  getCommits: 'commits',
  getConvos: 'conversations',
  getDevices: 'devices',
  getGroupInfo: 'groupInfo',
  getHistoryRequests: 'requests',
  getKeyPackages: 'keyPackages',
  getLinks: 'links',
  getMembers: 'members',
  getMessages: 'lastSeq',
  getNotices: 'notices',
  getOutdated: 'outdated',
  getPublicState: 'groupContext',
  getPushKey: 'serverKey',
  getReachable: 'dids',
  getBookmark: 'bookmark',
  getUpdates: 'unlisted',
  getWelcome: 'welcome',
  getWelcomes: 'welcomes',
  leaveConvo: 'newEpoch',
  listKeyPackages: 'keyPackages',
  publishKeyPackages: 'supply',
  requestToJoin: 'member',
  putNotice: 'stamp',
  reportMessage: 'reportId',
  sendMessage: 'seq',
}

export class ResponseError extends CatbirdError {
  readonly status: number
  readonly retryAfterMs: number
  /** From the Date header, in milliseconds. */
  readonly serverTime: number | undefined
  /** With DeviceRemoved: when the account was last erased. */
  readonly erasedAt: string | undefined

  constructor({ status, headers }: Response, body: Record<string, unknown> = {}, method?: Method) {
    const { error, message, erasedAt, contact, reason } = body
    const refused = typeof error === 'string' && REFUSALS[status]?.includes(error) === true
    const named = typeof error === 'string' && (refused || status >= 500 || status === 401 || status === 429)
    const text = named && typeof message === 'string' ? message : `HTTP status ${String(status)}`
    const waitsForRoom = reason === 'StorageFull' && (method === 'sendMessage' || method === 'commit')
    // During a rolling upgrade, the next attempt can reach a node that has the method.
    const temporary = !refused || refusesAccount(error) || error === 'MethodNotFound' || waitsForRoom
    super(named ? error : 'NetworkError', text, { temporary, ...(typeof contact === 'string' && { contact }) })
    this.status = status
    this.erasedAt = typeof erasedAt === 'string' ? erasedAt : undefined
    this.serverTime = Date.parse(headers.get('date') ?? '') || undefined
    this.retryAfterMs = Math.min(Number(headers.get('retry-after')) * 1000 || 0, SILENCE_TIMEOUT_MS)
  }
}

/** Sends single XRPC requests. Each one ends, even if the app's `fetch` ignores its signal. */
export class Http {
  /** When a proxy first and last refused a request for its size, and the length of the smallest such request. */
  #tooLarge?: { first: number; last: number; length: number }
  /** The owners of conversations by id, least recently used first. */
  readonly #owners = new BoundedMap<string, string>(MAX_OWNERS)
  /** For each running request, the function that makes it give up soon unless the server responds. */
  readonly #doubts = new Set<() => void>()
  /** Set while the idle connections are being tested. */
  #probing?: Promise<void>
  /** Since when each method has had no prompt response. After a minute, its requests get the longer timeout. */
  readonly #silentSince = new Map<Method, number>()

  constructor(
    private readonly options: Pick<AccountOptions, 'service' | 'fetch'>,
    private readonly lifetime: Lifetime,
    private readonly onHeaders?: (headers: Headers) => void,
  ) {}

  url(method: string): URL {
    return new URL(`/xrpc/${PREFIX}${method}`, this.options.service)
  }

  /** Drops the requests and idle connections that do not respond soon. New requests wait until that check ends. */
  doubtConnections(): void {
    for (const doubt of this.#doubts) doubt()
    this.#probe()
  }

  #probe(suspected?: boolean): void {
    this.#probing ??= dropDeadConnections(this.options.service, this.options.fetch, suspected).then(() => {
      this.#probing = undefined
    })
  }

  async request<M extends Method>(method: M, input: Input<M>, token: string): Promise<Output<M>> {
    const url = this.url(method)
    const headers = new Headers({ authorization: `Bearer ${token}` })
    const body = isQuery(method) ? undefined : stringify(input)
    if (body) headers.set('content-type', 'application/json')
    else {
      for (const [name, values] of Object.entries<unknown>({ ...input })) {
        for (const value of [values ?? []].flat() as (string | number)[]) url.searchParams.append(name, String(value))
      }
    }
    const { convoId, groupId } = input as { convoId?: string; groupId?: string }
    const convo = convoId ?? groupId
    const owner = convo && this.#owners.get(convo)
    if (owner && (body || method === 'getEpoch')) headers.set(OWNER_HEADER, owner)
    const { response, json } = await this.#exchange(method, url, {
      headers,
      cache: 'no-store',
      ...(body && { method: 'POST', body }),
      // Unless both are set, fetch keeps the whole body for a redirect or a login prompt.
      ...(body instanceof Uint8Array && { redirect: 'error', window: null }),
    }).catch((error: unknown) => {
      this.#setOwner(convo, null)
      throw error
    })
    this.#setOwner(convo, response.headers.get(OWNER_HEADER))
    this.onHeaders?.(response.headers)
    const length = body?.length ?? 0
    if (!response.ok) throw this.#toError(new ResponseError(response, json, method), length)
    const field = RESULT_FIELDS[method]
    const isResult =
      json && (field ? field in json : Object.keys(json).length === 0 || response.headers.has('x-request-id'))
    if (!isResult) throw new Error(`the response to ${method} is not from Catbird`)
    if (this.#tooLarge && length >= this.#tooLarge.length) this.#tooLarge = undefined
    return json
  }

  /** Records the owner that the latest response named. Without a valid name, as after a failure, it forgets the owner. */
  #setOwner(convo: string | undefined, name: string | null): void {
    if (!convo) return
    this.#owners.delete(convo)
    if (name && /^[!-~]{1,63}$/.test(name)) this.#owners.set(convo, name)
  }

  // Makes a proxy's repeated 413 a permanent error. Otherwise the request would block the queue behind it forever.
  #toError(error: ResponseError, length: number): CatbirdError {
    if (error.status !== 413 || !error.temporary) return error
    const now = Date.now()
    const earlier = this.#tooLarge && now - this.#tooLarge.last < 2 * SILENCE_TIMEOUT_MS ? this.#tooLarge : undefined
    this.#tooLarge = { first: earlier?.first ?? now, last: now, length: Math.min(length, earlier?.length ?? length) }
    if (now - this.#tooLarge.first < TOO_LARGE_PATIENCE_MS) return error
    return new CatbirdError('MessageTooLarge', `a proxy refuses requests of ${String(length)} bytes`)
  }

  async #exchange(method: Method, url: URL, init: RequestInit & { body?: string | Uint8Array<ArrayBuffer> }) {
    if (this.#probing) await this.#probing
    const { fetch = globalThis.fetch } = this.options
    const controller = new AbortController()
    const aborted = new Deferred<never>()
    const abort = () => {
      aborted.reject(new Error('the server does not respond'))
      controller.abort()
    }
    const uploadMs = (init.body?.length ?? 0) / UPLOAD_BYTES_PER_MS
    const uploadedAt = performance.now() + uploadMs
    const onSilence = () => {
      if (!this.#silentSince.has(method)) this.#silentSince.set(method, performance.now())
      abort()
      this.#probe(true) // Idle connections may lead to the same machine.
    }
    const isSlow = performance.now() - (this.#silentSince.get(method) ?? Infinity) > SILENCE_TIMEOUT_MS
    let timer = setTimeout(onSilence, (isSlow ? SILENCE_TIMEOUT_MS : RESPONSE_TIMEOUT_MS) + uploadMs)
    const abortAfter = (ms: number) => {
      clearTimeout(timer)
      if (!controller.signal.aborted) timer = setTimeout(abort, ms)
    }
    const onProgress = () => {
      abortAfter(SILENCE_TIMEOUT_MS)
    }
    const doubt = () => {
      abortAfter(PROBE_TIMEOUT_MS + Math.max(uploadedAt - performance.now(), 0))
    }
    this.#doubts.add(doubt)
    const send = async () => {
      const response = await fetch(url, { ...init, signal: controller.signal })
      if (performance.now() < uploadedAt + RESPONSE_TIMEOUT_MS) this.#silentSince.delete(method)
      onProgress()
      return { response, json: await readObject(response, MAX_RESPONSE_BYTES, onProgress) }
    }
    try {
      return await this.lifetime.during(() => Promise.race([send(), aborted.promise]), abort)
    } finally {
      this.#doubts.delete(doubt)
      clearTimeout(timer)
    }
  }
}

/** Returns the body if it is a JSON object. Throws if it has more than `maxBytes`. */
export async function readObject(response: Response, maxBytes: number, onProgress?: () => void) {
  return parseObject(await readBody(response, maxBytes, onProgress))
}

/** Throws if the body has more than `maxBytes`. */
export async function readBody(response: Response, maxBytes: number, onProgress?: () => void): Promise<Uint8Array> {
  const reader = response.body?.getReader()
  if (!reader) return toUtf8(await response.text())
  let buffer = new Uint8Array(Math.min(Number(response.headers.get('content-length')) || 0, maxBytes))
  let length = 0
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    onProgress?.()
    const needed = length + chunk.value.length
    if (needed > maxBytes) {
      await reader.cancel()
      throw new Error(`the response of ${response.url} is too large`)
    }
    if (needed > buffer.length) {
      const larger = new Uint8Array(Math.min(2 * needed, maxBytes))
      larger.set(buffer.subarray(0, length))
      buffer = larger
    }
    buffer.set(chunk.value, length)
    length = needed
  }
  return buffer.subarray(0, length)
}
