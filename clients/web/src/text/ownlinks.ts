// The links that lead into this app.
import { accountInLink, readJoinLink, routeInLink } from '@catbird/client'
import { t } from './translate.js'

/** Returns the route of an invitation link or a chat link, unless it belongs to another service than `home`. */
export function ownRoute(href: string, home: string): string | undefined {
  const folderOf = (url: string) => url.replace(/(index\.html)?([?#]|%23|$).*/, '')
  return folderOf(href) === folderOf(home) ? routeInLink(href) : undefined
}

export const isIncomplete = (link: string): boolean =>
  routeInLink(link) !== undefined && !readJoinLink(link) && !accountInLink(link)

export const explainIncomplete = (): string =>
  t('This link is incomplete. Copy all of it, or ask its sender to send it again.')
