// The MIMI content format (draft-ietf-mimi-content-08).
import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { equal, fromHex, fromUtf8, toHex, toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { decodeCbor, encodeCbor } from './cbor.js'

export const Disposition = {
  unspecified: 0,
  render: 1,
  reaction: 2,
  profile: 3,
  inline: 4,
  icon: 5,
  attachment: 6,
  session: 7,
  preview: 8,
} as const

export type Part = { disposition: number; language: string } & (
  | { kind: 'empty' }
  | { kind: 'inline'; contentType: string; content: Uint8Array }
  | {
      kind: 'external'
      contentType: string
      url: string
      expires: number
      size: number
      encAlg: number
      key: Uint8Array
      nonce: Uint8Array
      aad: Uint8Array
      hashAlg: number
      contentHash: Uint8Array
      description: string
      filename: string
    }
  /** `semantics` is 0 for alternatives, 1 for parts that belong together and 2 for independent parts. */
  | { kind: 'multipart'; semantics: 0 | 1 | 2; parts: Part[] }
)

export type ExternalPart = Extract<Part, { kind: 'external' }>

/** A message. The ids in `replaces` and `inReplyTo` are 64 hexadecimal digits. */
export interface Content {
  salt: Uint8Array
  replaces?: string
  topicId: Uint8Array
  expires?: { relative: boolean; seconds: number }
  inReplyTo?: string
  extensions: Map<number | string, unknown>
  part: Part
}

const SALT_BYTES = 16
const ID_BYTES = 32
const MAX_LEVELS = 4
const MAX_PARTS = 1024
const MAX_TOPIC_BYTES = 4096
const MAX_REMEMBERED_BYTES = 4096
const UINT8 = 0xff
const UINT16 = 0xffff
const UINT32 = 0xffffffff
const SENDER_EXTENSION = 1
const ROOM_EXTENSION = 2
const ORDER_EXTENSION = 'blue.catbird.order'
const SENT_EXTENSION = 'blue.catbird.sent'
const TIMER_EXTENSION = 'blue.catbird.timer'
const FORWARDED_EXTENSION = 'blue.catbird.forwarded'
const DRAFT_EXTENSION = 'blue.catbird.draft'
const UNDOES_EXTENSION = 'blue.catbird.undoes'
const AUTHOR_EXTENSION = 'blue.catbird.author'
export const CHOOSE_ONE = 0
const STATUS_READ = 2
const TEXT_TYPE = 'text/plain;charset=utf-8'
const RECEIPT_TYPE = 'application/mimi-message-status'

/** The largest number of ids in one receipt. */
export const MAX_RECEIPT_IDS = 10_000

function check(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem)
}

function asArray(value: unknown, name: string, length?: number): unknown[] {
  check(Array.isArray(value), `${name} is not an array`)
  check(value.length === (length ?? value.length), `${name} has the wrong number of fields`)
  return value
}

function asBytes(value: unknown, name: string, min = 0, max = Infinity): Uint8Array {
  check(value instanceof Uint8Array, `${name} is not a byte string`)
  check(value.length >= min && value.length <= max, `${name} has the wrong length`)
  return value
}

function asText(value: unknown, name: string): string {
  check(typeof value === 'string', `${name} is not text`)
  return value
}

function asUint(value: unknown, name: string, max: number): number {
  check(typeof value === 'number' && Number.isInteger(value), `${name} is not an integer`)
  check(value >= 0 && value <= max, `${name} is out of range`)
  return value
}

const asId = (value: unknown, name: string) => toHex(asBytes(value, name, ID_BYTES, ID_BYTES))

function idBytes(id: string): Uint8Array {
  if (!/^[0-9a-f]{64}$/i.test(id)) throw new CatbirdError('InvalidRequest', 'a message id has 64 hexadecimal digits')
  return fromHex(id)
}

