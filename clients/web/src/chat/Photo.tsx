import type { Attachment, Conversation } from '@catbird/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { Dialog, Icon } from '../ui/index.js'
import { explainDownload, fetchPicture, save, useDownload } from './downloads.js'
import { Frame, usePreviewUrl } from './Frame.js'
import { useObjectUrl } from './hooks.js'
import { plain } from './text.js'

interface Props {
  chat: Conversation
  file: Attachment
}

const altOf = (file: Attachment) =>
  plain(file.description) || (/^(picture\.\w+)?$/.test(file.name) ? 'Picture' : file.name)

const outlineOf = ({ type }: Attachment) => (type === 'image/jpeg' ? undefined : 'outlined')

/** A picture in the conversation. A click shows the full file. */
export function Photo({ chat, file }: Props) {
  const [enlarged, setEnlarged] = useState(false)
  const [broken, setBroken] = useState(false)
  const { button, blob, failure, retry } = useInPlaceOfPreview({ chat, file })
  const [preview, full] = [usePreviewUrl(file.preview), useObjectUrl(blob)]
  const url = preview ?? full
  const problem = failure ?? (broken ? 'No preview' : undefined)
  return (
    <Frame of={file}>
      <button
        ref={button}
        class={outlineOf(file)}
        aria-label={problem ? `${altOf(file)}: ${problem}` : `Enlarge ${altOf(file)}`}
        onClick={() => {
          if (failure) retry()
          else setEnlarged(true)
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
        {preview && file.type === 'image/gif' && <span class="frame-label gif" aria-hidden="true" />}
      </button>
      {enlarged && (
        <Enlarged
          chat={chat}
          file={file}
          preview={broken ? undefined : url}
          onClose={() => {
            setEnlarged(false)
          }}
        />
      )}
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

/** Shows the preview until the file has arrived. A click on the picture switches to its own size, and back. */
function Enlarged({ chat, file, preview, onClose }: Props & { preview?: string; onClose: () => void }) {
  const [blob, setBlob] = useState<Blob>()
  const [broken, setBroken] = useState(false)
  const [zoomed, setZoomed] = useState(false)
  const { status, running, toggle } = useDownload(chat, file, setBlob)
  const full = useObjectUrl(broken ? undefined : blob)
  const url = full ?? preview
  useEffect(toggle, [])
  return (
    <Dialog title={altOf(file)} onClose={onClose}>
      <div class={zoomed ? 'enlarged zoomed' : 'enlarged'}>
        <button
          class={outlineOf(file)}
          aria-label="Full size"
          aria-pressed={zoomed}
          onClick={() => {
            setZoomed(!zoomed)
          }}
        >
          {url && (
            <img
              src={url}
              alt={altOf(file)}
              onError={() => {
                setBroken(true)
              }}
            />
          )}
        </button>
      </div>
      <div class="dialog-actions enlarged-actions">
        <small role="status">{broken ? 'This browser cannot show the picture.' : status}</small>
        <button
          disabled={running}
          onClick={() => {
            if (blob) save(blob, file.name)
            else toggle()
          }}
        >
          <Icon name="download" /> {blob || running ? 'Download' : 'Try again'}
        </button>
      </div>
    </Dialog>
  )
}
