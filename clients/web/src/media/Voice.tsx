import { useRef, useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import { useObjectUrl } from '../ui/hooks.js'

const SPEEDS = [1, 1.5, 2]

export function pauseOthers({ currentTarget }: Event): void {
  for (const other of document.querySelectorAll<HTMLMediaElement>('audio, video'))
    if (other !== currentTarget) other.pause()
}

/** A recording that does not state its length reveals it after a seek to its end. */
function findLength({ currentTarget: audio }: { currentTarget: HTMLAudioElement }): void {
  if (audio.duration !== Infinity) return
  audio.addEventListener('seeked', () => (audio.currentTime = 0), { once: true })
  audio.currentTime = 86_400
}

/** The browser's player for a voice note, with a button for the speed. */
export function Voice({ blob, onError }: { blob?: Blob; onError?: () => void }) {
  const audio = useRef<HTMLAudioElement>(null)
  const [speed, setSpeed] = useState(1)
  return (
    <div class="voice">
      <audio
        ref={audio}
        src={useObjectUrl(blob)}
        controls
        preload="metadata"
        aria-label={t('Voice note')}
        onLoadedMetadata={findLength}
        onPlay={pauseOthers}
        onError={onError}
        onRateChange={({ currentTarget }) => {
          setSpeed(currentTarget.playbackRate)
        }}
      />
      <button
        type="button"
        aria-label={t('Speed: {speed, number}×', { speed })}
        onClick={() => {
          if (audio.current) audio.current.playbackRate = SPEEDS.find(next => next > speed) ?? 1
        }}
      >
        {t('{speed, number}×', { speed })}
      </button>
    </div>
  )
}
