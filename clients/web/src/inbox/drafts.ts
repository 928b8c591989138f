import { useLayoutEffect } from 'preact/hooks'
import { listDrafts, watchDrafts } from '../drafts/draft.js'
import { routeOf } from '../platform/route.js'
import { useLoaded } from '../ui/hooks.js'

/** Returns the drafts that the list marks, by conversation. That of the open one is in view, and changes with each key. */
export function useDrafts(did: string, route: string): Map<string, string> {
  const { value = [], reload } = useLoaded(() => listDrafts(did), [did, route])
  useLayoutEffect(
    () =>
      watchDrafts(did, convoId => {
        if (routeOf(convoId) !== route) reload()
      }),
    [did, route],
  )
  return new Map([...value].filter(([convoId]) => routeOf(convoId) !== route))
}
