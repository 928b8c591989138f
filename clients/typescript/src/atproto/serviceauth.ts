import { PREFIX } from '../api/http.js'
import { CatbirdError, toError } from '../base/errors.js'
import { checkDid } from '../model/input.js'
import type { Options } from '../model/types.js'
import { isLoopback } from './addresses.js'
import { callPds, type AtprotoAgent } from './agent.js'
import { servicesOf, type Documents } from './documents.js'
import { confirmServiceDid } from './servicedid.js'
import { getJson, XrpcError } from './xrpc.js'

// A banned account gets no session, and still has the right to its data.
const SCOPE_METHODS = ['createSession', 'exportAccount', 'deleteAccount']

/** Returns the audiences that a server may accept, the best first. Earlier PDSes sign only a bare DID. */
function audiencesOf(serviceDid: string): [string, ...string[]] {
  const [did = '', fragment = 'catbird_mls'] = checkDid(serviceDid, { fragment: true }).split('#')
  return [`${did}#${fragment}`, ...(fragment === 'catbird_mls' ? [] : [`${did}#catbird_mls`]), did]
}

/**
 * Returns the OAuth scope with which the client can publish device keys, and sign in, export and erase the account at
 * this one server. With `removeDevice`, signOut() also removes the device of a banned or disallowed account.
 */
export function oauthScope(serviceDid: string, options?: { removeDevice?: boolean }): string {
  const [audience] = audiencesOf(serviceDid)
  const methods = options?.removeDevice ? [...SCOPE_METHODS, 'removeDevice'] : SCOPE_METHODS
  const calls = methods.map(method => `rpc:${PREFIX}${method}?aud=${encodeURIComponent(audience)}`)
  return `atproto repo:${PREFIX}device ${calls.join(' ')}`
}

/** Gets service tokens for one server from the user's PDS. */
export class ServiceAuth {
  #audiences?: string[]

  constructor(
    private readonly agent: AtprotoAgent,
    private readonly options: Pick<Options, 'service' | 'fetch'>,
    private readonly documents: Documents,
    serviceDid?: string,
  ) {
    if (serviceDid !== undefined) this.#audiences = audiencesOf(serviceDid)
  }

  async audiences(): Promise<string[]> {
    return (this.#audiences ??= audiencesOf(await findServiceDid(this.options, this.documents)))
  }

  /** Returns a token for the first audience that the PDS and the session's scope permit. */
  async token(lxm: string): Promise<string> {
    const audiences = await this.audiences()
    const refusals: XrpcError[] = []
    for (const aud of audiences) {
      try {
        const { token } = await callPds(this.agent, 'com.atproto.server.getServiceAuth', { aud, lxm })
        if (typeof token !== 'string') throw new Error('the response of the PDS has no token')
        return token
      } catch (error) {
        if (!(error instanceof XrpcError) || (error.status !== 403 && error.error !== 'InvalidRequest')) throw error
        refusals.push(error)
      }
    }
    const cause = refusals.find(({ error }) => error === 'ScopeMissingError')
    if (!cause) throw new Error(refusals[0]?.message, { cause: refusals[0] })
    // A scope needs an audience with a fragment, which such a PDS takes for a mistake.
    if (refusals[0]?.error === 'InvalidRequest')
      throw new CatbirdError('PdsTooOld', 'the PDS of this account is too old: it needs version 0.5.1 or later', {
        cause,
      })
    throw new CatbirdError('SignedOut', `sign in with the OAuth scope "${oauthScope(audiences[0] ?? '')}"`, { cause })
  }
}

async function findServiceDid(
  { service, fetch }: Pick<Options, 'service' | 'fetch'>,
  documents: Documents,
): Promise<string> {
  const url = new URL('/.well-known/did.json', service)
  const document = await getJson(url, fetch).catch((error: unknown): Record<string, unknown> => {
    if (error instanceof XrpcError && (error.status === 404 || error.status === 200)) return {}
    throw toError(error, 'NetworkError', true)
  })
  const did = typeof document.id === 'string' ? document.id : ''
  // A server that could name the DID of another one would receive tokens that open the user's account there.
  const ownDids = [url.host, url.hostname].map(host => `did:web:${encodeURIComponent(host)}`.toLowerCase())
  if (!ownDids.includes(did.toLowerCase()) && !(did && isLoopback(url.hostname)))
    return confirmServiceDid({ service, fetch }, documents)
  const id = servicesOf(document).find(({ type }) => type === 'CatbirdDeliveryService')?.id
  return typeof id === 'string' && id.startsWith('#') ? did + id : did
}
