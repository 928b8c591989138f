import { CatbirdError } from '@catbird/client'
import {
  getPublicProfile,
  oauthScope,
  openWithAgent,
  optionsFor,
  PROFILE_SCOPE,
  setPublicProfile,
} from '@catbird/client/atproto'
import { currentLink, forgetLink, keepLink, keepsInvitation, restoreLink } from '../platform/keptlink.js'
import type { Account } from '../session/account.js'
import type { Pending } from '../session/confirm.js'
import { describeForHost, pdsTooOld } from '../text/errors.js'
import { t } from '../text/translate.js'
import { fetchObject, type Config, type Source } from './config.js'
import { clearOAuthDatabase } from './oauthdatabase.js'
import {
  atprotoLoopbackClientMetadata,
  BrowserOAuthClient,
  isAtprotoDid,
  OAuthCallbackError,
  oauthClientMetadataSchema,
  OAuthResolverError,
  OAuthResponseError,
  TokenInvalidError,
  TokenRefreshError,
  TokenRevokedError,
  type BrowserOAuthClientOptions,
} from './oauthlibrary.js'
import { deviceOptions } from './stores.js'

const ACCOUNT_KEY = 'catbird/account'
/** Set from a sign-up until its user has chosen a name or skipped that. */
const NAME_KEY = 'catbird/needs-name'
const EMAIL = /^[^\s@/]+@[^\s@/]+$/
/** With this fragment, the reference PDS skips its welcome page, whose main button creates an account. */
const SIGN_IN_FORM = 'step=sign-in'
const METADATA_FILE = 'oauth-client-metadata.json'
const MAX_DOMAINS = 5
const TIMEOUT_MS = 30_000
const PROFILE_SCOPES = PROFILE_SCOPE.split(' ')

/** The URL of the app's folder, to which the account's server sends the user back. */
const home = new URL('.', location.href).href

const unreachable = () => t('The service where you sign in cannot be reached. Try again later.')

const wrongMetadata = (name: string, value: string) =>
  new Error(t('In {file}, set "{name}" to {value}.', { file: METADATA_FILE, name, value }))

