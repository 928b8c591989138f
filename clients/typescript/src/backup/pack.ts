// A visit brings news in many conversations, and the browser may end the page soon after it. So the newest parts of
// the conversations share one upload, a pack.
import { concat } from '../base/tls.js'
import type { Part } from './manifest.js'
import { bytesIn } from './room.js'

/** A larger part has its own upload. */
export const MAX_PACKED_BYTES = 32 << 10
/** A pack is complete at this size. When one of its parts changes, all of them are uploaded again. */
export const PACK_BYTES = 128 << 10

type Place = Pick<Part, 'uploads' | 'range'>

/** Collects archives, and delays the changes of the manifest that depend on them until they are uploaded. */
export class Pack {
  #archives: Uint8Array[] = []
  #changes: ((uploads: Part['uploads']) => void)[] = []

  constructor(private readonly upload: (bytes: Uint8Array) => Promise<Part['uploads']>) {}

  get size(): number {
    return this.#archives.reduce((sum, { length }) => sum + length, 0)
  }

  add(archive: Uint8Array, onUploaded: (place: Place) => void): void {
    const range: Place['range'] = [this.size, this.size + archive.length]
    this.#archives.push(archive)
    this.#changes.push(uploads => {
      onUploaded({ uploads, range })
    })
  }

  /** Makes a change once the archives so far are uploaded. */
  after(change: () => void): void {
    if (this.#archives.length > 0) this.#changes.push(change)
    else change()
  }

  /** Uploads the archives. If that fails, they and their changes are dropped. */
  async flush(): Promise<void> {
    const [archives, changes] = [this.#archives, this.#changes]
    this.clear()
    if (archives.length === 0) return
    const uploads = await this.upload(concat(archives))
    for (const change of changes) change(uploads)
  }

  clear(): void {
    this.#archives = []
    this.#changes = []
  }
}

/**
 * Returns those of the current parts whose pack also contains other bytes. They must be written again, so that the
 * server deletes the pack, which may have the text of a deleted message.
 */
export function inOutdatedPacks(current: Part[]): Part[] {
  const used = new Map<string, number>()
  const nameOf = ({ uploads }: Part) => uploads.join()
  const packed = current.filter(({ range }) => range)
  for (const part of packed) {
    const [start, end] = part.range ?? [0, 0]
    used.set(nameOf(part), (used.get(nameOf(part)) ?? 0) + end - start)
  }
  return packed.filter(part => used.get(nameOf(part)) !== bytesIn([part]))
}
