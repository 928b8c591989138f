import { CatbirdError, type Catbird, type Events } from '@catbird/client'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import { addLayer } from '../platform/route.js'
import { codeOf, describe } from '../text/errors.js'

/** Renders the component again after each of the events. */
export function useEvents(me: Catbird, ...events: (keyof Events)[]): void {
  const refresh = useRefresh()
  useLayoutEffect(() => {
    const stops = events.map(event => me.on(event, refresh))
    return () => {
      for (const stop of stops) stop()
    }
  }, [me])
}

export interface Action {
  busy: boolean
  error: string
  /** Starts `work`, unless other work is running. The signal aborts when the component is removed. */
  run: (work: (signal: AbortSignal) => Promise<unknown>) => void
}

/** Tracks what a button has started. With `toast` as `onError`, an error also shows if the component is gone by then. */
export function useAction(onError?: (error: unknown) => void): Action {
  const [state, setState] = useState({ busy: false, error: '' })
  const running = useRef<AbortController | undefined>(undefined)
  useLayoutEffect(() => () => running.current?.abort(), [])
  const run: Action['run'] = work => {
    if (running.current) return
    running.current = new AbortController()
    setState({ busy: true, error: '' })
    const finish = (error: string) => {
      running.current = undefined
      setState({ busy: false, error })
    }
    work(running.current.signal).then(
      () => {
        finish('')
      },
      (error: unknown) => {
        onError?.(error)
        finish(describe(error))
      },
    )
  }
  return { ...state, run }
}

/** The pause before a load is repeated. It doubles with each temporary failure. */
const RETRY_MS = { min: 2000, max: 30_000 }

/**
 * Calls `load` at first, when an input changes, on `reload()` and after a temporary failure. The last value stays until
 * the next one arrives.
 */
export function useLoaded<T>(load: (signal: AbortSignal) => Promise<T>, inputs: unknown[]) {
  const [state, setState] = useState<{ value?: T; error?: string }>({})
  const [attempt, setAttempt] = useState(0)
  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    let timer: number | undefined
    const start = async (pause: number) => {
      try {
        const value = await load(signal)
        if (!signal.aborted) setState({ value })
      } catch (error) {
        // A client is closed when its screens are about to go.
        if (signal.aborted || codeOf(error) === 'Closed') return
        setState(({ value }) => ({ value, error: describe(error) }))
        if (error instanceof CatbirdError && error.temporary)
          timer = window.setTimeout(() => void start(Math.min(2 * pause, RETRY_MS.max)), pause)
      }
    }
    void start(RETRY_MS.min)
    return () => {
      controller.abort()
      clearTimeout(timer)
    }
  }, [attempt, ...inputs])
  return {
    ...state,
    reload: () => {
      setAttempt(count => count + 1)
    },
  }
}

/** Returns a URL for a Blob, which is valid while the component shows it. */
export function useObjectUrl(blob: Blob | undefined): string | undefined {
  const [url, setUrl] = useState<string>()
  useEffect(() => {
    const created = blob && URL.createObjectURL(blob)
    setUrl(created)
    return () => {
      if (created) URL.revokeObjectURL(created)
    }
  }, [blob])
  return url
}

/** Whether the device has no mouse, and so probably an on-screen keyboard. */
export const isTouch = (): boolean => matchMedia('(hover: none)').matches

/** Returns the current route, and renders the component again when it changes. */
export function useRoute(): string {
  const refresh = useRefresh()
  useLayoutEffect(() => {
    addEventListener('popstate', refresh)
    return () => {
      removeEventListener('popstate', refresh)
    }
  }, [])
  return location.hash
}

/** Lets Back close something before it leaves the pane. */
export function useBack(close: () => void, isOpen = true): void {
  const latest = useRef(close)
  latest.current = close
  useLayoutEffect(
    () =>
      isOpen
        ? addLayer(() => {
            latest.current()
          })
        : undefined,
    [isOpen],
  )
}
