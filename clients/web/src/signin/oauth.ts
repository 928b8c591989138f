import {
  atprotoLoopbackClientMetadata,
  BrowserOAuthClient,
  OAuthCallbackError,
  oauthClientMetadataSchema,
  OAuthResolverError,
  TokenInvalidError,
  TokenRefreshError,
  TokenRevokedError,
  type BrowserOAuthClientOptions,
  type OAuthSession,
} from '@atproto/oauth-client-browser'
import { CatbirdError, indexedDBStore } from '@catbird/client'
import { oauthScope, openWithAgent, optionsFor } from '@catbird/client/atproto'
import type { Account } from '../account.js'
import { describe } from '../errors.js'
import { linkFragment, restoreLink } from '../people/link.js'
import { fetchObject, type Config, type Source } from './config.js'

const ACCOUNT_KEY = 'catbird/account'
const METADATA_FILE = 'oauth-client-metadata.json'
const TIMEOUT_MS = 30_000

/** The URL of the app's folder, to which the account's server sends the user back. */
const home = new URL('.', location.href).href

async function clientMetadata({ serviceDid }: Config, source?: Source) {
  const scope = oauthScope(serviceDid, { removeDevice: true })
  if (location.hostname === '127.0.0.1') {
    const query = new URLSearchParams({ redirect_uri: home, scope })
    return atprotoLoopbackClientMetadata(`http://localhost?${query.toString()}`)
  }
  if (location.protocol !== 'https:') throw new Error('Open this page with HTTPS, or at 127.0.0.1.')
  const file = await fetchObject(METADATA_FILE, source)
  if (file.client_id !== home + METADATA_FILE)
    throw new Error(`In ${METADATA_FILE}, set "client_id" to ${home + METADATA_FILE}.`)
  const metadata = oauthClientMetadataSchema.parse(file)
  if (metadata.redirect_uris[0] !== home) throw new Error(`In ${METADATA_FILE}, set "redirect_uris" to ["${home}"].`)
  if (!decodeURIComponent(metadata.scope ?? '').includes(serviceDid.replace(/#.*/, '')))
    throw new Error(`In ${METADATA_FILE}, set "scope" to "${scope}".`)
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

/**
 * Returns a function that yields a client whose database is open. iOS closes it in the background, and the library
 * never opens it again.
 */
function keepOpen(options: BrowserOAuthClientOptions): () => Promise<BrowserOAuthClient> {
  let current = new BrowserOAuthClient(options)
  return async () => {
    const tested = current
    try {
      await tested.serverFactory.dpopNonceCache.get('') // Its other stores hide their errors.
    } catch {
      if (current === tested) current = new BrowserOAuthClient(options)
      await tested.dispose()
    }
    return current
  }
}

/** Signs in at the account's own server. A browser has one account at a time. */
export class OAuth {
  private constructor(
    private readonly client: () => Promise<BrowserOAuthClient>,
    private readonly config: Config,
  ) {}

  static async load(config: Config, source?: Source): Promise<OAuth> {
    const client = keepOpen({
      clientMetadata: await clientMetadata(config, source),
      handleResolver: config.handleResolver,
      plcDirectoryUrl: config.plcDirectory,
      allowHttp: config.allowLocalhost,
      fetch: fetchWithTimeout,
    })
    addEventListener('storage', ({ key }) => {
      if (key !== ACCOUNT_KEY) return
      // Another tab has signed in or out.
      history.replaceState(null, '', home + linkFragment())
      location.reload()
    })
    return new OAuth(client, config)
  }

  /** Goes to the sign-in page of the account's server. */
  async signIn(text: string): Promise<void> {
    const account = accountIn(text)
    const client = await this.client()
    const authorize = (name: string) => client.authorize(name, { state: linkFragment() || undefined })
    try {
      const url = await authorize(account).catch((error: unknown) => {
        // A URL names the account's server, or else is a handle from an address bar.
        const handle = /^https?:\/\/([^/:]+)$/.exec(account)?.[1]
        if (!handle || !(error instanceof OAuthResolverError)) throw error
        return authorize(handle)
      })
      location.assign(url)
    } catch (cause) {
      if (!(cause instanceof OAuthResolverError)) throw cause
      throw new Error(`No account was found for “${account}”. Check the spelling and your connection.`, { cause })
    }
  }

  /** Completes a sign-in if the user has just come back from one. Returns the reason if it has failed. */
  async finishSignIn(): Promise<string | undefined> {
    const client = await this.client()
    const params = client.readCallbackParams()
    if (!params) return undefined
    try {
      const { session, state } = await client.initCallback(params)
      restoreLink(state)
      localStorage.setItem(ACCOUNT_KEY, session.did)
      return undefined
    } catch (error) {
      if (error instanceof OAuthCallbackError) restoreLink(error.state)
      const denied = error instanceof OAuthCallbackError && params.get('error') === 'access_denied'
      return denied ? 'The sign-in was canceled.' : `The sign-in has failed. ${describe(error)}`
    }
  }

  /** Returns the account that is signed in. It sends no request, so stored messages appear while its server is down. */
  account(): Account | undefined {
    const did = localStorage.getItem(ACCOUNT_KEY)
    return did ? this.accountOf(did) : undefined
  }

  accountOf(did: string): Account {
    const agent = this.agent(did)
    const storeName = `catbird/${this.config.serviceDid}/${did}`
    const options = { ...this.config, store: indexedDBStore(storeName) }
    return {
      did,
      storeName,
      url: home,
      open: more => openWithAgent(agent, { ...options, ...more }),
      options: () => optionsFor(agent, options),
      securityPage: async () => {
        const session = await (await this.client()).restore(did, false)
        return new URL('/account', session.serverMetadata.issuer).href
      },
      signInAgain: () => this.signIn(did),
      endSession: async () => {
        // It deletes the tokens even if their server is unreachable.
        await (await this.client()).revoke(did).catch(console.warn)
        localStorage.removeItem(ACCOUNT_KEY)
        location.replace(home)
      },
    }
  }

  private agent(did: string) {
    let restored: { client: BrowserOAuthClient; session: OAuthSession } | undefined
    const fetchHandler = async (path: string, init?: RequestInit) => {
      try {
        const client = await this.client()
        if (restored?.client !== client) restored = { client, session: await client.restore(did, false) }
        return await restored.session.fetchHandler(path, init)
      } catch (cause) {
        restored = undefined // Another tab may sign in again, with a new key.
        const expired = [TokenRefreshError, TokenRevokedError, TokenInvalidError].some(type => cause instanceof type)
        throw expired ? new CatbirdError('SignedOut', 'the session has expired', { cause }) : cause
      }
    }
    return { did, fetchHandler }
  }
}
