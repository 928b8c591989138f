import { useLayoutEffect, useRef } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import { formatLength } from '../text/format.js'
import { t } from '../text/translate.js'
import { Icon } from '../ui/index.js'
import { releaseAudio, takeAudio, type Origin } from './playback.js'

const SPEEDS = [1, 1.5, 2]

interface Props {
  blob: Blob
  /** Without it, the voice note stops when it leaves the screen. */
  origin?: Origin
  onError?: () => void
}

/** Plays a voice note. In a message on a phone, the browser's own controls leave no room for seeking. */
export function Voice({ blob, origin, onError }: Props) {
  const audio = useRef<HTMLAudioElement>(null)
  const holder = useRef<HTMLSpanElement>(null)
  const refresh = useRefresh()
  useLayoutEffect(() => {
    const element = (audio.current = takeAudio(blob, origin?.key))
    element.onpause = element.ontimeupdate = element.ondurationchange = refresh
    element.onerror = onError ?? null
    holder.current?.append(element)
    refresh()
    return () => {
      releaseAudio(element, origin)
    }
  }, [blob])
  const { paused = true, currentTime = 0, duration = 0, playbackRate: speed = 1 } = audio.current ?? {}
  const length = Number.isFinite(duration) ? duration : 0
  const time = `${formatLength(Math.min(currentTime, length))} / ${formatLength(length)}`
  const set = (change: Partial<HTMLAudioElement>) => {
    Object.assign(audio.current ?? {}, change)
    refresh()
  }
  const toggle = () => {
    // WebKitGTK delays the first start by as long as the element has been loaded.
    if (paused && audio.current?.played.length === 0 && /X11.*AppleWebKit\/6/.test(navigator.userAgent)) {
      audio.current.load()
      set({ currentTime, playbackRate: speed })
    }
    if (paused)
      audio.current?.play().catch(() => undefined) // The element reports errors.
    else audio.current?.pause()
    refresh()
  }
  return (
    <div class="voice" role="group" aria-label={t('Voice note')}>
      <span ref={holder} hidden />
      <button type="button" class="icon-button primary" aria-label={paused ? t('Play') : t('Pause')} onClick={toggle}>
        <Icon name={paused ? 'play' : 'pause'} />
      </button>
      <label>
        <input
          type="range"
          aria-label={t('Position')}
          aria-valuetext={time}
          step="any"
          max={length}
          value={currentTime}
          onInput={({ currentTarget }) => {
            set({ currentTime: currentTarget.valueAsNumber })
          }}
        />
        <small aria-hidden>{time}</small>
      </label>
      <button
        type="button"
        aria-label={t('Speed: {speed, number}×', { speed })}
        onClick={() => {
          set({ playbackRate: SPEEDS.find(next => next > speed) ?? 1 })
        }}
      >
        {t('{speed, number}×', { speed })}
      </button>
    </div>
  )
}
