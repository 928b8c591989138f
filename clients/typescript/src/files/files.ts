// The calling tab's side of files: it encrypts, transfers, verifies and decrypts them, and the device keeps them.
import { unlessAborted, within } from '../base/async.js'
import { copyToBinary, free, hasBinaryBlobs, readBinary, sizeOf, toBinary, type Binary } from '../base/binary.js'
import { equal, importKey } from '../base/bytes.js'
import { CatbirdError, ignore, toError } from '../base/errors.js'
import { checkAppearance } from '../content/appearance.js'
import { BINARY, fileUrl, locate, mediaType, safeName, TAG_BYTES } from '../content/attachment.js'
import type { Appearance, Attachment, FileUsage, NewFile } from '../model/types.js'
import { damaged } from './exchange.js'
import { countPieces, PIECE_BYTES, unsentUrl, uploadOf, type FileRef } from './ref.js'
import type { Slots } from './slots.js'
import { checkRoom, digest, getBytes, MAX_BYTES, putBytes, type Gateway, type TransferOptions } from './transfer.js'

const KEY_BYTES = 16
const NONCE_BYTES = 12
const MAX_TEXT_LENGTH = 4096
// The server's default limit. For a larger file, the server is asked before the file is read.
const USUAL_MAX_BYTES = 50 << 20
const ROOM_TIMEOUT_MS = 3000
/** How long a file waits for its message: within one call of post(), and after upload(). */
export const STAGED_MS = 3_600_000
const UPLOADED_MS = 86_400_000
// The URL of a Blob has the app's origin, so a Blob gets only a type that cannot run scripts there.
const PASSIVE_TYPE =
  /^(image\/(a?png|avif|bmp|gif|hei[cf]|jpeg|webp)|(audio|video)\/[\w.-]+|text\/plain|application\/pdf)$/

export interface UploadOptions extends TransferOptions, Omit<NewFile, 'data'> {}

/** The operations of a device that concern kept files. Each can be repeated safely. */
export interface FileOperations {
  /** Keeps verified ciphertext if a message has it, or else for `reserveMs`. Throws StoreFull. */
  keepFile(file: FileRef, bytes: Binary, reserveMs: number): Promise<void>
  /** Returns a piece of a kept file. With `claim`, the caller downloads the file if it is missing. */
  readFile(file: FileRef, index: number, claim: boolean): Promise<Uint8Array | undefined>
  /** Removes reserved files, unless a message has them by now. */
  unreserveFiles(files: FileRef[]): Promise<void>
  /** Without a conversation, these concern the whole device. */
  fileUsage(convoId?: string): Promise<FileUsage>
  freeFiles(convoId?: string): Promise<void>
}

export interface FileGateway extends Gateway {
  call: Gateway['call'] &
    (<M extends keyof FileOperations>(
      method: M,
      ...args: Parameters<FileOperations[M]>
    ) => Promise<Awaited<ReturnType<FileOperations[M]>>>)
  /** Limits the files that post() has in memory. */
  staging: Slots
}

/** A file whose arguments are checked. */
type Checked = Pick<Attachment, 'name' | 'type' | 'description'> & Appearance & { content: Binary }

export async function upload(
  gateway: FileGateway,
  convoId: string,
  given: NewFile,
  options: TransferOptions,
): Promise<Attachment> {
  const { signal } = options
  const checked = check(given)
  await checkSize(gateway, convoId, checked, signal)
  signal?.throwIfAborted()
  const { file, ref, bytes } = await encrypt(convoId, checked)
  const id = await putBytes(gateway, bytes, { ...forPlaintext(options), convoId, sha256: ref.sha256, patient: true })
  const kept = toBinary(bytes)
  free(bytes, kept)
  await gateway.call('keepFile', ref, kept, UPLOADED_MS).catch(ignore('StoreFull'))
  return { ...file, url: fileUrl(convoId, id) }
}

/**
 * Encrypts and stores the new files of a message, which its outbox then uploads. It copies its arguments at once.
 * `reserved` receives what the caller must unreserve.
 */
export function stage(gateway: FileGateway, convoId: string, files: (NewFile | Attachment)[], reserved: FileRef[]) {
  const all = files.map(file => ('data' in file ? check(file) : { ...file }))
  const store = async (checked: Checked) => {
    const { file, ref, bytes } = await encrypt(convoId, checked)
    reserved.push(ref)
    await gateway.call('keepFile', ref, toBinary(bytes), STAGED_MS)
    return file
  }
  return gateway.staging.run(async () => {
    const staged: Attachment[] = []
    for (const file of all) if ('content' in file) await checkSize(gateway, convoId, file)
    for (const file of all) staged.push('content' in file ? await store(file) : file)
    return staged
  })
}