function readExternal(fields: unknown[]): Omit<ExternalPart, 'disposition' | 'language'> {
  const [contentType, url, expires, size, encAlg, key, nonce, aad, hashAlg, contentHash, description, filename] =
    asArray(fields, 'an external part', 12)
  return {
    kind: 'external',
    contentType: asText(contentType, 'contentType'),
    url: asText(url, 'url'),
    expires: asUint(expires, 'expires', UINT32),
    size: asUint(size, 'size', Number.MAX_SAFE_INTEGER),
    encAlg: asUint(encAlg, 'encAlg', UINT16),
    key: asBytes(key, 'key'),
    nonce: asBytes(nonce, 'nonce'),
    aad: asBytes(aad, 'aad'),
    hashAlg: asUint(hashAlg, 'hashAlg', UINT8),
    contentHash: asBytes(contentHash, 'contentHash'),
    description: asText(description, 'description'),
    filename: asText(filename, 'filename'),
  }
}

function readPart(value: unknown, level = 1, seen = { parts: 0 }): Part {
  check(level <= MAX_LEVELS, `parts have more than ${String(MAX_LEVELS)} levels`)
  check(++seen.parts <= MAX_PARTS, `there are more than ${String(MAX_PARTS)} parts`)
  const [disposition, language, cardinality, ...fields] = asArray(value, 'a part')
  const common = { disposition: asUint(disposition, 'disposition', UINT8), language: asText(language, 'language') }
  switch (asUint(cardinality, 'cardinality', 3)) {
    case 0:
      asArray(fields, 'an empty part', 0)
      return { ...common, kind: 'empty' }
    case 1: {
      const [type, bytes] = asArray(fields, 'an inline part', 2)
      return { kind: 'inline', contentType: asText(type, 'contentType'), content: asBytes(bytes, 'content'), ...common }
    }
    case 2:
      return { ...common, ...readExternal(fields) }
    default: {
      const [semantics, children] = asArray(fields, 'a multipart', 2)
      check(semantics === 0 || semantics === 1 || semantics === 2, 'semantics is out of range')
      const parts = asArray(children, 'parts').map(child => readPart(child, level + 1, seen))
      check(parts.length >= 2, 'a multipart has fewer than two parts')
      return { ...common, kind: 'multipart', semantics, parts }
    }
  }
}

function readExpiry(value: unknown): Content['expires'] {
  const [relative, seconds] = asArray(value, 'expires', 2)
  check(typeof relative === 'boolean', 'relative is not a boolean')
  return { relative, seconds: asUint(seconds, 'expires', UINT32) }
}

function readExtensions(value: unknown): Content['extensions'] {
  check(value instanceof Map, 'extensions is not a map')
  for (const key of value.keys())
    check(typeof key === 'string' || Number.isInteger(key), 'the key of an extension is neither text nor an integer')
  return value as Content['extensions']
}

function readContent(value: unknown): Content {
  const [salt, replaces, topicId, expires, inReplyTo, extensions, part] = asArray(value, 'the message', 7)
  return {
    salt: asBytes(salt, 'salt', SALT_BYTES, SALT_BYTES),
    ...(replaces !== null && { replaces: asId(replaces, 'replaces') }),
    topicId: asBytes(topicId, 'topicId', 0, MAX_TOPIC_BYTES),
    ...(expires !== null && { expires: readExpiry(expires) }),
    ...(inReplyTo !== null && { inReplyTo: asId(inReplyTo, 'inReplyTo') }),
    extensions: readExtensions(extensions),
    part: readPart(part),
  }
}

function writePart(part: Part): unknown[] {
  const common = [part.disposition, part.language]
  switch (part.kind) {
    case 'empty':
      return [...common, 0]
    case 'inline':
      return [...common, 1, part.contentType, part.content]
    case 'external': {
      const { contentType, url, expires, size, encAlg, key, nonce, aad, hashAlg, contentHash } = part
      const fields = [contentType, url, expires, size, encAlg, key, nonce, aad, hashAlg, contentHash]
      return [...common, 2, ...fields, part.description, part.filename]
    }
    case 'multipart':
      return [...common, 3, part.semantics, part.parts.map(writePart)]
  }
}

function invalid(code: 'InvalidMessage' | 'InvalidRequest', cause: unknown) {
  // The errors of the CBOR library can quote the input, which must stay out of logs.
  const problem = cause instanceof Error ? (cause.message.split('"')[0] ?? '') : ''
  return new CatbirdError(code, `invalid content: ${problem.trim()}`)
}

