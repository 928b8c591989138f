// React Native has no CompressionStream. Other runtimes do this work faster, and off the main thread.
import { Gunzip, gzipSync } from 'fflate'
import { concat } from '../base/tls.js'
import { chunksOf } from './streams.js'

/** One byte expands to at most 1,032, so this bounds what a step allocates before the limit is checked. */
const STEP_BYTES = 16 << 10

/** Throws if the result has more than `maxBytes`. */
export function gzip(bytes: Uint8Array, maxBytes: number) {
  const isNative = typeof CompressionStream === 'function'
  return collect(isNative ? through(new CompressionStream('gzip'), bytes) : [gzipSync(bytes, { mtime: 0 })], maxBytes)
}

/** Returns the format of gzip without compression, so that the size depends only on the number of bytes. */
export const gzipStored = (bytes: Uint8Array) => gzipSync(bytes, { level: 0, mtime: 0 })

/** Throws if the result has more than `maxBytes`. */
export function gunzip(bytes: Uint8Array, maxBytes: number) {
  const isNative = typeof DecompressionStream === 'function'
  return collect(isNative ? through(new DecompressionStream('gzip'), bytes) : inflate(bytes), maxBytes)
}

function through(stream: GenericTransformStream, bytes: Uint8Array) {
  const writer = (stream.writable as WritableStream<Uint8Array>).getWriter()
  Promise.all([writer.write(bytes), writer.close()]).catch(() => undefined) // The reader gets the same error.
  return chunksOf(stream.readable as ReadableStream<Uint8Array>)
}

function* inflate(bytes: Uint8Array): Iterable<Uint8Array> {
  const output: Uint8Array[] = []
  const stream = new Gunzip(chunk => output.push(chunk))
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    stream.push(bytes.subarray(at, at + STEP_BYTES), at + STEP_BYTES >= bytes.length)
    yield* output.splice(0)
  }
}

async function collect(source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, maxBytes: number) {
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of source) {
    length += chunk.length
    if (length > maxBytes) throw new Error(`more than ${String(maxBytes)} bytes`)
    chunks.push(chunk)
  }
  return concat(chunks)
}
