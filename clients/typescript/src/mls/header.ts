// Reads the unencrypted start of an MLS message (RFC 9420, section 6), and writes the client's authenticated data.
// The authenticated data is a list of fields, each a type byte, a length byte and a value. Unknown fields are ignored.
import { fromHex, sha256, toHex, toUtf8 } from '../base/bytes.js'
import { concat, Reader } from '../base/tls.js'

const PUBLIC_MESSAGE = 1
const PRIVATE_MESSAGE = 2
const PROPOSAL = 2
const MESSAGE_ID = 1
const LOSS = 2
const FIRST_SENT = 3
const MAY_REPEAT = 4
const SEALED_PROFILE = 5
const ASKS = 6
// Type 7 is reserved: stored messages have it.
const REPORT_TAG = 8
const SEALED_BACKLINK = 9
const SENT_AGAIN = 10
const STAMPED = 11
const JOINS = 12
const REMOVED = 13
const PROOF = 14
const ATTESTATION = 15
const SEALED_FOR = 16
const DROP = 17
const MEMBER = 1
const NEW_MEMBER_COMMIT = 4
const ID_BYTES = 16
const LOSS_BYTES = 24
const MAX_FIELD_BYTES = 255
const SHORT_KEY_BYTES = 8
const JOIN_BYTES = SHORT_KEY_BYTES + 4
export const MAX_JOINS = Math.floor(MAX_FIELD_BYTES / JOIN_BYTES)

type Pieced = 'sealedProfile' | 'stamped' | 'removed' | 'attestation'
/** The values that can be longer than a field, and so come in pieces. */
const PIECED: Partial<Record<number, Pieced>> = {
  [SEALED_PROFILE]: 'sealedProfile',
  [STAMPED]: 'stamped',
  [REMOVED]: 'removed',
  [ATTESTATION]: 'attestation',
}

/** The bit of `Header.asks` that requests the profile. */
export const ASK_PROFILE = 1
/** The bit that requests the profile from a member who may change it. The bit with the value 2 is reserved. */
export const ASK_ENDORSEMENT = 4

/** Entries that the server lost when it was restored from a backup. */
export interface Loss {
  fromSeq: number
  toSeq: number
  /** The createdAt of the last one, in milliseconds. */
  until: number
}

/** A device that was in the group in `epoch`, but not in the epoch before. */
export type Join = { key: string; epoch: number }

export const shortKey = ({ signatureKey }: { signatureKey: Uint8Array }) =>
  toHex(signatureKey.subarray(0, SHORT_KEY_BYTES))

export interface Header {
  isProposal: boolean
  /** Stays the same when the sender repeats the message with another key. */
  messageId?: string
  /** For a repeated message, the createdAt of the original in milliseconds. */
  firstSent?: number
  /** The sender cannot tell whether it has sent the message before. If so, that was at this time or later. */
  mayRepeatSince?: number
  /** The author has sent the message again, so it is also for devices that are newer than the original. */
  isSentAgain?: boolean
  /** The content of this copy is the latest edit, in the place of the first version. */
  isStandIn?: boolean
  /** The shortKey() of each leaf that can open this copy. */
  sealedFor?: string[]
  loss?: Loss
  isExternalCommit?: boolean
  /** The leaf of the member who has sent a public message. */
  senderIndex?: number
  sealedProfile?: Uint8Array
  sealedBacklink?: Uint8Array
  /** The devices that have joined since a message that the backlink names. */
  joins?: Join[]
  /** The notice of a deletion, with its stamp. */
  stamped?: Uint8Array
  /** The account that a commit removes on purpose, in UTF-8, or empty. */
  removed?: Uint8Array
  /** The commit removes no account on purpose, and takes a leaf from a member of a plain group. */
  isDrop?: boolean
  /** The author's time and signature, if the message may be shared. */
  proof?: Uint8Array
  /** The sender's signed statement of which leaves it has verified. */
  attestation?: Uint8Array
  /** What the sender of a commit needs from other members. */
  asks?: number
  /**
   * The report tag, which only a typed message has. If there are several, the first counts, as it does on the server.
   * Nothing about it is checked, not even its length.
   */
  reportTag?: Uint8Array
}

export const encodeMessageId = (id: string, firstSent?: number, mayRepeatSince?: number) =>
  Uint8Array.of(
    MESSAGE_ID,
    ID_BYTES,
    ...fromHex(id),
    ...(firstSent ? encodeIntegers(FIRST_SENT, [firstSent]) : []),
    ...(mayRepeatSince === undefined ? [] : encodeIntegers(MAY_REPEAT, [mayRepeatSince])),
  )

export const encodeProof = (proof: Uint8Array) => Uint8Array.of(PROOF, proof.length, ...proof)

export const encodeSentAgain = (isStandIn = false) => Uint8Array.of(SENT_AGAIN, ...(isStandIn ? [1, 1] : [0]))

