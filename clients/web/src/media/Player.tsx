import type { Attachment, Conversation } from '@catbird/client'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../text/translate.js'
import { useObjectUrl } from '../ui/hooks.js'
import { Icon } from '../ui/index.js'
import { isVoice, keyOf, save, useDownload } from './downloads.js'
import { Frame, usePreviewUrl } from './Frame.js'
import { pauseOthers } from './playback.js'
import { Voice } from './Voice.js'

/** The browser's media controls need at least this many pixels. */
const [MIN_WIDTH, MIN_HEIGHT] = [200, 120]

interface Props {
  chat: Conversation
  messageId: string
  file: Attachment
  /** The row that names the file, and saves it. */
  children: ComponentChildren
}

/** A video or a sound. It is fetched on a click, and as a whole, because only the whole file can be verified. */
export function Player({ chat, messageId, file, children }: Props) {
  const [blob, setBlob] = useState<Blob>()
  const [broken, setBroken] = useState(false)
  const { status, running, toggle } = useDownload(chat, file, setBlob)
  const [url, poster] = [useObjectUrl(blob), usePreviewUrl(file.preview)]
  const element = useRef<HTMLVideoElement & HTMLAudioElement>(null)
  const isVideo = file.type.startsWith('video/')
  const name = isVoice(file) ? t('Voice note') : file.name || (isVideo ? t('Video') : t('Sound'))
  useLayoutEffect(() => {
    // The button that had the focus is gone.
    if (document.activeElement === document.body) element.current?.focus({ preventScroll: true })
    // Safari refuses to play if the click was too long ago. The user then starts playback with the controls.
    element.current?.play().catch(() => undefined)
  }, [url])
  // A voice note loads without a click. The device fetches such small files anyway, and only the file has the length.
  useLayoutEffect(() => {
    if (isVoice(file)) toggle()
  }, [])
  const media = {
    ref: element,
    src: url,
    controls: true,
    'aria-label': name,
    onError: () => {
      setBroken(true)
    },
    onPlay: pauseOthers,
  }
  if (isVoice(file) && blob && !broken)
    return (
      <div class="player">
        <Voice blob={blob} origin={{ chat, messageId, key: keyOf(file) }} onError={media.onError} />
      </div>
    )
  const content = broken ? (
    <div class="unplayable">
      <p role="alert">{isVideo ? t('This browser cannot play the video.') : t('This browser cannot play the file.')}</p>
      {isVideo && blob && (
        <button
          onClick={() => {
            save(blob, file.name)
          }}
        >
          <Icon name="download" /> {t('Download')}
        </button>
      )}
    </div>
  ) : !url ? (
    <button onClick={toggle}>
      {poster && isVideo && <img src={poster} alt="" />}
      <span class="frame-label">
        <Icon name={running ? 'close' : 'play'} />
        {status ?? t('Play')}
        <span class="visually-hidden">{running ? `. ${t('Cancel {name}', { name })}` : ` ${name}`}</span>
      </span>
    </button>
  ) : isVideo ? (
    <video
      {...media}
      poster={poster}
      playsInline
      onLoadedData={({ currentTarget }) => {
        // A browser that supports only the audio codec plays the sound, and reports no error.
        if (currentTarget.videoWidth === 0) setBroken(true)
      }}
    />
  ) : (
    <audio {...media} />
  )
  return (
    <div class="player">
      {isVideo ? (
        <Frame of={file} minWidth={MIN_WIDTH} minHeight={MIN_HEIGHT}>
          {content}
        </Frame>
      ) : (
        <div class="frame sound">{content}</div>
      )}
      {(!isVoice(file) || broken) && children}
    </div>
  )
}
