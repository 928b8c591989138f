// A file that waits in the composer.
import { mediaKindOf, preparePicture, prepareVideo, type MediaKind, type PreparedFile } from '@catbird/client'
import { isVoice } from '../media/downloads.js'
import { watchRetries } from '../platform/parts.js'
import { describe } from '../text/errors.js'
import { explainUnreadable } from '../text/fileerrors.js'
import { isolate } from '../text/text.js'
import { sentences, t } from '../text/translate.js'
import { explainTooLarge, maxFileBytes } from './filelimit.js'

type Kind = MediaKind | 'other'

/** Recognizes pictures by their extension, because some systems report no MIME type for them. */
const PICTURE_NAME = /\.(a?png|avif|bmp|gif|hei[cf]|jfif|jpe?g|jxl|tiff?|webp|dng|arw|cr[23]|nef|orf|raf|rw2)$/i
const VIDEO_NAME = /\.(3g2|3gp|avi|flv|m2ts|m4v|mkv|mov|mp4|mpe?g|ogv|qt|webm|wmv)$/i
/** The file extensions for the types that prepareVideo() returns, apart from MP4. */
const ENDINGS: Partial<Record<string, string>> = {
  'video/3gpp': '3gp',
  'video/3gpp2': '3g2',
  'video/quicktime': 'mov',
  'video/webm': 'webm',
  'video/x-m4v': 'm4v',
  'video/x-matroska': 'mkv',
}
const REWRITE_MS = 15_000
/** A video below this size is not worth downloading the library that scales it. */
const SMALL_VIDEO_BYTES = 4_000_000

const isGone = (file: File): Promise<boolean> =>
  file
    .slice(0, 1)
    .arrayBuffer()
    .then(
      () => false,
      () => true,
    )

/** Guesses the kind of a file from its MIME type and its name. */
export function kindOf({ type, name }: File): Kind {
  if (type === 'image/svg+xml' || type.startsWith('audio/')) return 'other'
  if (type.startsWith('image/') || PICTURE_NAME.test(name)) return 'picture'
  return type.startsWith('video/') || VIDEO_NAME.test(name) ? 'video' : 'other'
}

/** Detects the kind of a file from its content. For an unknown format, it falls back on the type or the name. */
async function realKindOf(file: File): Promise<Kind> {
  const suggested = { picture: 'image/*', video: 'video/*', other: file.type }[kindOf(file)]
  return (await mediaKindOf(file.slice(0, file.size, suggested))) ?? 'other'
}

/** Rewrites a recording so that it states its length. If that fails or takes too long, the original is sent. */
const withLength = (file: File) =>
  new Promise<File>(resolve => {
    setTimeout(resolve, REWRITE_MS, file)
    void import('./shrink.js')
      .then(({ rewriteRecording }) => rewriteRecording(file))
      .catch(() => file)
      .then(resolve)
  })

export class Attached {
  kind: Kind
  /** Whether the user has sent the file, and the client has not stored its message yet. */
  isSending = false
  /** Whether the file was attached before the page was loaded. The user may believe that it was sent. */
  isLeftOver = false
  prepared?: PreparedFile
  /** The progress from 0 to 1, while a video is being scaled down or waits for its turn. */
  progress?: number
  /** Why the code for scaling videos could not be loaded, while this video waits for that code. */
  obstacle?: string
  #asFile = false
  #failed = false
  #isGone = false
  #preparing = new AbortController()
  #ready: Promise<void>

  constructor(
    readonly id: string,
    readonly file: File,
    private readonly onChange: () => void,
  ) {
    this.kind = kindOf(file)
    this.#ready = this.#prepare()
  }

  /** Whether the user has chosen to send a picture or a video unchanged. */
  get asFile(): boolean {
    return this.#asFile
  }

