import { useEffect, useState } from 'preact/hooks'
import { toast } from '../ui/index.js'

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

/** Returns whether an action is running, and a function that runs one and shows its error. */
export function useAction(): [busy: boolean, run: (action: () => Promise<unknown>) => void] {
  const [busy, setBusy] = useState(false)
  const run = (action: () => Promise<unknown>) => {
    if (busy) return
    setBusy(true)
    action()
      .catch(toast)
      .finally(() => {
        setBusy(false)
      })
  }
  return [busy, run]
}

/** Whether the device has no mouse, and so probably an on-screen keyboard. */
export const isTouch = (): boolean => matchMedia('(hover: none)').matches
