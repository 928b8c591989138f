import { CatbirdError } from '../base/errors.js'
import { checkPlatform } from '../base/platform.js'
import { trim } from '../model/input.js'
import { checkAddresses, isLoopback, isPermitted, type Allowed } from './addresses.js'
import type { RepositoryOptions } from './repository.js'
import { isHandle } from './syntax.js'
import { getBytes, getJson, XrpcError, xrpcPath } from './xrpc.js'

export const RESOLVABLE_DID = /^did:(plc|web):([a-z0-9.-]+)$/

const MAX_PAUSE_MS = 3_600_000

type Json = Record<string, unknown>
type Query = (method: string, params: Record<string, string>) => Promise<Json>

const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])

export const servicesOf = (document: Json) => listOf(document.service).map(service => Object(service) as Json)

/** Returns the DID that a handle points to, according to com.atproto.identity.resolveHandle. */
export async function askResolver(handle: string, query: Query): Promise<string | undefined> {
  try {
    const { did } = await query('com.atproto.identity.resolveHandle', { handle })
    if (typeof did !== 'string') throw new Error('the response of the handle resolver has no DID')
    return did
  } catch (error) {
    const unknown = ['HandleNotFound', 'InvalidHandle', 'InvalidRequest']
    if (error instanceof XrpcError && error.status < 500 && unknown.includes(error.error)) return undefined
    throw error
  }
}

function checkUrl(name: string, value: unknown): string {
  const url = trim(String(value))
  if (/^https?:/i.test(url) && URL.canParse(url)) return url
  throw new CatbirdError('InvalidRequest', `${name} must be a URL that starts with https:// or http://`)
}

/** Reads DID documents, and what they point to: an account's PDS and its handle. */
export class Documents {
  readonly #plcDirectory: string
  readonly #allowed: Allowed
  readonly #fetch?: typeof fetch
  readonly #resolver?: (handle: string) => Promise<string | undefined>
  /** The directory's last request for a pause. */
  #pause?: { until: number; error: XrpcError }

  constructor({
    plcDirectory = 'https://plc.directory',
    handleResolver,
    fetch,
    ...rest
  }: Omit<RepositoryOptions, 'putRecord'>) {
    checkPlatform({ fetch })
    this.#plcDirectory = checkUrl('plcDirectory', plcDirectory)
    this.#allowed = { allowLocalhost: rest.allowLocalhost === true, allowPrivate: rest.allowPrivate === true }
    this.#fetch = fetch
    if (typeof handleResolver === 'function') this.#resolver = handleResolver
    else if (handleResolver !== undefined) {
      const url = checkUrl('handleResolver', handleResolver)
      this.#resolver = handle => askResolver(handle, (...call) => getJson(new URL(xrpcPath(...call), url), fetch))
    }
  }

  /** Returns the URL of the account's PDS, or undefined if the client must not contact it. */
  async pdsOf(did: string): Promise<string | undefined> {
    const document = await this.#document(did)
    if (!document) return undefined
    const pds = servicesOf(document).find(({ id }) => id === '#atproto_pds' || id === `${did}#atproto_pds`)
    if (!pds) throw new Error(`the document of ${did} names no PDS`)
    const url = pds.serviceEndpoint
    return typeof url === 'string' && isPermitted(url, this.#allowed) ? url : undefined
  }

  documentOf(did: string): Promise<Json | undefined> {
    return this.#document(did)
  }

  /** Fetches from a permitted host that another account has chosen. An app's own fetch may resolve names differently. */
  async getForeign(url: string | URL, maxBytes?: number): Promise<Json> {
    await this.#checkHost(new URL(url))
    return getJson(url, this.#fetch, maxBytes)
  }

  /** Like getForeign, for a blob. */
  async getForeignBytes(url: URL, maxBytes: number): Promise<Uint8Array> {
    await this.#checkHost(url)
    return getBytes(url, this.#fetch, maxBytes)
  }

  async #checkHost({ hostname }: URL): Promise<void> {
    if (!this.#allowed.allowPrivate && !this.#fetch && !isLoopback(hostname)) await checkAddresses(hostname)
  }

  async resolve(handle: string): Promise<string | undefined> {
    const did = isHandle(handle) ? await this.#resolver?.(handle) : undefined
    return did && (await this.#claimedHandle(did)) === handle ? did : undefined
  }

  async handleOf(did: string): Promise<string | undefined> {
    const handle = await this.#claimedHandle(did)
    return handle && (await this.#resolver?.(handle)) === did ? handle : undefined
  }

  /** Only the first valid handle in a document counts. */
  async #claimedHandle(did: string): Promise<string | undefined> {
    const document = await this.#document(did).catch((error: unknown) => {
      if (error instanceof XrpcError && (error.status === 404 || error.status === 410)) return undefined
      throw error
    })
    return listOf(document?.alsoKnownAs)
      .map(name => (typeof name === 'string' && /^at:\/\/[\w.-]+$/.test(name) ? name.slice(5).toLowerCase() : ''))
      .find(isHandle)
  }

  async #askDirectory(did: string): Promise<Json> {
    if (this.#pause && performance.now() < this.#pause.until) throw this.#pause.error
    try {
      return await getJson(new URL(`/${did}`, this.#plcDirectory), this.#fetch)
    } catch (error) {
      if (error instanceof XrpcError && error.retryAfter && (error.status === 429 || error.status === 503)) {
        const ms = Number(error.retryAfter) * 1000 || Date.parse(error.retryAfter) - Date.now()
        this.#pause = { until: performance.now() + Math.min(ms, MAX_PAUSE_MS), error }
      }
      throw error
    }
  }

  async #document(did: string): Promise<Json | undefined> {
    const [, method, host = ''] = RESOLVABLE_DID.exec(did) ?? []
    const webUrl = `https://${host}/.well-known/did.json`
    if (!method || (method === 'web' && !isPermitted(webUrl, this.#allowed))) return undefined
    const document = await (method === 'plc' ? this.#askDirectory(did) : this.getForeign(webUrl))
    if (!document.id) throw new Error(`the response for ${did} is not a DID document`)
    return document.id === did ? document : undefined
  }
}
