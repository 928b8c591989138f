// Keeps the link that a visitor has followed, such as #/with/HANDLE, while they sign in or create an account. The OAuth
// library forgets its own state after ten minutes, and the visitor may return in another tab. An invitation is kept
// longer, until its visitor has asked to join or has left its page, because a private service needs it.
import { readJoinLink, routeInLink } from '@catbird/client'

const KEY = 'catbird/link'
const KEEP_MS = 86_400_000

/** Returns the fragment of the page if it is a route of the app, and otherwise ''. */
export const currentLink = (): string =>
  routeInLink(location.hash) ?? (location.hash.startsWith('#/') ? location.hash : '')

function readKept(): { link: string; age: number } {
  const [, keptAt, link = ''] = /^(\d+)(#\/.*)$/.exec(localStorage.getItem(KEY) ?? '') ?? []
  return { link, age: Date.now() - Number(keptAt) }
}

export const keepsInvitation = (): boolean => readJoinLink(readKept().link) !== undefined

/** Forgets the kept link. If `secret` is given, it forgets the link only if that is the link's secret. */
export function forgetLink(secret?: string): void {
  if (!secret || secret === readJoinLink(readKept().link)?.secret) localStorage.removeItem(KEY)
}

export function keepLink(): void {
  if (currentLink()) localStorage.setItem(KEY, `${String(Date.now())}${currentLink()}`)
  else forgetLink()
}

/** Puts the kept link back into the address, unless the address already has another link. */
export function restoreLink(isSignedIn: boolean): void {
  const { link, age } = readKept()
  if (!link || (age > KEEP_MS && !(isSignedIn && keepsInvitation()))) forgetLink()
  else if (!currentLink()) history.replaceState(null, '', location.pathname + location.search + link)
}
