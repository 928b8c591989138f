// A file that waits in the composer.
import { preparePicture, prepareVideo, type PreparedFile } from '@catbird/client'
import { isolate } from './text.js'

/** Some systems state no type for these. */
const PICTURE_NAME = /\.(a?png|avif|bmp|gif|hei[cf]|jfif|jpe?g|jxl|tiff?|webp|dng|arw|cr[23]|nef|orf|raf|rw2)$/i
/** The first bytes of JPEG, PNG, GIF, WebP, HEIC and AVIF. */
const PICTURE_START = /^(\xff\xd8\xff|\x89PNG|GIF8[79]a|RIFF.{4}WEBP|.{4}ftyp(hei[cx]|mif1|avif))/s
const START_BYTES = 12

async function startsLikePicture(file: File): Promise<boolean> {
  const start = await file
    .slice(0, START_BYTES)
    .arrayBuffer()
    .catch(() => new ArrayBuffer(0)) // Sending it reports the error.
  return PICTURE_START.test(String.fromCharCode(...new Uint8Array(start)))
}

function kindOf({ type, name }: File): 'picture' | 'video' | 'other' {
  if (type === 'image/svg+xml') return 'other'
  if (type.startsWith('image/') || PICTURE_NAME.test(name)) return 'picture'
  return type.startsWith('video/') ? 'video' : 'other'
}

export class Attached {
  kind: ReturnType<typeof kindOf>
  /** Whether the user has chosen to send a picture unchanged. */
  asFile = false
  /** Whether the user has sent it, and the client has not stored its message yet. */
  isSending = false
  prepared?: PreparedFile
  #failed = false
  readonly #ready: Promise<void>

  constructor(
    readonly id: string,
    readonly file: File,
    onChange: () => void,
  ) {
    this.kind = kindOf(file)
    this.#ready = this.#prepare().then(onChange)
  }

  /** Whether it is a picture that would keep its metadata, which the user has not chosen. */
  get isUnreadable(): boolean {
    return this.#failed && !this.asFile
  }

  async toSend(): Promise<PreparedFile> {
    // Without its type, no app shows it as a picture, which would download all of it.
    if (this.asFile) return { data: this.file, type: 'application/octet-stream' }
    await this.#ready
    if (this.prepared) return this.prepared
    throw new Error(explainUnreadable(this))
  }

  async #prepare(): Promise<void> {
    if (this.kind === 'other' && (await startsLikePicture(this.file))) this.kind = 'picture'
    const { file, kind } = this
    try {
      this.prepared = kind === 'other' ? { data: file } : await (kind === 'video' ? prepareVideo : preparePicture)(file)
    } catch {
      this.#failed = true
    }
  }
}

export const explainUnreadable = ({ file }: Attached): string =>
  `This browser cannot read ${isolate(file.name)}, so it cannot remove where and when it was taken. Remove it, or choose “Send as file”.`
