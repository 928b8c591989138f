import { useEffect, useState } from 'preact/hooks'
import { useEvents } from '../ui/hooks.js'
import { usePreference } from './preferences.js'
import { useSession } from './session.js'
import { useShell } from './shell.js'

/** A reconnect or a message that is faster than this needs no banner. */
const BANNER_AFTER_MS = 2000
/** The first connection takes longer, because a new or slow device has more to do before it. */
const FIRST_BANNER_AFTER_MS = 8000

let hasBeenOnline = false

/** Reports whether a condition has held for long enough to be shown to the user. */
export function useLasting(holds: boolean, ms = BANNER_AFTER_MS): boolean {
  const [hasLasted, setLasted] = useState(false)
  useEffect(() => {
    if (!holds) return undefined
    const timer = setTimeout(setLasted, ms, true)
    return () => {
      clearTimeout(timer)
      setLasted(false)
    }
  }, [holds])
  return holds && hasLasted
}

/** Returns `DeviceRemoved` or `AccountDeleted` if the server last reported that state, and otherwise ''. */
export const useRemoval = (): string => usePreference(useShell().account, 'removal')

/** Reports whether the device has been offline for long enough to tell the user. */
export function useOffline(): boolean {
  const { me } = useSession()
  const [networked, setNetworked] = useState(true) // A local server also works without a network.
  const removal = useRemoval()
  useEvents(me, 'online')
  useEffect(() => {
    const controller = new AbortController()
    for (const event of ['online', 'offline'])
      addEventListener(
        event,
        () => {
          setNetworked(navigator.onLine)
        },
        { signal: controller.signal },
      )
    return () => {
      controller.abort()
    }
  }, [])
  hasBeenOnline ||= me.online
  const isStarting = !hasBeenOnline && navigator.onLine
  return useLasting((!me.online || !networked) && !removal, isStarting ? FIRST_BANNER_AFTER_MS : BANNER_AFTER_MS)
}
