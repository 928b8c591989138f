import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import type { Direction } from './gallery.js'

/** A picture that is this many times as high as wide fits the width, and scrolls. A phone's screen is not as long. */
const LONG = 2.5
const MIN_ZOOM = 2
const SWIPE_PIXELS = 48
const CLOSE_PIXELS = 96
/** Safari does not count the clicks of a double tap. */
const DOUBLE_TAP_MS = 350

interface Props {
  url?: string
  alt: string
  class?: string
  onError: () => void
  onStep: (direction: Direction) => void
  onClose: () => void
}

/** A point of the picture as fractions of its size, and where on the screen it must stay. */
interface Anchor {
  across: number
  down: number
  x: number
  y: number
}

/**
 * A picture that fills the viewer. A tap or a double tap zooms in at that point, or out. Unless it is zoomed, ← → and
 * swipes go to another picture, and a swipe down closes the viewer.
 */
export function Zoom({ url, alt, onError, onStep, onClose, ...rest }: Props) {
  const stage = useRef<HTMLDivElement>(null)
  const button = useRef<HTMLButtonElement>(null)
  const touch = useRef<{ from: Touch; isAtTop: boolean } | undefined>(undefined)
  const tappedAt = useRef(-Infinity)
  const [size, setSize] = useState({ width: 1, height: 1 })
  const [zoom, setZoom] = useState<{ factor: number; anchor?: Anchor }>({ factor: 1 })
  const isZoomed = zoom.factor > 1

  useLayoutEffect(() => {
    // The previous picture has taken the focus with it.
    if (document.activeElement === document.body) button.current?.focus({ preventScroll: true })
  }, [])
  useLayoutEffect(() => {
    const [box, { anchor }] = [button.current?.getBoundingClientRect(), zoom]
    if (!box || !anchor) return
    stage.current?.scrollBy(box.x + anchor.across * box.width - anchor.x, box.y + anchor.down * box.height - anchor.y)
  }, [zoom])
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      const isPlain = !event.altKey && !event.ctrlKey && !event.metaKey && !event.shiftKey
      if (
        isZoomed ||
        !isPlain ||
        event.target instanceof HTMLInputElement ||
        !['ArrowLeft', 'ArrowRight'].includes(event.key)
      )
        return
      event.preventDefault()
      onStep(event.key === 'ArrowLeft' ? -1 : 1)
    }
    addEventListener('keydown', onKeyDown)
    return () => {
      removeEventListener('keydown', onKeyDown)
    }
  })

  const toggle = ({ detail, clientX, clientY, timeStamp }: MouseEvent) => {
    const [box, view] = [button.current?.getBoundingClientRect(), stage.current?.getBoundingClientRect()]
    if (!box || !view || (detail > 0 && timeStamp - tappedAt.current < DOUBLE_TAP_MS)) return
    if (detail > 0) tappedAt.current = timeStamp
    // A key has no position.
    const [x, y] = detail > 0 ? [clientX, clientY] : [view.x + view.width / 2, view.y + view.height / 2]
    setZoom({
      factor: isZoomed ? 1 : Math.max(MIN_ZOOM, size.width / devicePixelRatio / box.width),
      anchor: { across: (x - box.x) / box.width, down: (y - box.y) / box.height, x, y },
    })
  }
  /** Returns how far a swipe has gone to the right or down. Both are 0 for another gesture. */
  const swiped = ({ changedTouches }: TouchEvent) => {
    const [from, to] = [touch.current?.from, changedTouches[0]]
    // After a pinch, a finger moves the browser's own zoom.
    if (!from || !to || isZoomed || (visualViewport?.scale ?? 1) > 1.01) return { across: 0, down: 0 }
    const [across, down] = [to.clientX - from.clientX, to.clientY - from.clientY]
    if (Math.abs(across) > Math.abs(down)) return { across, down: 0 }
    return { across: 0, down: touch.current?.isAtTop ? Math.max(down, 0) : 0 } // A long picture scrolls.
  }
  return (
    <div
      ref={stage}
      class={size.height > LONG * size.width ? 'enlarged long' : 'enlarged'}
      style={{ '--ratio': String(size.width / size.height), '--zoom': String(zoom.factor) }}
      onTouchStart={({ touches, currentTarget }) => {
        const from = touches.length === 1 ? touches[0] : undefined
        touch.current = from && { from, isAtTop: currentTarget.scrollTop < 1 }
      }}
      onTouchMove={event => {
        const { across, down } = swiped(event)
        if ((across || down) && event.cancelable) event.preventDefault() // The browser would go back, or reload.
      }}
      onTouchEnd={event => {
        const { across, down } = swiped(event)
        if (down >= CLOSE_PIXELS) onClose()
        if (Math.abs(across) >= SWIPE_PIXELS) onStep(across > 0 ? -1 : 1)
      }}
    >
      <button ref={button} class={rest.class} autofocus aria-label={t('Zoom')} aria-pressed={isZoomed} onClick={toggle}>
        {url && (
          <img
            src={url}
            alt={alt}
            draggable={false}
            onError={onError}
            onLoad={({ currentTarget }) => {
              setSize({ width: currentTarget.naturalWidth, height: currentTarget.naturalHeight })
            }}
          />
        )}
      </button>
    </div>
  )
}
