import { unlessAborted } from '../base/async.js'
import { ignore } from '../base/errors.js'
import { toHex } from '../base/bytes.js'
import type { DeviceEvent } from '../model/internal.js'
import type { KeptFiles } from './kept.js'
import { countPieces, isUnsent, PIECE_BYTES, type Upload } from './ref.js'
import { Slots } from './slots.js'
import { putBytes, type Gateway } from './transfer.js'
import { TAG_BYTES } from '../content/attachment.js'

const CONCURRENT_UPLOADS = 2
const PROGRESS_INTERVAL_MS = 200
const REFUSALS = ['UploadNotFound', 'UploadFailed', 'UploadTooLarge', 'UploadsDisabled', 'QuotaExceeded']

export interface Progress {
  done: number
  total: number
}

export const sizeOf = (files: Upload[]) => files.reduce((sum, { size }) => sum + size - TAG_BYTES, 0)

/** Uploads the kept files of the messages in all outboxes. */
export class Uploader {
  /** The bytes that have arrived, by the key of the change. */
  readonly progress = new Map<string, Progress>()
  readonly #slots = new Slots(CONCURRENT_UPLOADS)

  constructor(
    readonly gateway: Gateway,
    private readonly kept: KeptFiles,
    private readonly emit: (event: DeviceEvent) => void,
  ) {}

  /**
   * Uploads the files, retrying through outages, and yields each with its upload's id. With `check`, it also uploads
   * again any file whose earlier upload has expired.
   */
  async *upload(key: string, files: Upload[], check: boolean, signal: AbortSignal): AsyncGenerator<[Upload, string]> {
    const needed = files.filter(({ id }) => check || isUnsent(id))
    const total = sizeOf(needed)
    let [before, shownAt] = [0, -Infinity]
    for (const file of needed) {
      const size = sizeOf([file])
      const onProgress = (bytes: number) => {
        const done = before + Math.min(bytes, size)
        if (signal.aborted || (done < total && performance.now() - shownAt < PROGRESS_INTERVAL_MS)) return
        shownAt = performance.now()
        this.progress.set(key, { done, total })
        this.emit({ kind: 'timeline', convoId: file.convoId })
      }
      if (isUnsent(file.id) || !(await this.#exists(file, signal)))
        yield [file, await this.#slots.run(() => this.#put(file, signal, onProgress))]
      before += size
    }
  }

  /**
   * Returns the ids of uploads for a message that is sent again, and leaves out the files that cannot be uploaded.
   * The message still names the earlier ids, so readers find the new ones by the hash.
   */
  async renew(files: Upload[]): Promise<string[]> {
    const { signal } = new AbortController()
    const ids = new Set<string>()
    for (const file of files) {
      const put = () => this.#slots.run(() => this.#put(file, signal)).catch(ignore(...REFUSALS))
      const id = (await this.#exists(file, signal)) ? file.id : await put()
      if (id !== undefined) ids.add(id)
    }
    return [...ids]
  }

  /** Frees the quota of an upload that no message will have. If that fails, the server does it after a day. */
  discard(convoId: string, id: string): void {
    this.gateway.call('deleteUpload', { convoId, id }).catch(() => undefined)
  }

  async #exists({ convoId, id }: Upload, signal: AbortSignal): Promise<boolean> {
    const find = () => this.gateway.call('getDownload', { convoId, id }).catch(ignore('UploadNotFound'))
    return (await unlessAborted(signal, find)) !== undefined
  }

  async #put(file: Upload, signal: AbortSignal, onProgress?: (done: number) => void): Promise<string> {
    const { convoId, sha256 } = file
    const source = this.kept.sourceOf(file)
    let bytes: Uint8Array | undefined
    for (let index = 0; index < countPieces(file); index++) {
      signal.throwIfAborted()
      const piece = await source(index)
      ;(bytes ??= new Uint8Array(file.size)).set(piece, index * PIECE_BYTES)
    }
    // With the same key, a device that was restarted finds the upload that it has begun.
    const options = { convoId, sha256, idempotencyKey: toHex(sha256), patient: true, signal, onProgress }
    return putBytes(this.gateway, bytes ?? new Uint8Array(), options)
  }
}
