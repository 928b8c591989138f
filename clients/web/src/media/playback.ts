// A voice note plays on when its message leaves the screen. Until it stops, it floats with the browser's own controls.
import type { Conversation } from '@catbird/client'
import { t } from '../text/translate.js'

/** Where a voice note was sent. */
export interface Origin {
  chat: Conversation
  messageId: string
  /** Identifies the file. */
  key: string
}

let floating: { audio: HTMLAudioElement; key: string; listeners: AbortController } | undefined

export function pauseOthers({ currentTarget }: Event): void {
  for (const other of document.querySelectorAll<HTMLMediaElement>('audio, video'))
    if (other !== currentTarget) other.pause()
}

/** A recording that does not state its length reveals it after a seek to its end. */
function findLength(this: HTMLAudioElement): void {
  if (this.duration !== Infinity || !this.paused) return
  this.addEventListener('seeked', () => (this.currentTime = 0), { once: true })
  this.currentTime = 86_400
}

function discard(audio: HTMLAudioElement): void {
  audio.pause()
  audio.remove()
  URL.revokeObjectURL(audio.src)
}

function takeFloating(): HTMLAudioElement | undefined {
  const { audio, listeners } = floating ?? {}
  floating = undefined
  listeners?.abort()
  return audio && Object.assign(audio, { controls: false })
}

function endFloating(): void {
  const audio = takeFloating()
  if (audio) discard(audio)
}

/** Returns an element for a recording: the one that has played on, or a new one. */
export function takeAudio(blob: Blob, key?: string): HTMLAudioElement {
  const kept = floating?.key === key ? takeFloating() : undefined
  if (kept) return kept
  const audio = Object.assign(new Audio(), { preload: 'metadata', src: URL.createObjectURL(blob) })
  audio.addEventListener('loadedmetadata', findLength)
  audio.addEventListener('play', pauseOthers)
  return audio
}

/** Gives an element back. If it is playing, it goes on, but not beyond the end of its message. */
export function releaseAudio(audio: HTMLAudioElement, origin?: Origin): void {
  if (audio.paused || !origin) {
    discard(audio)
    return
  }
  endFloating()
  floating = { audio, key: origin.key, listeners: new AbortController() }
  const { signal } = floating.listeners
  const check = async () => {
    const entry = await origin.chat.entry(origin.messageId).catch(() => undefined)
    if (!signal.aborted && (!entry || entry.deleted)) endFloating()
  }
  audio.addEventListener('timeupdate', () => void check(), { signal })
  // A paused element stays, hidden, so that its message has the position. Dragging the slider pauses it too.
  const show = () => (audio.controls = !audio.paused || audio.matches(':active'))
  for (const type of ['play', 'pause']) audio.addEventListener(type, show, { signal })
  document.body.append(Object.assign(audio, { controls: true, ariaLabel: t('Voice note') }))
}
