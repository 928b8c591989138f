import { useEffect, useState } from 'preact/hooks'
import { useEvents } from '../ui/hooks.js'
import { useSession } from './session.js'

/** A reconnect that is faster than this needs no notice. */
const OFFLINE_AFTER_MS = 2000

/** Reports whether the device has been offline for long enough to say so. */
export function useOffline(): boolean {
  const { me } = useSession()
  const [shown, setShown] = useState(false)
  const [networked, setNetworked] = useState(true) // A local server also works without a network.
  useEvents(me, 'online', 'deviceRemoved')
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
  const offline = (!me.online || !networked) && !me.deviceRemoved
  useEffect(() => {
    const timer = setTimeout(
      () => {
        setShown(offline)
      },
      offline ? OFFLINE_AFTER_MS : 0,
    )
    return () => {
      clearTimeout(timer)
    }
  }, [offline])
  return shown
}
