import { BoundedMap } from '../base/boundedmap.js'
import { CatbirdError } from '../base/errors.js'
import { checkPlatform } from '../base/platform.js'
import { trim } from '../model/input.js'
import { checkAddresses, isLoopback, isPermitted, type Allowed } from './addresses.js'
import { callPds, sessionOf, type AtprotoAgent } from './agent.js'
import { Hosts, type Urgency } from './hosts.js'
import type { RepositoryOptions } from './repository.js'
import { isHandle } from './syntax.js'
import { getBytes, getJson, XrpcError, xrpcPath } from './xrpc.js'

export const RESOLVABLE_DID = /^did:(plc|web):([a-z0-9.-]+)$/

const MAX_CACHED = 2000
const KEEP_MS = 600_000
const MAX_URL_LENGTH = 2000

type Json = Record<string, unknown>
type Query = (method: string, params: Record<string, string>) => Promise<Json>

const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])

export const servicesOf = (document: Json) => listOf(document.service).map(service => Object(service) as Json)

/** Returns the DID that a handle points to, according to com.atproto.identity.resolveHandle. */
async function askResolver(handle: string, query: Query): Promise<string | undefined> {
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

/** What the client uses of a DID document. */
interface Summary {
  /** The URL of the PDS. Missing if the client must not contact the PDS, and null if the document names none. */
  pds?: string | null
  /** The first valid handle that the document claims. It is not verified. */
  handle?: string
}

interface Cached {
  at: number
  summary: Promise<Summary>
  /** Set once the document has arrived. */
  pdsOrigin?: string
  verifiedHandle?: Promise<string | undefined>
}

const isGone = (error: unknown) => error instanceof XrpcError && (error.status === 404 || error.status === 410)

/**
 * Reads DID documents, and what they point to: an account's PDS and its handle.
 *
 * Only names and pictures use a cached document. The check of a key always fetches it, because a PDS that the account
 * has left must not vouch for any key.
 */
export class Documents {
  readonly #plcDirectory: string
  readonly #allowed: Allowed
  readonly #fetch?: typeof fetch
  readonly #resolver?: (handle: string, urgency: Urgency) => Promise<string | undefined>
  readonly #hosts = new Hosts()
  readonly #cache = new BoundedMap<string, Cached>(MAX_CACHED)

  /** Without a `handleResolver`, the PDS of `agent` resolves handles. */
  constructor(
    { plcDirectory = 'https://plc.directory', handleResolver, fetch, ...rest }: Omit<RepositoryOptions, 'putRecord'>,
    agent?: AtprotoAgent,
  ) {
    checkPlatform({ fetch })
    this.#plcDirectory = checkUrl('plcDirectory', plcDirectory)
    this.#allowed = { allowLocalhost: rest.allowLocalhost === true, allowPrivate: rest.allowPrivate === true }
    this.#fetch = fetch
    if (typeof handleResolver === 'function') this.#resolver = handle => handleResolver(handle)
    else if (handleResolver !== undefined) {
      const url = checkUrl('handleResolver', handleResolver)
      this.#resolver = (handle, urgency) =>
        askResolver(handle, (...call) => this.#getJson(new URL(xrpcPath(...call), url), urgency))
    } else if (agent) {
      this.#resolver = (handle, urgency) => {
        const fetchHandler: AtprotoAgent['fetchHandler'] = (path, init) =>
          this.#hosts.send('your PDS', urgency, () => sessionOf(agent).fetchHandler(path, init))
        return askResolver(handle, (...call) => callPds({ fetchHandler }, ...call))
      }
    }
  }

  get resolvesHandles(): boolean {
    return this.#resolver !== undefined
  }

  /** Returns the URL of the account's PDS, or undefined if the client must not contact it. */
  async pdsOf(did: string, urgency: Urgency = 'key'): Promise<string | undefined> {
    const known = this.#recent(did)?.pdsOrigin
    if (urgency === 'key') {
      if (did.startsWith('did:plc:')) this.#hosts.noteAccount(new URL(this.#plcDirectory).origin, did)
      // Retries during a pause of the PDS must not use up the directory's limit too.
      if (known) this.#admitKey(known, did)
    }
    const { pds } = await this.#lookUp(did, urgency).summary
    if (pds === null) throw new Error(`the document of ${did} names no PDS`)
    if (pds && urgency === 'key') this.#admitKey(new URL(pds).origin, did)
    return pds
  }

  /**
   * Reports whether the host that a lookup of the account's key is waiting for is shared by many accounts, and is up.
   */
  waitsForSharedHost(did: string): boolean {
    const directory = did.startsWith('did:plc:') ? new URL(this.#plcDirectory).origin : undefined
    const origin = this.#cache.get(did)?.pdsOrigin ?? directory
    return origin !== undefined && this.#hosts.isSharedAndUp(origin)
  }

  #admitKey(origin: string, did: string): void {
    this.#hosts.noteAccount(origin, did)
    this.#hosts.check(origin, 'key')
  }

  /** Fetches the whole document, without the cache. */
  async documentOf(did: string, urgency: Urgency = 'key'): Promise<Json | undefined> {
    const [, method, host = ''] = RESOLVABLE_DID.exec(did) ?? []
    const webUrl = `https://${host}/.well-known/did.json`
    if (!method || (method === 'web' && !isPermitted(webUrl, this.#allowed))) return undefined
    const document = await (method === 'plc'
      ? this.#getJson(new URL(`/${did}`, this.#plcDirectory), urgency)
      : this.getForeign(webUrl, urgency))
    if (!document.id) throw new Error(`the response for ${did} is not a DID document`)
    return document.id === did ? document : undefined
  }

  /**
   * Fetches JSON from a permitted host that another account has chosen. The host's addresses are not checked if the app
   * has its own fetch, which may resolve names differently.
   */
  async getForeign(url: string | URL, urgency: Urgency, maxBytes?: number): Promise<Json> {
    await this.#checkHost(new URL(url))
    return this.#getJson(url, urgency, maxBytes)
  }

  /** Like getForeign, for a picture. */
  async getForeignBytes(url: URL, maxBytes: number): Promise<Uint8Array> {
    await this.#checkHost(url)
    return getBytes(url, this.#fetchFrom(url, 'name'), maxBytes, async target => {
      if (!isPermitted(target.href, this.#allowed)) throw new Error(`${url.origin} redirects to a forbidden address`)
      await this.#checkHost(target)
    })
  }

  #getJson(url: string | URL, urgency: Urgency, maxBytes?: number): Promise<Json> {
    return getJson(url, this.#fetchFrom(url, urgency), maxBytes)
  }

  #fetchFrom(url: string | URL, urgency: Urgency): typeof fetch {
    const { origin } = new URL(url)
    const send = this.#fetch ?? globalThis.fetch
    return (...request) => this.#hosts.send(origin, urgency, () => send(...request))
  }

  async #checkHost({ hostname }: URL): Promise<void> {
    if (!this.#allowed.allowPrivate && !this.#fetch && !isLoopback(hostname)) await checkAddresses(hostname)
  }

  /** Returns the DID of a handle. The result decides who gets messages, so nothing comes from the cache. */
  async resolve(handle: string): Promise<string | undefined> {
    const did = isHandle(handle) ? await this.#resolver?.(handle, 'key') : undefined
    return did && (await claimedHandle(this.#lookUp(did, 'key'))) === handle ? did : undefined
  }

  handleOf(did: string): Promise<string | undefined> {
    const cached = this.#lookUp(did, 'name')
    const verify = async () => {
      const handle = await claimedHandle(cached)
      return handle && (await this.#resolver?.(handle, 'name')) === did ? handle : undefined
    }
    const forget = (): unknown => (cached.verifiedHandle = undefined)
    // Only a success is kept: a new handle may resolve in a moment.
    if (!cached.verifiedHandle) (cached.verifiedHandle = verify()).then(handle => handle ?? forget(), forget)
    return cached.verifiedHandle
  }

  #recent(did: string): Cached | undefined {
    const cached = this.#cache.get(did)
    return cached && Math.abs(Date.now() - cached.at) < KEEP_MS ? cached : undefined
  }

  #lookUp(did: string, urgency: Urgency): Cached {
    const recent = this.#recent(did)
    if (recent && urgency === 'name') return recent
    const cached: Cached = { at: Date.now(), summary: this.#summarize(did, urgency) }
    this.#cache.set(did, cached)
    cached.summary.then(
      ({ pds }) => (cached.pdsOrigin = pds ? new URL(pds).origin : undefined),
      () => this.#cache.get(did) === cached && this.#cache.delete(did),
    )
    return cached
  }

  async #summarize(did: string, urgency: Urgency): Promise<Summary> {
    const document = await this.documentOf(did, urgency)
    if (!document) return {}
    const service = servicesOf(document).find(({ id }) => id === '#atproto_pds' || id === `${did}#atproto_pds`)
    const url = service?.serviceEndpoint
    const isUsable = typeof url === 'string' && url.length <= MAX_URL_LENGTH && isPermitted(url, this.#allowed)
    const handle = listOf(document.alsoKnownAs)
      .map(name => (typeof name === 'string' && /^at:\/\/[\w.-]+$/.test(name) ? name.slice(5).toLowerCase() : ''))
      .find(isHandle)
    return { pds: isUsable ? url : service ? undefined : null, handle }
  }
}

async function claimedHandle({ summary }: Cached): Promise<string | undefined> {
  try {
    return (await summary).handle
  } catch (error) {
    if (isGone(error)) return undefined
    throw error
  }
}
