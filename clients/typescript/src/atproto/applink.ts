// Finds a link to the chat app in a text, after mail programs, messengers and people have handled it.
import { trim } from '../model/input.js'

const MAX_LENGTH = 4096
/** The route ends at a space or at parameters for tracking. */
const ROUTE = /(?:#|%23)(\/|%2F)(join|with)(?:\/|%2F)([^\s?&#]*)/i
const LAST_PUNCTUATION = /(?<!^did|[^\p{L}\p{N}_~-])[^\p{L}\p{N}_~-]+$/u

/** Leaves a broken escape as it is. */
export function unescapeOnce(text: string): string {
  try {
    return text.startsWith('did:') ? text : decodeURIComponent(text) // A DID can contain escapes of its own.
  } catch {
    return text
  }
}

/** Returns the part from `#` on of an invitation link or a chat link in a text, cleaned. It may be incomplete. */
export function routeInLink(text: string): string | undefined {
  const [, slash, kind, path = ''] = ROUTE.exec(typeof text === 'string' ? trim(text.slice(0, MAX_LENGTH)) : '') ?? []
  if (!kind) return undefined
  const [account = '', ...rest] = (slash === '/' ? path : unescapeOnce(path)).split('/')
  // A browser escapes the quotation marks and brackets that a messenger has taken for a part of the link.
  const name = unescapeOnce(account).replace(/(%22|%3E|%[89A-F][\dA-F])+$/i, '')
  return `#/${kind.toLowerCase()}/${[name, ...rest].join('/').replace(LAST_PUNCTUATION, '')}`
}
