import type { Catbird, JoinRequest, OwnJoinRequest } from '@catbird/client'
import { createContext } from 'preact'
import { useContext, useEffect, useMemo } from 'preact/hooks'
import { t } from '../text/translate.js'
import { useLoaded } from '../ui/hooks.js'

export interface Requests {
  /** Who asks to join the user's groups. */
  incoming: JoinRequest[]
  /** The user's own requests to join. It is undefined until the server has answered. */
  own?: OwnJoinRequest[]
  reload: () => void
}

export const RequestsContext = createContext<Requests>({ incoming: [], reload: () => undefined })

export const useRequests = (): Requests => useContext(RequestsContext)

/** Returns the requests for a conversation, without those of its members. */
export function useRequestsFor({ id, members }: { id: string; members: readonly string[] }): JoinRequest[] {
  return useRequests().incoming.filter(({ convoId, did }) => convoId === id && !members.includes(did))
}

/**
 * Returns a key that changes when the requests must be loaded again: when the device joins a conversation, the user
 * becomes an admin, or the number of members changes in a conversation that has requests.
 */
function standingOf(me: Catbird, { incoming }: Pick<Requests, 'incoming'>): string {
  const joined = me.conversations().filter(({ info }) => info.status === 'active')
  const asked = joined.filter(({ id }) => incoming.some(({ convoId }) => convoId === id))
  const governed = joined.filter(({ info }) => info.admins.includes(me.did))
  return [joined.length, governed.length, ...asked.map(({ info }) => info.members.length)].join()
}

/** Keeps the requests of the account up to date. */
export function useLoadedRequests(me: Catbird): Requests {
  const { value, reload } = useLoaded(async () => {
    if (!me.online) throw new Error('the requests are on the server') // The previous result is kept.
    const [incoming, own] = await Promise.all([me.joinRequests({ all: true }), me.ownJoinRequests({ ended: true })])
    return { incoming, own }
  }, [me])
  const requests = useMemo(() => ({ incoming: [], ...value, reload }), [value])
  useEffect(() => {
    let standing = standingOf(me, requests)
    let timer: number | undefined
    const onChange = () => {
      if (standing === (standing = standingOf(me, requests))) return
      clearTimeout(timer) // A new device joins all its conversations at once.
      timer = window.setTimeout(reload, 300)
    }
    const stops = [me.on('requests', reload), me.on('change', onChange)]
    return () => {
      for (const stop of stops) stop()
    }
  }, [me, requests])
  return requests
}

export const linkIsFull = () =>
  t(
    'The link is full. Each person whom you let in makes room for another. If strangers have filled it, turn it off and share a new one.',
  )
