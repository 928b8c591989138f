import { useEffect, useState } from 'preact/hooks'
import { useEvents } from '../ui/hooks.js'
import { usePreference } from './preferences.js'
import { useSession } from './session.js'
import { useShell } from './shell.js'

/** A reconnect or a message that is faster than this needs no banner. */
const BANNER_AFTER_MS = 2000

/** Reports whether a condition has held for long enough to be shown to the user. */
export function useLasting(holds: boolean): boolean {
  const [hasLasted, setLasted] = useState(false)
  useEffect(() => {
    if (!holds) return undefined
    const timer = setTimeout(setLasted, BANNER_AFTER_MS, true)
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
  return useLasting((!me.online || !networked) && !removal)
}
