import type { Attachment } from '../model/types.js'
import { Disposition, type Part } from './mimi.js'

type External = Extract<Part, { kind: 'external' }>

/** What AES-GCM adds to a file. */
export const TAG_BYTES = 16
/** The number of files in one message. */
export const MAX_FILES = 32
export const BINARY = 'application/octet-stream'

const AES_128_GCM = 1
const SHA_256 = 1
const MAX_NAME_BYTES = 255
const MAX_EXTENSION = 16

export function toPart(file: Attachment): External {
  return {
    kind: 'external',
    disposition: Disposition.attachment,
    language: '',
    contentType: file.type,
    url: file.url,
    expires: 0,
    size: file.size + TAG_BYTES,
    encAlg: AES_128_GCM,
    key: file.key,
    nonce: file.nonce,
    aad: new Uint8Array(),
    hashAlg: SHA_256,
    contentHash: file.sha256,
    description: file.description,
    filename: file.name,
  }
}

/** Never fails. A file that this client cannot decrypt has no key, and `download` refuses it. */
export function fromPart(part: External): Attachment {
  const readable = part.encAlg === AES_128_GCM && part.hashAlg === SHA_256 && part.aad.length === 0
  return {
    url: part.url,
    name: safeName(part.filename),
    type: mediaType(part.contentType),
    size: Math.max(0, part.size - (part.encAlg === AES_128_GCM ? TAG_BYTES : 0)),
    description: part.description,
    key: readable ? part.key.slice() : new Uint8Array(),
    nonce: part.nonce.slice(),
    sha256: part.contentHash.slice(),
  }
}

export const fileUrl = (convoId: string, id: string) => `catbird:${convoId}/${id}`

/** Returns where the server keeps a file, or undefined for a foreign URL. */
export function locate({ url }: Pick<Attachment, 'url'>): { convoId: string; id: string } | undefined {
  const [, convoId, id] = /^catbird:(.{1,1024})\/([\w-]{1,128})$/s.exec(url) ?? []
  return convoId && id ? { convoId, id } : undefined
}

/** Returns the id of the upload, if the file was uploaded for this conversation. */
export function uploadIdOf(file: Pick<Attachment, 'url'>, convoId: string): string | undefined {
  const place = locate(file)
  return place?.convoId === convoId ? place.id : undefined
}

/** Removes directories, leading dots, and characters that file systems refuse or that disguise an extension. */
export function safeName(name: string): string {
  const base = name.slice(Math.max(name.lastIndexOf('/'), name.lastIndexOf('\\')) + 1)
  const clean = shorten(base.replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029]/gu, '').replace(/[<>:"|?*]/g, '_'))
  return clean.replace(/^[.\s]+|[.\s]+$/g, '').replace(/^(con|prn|aux|nul|com\d|lpt\d)(?=\.|$)/i, '_$1')
}

/** Cuts a name to what file systems allow, and keeps its extension. One byte stays free for a prefix. */
function shorten(name: string): string {
  const encoder = new TextEncoder()
  const dot = name.lastIndexOf('.')
  const extension = dot >= 0 && name.length - dot <= MAX_EXTENSION ? name.slice(dot) : ''
  const room = new Uint8Array(MAX_NAME_BYTES - 1 - encoder.encode(extension).length)
  const { read } = encoder.encodeInto(name.slice(0, name.length - extension.length), room)
  return name.slice(0, read) + extension
}

/** Returns the type in lower case and without parameters, or the binary type if it is malformed. */
export function mediaType(type: string): string {
  return /^[\w.+-]{1,127}\/[\w.+-]{1,127}(?=\s*(;|$))/.exec(type.trim())?.[0].toLowerCase() ?? BINARY
}
