import type { Conversation } from '@catbird/client'
import { useInfo } from '../session/session.js'
import { t } from '../text/translate.js'
import { useLoaded } from '../ui/hooks.js'

/** Returns a sentence if a share would lack the messages of former members. */
export function useFormerLeftOut(chat: Conversation): string | false {
  const { history, members } = useInfo(chat)
  const { value: departures } = useLoaded(() => chat.departures(), [members.join()])
  return (
    !!history &&
    !!departures?.some(({ did }) => !members.includes(did)) &&
    t('Messages of former members are left out.')
  )
}
