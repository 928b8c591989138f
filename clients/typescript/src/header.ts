// Reads the unencrypted start of an MLS message (RFC 9420, section 6), and writes the client's authenticated data.
// The authenticated data is a list of fields, each a type byte, a length byte and a value. Unknown fields are ignored.
import { fromHex, sha256, toHex } from './bytes.js'

const PUBLIC_MESSAGE = 1
const PRIVATE_MESSAGE = 2
const PROPOSAL = 2
const MESSAGE_ID = 1
const LOSS = 2
const FIRST_SENT = 3
const MAY_REPEAT = 4
const NEW_MEMBER_COMMIT = 4
const ID_BYTES = 16
const LOSS_BYTES = 24

/** Entries that the server lost when it was restored from a backup. */
export interface Loss {
  fromSeq: number
  toSeq: number
  /** The createdAt of the last one, in milliseconds. */
  until: number
}

export interface Header {
  isProposal: boolean
  /** Stays the same when the sender repeats the message with another key. */
  messageId?: string
  /** For a repeated message, the createdAt of the original in milliseconds. */
  firstSent?: number
  /** The sender cannot tell whether it has sent the message before. If so, that was at this time or later. */
  mayRepeatSince?: number
  loss?: Loss
  isExternalCommit?: boolean
}

export const encodeMessageId = (id: string, firstSent?: number, mayRepeatSince?: number) =>
  Uint8Array.of(
    MESSAGE_ID,
    ID_BYTES,
    ...fromHex(id),
    ...(firstSent ? encodeIntegers(FIRST_SENT, [firstSent]) : []),
    ...(mayRepeatSince === undefined ? [] : encodeIntegers(MAY_REPEAT, [mayRepeatSince])),
  )

export const encodeLoss = ({ fromSeq, toSeq, until }: Loss) => encodeIntegers(LOSS, [fromSeq, toSeq, until])

function encodeIntegers(type: number, values: number[]): Uint8Array {
  const bytes = Uint8Array.of(type, 8 * values.length, ...new Uint8Array(8 * values.length))
  const view = new DataView(bytes.buffer, 2)
  for (const [i, value] of values.entries()) view.setBigUint64(8 * i, BigInt(value))
  return bytes
}

/** Returns the id in a message's header, or one derived from its bytes if the sender has set none. */
export const messageIdOf = async (message: Uint8Array, header = parseHeader(message)) =>
  header?.messageId ?? (await sha256(message)).slice(0, 2 * ID_BYTES)

/** Returns undefined if the bytes are not a public or private message. Nothing is verified. */
export function parseHeader(message: Uint8Array): Header | undefined {
  const reader = new Reader(message)
  try {
    const version = reader.integer(2)
    const format = reader.integer(2)
    if (version !== 1 || (format !== PUBLIC_MESSAGE && format !== PRIVATE_MESSAGE)) return undefined
    reader.vector() // the group id
    reader.bytes(8) // the epoch
    if (format === PRIVATE_MESSAGE)
      return { isProposal: reader.integer(1) === PROPOSAL, ...parseFields(reader.vector()) }
    const sender = reader.integer(1)
    if (sender <= 2) reader.bytes(4) // Members and external senders have an index.
    const fields = parseFields(reader.vector())
    return { ...fields, isProposal: reader.integer(1) === PROPOSAL, isExternalCommit: sender === NEW_MEMBER_COMMIT }
  } catch {
    return undefined
  }
}

function parseFields(data: Uint8Array): Omit<Header, 'isProposal'> {
  const fields: Omit<Header, 'isProposal'> = {}
  for (let at = 0; at + 2 <= data.length;) {
    const [type, length = 0] = data.subarray(at, at + 2)
    const value = data.subarray(at + 2, (at += 2 + length))
    if (type === MESSAGE_ID && value.length === ID_BYTES) fields.messageId = toHex(value)
    if (type === FIRST_SENT && value.length === 8) fields.firstSent = new Reader(value).integer(8)
    if (type === MAY_REPEAT && value.length === 8) fields.mayRepeatSince = new Reader(value).integer(8)
    if (type === LOSS && value.length === LOSS_BYTES) {
      const reader = new Reader(value)
      fields.loss = { fromSeq: reader.integer(8), toSeq: reader.integer(8), until: reader.integer(8) }
    }
  }
  return fields
}

class Reader {
  #at = 0

  constructor(private readonly data: Uint8Array) {}

  bytes(length: number): Uint8Array {
    if (this.#at + length > this.data.length) throw new RangeError('the message is truncated')
    return this.data.subarray(this.#at, (this.#at += length))
  }

  integer(length: number): number {
    return this.bytes(length).reduce((value, byte) => value * 256 + byte, 0)
  }

  /** The first two bits give the size of the length (RFC 9420, section 2.1.2). */
  vector(): Uint8Array {
    const first = this.integer(1)
    const more = (1 << (first >> 6)) - 1
    return this.bytes((first & 0x3f) * 256 ** more + this.integer(more))
  }
}
