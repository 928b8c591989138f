import { useRef } from 'preact/hooks'

/** In CSS pixels. A swipe from the edge is the phone's Back. */
const [EDGE, SLOP, ENOUGH, MOST] = [20, 12, 56, 80]

/** Returns the handlers with which an element follows a finger to the right. The browser cancels that for a scroll. */
export function useSwipe(onSwiped: (() => void) | undefined) {
  const start = useRef<number | undefined>(undefined)
  if (!onSwiped) return {}
  const distanceOf = ({ clientX }: PointerEvent) => clientX - (start.current ?? clientX)
  const show = ({ currentTarget }: PointerEvent, distance: number) => {
    const { style, dataset } = currentTarget as HTMLElement
    style.translate = distance > SLOP ? `${String(Math.min(distance, MOST))}px` : ''
    dataset.swiped = String(distance >= ENOUGH)
  }
  const end = (event: PointerEvent) => {
    if (start.current === undefined) return
    if (event.type === 'pointerup' && distanceOf(event) >= ENOUGH) onSwiped()
    start.current = undefined
    show(event, 0)
  }
  return {
    onPointerDown: ({ pointerType, isPrimary, clientX, target }: PointerEvent) => {
      const isOnSlider = (target as Element).closest('.voice, audio, video, input, dialog')
      if (pointerType === 'touch' && isPrimary && clientX > EDGE && !isOnSlider) start.current = clientX
    },
    onPointerMove: (event: PointerEvent) => {
      if (start.current !== undefined) show(event, distanceOf(event))
    },
    onPointerUp: end,
    onPointerCancel: end,
  }
}
