import type { Conversation, MessageEntry } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import { useLoaded } from '../ui/hooks.js'
import { useSession } from './session.js'

/** Returns those of the messages that the device has, and that are neither deleted nor expired. */
export async function entriesOf(chat: Conversation, ids: string[] = []): Promise<MessageEntry[]> {
  return (await Promise.all(ids.map(id => chat.entry(id)))).flatMap(entry => (entry && !entry.deleted ? entry : []))
}

/** Like entriesOf, and follows their changes. */
export function useEntries(chat: Conversation, ids: string[] = []): MessageEntry[] | undefined {
  const { me } = useSession()
  const { value, reload } = useLoaded(() => entriesOf(chat, ids), [chat, ids.join()])
  useLayoutEffect(
    () =>
      me.on('timeline', changed => {
        if (changed === chat && ids.length > 0) reload()
      }),
    [chat, ids.length],
  )
  return value
}

/** Counts the pinned messages that are not on this device. `pinned` are the others. */
export function useMissingPins(chat: Conversation, pinned?: MessageEntry[]): number {
  const { accepted, pins, loading } = chat.info
  const load = async () =>
    accepted && pins && !loading ? Promise.all((await chat.activePins()).map(id => chat.entry(id))) : []
  return useLoaded(load, [pinned, accepted, loading]).value?.filter(entry => !entry).length ?? 0
}
