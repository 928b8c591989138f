import type { Attachment, Conversation } from '@catbird/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { Dialog, Icon } from '../ui/index.js'
import { explainDownload, fetchPicture, isPicture, keyOf, save } from './downloads.js'
import { formatSize } from './format.js'
import { useObjectUrl } from './hooks.js'
import { plain } from './text.js'

interface Props {
  chat: Conversation
  file: Attachment
}

/** The attachments of a message. The pictures of an invitation are not fetched without a click. */
export function Files({ chat, files }: { chat: Conversation; files: Attachment[] }) {
  const pictures = chat.info.accepted ? files.filter(isPicture) : []
  const others = files.filter(file => !pictures.includes(file))
  return (
    <>
      {pictures.length > 0 && (
        <div class="pictures">
          {pictures.map(file => (
            <Picture key={keyOf(file)} chat={chat} file={file} />
          ))}
        </div>
      )}
      {others.map(file => (
        <Download key={keyOf(file)} chat={chat} file={file} />
      ))}
    </>
  )
}

/** A picture in a frame of a fixed size, so that nothing moves when it arrives. It is fetched once it is in view. */
function Picture({ chat, file }: Props) {
  const frame = useRef<HTMLDivElement>(null)
  const [blob, setBlob] = useState<Blob>()
  const [failure, setFailure] = useState<string>()
  const [enlarged, setEnlarged] = useState(false)
  const url = useObjectUrl(blob)
  useEffect(() => {
    const controller = new AbortController()
    const observer = new IntersectionObserver(entries => {
      if (!entries.some(entry => entry.isIntersecting)) return
      observer.disconnect()
      fetchPicture(chat, file, controller.signal).then(setBlob, (error: unknown) => {
        if (!controller.signal.aborted) setFailure(explainDownload(error))
      })
    })
    if (frame.current && !blob && !failure) observer.observe(frame.current)
    return () => {
      observer.disconnect()
      controller.abort()
    }
  }, [chat, file.url, failure])

  const name = file.name || 'Picture'
  const alt = plain(file.description) || name
  const onClick = () => {
    if (!blob) setFailure(undefined)
    else if (failure) save(blob, file.name)
    else setEnlarged(true)
  }
  return (
    <div ref={frame} class="picture">
      <button aria-label={failure ? `${name}: ${failure}` : `Enlarge ${alt}`} onClick={onClick}>
        {failure ??
          (url && (
            <img
              src={url}
              alt={alt}
              onError={() => {
                setFailure('No preview. Download the file')
              }}
            />
          ))}
      </button>
      {enlarged && blob && (
        <Dialog
          title={name}
          onClose={() => {
            setEnlarged(false)
          }}
        >
          <img class="enlarged" src={url} alt={alt} />
          <div class="dialog-actions">
            <button
              onClick={() => {
                save(blob, file.name)
              }}
            >
              <Icon name="download" /> Download
            </button>
          </div>
        </Dialog>
      )}
    </div>
  )
}

/** A file that is fetched on a click. A second click cancels that. */
function Download({ chat, file }: Props) {
  const running = useRef<AbortController | undefined>(undefined)
  const [status, setStatus] = useState<string>()
  const download = async () => {
    const { signal } = (running.current = new AbortController())
    const onProgress = (done: number) => {
      setStatus(`${formatSize(done)} of ${formatSize(file.size)}`)
    }
    try {
      onProgress(0)
      save(await chat.download(file, { signal, onProgress }), file.name)
      setStatus(undefined)
    } catch (error) {
      setStatus(signal.aborted ? undefined : explainDownload(error))
    }
    running.current = undefined
  }
  const name = file.name || 'File'
  return (
    <button
      class="file"
      onClick={() => {
        if (running.current) running.current.abort()
        else void download()
      }}
    >
      <Icon name={running.current ? 'close' : 'download'} />
      <span class="visually-hidden">{running.current ? 'Cancel the download of' : 'Download'}</span>
      <span>
        <bdi>{name}</bdi>
        <small>{status ?? formatSize(file.size)}</small>
      </span>
    </button>
  )
}
