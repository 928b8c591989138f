import { useRef } from 'preact/hooks'
import { useRefresh } from '../platform/refresh.js'
import { formatLength } from '../text/format.js'
import { t } from '../text/translate.js'
import { useObjectUrl } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'

const SPEEDS = [1, 1.5, 2]

export function pauseOthers({ currentTarget }: Event): void {
  for (const other of document.querySelectorAll<HTMLMediaElement>('audio, video'))
    if (other !== currentTarget) other.pause()
}

/** A recording that does not state its length reveals it after a seek to its end. */
function findLength({ currentTarget: audio }: { currentTarget: HTMLAudioElement }): void {
  if (audio.duration !== Infinity || !audio.paused) return
  audio.addEventListener('seeked', () => (audio.currentTime = 0), { once: true })
  audio.currentTime = 86_400
}

/** Plays a voice note. In a message on a phone, the browser's own controls leave no room for seeking. */
export function Voice({ blob, onError }: { blob?: Blob; onError?: () => void }) {
  const audio = useRef<HTMLAudioElement>(null)
  const refresh = useRefresh()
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
      <audio
        ref={audio}
        src={useObjectUrl(blob)}
        preload="metadata"
        onLoadedMetadata={findLength}
        onPlay={pauseOthers}
        onError={onError}
        onPause={refresh}
        onTimeUpdate={refresh}
        onDurationChange={refresh}
      />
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