  set asFile(chosen: boolean) {
    this.#asFile = chosen
    if (chosen) this.cancel()
    else if (this.#preparing.signal.aborted && !this.prepared) this.#ready = this.#prepare()
  }

  /** Whether the file's metadata cannot be removed, and the user has not chosen to send the file unchanged. */
  get isUnreadable(): boolean {
    return this.#failed && !this.asFile
  }

  /** The size of what will be sent, once that is known. */
  get size(): number | undefined {
    return this.asFile || this.#failed ? this.file.size : this.prepared?.data.size
  }

  get isTooLarge(): boolean {
    return (this.size ?? 0) > maxFileBytes
  }

  /** Why the file cannot be sent. */
  get problem(): string | undefined {
    const { name } = this.file
    const advice =
      this.kind === 'video' &&
      !this.asFile &&
      t('This browser cannot make it small enough. Trim it, and attach it again.')

    if (this.#isGone) return explainUnreadable(this.file)
    if (this.isTooLarge) return sentences(explainTooLarge(name, this.size ?? 0), advice)
    if (!this.isUnreadable) return undefined
    if (this.file.size === 0) return t('{name} is empty.', { name: isolate(name) })
    return t(
      'The app cannot read {name}, so it cannot remove where and when it was taken. Remove it, or choose “Send as file”.',
      { name: isolate(name) },
    )
  }

  /** Stops scaling a video. */
  cancel(): void {
    this.#preparing.abort()
    this.progress = this.obstacle = undefined
  }

  async toSend(): Promise<PreparedFile> {
    if (!this.asFile) await this.#ready
    if (this.asFile || this.kind !== 'picture') this.#isGone = await isGone(this.file)
    if (this.problem) throw new Error(this.problem)
    // The type is hidden, because apps would otherwise download the whole file to show it as a picture.
    if (this.asFile) return { data: this.file, type: 'application/octet-stream' }
    if (this.prepared) return this.prepared
    throw new Error(t('The message was not sent, because you have canceled its video.'))
  }

  async #prepare(): Promise<void> {
    const { signal } = (this.#preparing = new AbortController())
    const { file } = this
    this.#isGone = await isGone(file)
    try {
      this.kind = await realKindOf(file)
      if (this.kind === 'other') this.prepared = { data: isVoice(file) ? await withLength(file) : file }
      else if (this.kind === 'picture') this.prepared = await preparePicture(file)
      else {
        const video = await this.#shrink(signal)
        if (signal.aborted) return
        const prepared = await prepareVideo(video)
        // The name is replaced, because cameras put the time of recording into it.
        this.prepared = { ...prepared, name: `video.${ENDINGS[prepared.data.type] ?? 'mp4'}` }
      }
    } catch {
      this.#failed = true
    }
    if (!signal.aborted) this.progress = undefined
    this.onChange()
  }

  /** Loads the code for scaling. If that fails, an oversized video waits, and a video that fits is sent unscaled. */
  async #loadScaler(signal: AbortSignal) {
    for (;;) {
      try {
        const scaler = await import('./shrink.js')
        this.obstacle = undefined
        this.onChange()
        return scaler
      } catch (error) {
        if (signal.aborted || this.file.size <= maxFileBytes) throw error
        this.obstacle = describe(error)
        this.onChange()
      }
      await new Promise<void>(resolve => {
        const stop = watchRetries(() => {
          stop()
          resolve()
        })
      })
      signal.throwIfAborted()
    }
  }

  /** Returns the file itself if it is small, or cannot be scaled here. It returns at once when it is canceled. */
  async #shrink(signal: AbortSignal): Promise<File> {
    const { file } = this
    if (signal.aborted || file.size <= Math.min(SMALL_VIDEO_BYTES, maxFileBytes)) return file
    const onProgress = (done: number) => {
      const rounded = Math.floor(done * 100) / 100
      if (signal.aborted || rounded === this.progress) return
      this.progress = rounded
      this.onChange()
    }
    onProgress(0)
    const smaller = await new Promise<Blob | undefined>((resolve, reject) => {
      signal.addEventListener('abort', () => {
        resolve(undefined)
      })
      this.#loadScaler(signal)
        .then(({ shrink }) => shrink(file, { maxBytes: maxFileBytes, signal, onProgress }))
        .then(resolve, reject)
    }).catch(console.warn)
    return smaller ? new File([smaller], 'video.mp4', { type: smaller.type }) : file
  }
}
