import { accountInLink } from '@catbird/client'

/** Returns the fragment of the page if it is a link that starts a chat, and otherwise ''. */
export const linkFragment = (hash = location.hash): string => (hash.startsWith('#') && accountInLink(hash) ? hash : '')

/** Puts a link back that a sign-in has taken along. */
export function restoreLink(state?: string | null): void {
  if (state && linkFragment(state)) history.replaceState(null, '', location.pathname + location.search + state)
}
