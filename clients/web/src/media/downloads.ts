// Fetches attachments, and keeps recent pictures so that scrolling does not read them again.
import type { Attachment, Conversation } from '@catbird/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { codeOf } from '../text/errors.js'
import { formatProgress } from '../text/format.js'
import { t } from '../text/translate.js'

/** Formats that cannot run scripts or load anything else. SVG can. */
const PICTURE_TYPES = ['image/png', 'image/jpeg', 'image/gif', 'image/webp', 'image/avif']
const MAX_PICTURE_BYTES = 10 << 20
const MAX_VOICE_BYTES = 10 << 20
const MAX_CACHED_BYTES = 64 << 20
const MAX_CACHED_PICTURES = 200
const SAVE_TIMEOUT_MS = 60_000

const pictures = new Map<string, Blob>()

/** Whether a file is shown in the page. Without a preview, it is fetched for that. */
export const isPicture = ({ type, size, preview }: Attachment): boolean =>
  PICTURE_TYPES.includes(type) && (preview !== undefined || size <= MAX_PICTURE_BYTES)

/** A playlist would make the browser load other URLs. */
export const isPlayable = ({ type }: Attachment): boolean => /^(audio|video)\/(?!.*(mpegurl|scpls))/.test(type)

export const isVoice = ({ name, type, size }: Pick<Attachment, 'name' | 'type' | 'size'>): boolean =>
  /^voice\.(webm|m4a)$/.test(name) && /^audio\/(webm|mp4)$/.test(type) && size <= MAX_VOICE_BYTES

/** Reports whether the app has made up a file's name, to hide the real one or for a recording. */
export const isUnnamed = (name: string): boolean => /^(picture|video|voice)\.\w+$/.test(name)

/** Identifies the content. The URL of a pending file changes when it is uploaded. */
export const keyOf = ({ type, sha256, key }: Attachment): string => [type, sha256.join(), key.join()].join(' ')

export async function fetchPicture(chat: Conversation, file: Attachment, signal: AbortSignal): Promise<Blob> {
  const key = keyOf(file)
  const blob = pictures.get(key) ?? (await chat.download(file, { signal }))
  pictures.delete(key)
  pictures.set(key, blob)
  let bytes = [...pictures.values()].reduce((sum, { size }) => sum + size, 0)
  for (const [oldest, { size }] of pictures) {
    if (bytes <= MAX_CACHED_BYTES && pictures.size <= MAX_CACHED_PICTURES) break
    pictures.delete(oldest)
    bytes -= size
  }
  return blob
}

/** Tracks a download, which `toggle` starts or cancels. It ends with its component, unless `outlast` is set. */
export function useDownload(
  chat: Conversation,
  file: Attachment,
  onDone: (blob: Blob) => void,
  { outlast = false } = {},
) {
  const running = useRef<AbortController | undefined>(undefined)
  const [status, setStatus] = useState<string>()
  useEffect(() => (outlast ? undefined : () => running.current?.abort()), [])
  const download = async () => {
    const { signal } = (running.current = new AbortController())
    const onProgress = (done: number) => {
      setStatus(formatProgress(done, file.size))
    }
    try {
      onProgress(0)
      onDone(await chat.download(file, { signal, onProgress }))
      setStatus(undefined)
    } catch (error) {
      setStatus(signal.aborted ? undefined : explainDownload(error))
    }
    running.current = undefined
  }
  const toggle = () => {
    if (running.current) running.current.abort()
    else void download()
  }
  return { status, running: running.current !== undefined, toggle }
}

/** Hands a file to the browser's downloads. It is never opened in the app's origin. */
export function save(blob: Blob, name: string): void {
  const href = URL.createObjectURL(blob)
  Object.assign(document.createElement('a'), { href, download: name || 'file' }).click()
  setTimeout(() => {
    URL.revokeObjectURL(href)
  }, SAVE_TIMEOUT_MS)
}

export function explainDownload(error: unknown): string {
  const code = codeOf(error)
  if (code === 'UploadNotFound') return t('No longer available')
  if (code === 'NetworkError') return t('No connection to the server. Try again')
  return code === 'FileDamaged' ? t('The file is damaged') : t('Download failed. Try again')
}