/** Throws InvalidRequest for content that receivers would refuse. */
export function encodeContent(content: Content): Uint8Array {
  const { salt, replaces, topicId, expires, inReplyTo, extensions, part } = content
  try {
    const bytes = encodeCbor([
      salt,
      replaces === undefined ? null : idBytes(replaces),
      topicId,
      expires ? [expires.relative, expires.seconds] : null,
      inReplyTo === undefined ? null : idBytes(inReplyTo),
      extensions,
      writePart(part),
    ])
    readContent(decodeCbor(bytes))
    return bytes
  } catch (cause) {
    throw invalid('InvalidRequest', cause)
  }
}

/** Throws InvalidMessage for anything but a message within the format's limits. */
export function decodeContent(bytes: Uint8Array): Content {
  try {
    return readContent(decodeCbor(bytes))
  } catch (cause) {
    throw invalid('InvalidMessage', cause)
  }
}

let lastDecoded: { bytes: Uint8Array; content: Content } | undefined

/** Like decodeContent, for the several steps that read an arriving message in turn. They share the result. */
export function contentOf(bytes: Uint8Array): Readonly<Content> {
  if (lastDecoded && equal(lastDecoded.bytes, bytes)) return lastDecoded.content
  const content = decodeContent(bytes)
  lastDecoded = bytes.length <= MAX_REMEMBERED_BYTES ? { bytes: new Uint8Array(bytes), content } : undefined
  return content
}

/** The salt follows the one-byte heads of the array and of the byte string. */
const saltOf = (bytes: Uint8Array) => bytes.subarray(2, 2 + SALT_BYTES)

/** Returns the id of an encoded message. Malformed content has an id too. */
export function contentId(bytes: Uint8Array, senderUri: string, roomUri: string): string {
  const hash = sha256.create()
  for (const uri of [senderUri, roomUri].map(toUtf8))
    hash.update(Uint8Array.of(uri.length >> 8, uri.length)).update(uri)
  const digest = hash.update(bytes).update(saltOf(bytes)).digest()
  return `01${toHex(digest.subarray(0, ID_BYTES - 1))}`
}

/** Returns the tag that commits the sender to an encoded message. Malformed content has a tag too. */
export const reportTag = (bytes: Uint8Array): Uint8Array => hmac(sha256, saltOf(bytes), bytes)

export const roomUri = (convoId: string) => `catbird:${convoId}`

/** Returns a message with a fresh salt that names its sender and its conversation. */
export function newContent(sender: string, convoId: string, fields: Partial<Content> & { part: Part }): Content {
  return {
    ...fields,
    salt: fields.salt ?? crypto.getRandomValues(new Uint8Array(SALT_BYTES)),
    topicId: fields.topicId ?? new Uint8Array(),
    extensions: new Map(fields.extensions).set(SENDER_EXTENSION, sender).set(ROOM_EXTENSION, roomUri(convoId)),
  }
}

/** Reports whether the message names no other sender and no other conversation. */
export function isFrom({ extensions }: Content, sender: string, convoId: string): boolean {
  const allows = (key: number, uri: string) => !extensions.has(key) || extensions.get(key) === uri
  return allows(SENDER_EXTENSION, sender) && allows(ROOM_EXTENSION, roomUri(convoId))
}

/** Reports whether the message names this sender and this conversation. */
export const namesAuthor = ({ extensions }: Content, sender: string, convoId: string) =>
  extensions.get(SENDER_EXTENSION) === sender && extensions.get(ROOM_EXTENSION) === roomUri(convoId)

/** Returns the extensions of an edit that replaces all edits with a lower order, of a message from the time `sent`. */
export function withOrder(order: number, sent?: number): Content['extensions'] {
  const extensions: Content['extensions'] = new Map([[ORDER_EXTENSION, order]])
  return sent === undefined ? extensions : extensions.set(SENT_EXTENSION, sent)
}

export const withUndone = (order: number, mark: number) => withOrder(order).set(UNDOES_EXTENSION, mark)

