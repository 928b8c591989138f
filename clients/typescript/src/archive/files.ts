// The kept files in an archive. They follow their messages, one piece in each frame.
import { toBinary } from '../base/binary.js'
import { equal } from '../base/bytes.js'
import { concat } from '../base/tls.js'
import type { Catbird } from '../client/catbird.js'
import { meaningOf } from '../content/meaning.js'
import { countPieces, nameOf, PIECE_BYTES, uploadsIn, type FileRef } from '../files/ref.js'
import { digest } from '../files/transfer.js'
import type { Archived } from '../timeline/types.js'
import type { FileRecord } from './records.js'

/** The files that are left of the latest messages, and the piece at which the first of them continues. */
export interface FilesLeft {
  files: FileRef[]
  index: number
}

export function filesOf(messages: Archived[], convoId: string): FilesLeft {
  const all = messages.flatMap(message => (message.typed ? uploadsIn(meaningOf(message).files, convoId) : []))
  return { files: [...new Map(all.map(({ id, ...file }) => [nameOf(file), file])).values()], index: 0 }
}

/** Returns the next piece, unless the device does not keep that file. A file that goes meanwhile stays incomplete. */
export async function nextPiece(me: Catbird, from: FilesLeft): Promise<{ record?: FileRecord; left: FilesLeft }> {
  const { files, index } = from
  const [file] = files
  const data = file && (await me.gateway.call('readFile', file, index, false))
  const left = data && index + 1 < countPieces(file) ? { files, index: index + 1 } : { files: files.slice(1), index: 0 }
  return { record: data && { kind: 'file', ...file, offset: index * PIECE_BYTES, data }, left }
}

export const endsFile = ({ offset, data, size }: FileRecord) => offset + data.length === size

/** Collects the pieces of one file at a time, and stores it if it is complete. */
export class FileImport {
  #file?: { first: FileRecord; pieces: Uint8Array<ArrayBuffer>[]; length: number }

  constructor(private readonly me: Catbird) {}

  /** Throws StoreFull. */
  async add(record: FileRecord): Promise<void> {
    if (record.offset === 0) this.#file = { first: record, pieces: [], length: 0 }
    const file = this.#file
    if (file?.length !== record.offset || nameOf(file.first) !== nameOf(record)) return
    file.pieces.push(new Uint8Array(record.data))
    file.length += record.data.length
    if (!endsFile(record)) return
    this.#file = undefined
    const { convoId, sha256, size } = record
    const bytes = concat(file.pieces.splice(0))
    // The other device may have damaged its copy. The file can then still be downloaded.
    if (equal(await digest(bytes), sha256))
      await this.me.gateway.call('keepFile', { convoId, sha256, size }, toBinary(bytes), 0)
  }
}
