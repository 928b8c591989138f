// An archive as a file, under a recovery code.
import { abortable } from '../base/async.js'
import { readBinary } from '../base/binary.js'
import { equal } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import { secretOf } from './code.js'
import { Container, HEADER_BYTES, newSalt } from './format.js'
import { exclusive, Note } from './notes.js'
import { store, verify, type Archive, type ReadPosition } from './reader.js'
import { ByteReader, chunksOf, type Chunks } from './streams.js'
import type { ArchiveSource, ExportOptions, HistoryOptions, HistorySummary } from './types.js'
import { startWriting, writeNext, type WritePosition } from './writer.js'

const SLICE_BYTES = 1 << 20

/** Returns the archive of this device's history. It is written while the stream is read. */
export function exportHistory(me: Catbird, code: string, options: ExportOptions = {}): ReadableStream<Uint8Array> {
  const secret = secretOf(code)
  let container: Container | undefined
  let position: WritePosition | undefined
  const stream = new ReadableStream<Uint8Array>({
    async pull(controller) {
      container ??= await Container.create(secret, newSalt())
      position ??= await startWriting(me, options)
      for (;;) {
        const next = await writeNext(me, container, position, options)
        position = next.position
        if (next.bytes.length === 0) continue
        controller.enqueue(next.bytes)
        if (position.ended) controller.close()
        return
      }
    },
  })
  return guardAgainstResponse(stream)
}

/**
 * React Native's Response is the package whatwg-fetch, which replaces a stream with the text "[object ReadableStream]".
 * It gets that from Object.prototype.toString, so only the stream's tag can stop it.
 */
function guardAgainstResponse(stream: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  if (typeof Response === 'undefined' || !('_initBody' in Response.prototype)) return stream
  return Object.defineProperty(stream, Symbol.toStringTag, {
    get() {
      throw new CatbirdError(
        'PlatformUnsupported',
        'in React Native, a backup cannot become a Response or a string: save it with pipeTo(file.writableStream())',
      )
    },
  })
}

/**
 * Adds the messages of an archive to the timelines. It stores nothing until it has verified all of the archive.
 * After an interruption, a call with the same archive skips what is stored.
 */
export async function importHistory(
  me: Catbird,
  source: ArchiveSource,
  code: string,
  options: HistoryOptions = {},
): Promise<HistorySummary> {
  const archive = await openArchive(source, secretOf(code), options.signal)
  const verified = await verify(me, archive, undefined, options)
  const { header } = archive.container
  const note = new Note<{ header: Uint8Array; position: ReadPosition }>(me, 'import')
  const run = async () => {
    const earlier = await note.get()
    const imported = earlier && equal(earlier.header, header) ? earlier.position : undefined
    const summary = await store(me, archive, { verified, imported }, options, position =>
      note.set({ header, position }),
    )
    await note.set(undefined)
    return summary
  }
  return exclusive(me, 'import', run, options.signal)
}

export async function openArchive(source: ArchiveSource, secret: Uint8Array, signal?: AbortSignal): Promise<Archive> {
  const read = (offset: number) => readSource(source, offset, signal)
  const reader = new ByteReader(read(0))
  try {
    return { container: await Container.open(secret, await reader.read(HEADER_BYTES)), read }
  } finally {
    await reader.close()
  }
}

async function* readSource(source: ArchiveSource, offset: number, signal?: AbortSignal): Chunks {
  if (source instanceof Uint8Array) {
    yield source.subarray(offset)
  } else if (source instanceof Blob) {
    // The stream of a Blob may read ahead without a limit.
    for (let at = offset; at < source.size; at += SLICE_BYTES)
      yield await abortable(readBinary(source.slice(at, at + SLICE_BYTES)), signal)
  } else if (typeof source === 'function') {
    let skip = offset
    for await (const chunk of chunksOf(await abortable(Promise.resolve(source()), signal), signal)) {
      yield chunk.subarray(skip)
      skip = Math.max(0, skip - chunk.length)
    }
  } else {
    throw new CatbirdError('InvalidRequest', 'an archive must be a Blob, bytes, or a function that returns a stream')
  }
}
