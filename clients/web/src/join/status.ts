// Checks a link at the server, so that nobody creates an account or waits for a link that cannot work.
import { checkLink, readJoinLink, type LinkStatus, type Options, type PrivateService } from '@catbird/client'
import { forgetLink } from '../platform/keptlink.js'
import { isolate, plain } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import { useLoaded } from '../ui/hooks.js'

export interface Checked {
  /** Whether the check has finished. If the check itself failed, the link counts as working. */
  isDone: boolean
  hasEnded: boolean
  status?: LinkStatus
}

/** Checks the link in `route`, if there is one. If the link has ended, the browser forgets it. */
export function useLinkCheck(route: string | undefined, options: () => Promise<Pick<Options, 'service'>>): Checked {
  async function load() {
    if (!route) return undefined
    const status = await checkLink(route, await options())
    if (!status) forgetLink(readJoinLink(route)?.secret)
    return { route, status }
  }
  const { value, error } = useLoaded(load, [route])
  const found = value?.route === route ? value : undefined
  return { isDone: !!found || error !== undefined, hasEnded: !!found && !found.status, status: found?.status }
}

export const linkHasEnded = () => t('This link has expired or was turned off. Ask for a new one.')

export const whomToAsk = ({ contact }: Partial<PrivateService>) =>
  contact ? t('Ask {contact}.', { contact: isolate(plain(contact)) }) : t('Ask whoever runs this chat.')

/** Returns why the link will not work for somebody who does not use the service yet, or undefined if it will. */
export function obstacleOf({ hasEnded, status }: Checked): string | undefined {
  if (hasEnded) return linkHasEnded()
  if (status?.privateService?.mayInvite === false)
    return sentences(
      t('This service is private, and this link works only for people who already use it. Others need permission.'),
      whomToAsk(status.privateService),
    )
  return status?.full
    ? t('Too many people have asked with this link. Tell whoever sent it, and try again when they have let some in.')
    : undefined
}
