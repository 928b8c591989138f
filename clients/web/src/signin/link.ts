// Keeps the link that a visitor has followed, such as #/with/HANDLE, while they sign in or create an account. The OAuth
// library forgets its own state after ten minutes, and the visitor may return in another tab.
import { routeInLink } from '@catbird/client'

const KEY = 'catbird/link'
const KEEP_MS = 86_400_000

/** Returns the fragment of the page if it is a route of the app, and otherwise ''. */
export const currentLink = (): string =>
  routeInLink(location.hash) ?? (location.hash.startsWith('#/') ? location.hash : '')

export function forgetLink(): void {
  localStorage.removeItem(KEY)
}

export function keepLink(): void {
  if (currentLink()) localStorage.setItem(KEY, `${String(Date.now())}${currentLink()}`)
  else forgetLink()
}

/** Puts the kept link back into the address, unless that has another one. */
export function restoreLink(): void {
  const [, keptAt, link] = /^(\d+)(#\/.*)$/.exec(localStorage.getItem(KEY) ?? '') ?? []
  if (!link || Date.now() - Number(keptAt) > KEEP_MS) forgetLink()
  else if (!currentLink()) history.replaceState(null, '', location.pathname + location.search + link)
}
