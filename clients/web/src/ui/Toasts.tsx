import { useLayoutEffect, useRef } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import { describe } from '../text/errors.js'

const TOAST_MS = 6000

let text = ''
let timer: number | undefined
/** Makes a repeated text a new element, which a screen reader announces again. */
let count = 0
const places: (() => void)[] = []

function refreshAll(): void {
  for (const refresh of places) refresh()
}

/** Shows a text or an error for a few seconds. */
export function toast(errorOrText: unknown): void {
  text = describe(errorOrText)
  count++
  clearTimeout(timer)
  if (text) timer = window.setTimeout(toast, TOAST_MS, '')
  refreshAll()
}

/** A place for toasts. A modal dialog hides the rest of the page from screen readers, so each has its own. */
export function Toasts() {
  const refresh = useRef(useRefresh()).current
  const popover = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    places.push(refresh)
    refreshAll()
    return () => {
      places.splice(places.indexOf(refresh), 1)
      refreshAll()
    }
  }, [])
  const isTopmost = places.at(-1) === refresh
  useLayoutEffect(() => void popover.current?.togglePopover(isTopmost), [isTopmost])
  return (
    <div ref={popover} class="toasts" popover="manual" aria-live="polite">
      {isTopmost && text && (
        <p key={count} class="toast">
          {text}
        </p>
      )}
    </div>
  )
}
