import { toBase64 } from '../base/bytes.js'
import { toError } from '../base/errors.js'
import { toPrivateService, type LinkStatus } from '../model/joining.js'
import type { Options } from '../model/types.js'
import { deriveLinkKey } from '../protection/joinlink.js'
import { checkJoinLink } from '../atproto/joinlink.js'
import { getJson, XrpcError } from '../atproto/xrpc.js'

/** Asks the server about an invitation link, without an account or the link's secret. Undefined if it has ended. */
export async function checkLink(
  link: string,
  { service, fetch }: Pick<Options, 'service' | 'fetch'>,
): Promise<LinkStatus | undefined> {
  const { creator, secret } = checkJoinLink(link)
  const url = new URL('/xrpc/_link', service)
  url.search = new URLSearchParams({ creator, linkKey: toBase64((await deriveLinkKey(secret)).linkKey) }).toString()
  try {
    const found = await getJson(url, fetch)
    if (typeof found.convoId !== 'string') throw new Error('the response about the link is not from Catbird')
    return { convoId: found.convoId, full: found.full === true, privateService: toPrivateService(found.private) }
  } catch (error) {
    if (error instanceof XrpcError && error.error === 'LinkNotFound') return undefined
    throw toError(error, 'NetworkError', true)
  }
}
