// A link with which its holder can ask to join a group. It is all in the fragment, which the app's host never receives.
import { CatbirdError } from '../base/errors.js'
import { checkDid } from '../model/input.js'
import type { JoinLink } from '../model/joining.js'
import { toLabel } from '../model/person.js'
import { routeInLink } from './applink.js'

const JOIN_LINK = /#\/join\/(did:[^\s/?#]+)\/([\da-f]{32})(?![\da-z])(?:\/([\w%~-]*))?/i

/** Also escapes the punctuation at which a messenger would end the link. */
const escapeName = (name: string) =>
  encodeURIComponent(name).replace(/[!'()*.]/g, char => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)

function unescapeName(text: string): string {
  try {
    return toLabel(decodeURIComponent(text))
  } catch {
    return '' // A link that was cut off in its name still works.
  }
}

/** `appUrl` must be checked. */
export const formatJoinLink = (appUrl: string, { creator, secret, name }: JoinLink): string =>
  new URL(`#/join/${creator}/${secret}/${escapeName(toLabel(name))}`, appUrl).href

/** Reads the invitation link in a text. Anybody can write a link, so ask the user before you call askToJoin(). */
export function readJoinLink(text: string): JoinLink | undefined {
  const [, creator, secret, name = ''] = JOIN_LINK.exec(routeInLink(text) ?? '') ?? []
  try {
    return secret ? { creator: checkDid(creator), secret: secret.toLowerCase(), name: unescapeName(name) } : undefined
  } catch {
    return undefined
  }
}

export function checkJoinLink(text: string): JoinLink {
  const link = readJoinLink(text)
  if (!link) throw new CatbirdError('InvalidRequest', 'this is not an invitation link, or it is cut off')
  return link
}
