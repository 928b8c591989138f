// Fetches attachments, and keeps recent pictures so that scrolling does not read them again.
import type { Attachment, Conversation } from '@catbird/client'
import { codeOf } from '../errors.js'

/** Formats that cannot run scripts or load anything else. SVG can. */
const PICTURE_TYPES = ['image/png', 'image/jpeg', 'image/gif', 'image/webp', 'image/avif']
const MAX_PICTURE_BYTES = 10 << 20
const MAX_CACHED_BYTES = 64 << 20
const MAX_CACHED_PICTURES = 200
const SAVE_TIMEOUT_MS = 60_000

const pictures = new Map<string, Blob>()

/** Whether a file is shown in the page, and fetched without a click. */
export const isPicture = ({ type, size }: { type: string; size: number }): boolean =>
  PICTURE_TYPES.includes(type) && size <= MAX_PICTURE_BYTES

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
  if (code === 'UploadNotFound') return 'No longer available'
  return code === 'FileDamaged' ? 'The file is damaged' : 'Download failed. Try again'
}
