import type { Attachment, Conversation } from '@catbird/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { plain } from '../text/text.js'
import { t } from '../text/translate.js'
import { useObjectUrl } from '../ui/hooks.js'
import { explainDownload, fetchPicture } from './downloads.js'
import { Frame, usePreviewUrl } from './Frame.js'

interface Props {
  chat: Conversation
  file: Attachment
}

/** A preview is a still. Of these formats, preparePicture() returns only animations. */
const isAnimated = ({ type, name }: Attachment) => type === 'image/gif' || /^picture\.(apng|avif|webp)$/.test(name)

export const altOf = (file: Attachment): string =>
  plain(file.description) ||
  (/^(picture\.\w+)?$/.test(file.name) ? (isAnimated(file) ? t('Animation') : t('Picture')) : file.name)

export const outlineOf = ({ type }: Attachment) => (type === 'image/jpeg' ? undefined : 'outlined')

/** A picture in the conversation. */
export function Photo({ chat, file, more = 0, onEnlarge }: Props & { more?: number; onEnlarge: () => void }) {
  const [broken, setBroken] = useState(false)
  const { button, blob, failure, retry } = useInPlaceOfPreview({ chat, file })
  const [preview, full] = [usePreviewUrl(file.preview), useObjectUrl(blob)]
  const url = preview ?? full
  const problem = failure ?? (broken ? t('No preview') : undefined)
  return (
    <Frame of={file}>
      <button
        ref={button}
        class={outlineOf(file)}
        aria-label={
          problem
            ? `${altOf(file)}: ${problem}`
            : more > 0
              ? t('Enlarge {name}, and {count, number} more', { name: altOf(file), count: more })
              : t('Enlarge {name}', { name: altOf(file) })
        }
        onClick={() => {
          if (failure) retry()
          else onEnlarge()
        }}
      >
        {problem ??
          (url && (
            <img
              src={url}
              alt={altOf(file)}
              onError={() => {
                setBroken(true)
              }}
            />
          ))}
        {preview && isAnimated(file) && <span class="frame-label gif" aria-hidden="true" />}
        {more > 0 && <span class="frame-label">+{more}</span>}
      </button>
    </Frame>
  )
}

/** Bots and earlier releases send no preview. Their pictures are fetched once they are in view. */
function useInPlaceOfPreview({ chat, file }: Props) {
  const button = useRef<HTMLButtonElement>(null)
  const [blob, setBlob] = useState<Blob>()
  const [failure, setFailure] = useState<string>()
  useEffect(() => {
    if (file.preview || blob || failure || !button.current) return undefined
    const controller = new AbortController()
    const observer = new IntersectionObserver(entries => {
      if (!entries.some(entry => entry.isIntersecting)) return
      observer.disconnect()
      fetchPicture(chat, file, controller.signal).then(setBlob, (error: unknown) => {
        if (!controller.signal.aborted) setFailure(explainDownload(error))
      })
    })
    observer.observe(button.current)
    return () => {
      observer.disconnect()
      controller.abort()
    }
  }, [chat, file.url, failure, !file.preview])
  const retry = () => {
    setFailure(undefined)
  }
  return { button, blob, failure, retry }
}
