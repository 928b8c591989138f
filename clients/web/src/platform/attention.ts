// Whether a person is at this page. An open window proves nothing, so it takes recent input.

const IDLE_MS = 30_000
/** A scroll is none of them, because the page also scrolls by itself. */
const INPUTS = ['pointerdown', 'touchmove', 'wheel', 'keydown', 'input', 'click']

/** Opening the page counts, as by a tap on a notification. Unlike performance.now(), this clock runs during sleep. */
let lastInput = Date.now()
let pointer = ''
const listeners = new Set<() => void>()

const isIdle = () => Math.abs(Date.now() - lastInput) >= IDLE_MS

function noteInput(): void {
  const wasIdle = isIdle()
  lastInput = Date.now()
  if (wasIdle) for (const listener of listeners) listener()
}

for (const type of INPUTS) addEventListener(type, noteInput, { capture: true, passive: true })
addEventListener('focus', noteInput)
document.addEventListener('visibilitychange', noteInput)
addEventListener('pointermove', ({ screenX, screenY }) => {
  // Some browsers report a move when the page changes under a pointer that rests.
  const before = pointer
  pointer = [screenX, screenY].join()
  if (pointer !== before) noteInput()
})

export const isAttended = (): boolean => document.visibilityState === 'visible' && document.hasFocus() && !isIdle()

/** Calls `listener` at the first input after a pause. It returns a function that stops. */
export function onReturn(listener: () => void): () => void {
  listeners.add(listener)
  return () => void listeners.delete(listener)
}