async function clientMetadata({ serviceDid }: Config, source?: Source) {
  const scope = `${oauthScope(serviceDid, { removeDevice: true })} ${PROFILE_SCOPE}`
  if (location.hostname === '127.0.0.1') {
    const query = new URLSearchParams({ redirect_uri: home, scope })
    return atprotoLoopbackClientMetadata(`http://localhost?${query.toString()}`)
  }
  if (location.protocol !== 'https:') throw new Error(t('Open this page with HTTPS, or at 127.0.0.1.'))
  const file = await fetchObject(METADATA_FILE, source)
  if (file.client_id !== home + METADATA_FILE) throw wrongMetadata('client_id', home + METADATA_FILE)
  const metadata = oauthClientMetadataSchema.parse(file)
  if (metadata.redirect_uris[0] !== home) throw wrongMetadata('redirect_uris', `["${home}"]`)
  if (!decodeURIComponent(metadata.scope ?? '').includes(serviceDid.replace(/#.*/, '')))
    throw wrongMetadata('scope', `"${scope}"`)
  return metadata
}

const fetchWithTimeout: typeof fetch = (input, init) => {
  const request = new Request(input, init)
  return fetch(request, { signal: AbortSignal.any([request.signal, AbortSignal.timeout(TIMEOUT_MS)]) })
}

/** Returns the handle or DID in what the user has typed or pasted. */
function accountIn(text: string): string {
  const account = text
    .replace(/\p{Cf}/gu, '')
    .trim()
    .replace(/^(?:(?:https?:\/\/)?[^/]+\/profile\/|at:\/\/)([^/?#]+).*/i, '$1')
    .replace(/^@|[./]+$/g, '')
  return account.startsWith('did:') ? account : account.toLowerCase()
}

export const isEmailAddress = (text: string): boolean => EMAIL.test(accountIn(text))

type Resolver = Extract<BrowserOAuthClientOptions['handleResolver'], { resolve: unknown }>

/** Resolves handles. The library's resolver treats HandleNotFound, a PDS's answer for its own domains, as a failure. */
const resolverAt = (service: string): Resolver => ({
  async resolve(handle, { signal } = {}) {
    const url = new URL('/xrpc/com.atproto.identity.resolveHandle', service)
    url.searchParams.set('handle', handle)
    const response = await fetchWithTimeout(url, { signal, redirect: 'error' })
    if (response.status === 400) return null
    const { did } = (await response.json()) as { did?: unknown }
    if (!response.ok || !isAtprotoDid(did)) throw new Error(`no DID, with status ${String(response.status)}`)
    return did
  },
})

/** Reports whether the resolver answered that there is no such account. Any other failure may be temporary. */
function isUnknown({ cause }: OAuthResolverError): boolean {
  return cause instanceof Error && cause.name === 'IdentityResolverError'
}

/**
 * Returns a function that yields a client whose database is open. iOS closes the database in the background, and the
 * library never reopens it.
 */
function keepOpen(options: BrowserOAuthClientOptions): () => Promise<BrowserOAuthClient> {
  let current = new BrowserOAuthClient(options)
  return async () => {
    const tested = current
    try {
      await tested.serverFactory.dpopNonceCache.get('') // The library's other stores hide their errors.
    } catch {
      if (current === tested) current = new BrowserOAuthClient(options)
      await tested.dispose()
    }
    return current
  }
}

/** The state that a sign-in carries across the redirect. The OAuth library stores it, and returns it once. */
interface Errand {
  did?: string
  isSignUp?: boolean
  pending?: Pending | undefined
}

export interface Outcome {
  /** Why the sign-in has failed. */
  problem?: string
  /** The action that needed this sign-in, and that continues after it. */
  pending?: Pending | undefined
  /** Whether the user comes from the sign-in page. */
  isNew?: boolean
}

function explain(error: unknown, params: URLSearchParams): string {
  // The library forgets a sign-in after ten minutes, and the reference PDS one that has been idle for five.
  const isForgotten = error instanceof OAuthCallbackError && error.state === undefined
  if (isForgotten || params.get('error_description')?.includes('expired'))
    return t('That took too long. Sign in again. If you have just created an account, use its handle.')
  if (params.get('error') === 'invalid_scope') return pdsTooOld()
  if (params.get('error') === 'access_denied') return t('The sign-in was canceled.')
  return t('The sign-in has failed. {reason}', { reason: describeForHost(error) })
}

/** Signs in at the account's own server. A browser has one account at a time. */
export class OAuth {
  private constructor(
    private readonly client: () => Promise<BrowserOAuthClient>,
    readonly config: Config,
    /** What the metadata allows the app to request. */
    private readonly scopes: string[],
  ) {}

  static async load(config: Config, source?: Source): Promise<OAuth> {
    const metadata = await clientMetadata(config, source)
    const client = keepOpen({
      clientMetadata: metadata,
      handleResolver: resolverAt(config.handleResolver),
      plcDirectoryUrl: config.plcDirectory,
      allowHttp: config.allowLocalhost,
      fetch: fetchWithTimeout,
    })
    addEventListener('storage', ({ key, newValue }) => {
      if (key !== ACCOUNT_KEY) return
      // Another tab has signed in or out.
      history.replaceState(null, '', home + (newValue ? currentLink() : ''))
      location.reload()
    })
    return new OAuth(client, config, metadata.scope?.split(' ') ?? [])
  }

  /**
   * Like signIn, but also accepts a user name or an email address. These lead to the server at which the app creates
   * accounts.
   */
  async signInAs(text: string): Promise<void> {
    const account = accountIn(text)
    const server = this.config.signUpUrl
    const isEmail = isEmailAddress(text)
    if (isEmail && !server)
      throw new Error(
        t(
          'That is an email address. Your handle is your user name, such as you.bsky.social. In Bluesky, it is below the name on your profile.',
        ),
      )
    if (!server || (!isEmail && /[.:]/.test(account))) return this.signIn(text)
    // Without a handle, the server's page asks who the user is. That page accepts an email address, but the app cannot
    // pass one as a login hint.
    const handle = isEmail ? undefined : await this.completeHandle(account, server).catch(() => undefined)
    await this.authorize(handle ?? server, {}, handle ? {} : { fragment: SIGN_IN_FORM }).catch((cause: unknown) => {
      throw cause instanceof OAuthResolverError ? new Error(unreachable(), { cause }) : cause
    })
  }

  /** Returns the first existing handle that consists of the name and one of the server's domains. */
  private async completeHandle(name: string, server: string): Promise<string | undefined> {
    const response = await fetchWithTimeout(new URL('/xrpc/com.atproto.server.describeServer', server))
    const { availableUserDomains } = (await response.json()) as { availableUserDomains: string[] }
    const resolver = resolverAt(this.config.handleResolver)
    for (const domain of availableUserDomains.slice(0, MAX_DOMAINS))
      if (await resolver.resolve(name + domain)) return name + domain
    return undefined
  }

  /** Goes to the sign-in page of the account's server. */
  private async signIn(text: string, errand: Errand = {}): Promise<void> {
    const account = accountIn(text)
    try {
      await this.authorize(account, errand).catch((error: unknown) => {
        // A URL names the account's server, or else is a handle from an address bar.
        const handle = /^https?:\/\/([^/:]+)$/.exec(account)?.[1]
        if (!handle || !(error instanceof OAuthResolverError)) throw error
        return this.authorize(handle, errand)
      })
    } catch (cause) {
      if (!(cause instanceof OAuthResolverError)) throw cause
      const text = errand.did
        ? unreachable()
        : isUnknown(cause)
          ? t('No account was found for “{name}”. Check the spelling.', { name: account })
          : t('“{name}” cannot be looked up at the moment. Check your connection, and try again.', { name: account })
      throw new Error(text, { cause })
    }
  }

  /** Goes to the page of a server that creates an account, and then signs in with it. */
  async signUp(server: string): Promise<void> {
    await this.authorize(server, { isSignUp: true }, { prompt: 'create' }).catch((cause: unknown) => {
      if (cause instanceof Error && cause.cause instanceof OAuthResponseError) throw cause // It is explained already.
      throw new Error(
        t('{host} cannot create an account at the moment. Try again later.', { host: new URL(server).host }),
        { cause },
      )
    })
  }

  private async authorize(
    name: string,
    errand: Errand,
    { fragment, ...options }: { prompt?: 'create'; fragment?: string } = {},
  ): Promise<void> {
    const client = await this.client()
    // The profile's scopes make the consent page mention Bluesky, so they are requested only when needed.
    const setsProfile = errand.isSignUp ?? errand.pending?.name === 'setProfile'
    const scope = this.scopes.filter(one => setsProfile || !PROFILE_SCOPES.includes(one)).join(' ')
    const url = await client
      .authorize(name, { ...options, scope, state: JSON.stringify(errand) })
      .catch((cause: unknown) => {
        if (!(cause instanceof OAuthResponseError)) throw cause
        if (cause.status === 429)
          throw new Error(
            t('Too many people have signed in from this network. Turn Wi-Fi off, and try again with mobile data.'),
            { cause },
          )
        throw new Error(
          cause.error === 'invalid_scope'
            ? pdsTooOld()
            : t('The sign-in has failed. {reason}', { reason: describeForHost(cause) }),
          { cause },
        )
      })
    if (fragment) url.hash = fragment
    keepLink()
    location.assign(url)
  }

  /** Completes a sign-in if the user has just come back from one, and returns to the link that they came from. */
  async finishSignIn(): Promise<Outcome> {
    const params = (await this.client()).readCallbackParams()
    const outcome =
      params && (await this.callback(params).catch((error: unknown) => ({ problem: explain(error, params) })))
    const isSignedIn = localStorage.getItem(ACCOUNT_KEY) !== null
    if (outcome || !isSignedIn || this.needsName || keepsInvitation()) restoreLink(isSignedIn)
    if (outcome && isSignedIn && !this.needsName && !keepsInvitation()) forgetLink()
    return outcome ?? {}
  }

  /** Whether the user has created an account, and has not finished the page for its name. The link is kept until then. */
  get needsName(): boolean {
    return localStorage.getItem(NAME_KEY) !== null
  }

  finishSignUp(): void {
    localStorage.removeItem(NAME_KEY)
    if (!keepsInvitation()) forgetLink()
  }

  private async callback(params: URLSearchParams): Promise<Outcome> {
    const { session, state } = await (await this.client()).initCallback(params)
    // A PDS leaves out the scopes that it does not know.
    if (!/(^| )rpc[:?]/.test((await session.getTokenInfo(false)).scope)) {
      await this.revoke(session.did)
      return { problem: pdsTooOld() }
    }
    const { did, pending, isSignUp } = JSON.parse(state ?? '{}') as Errand
    if (isSignUp) localStorage.setItem(NAME_KEY, '')
    localStorage.setItem(ACCOUNT_KEY, session.did)
    return did === session.did ? { pending } : { isNew: did === undefined }
  }

  /** Revokes the session. The stored tokens are deleted even if their server is unreachable. */
  private async revoke(did: string): Promise<void> {
    await (await this.client()).revoke(did).catch(console.warn)
  }

  /** Returns the account that is signed in. It sends no request, so stored messages appear while its server is down. */
  account(): Account | undefined {
    const did = localStorage.getItem(ACCOUNT_KEY)
    return did ? this.accountOf(did) : undefined
  }

  accountOf(did: string): Account {
    const agent = this.agent(did)
    const storeName = `catbird/${this.config.serviceDid}/${did}`
    const options = { ...this.config, ...deviceOptions(storeName) }
    return {
      did,
      storeName,
      url: home,
      open: more => openWithAgent(agent, { ...options, ...more }),
      options: () => optionsFor(agent, options),
      securityPage: async () => {
        const { metadata } = await (await this.client()).oauthResolver.resolve(did)
        return new URL('/account', metadata.issuer).href
      },
      ...(PROFILE_SCOPES.every(one => this.scopes.includes(one)) && {
        profile: { get: () => getPublicProfile(did, this.config), set: change => setPublicProfile(agent, change) },
      }),
      signInAgain: pending => this.signIn(did, { did, pending }),
      endPdsSession: () => this.revoke(did),
      endSession: async () => {
        await this.revoke(did)
        await clearOAuthDatabase().catch(console.warn)
        forgetLink()
        this.finishSignUp()
        localStorage.removeItem(ACCOUNT_KEY)
        location.replace(home)
      },
    }
  }

  private agent(did: string) {
    const fetchHandler = async (path: string, init?: RequestInit) => {
      try {
        // Another tab may have signed in again, with a new key.
        const session = await (await this.client()).restore(did, false)
        return await session.fetchHandler(path, init)
      } catch (cause) {
        const expired = [TokenRefreshError, TokenRevokedError, TokenInvalidError].some(type => cause instanceof type)
        throw expired ? new CatbirdError('SignedOut', 'the session has expired', { cause }) : cause
      }
    }
    return { did, fetchHandler }
  }
}