export async function download(gateway: FileGateway, file: Attachment, options: TransferOptions): Promise<Blob> {
  if (!hasBinaryBlobs())
    throw new CatbirdError('PlatformUnsupported', "React Native's Blob cannot hold a file: call downloadBytes()")
  const bytes = await downloadBytes(gateway, file, options)
  const type = mediaType(file.type)
  return new Blob([bytes], { type: PASSIVE_TYPE.test(type) ? type : BINARY })
}

export async function downloadBytes(gateway: FileGateway, file: Attachment, options: TransferOptions) {
  placeOf(file)
  const upload = uploadOf(file)
  if (!upload) throw damaged('has no usable hash')
  if (file.key.length !== KEY_BYTES || file.nonce.length !== NONCE_BYTES) throw damaged('has no usable key')
  const kept = await readKept(gateway, upload, options)
  const bytes = kept ?? (await getBytes(gateway, upload, forPlaintext(options)))
  if (!kept && !equal(await digest(bytes), file.sha256)) throw damaged('does not have the hash that its message states')
  const plaintext = await crypto.subtle.decrypt(gcm(file.nonce), await importKey(file.key), bytes).catch(() => {
    throw damaged('cannot be decrypted with the key in its message')
  })
  if (kept) queueMicrotask(() => options.onProgress?.(file.size, file.size))
  else await gateway.call('keepFile', upload, toBinary(bytes), 0).catch(ignore('StoreFull'))
  options.signal?.throwIfAborted()
  return new Uint8Array(plaintext)
}

export async function discardUpload(gateway: FileGateway, file: Attachment): Promise<void> {
  const place = placeOf(file)
  await gateway.call('unreserveFiles', [uploadOf(file) ?? []].flat())
  await gateway.call('deleteUpload', place)
}

/** Returns undefined unless the device has the whole file, undamaged. */
async function readKept(gateway: FileGateway, file: FileRef, { signal }: TransferOptions) {
  let bytes: Uint8Array<ArrayBuffer> | undefined
  for (let index = 0; index < countPieces(file); index++) {
    const piece = await unlessAborted(signal, () => gateway.call('readFile', file, index, index === 0))
    if (!piece) return undefined
    ;(bytes ??= new Uint8Array(file.size)).set(piece, index * PIECE_BYTES)
  }
  return bytes && equal(await digest(bytes), file.sha256) ? bytes : undefined
}

function check({ data, name, type, description, ...appearance }: NewFile): Checked {
  const content = checkFile(data)
  if (sizeOf(content) > MAX_BYTES - TAG_BYTES)
    throw new CatbirdError('UploadTooLarge', 'a file must be smaller than 2 GiB')
  return {
    content,
    name: safeName(checkText('name', name ?? (data as Partial<File>).name)),
    type: mediaType(checkText('type', type ?? (data as Partial<Blob>).type)),
    description: checkText('description', description),
    ...checkAppearance(appearance),
  }
}

/** If the server cannot be asked, the upload finds out. */
async function checkSize(gateway: Gateway, convoId: string, { content }: Checked, signal?: AbortSignal): Promise<void> {
  const size = sizeOf(content)
  if (size <= USUAL_MAX_BYTES) return
  const asked = checkRoom(gateway, convoId, size + TAG_BYTES, signal).catch((error: unknown) => {
    if (!toError(error).temporary) throw error
  })
  await within(ROOM_TIMEOUT_MS, asked, () => undefined)
}

async function encrypt(convoId: string, { content, ...fields }: Checked) {
  const key = crypto.getRandomValues(new Uint8Array(KEY_BYTES))
  const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES))
  const plaintext = await readBinary(content).catch(unreadable)
  // WebCrypto works on a copy, which Node frees only in the next turn of the event loop. The small digest waits for that.
  const encrypting = crypto.subtle.encrypt(gcm(nonce), await importKey(key), plaintext)
  free(plaintext, content)
  const bytes = new Uint8Array(await encrypting)
  await digest(key)
  const ref: FileRef = { convoId, sha256: await digest(bytes), size: bytes.length }
  const file: Attachment = {
    url: unsentUrl(ref),
    ...fields,
    size: ref.size - TAG_BYTES,
    key,
    nonce,
    sha256: ref.sha256,
  }
  return { file, ref, bytes }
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

function checkFile(file: unknown): Binary {
  if (file instanceof Blob) return file
  if (file instanceof ArrayBuffer) return copyToBinary(new Uint8Array(file))
  if (ArrayBuffer.isView(file))
    return copyToBinary(new Uint8Array(file.buffer as ArrayBuffer, file.byteOffset, file.byteLength))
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