/** Devices without support drop such a copy, because it claims to be older than they are. */
export const encodeSealedFor = (to: { signatureKey: Uint8Array }[], isStandIn: boolean) =>
  concat([
    encodeIntegers(FIRST_SENT, [1]),
    encodePieces(SEALED_FOR, concat([[Number(isStandIn)], ...to.map(leaf => fromHex(shortKey(leaf)))])),
  ])

export const encodeDrop = () => Uint8Array.of(DROP, 0)

export const encodeReportTag = (tag: Uint8Array) => Uint8Array.of(REPORT_TAG, tag.length, ...tag)

export const encodeBacklink = (sealed: Uint8Array) => Uint8Array.of(SEALED_BACKLINK, sealed.length, ...sealed)

export const encodeJoins = (joins: Join[]) =>
  encodePieces(JOINS, concat(joins.map(({ key, epoch }) => fromHex(key + epoch.toString(16).padStart(8, '0')))))

export const encodeNotice = (stamped: Uint8Array) => encodePieces(STAMPED, stamped)

export const encodeAttestation = (bytes: Uint8Array = new Uint8Array()) => encodePieces(ATTESTATION, bytes)

export const encodeRemoved = (did?: string) => (did ? encodePieces(REMOVED, toUtf8(did)) : Uint8Array.of(REMOVED, 0))

export const encodeLoss = ({ fromSeq, toSeq, until }: Loss) => encodeIntegers(LOSS, [fromSeq, toSeq, until])

export function encodeProtection(fields: Pick<Header, 'sealedProfile' | 'asks'>): Uint8Array {
  const { sealedProfile = new Uint8Array(), asks } = fields
  return concat([asks ? [ASKS, 1, asks] : [], encodePieces(SEALED_PROFILE, sealedProfile)])
}

function encodePieces(type: number, value: Uint8Array): Uint8Array {
  const parts: ArrayLike<number>[] = []
  for (let at = 0; at < value.length; at += MAX_FIELD_BYTES) {
    const piece = value.subarray(at, at + MAX_FIELD_BYTES)
    parts.push([type, piece.length], piece)
  }
  return concat(parts)
}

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
    const index = sender <= 2 ? reader.integer(4) : undefined // Members and external senders have an index.
    const fields = { ...parseFields(reader.vector()), senderIndex: sender === MEMBER ? index : undefined }
    return { ...fields, isProposal: reader.integer(1) === PROPOSAL, isExternalCommit: sender === NEW_MEMBER_COMMIT }
  } catch {
    return undefined
  }
}

function parseJoins(value: Uint8Array): Join[] {
  const reader = new Reader(value)
  const length = Math.floor(value.length / JOIN_BYTES)
  return Array.from({ length }, () => ({ key: toHex(reader.bytes(SHORT_KEY_BYTES)), epoch: reader.integer(4) }))
}

function parseFields(data: Uint8Array): Omit<Header, 'isProposal'> {
  const fields: Omit<Header, 'isProposal'> = {}
  const pieces = new Map<Pieced, Uint8Array[]>()
  const sealed: Uint8Array[] = []
  for (let at = 0; at + 2 <= data.length;) {
    const [type = 0, length = 0] = data.subarray(at, at + 2)
    const value = data.subarray(at + 2, (at += 2 + length))
    if (type === MESSAGE_ID && value.length === ID_BYTES) fields.messageId = toHex(value)
    if (type === FIRST_SENT && value.length === 8) fields.firstSent = new Reader(value).integer(8)
    if (type === MAY_REPEAT && value.length === 8) fields.mayRepeatSince = new Reader(value).integer(8)
    if (type === SEALED_BACKLINK) fields.sealedBacklink ??= value
    if (type === JOINS) fields.joins ??= parseJoins(value)
    const name = PIECED[type]
    if (name && !pieces.get(name)?.push(value)) pieces.set(name, [value])
    if (type === PROOF) fields.proof ??= new Uint8Array(value)
    if (type === SEALED_FOR) sealed.push(value)
    if (type === DROP) fields.isDrop = true
    if (type === ASKS) fields.asks = value[0]
    if (type === SENT_AGAIN) fields.isSentAgain = true
    if (type === SENT_AGAIN && value[0] === 1) fields.isStandIn = true
    if (type === REPORT_TAG) fields.reportTag ??= value
    if (type === LOSS && value.length === LOSS_BYTES) {
      const reader = new Reader(value)
      fields.loss = { fromSeq: reader.integer(8), toSeq: reader.integer(8), until: reader.integer(8) }
    }
  }
  for (const [name, values] of pieces) fields[name] = concat(values)
  if (sealed.length === 0) return fields
  const value = concat(sealed)
  const sealedFor = toHex(value.subarray(1)).match(/.{16}/g) ?? []
  return { ...fields, sealedFor, isSentAgain: true, isStandIn: value[0] === 1, firstSent: undefined }
}
