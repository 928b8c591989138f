// Encrypts files for an upload, and verifies and decrypts downloads.
import { equal, importKey } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { BINARY, fileUrl, locate, mediaType, safeName, TAG_BYTES } from '../content/attachment.js'
import type { Attachment } from '../model/types.js'
import { damaged } from './exchange.js'
import { checkRoom, digest, getBytes, MAX_BYTES, putBytes, type Link, type TransferOptions } from './transfer.js'

const KEY_BYTES = 16
const NONCE_BYTES = 12
const MAX_TEXT_LENGTH = 4096
// The server's default limit. For a larger file, the server is asked before the file is read.
const USUAL_MAX_BYTES = 50 << 20
// The URL of a Blob has the app's origin, so a Blob gets only a type that cannot run scripts there.
const PASSIVE_TYPE =
  /^(image\/(a?png|avif|bmp|gif|hei[cf]|jpeg|webp)|(audio|video)\/[\w.-]+|text\/plain|application\/pdf)$/

export interface UploadOptions extends TransferOptions {
  /** Default: the name of a File. */
  name?: string
  /** Default: the type of a Blob, or else application/octet-stream. */
  type?: string
  /** A text for those who cannot see the file. */
  description?: string
}

export async function upload(
  link: Link,
  convoId: string,
  file: Blob | Uint8Array,
  options: UploadOptions,
): Promise<Attachment> {
  const source = checkFile(file)
  const isBlob = source instanceof Blob
  const name = safeName(checkText('name', options.name ?? (file as Partial<File>).name))
  const type = mediaType(checkText('type', options.type ?? (isBlob ? source.type : '')))
  const description = checkText('description', options.description)
  const size = isBlob ? source.size : source.length
  if (size > MAX_BYTES - TAG_BYTES) throw new CatbirdError('UploadTooLarge', 'a file must be smaller than 2 GiB')
  if (size > USUAL_MAX_BYTES) await checkRoom(link, convoId, size + TAG_BYTES, options.signal)
  options.signal?.throwIfAborted()

  const key = crypto.getRandomValues(new Uint8Array(KEY_BYTES))
  const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES))
  const plaintext = isBlob ? await source.arrayBuffer().catch(unreadable) : source.slice()
  const bytes = new Uint8Array(await crypto.subtle.encrypt(gcm(nonce), await importKey(key), plaintext))
  const sha256 = await digest(bytes)
  const id = await putBytes(link, bytes, { ...forPlaintext(options), convoId, sha256 })
  return { url: fileUrl(convoId, id), name, type, size: bytes.length - TAG_BYTES, description, key, nonce, sha256 }
}

export async function download(link: Link, file: Attachment, options: TransferOptions): Promise<Blob> {
  const place = placeOf(file)
  if (file.key.length !== KEY_BYTES || file.nonce.length !== NONCE_BYTES) throw damaged('has no usable key')
  const bytes = await getBytes(link, { ...place, size: file.size + TAG_BYTES }, forPlaintext(options))
  if (!equal(await digest(bytes), file.sha256)) throw damaged('does not have the hash that its message states')
  const plaintext = await crypto.subtle.decrypt(gcm(file.nonce), await importKey(file.key), bytes).catch(() => {
    throw damaged('cannot be decrypted with the key in its message')
  })
  options.signal?.throwIfAborted()
  const type = mediaType(file.type)
  return new Blob([plaintext], { type: PASSIVE_TYPE.test(type) ? type : BINARY })
}

export async function discardUpload(link: Link, file: Attachment): Promise<void> {
  await link.call('deleteUpload', placeOf(file))
}

function placeOf(file: Attachment): { convoId: string; id: string } {
  const place = isAttachment(file) ? locate(file) : undefined
  if (!place) throw new CatbirdError('InvalidRequest', 'this is not an attachment that is stored on the server')
  return place
}

const gcm = (nonce: Uint8Array) => ({ name: 'AES-GCM', iv: new Uint8Array(nonce) })

/** Makes the progress count up to the size that the app knows. */
function forPlaintext({ signal, onProgress }: TransferOptions): TransferOptions {
  return {
    signal,
    onProgress: (done, total) => {
      const size = total - TAG_BYTES
      if (done < size || done === total) onProgress?.(Math.min(done, size), size)
    },
  }
}

function checkFile(file: unknown): Blob | Uint8Array {
  if (file instanceof Blob) return file
  if (ArrayBuffer.isView(file)) return new Uint8Array(file.buffer, file.byteOffset, file.byteLength)
  if (file instanceof ArrayBuffer) return new Uint8Array(file)
  throw new CatbirdError('InvalidRequest', 'a file must be a Blob or a Uint8Array')
}

function checkText(field: string, value: unknown = ''): string {
  if (typeof value === 'string' && value.length <= MAX_TEXT_LENGTH) return value
  throw new CatbirdError('InvalidRequest', `${field} must be a string of at most ${String(MAX_TEXT_LENGTH)} characters`)
}

function isAttachment(file: unknown): boolean {
  const { url, type, size, key, nonce, sha256 } = Object(file) as Record<string, unknown>
  const hasBytes = [key, nonce, sha256].every(value => ArrayBuffer.isView(value))
  return typeof url === 'string' && typeof type === 'string' && typeof size === 'number' && hasBytes
}

function unreadable(cause: unknown): never {
  throw new CatbirdError('InvalidRequest', `the file cannot be read: ${String(cause)}`, { cause })
}
