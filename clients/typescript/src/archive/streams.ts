import { abortable } from '../base/async.js'

export type Chunks = AsyncIterable<Uint8Array>

/** Iterates over a stream, which not all browsers can do. It cancels the stream at the end. */
export async function* chunksOf(stream: ReadableStream<Uint8Array>, signal?: AbortSignal): Chunks {
  const reader = stream.getReader()
  try {
    for (;;) {
      const next = await abortable(reader.read(), signal)
      if (next.done) return
      yield next.value
    }
  } finally {
    reader.cancel().catch(() => undefined)
  }
}

/** Reads exact numbers of bytes from chunks of any size. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>
  #rest: Uint8Array = new Uint8Array()

  constructor(chunks: Chunks) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  /** Returns fewer bytes only at the end. */
  async read(length: number): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = new Uint8Array(length)
    for (let at = 0; at < length;) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next()
        if (next.done) return bytes.subarray(0, at)
        this.#rest = next.value
      }
      const piece = this.#rest.subarray(0, length - at)
      bytes.set(piece, at)
      at += piece.length
      this.#rest = this.#rest.subarray(piece.length)
    }
    return bytes
  }

  async close(): Promise<void> {
    await this.#chunks.return?.()
  }
}