export const withSetting = (order: number, seconds: number) => withOrder(order).set(TIMER_EXTENSION, seconds)

/** Returns what stands for the author of the message that a reply, a reaction or a pin names. */
export const authorMark = (did: string) => toHex(sha256(toUtf8(did)).subarray(0, 16))

export const withTargetAuthor = (did: string | undefined, extensions: Content['extensions'] = new Map()) =>
  did === undefined ? extensions : extensions.set(AUTHOR_EXTENSION, fromHex(authorMark(did)))

export function targetAuthorOf({ extensions }: Content): { targetAuthor?: string } {
  const value = extensions.get(AUTHOR_EXTENSION)
  return value instanceof Uint8Array ? { targetAuthor: toHex(value.subarray(0, 16)) } : {}
}

export const asForwarded = (): Content['extensions'] => new Map([[FORWARDED_EXTENSION, 1]])

/** Adds the id that a message had in the outbox, before its content changed. */
export const withDraftId = (content: Content, id: string): Content => ({
  ...content,
  extensions: new Map(content.extensions).set(DRAFT_EXTENSION, idBytes(id)),
})

export function draftIdOf({ extensions }: Content): string | undefined {
  const value = extensions.get(DRAFT_EXTENSION)
  return value instanceof Uint8Array && value.length === ID_BYTES ? toHex(value) : undefined
}

function integerIn({ extensions }: Content, name: string, min: number): number | undefined {
  const value = extensions.get(name)
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= min ? value : undefined
}

export const orderOf = (content: Content) => integerIn(content, ORDER_EXTENSION, 1)
export const targetSentOf = (content: Content) => integerIn(content, SENT_EXTENSION, 1)
export const isForwarded = (content: Content) => integerIn(content, FORWARDED_EXTENSION, 1) !== undefined
export const undoneOf = (content: Content) => integerIn(content, UNDOES_EXTENSION, 0)
export const timerOf = (content: Content) => integerIn(content, TIMER_EXTENSION, 0)

export function textPart(text: string, disposition: number = Disposition.render): Part {
  return { disposition, language: '', kind: 'inline', contentType: TEXT_TYPE, content: toUtf8(text) }
}

const isText = (contentType: string) => /^\s*text\/(plain|markdown)\s*(;|$)/i.test(contentType)

/** Returns the text and external parts in order. Of alternatives, it takes the first that has any. */
function usableParts(part: Part): Part[] {
  if (part.kind !== 'multipart')
    return part.kind === 'external' || (part.kind === 'inline' && isText(part.contentType)) ? [part] : []
  const children = part.parts.map(usableParts)
  return part.semantics === CHOOSE_ONE ? (children.find(parts => parts.length > 0) ?? []) : children.flat()
}

/** Returns the plain text and Markdown of a part. A line break separates the texts of a multipart. */
export function textOf(part: Part): string {
  return usableParts(part)
    .filter(usable => usable.kind === 'inline')
    .map(({ content }) => fromUtf8(content))
    .join('\n')
}

export const externalParts = (part: Part): ExternalPart[] =>
  usableParts(part).filter(usable => usable.kind === 'external')

/** Returns a read receipt for the given messages. */
export function encodeReceipt(ids: readonly string[]): Part {
  if (ids.length > MAX_RECEIPT_IDS)
    throw new CatbirdError('InvalidRequest', `a receipt has at most ${String(MAX_RECEIPT_IDS)} ids`)
  const content = encodeCbor(ids.map(id => [idBytes(id), STATUS_READ]))
  return { disposition: Disposition.unspecified, language: '', kind: 'inline', contentType: RECEIPT_TYPE, content }
}

/** Returns the ids that a receipt marks as read, or undefined if the part is not a well-formed receipt. */
export function receiptIn(part: Part): string[] | undefined {
  if (part.kind !== 'inline' || part.contentType !== RECEIPT_TYPE) return undefined
  try {
    return asArray(decodeCbor(part.content), 'a receipt').flatMap(entry => {
      const [id, status] = asArray(entry, 'a status', 2)
      return status === STATUS_READ ? [asId(id, 'an id')] : []
    })
  } catch {
    return undefined
  }
}
