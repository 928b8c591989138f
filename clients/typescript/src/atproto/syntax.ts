// Reads the ways in which people write an account.
import { trim } from '../model/input.js'
import { routeInLink, unescapeOnce } from './applink.js'

const MAX_TYPED_LENGTH = 2048
const MAX_HANDLE_LENGTH = 253
const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/
/** An AT URI, or a profile's URL in Bluesky or a similar app, with or without the scheme. */
const LINK = /^(?:at:\/\/|(?:https?:\/\/)?[\w.-]+(?::\d+)?\/profile\/)([^/?#]+)(?:[/?#]\S*)?$/i

const isName = (name: string) => name.length <= MAX_HANDLE_LENGTH && name.split('.').every(label => LABEL.test(label))

/** Reports whether `name` is a handle in lower case. */
export const isHandle = (name: string) => isName(name) && /\.[a-z][^.]*$/.test(name)

/**
 * Returns the DID or the handle in what a user has typed or pasted, or undefined if it has neither. The DID is not
 * checked. The handle is in lower case and in ASCII, and may be a single word, which some identities resolve.
 */
export function parseAccount(typed: unknown): { did: string } | { handle: string } | undefined {
  const text = typeof typed === 'string' ? trim(typed) : ''
  if (text.length > MAX_TYPED_LENGTH) return undefined
  const linked = nameInChatLink(text) ?? LINK.exec(text)?.[1]
  const name = trim(trim(linked ? unescapeOnce(linked) : text).replace(/^[@＠]/, ''))
  if (name.startsWith('did:')) return { did: name }
  if (/[\s/\\:@?#%]/.test(name) || !URL.canParse(`https://${name}`)) return undefined
  const handle = new URL(`https://${name}`).hostname.replace(/\.$/, '')
  return isHandle(handle) || LABEL.test(handle) ? { handle } : undefined
}

/** Returns the unchecked account in a result of chatLink(). */
export const nameInChatLink = (text: string) => /^#\/with\/([^/]+)$/.exec(routeInLink(text) ?? '')?.[1]
