import { toHex } from '../base/bytes.js'
import { fileUrl, locate, MAX_FILES, TAG_BYTES } from '../content/attachment.js'
import type { Attachment } from '../model/types.js'

/** The size of the pieces in which a file is stored, read and archived. */
export const PIECE_BYTES = 1 << 20
const HASH_BYTES = 32
const UNSENT = 'unsent-'

/** Names the encrypted bytes of a file. It has no key. */
export interface FileRef {
  convoId: string
  /** The hash and the size of the ciphertext. */
  sha256: Uint8Array
  size: number
}

/** A file and the id of its upload. */
export type Upload = FileRef & { id: string }

export const countPieces = ({ size }: { size: number }) => Math.ceil(size / PIECE_BYTES)

/** Identifies a file within its conversation. It stays the same when the file is uploaded again. */
export const nameOf = ({ sha256, size }: FileRef) => `${toHex(sha256.subarray(0, 16))}-${String(size)}`

/** Returns the URL that a file has until it is uploaded. It never leaves the device. */
export const unsentUrl = (file: FileRef) => fileUrl(file.convoId, UNSENT + nameOf(file))

export const isUnsent = (uploadId: string) => uploadId.startsWith(UNSENT)

/** Returns undefined for a foreign or malformed file. */
export function uploadOf(file: Attachment): Upload | undefined {
  const place = locate(file)
  if (!place || file.sha256.length !== HASH_BYTES) return undefined
  return { ...place, sha256: file.sha256, size: file.size + TAG_BYTES }
}

/** Returns those files of a message that belong to its conversation. */
export const uploadsIn = (files: Attachment[], convoId: string): Upload[] =>
  files
    .slice(0, MAX_FILES)
    .flatMap(file => uploadOf(file) ?? [])
    .filter(upload => upload.convoId === convoId)
