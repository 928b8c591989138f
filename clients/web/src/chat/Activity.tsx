import type { Conversation } from '@catbird/client'
import { useEffect, useState } from 'preact/hooks'
import { useOffline } from '../session/offline.js'
import { useInfo, useSession } from '../session/session.js'
import { formatList } from '../text/format.js'
import { isolate } from '../text/text.js'
import { t } from '../text/translate.js'
import { Arrivals } from './Arrivals.js'

/** Clients repeat their signal every two seconds, and send none when the typing stops. */
const TYPING_MS = 5000
const MAX_NAMES = 2

function useTypists(chat: Conversation): string[] {
  const { me } = useSession()
  const [typists, setTypists] = useState<string[]>([])
  useEffect(() => {
    const timers = new Map<string, number>()
    let lastId = chat.info.lastMessage?.id
    const stop = (did: string) => {
      clearTimeout(timers.get(did))
      if (timers.delete(did)) setTypists([...timers.keys()])
    }
    const offTyping = me.on('typing', ({ id }, did) => {
      if (id !== chat.id || did === me.did) return
      clearTimeout(timers.get(did))
      timers.set(did, window.setTimeout(stop, TYPING_MS, did))
      setTypists([...timers.keys()])
    })
    const offChange = me.on('change', () => {
      const { lastMessage } = chat.info
      if (lastMessage && lastMessage.id !== lastId) stop(lastMessage.sender)
      lastId = lastMessage?.id
    })
    return () => {
      offTyping()
      offChange()
      for (const timer of timers.values()) clearTimeout(timer)
    }
  }, [me, chat])
  return typists
}

/** The line below the timeline, which says who is typing. It also reads new messages to a screen reader. */
export function Activity({ chat }: { chat: Conversation }) {
  const { shortNameOf } = useSession()
  const { held, status, accepted, loading, sharing, awaitsShare } = useInfo(chat)
  const typists = useTypists(chat)
  const offline = useOffline()

  let text = ''
  if (loading && !offline) text = t('Loading new messages…')
  else if (sharing) text = t('Earlier messages are still being shared. Keep the app open.')
  else if (typists.length > MAX_NAMES) text = t('Several people are typing…')
  else if (typists.length > 0)
    text = t('{names} {count, plural, one {is} other {are}} typing…', {
      names: formatList(typists.map(shortNameOf).map(isolate)),
      count: typists.length,
    })
  else if (held > 0 && status !== 'removed')
    text = t('Checking who sent {count, plural, one {# message} other {# messages}}…', { count: held })
  else if (status === 'joining' && accepted) text = t('Joining the conversation…')
  else if (awaitsShare && accepted) text = t('Earlier messages may still arrive. If none do, ask an admin for them.')
  return (
    <div class="activity">
      {offline && <small class="offline-hint">{t('Offline. Messages are sent when you are back.')}</small>}
      <small>{text}</small>
      <Arrivals chat={chat} />
    </div>
  )
}
