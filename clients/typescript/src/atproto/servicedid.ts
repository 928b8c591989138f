import { CatbirdError, toError } from '../base/errors.js'
import type { Options } from '../model/types.js'
import { servicesOf, type Documents } from './documents.js'
import { getJson, XrpcError } from './xrpc.js'

/**
 * Returns the DID, with the service's fragment, of a server whose DID is not the did:web of its host. The DID's own
 * document must name the server. Otherwise it could claim the DID of another one, and use the user's tokens there.
 */
export async function confirmServiceDid(
  { service, fetch }: Pick<Options, 'service' | 'fetch'>,
  documents: Documents,
): Promise<string> {
  const url = new URL('/xrpc/_service', service)
  const missing = (error: unknown): undefined => {
    if (!(error instanceof XrpcError && [200, 404, 410].includes(error.status)))
      throw toError(error, 'NetworkError', true)
  }
  const did = (await getJson(url, fetch).catch(missing))?.did
  const document = typeof did === 'string' ? await documents.documentOf(did).catch(missing) : undefined
  const id = servicesOf(document ?? {}).find(
    ({ type, serviceEndpoint }) =>
      type === 'CatbirdDeliveryService' && [url.origin, `${url.origin}/`].includes(String(serviceEndpoint)),
  )?.id
  if (typeof did === 'string' && typeof id === 'string' && id.includes('#')) return did + id.slice(id.indexOf('#'))
  throw new CatbirdError('InvalidRequest', `${url.origin} publishes no DID whose document names it: pass serviceDid`)
}
