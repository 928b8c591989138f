// What the frames of an archive contain. Readers ignore unknown fields and unknown kinds of records.
import type { FileRef } from '../files/ref.js'
import type { ArchivedConversation, Covered } from '../model/internal.js'
import type { Gap } from '../model/types.js'
import { MAX_STAMPED_BYTES, type Stamped } from '../protection/notice.js'
import { MAX_ENCODED_BYTES } from '../protection/profile.js'
import type { Archived } from '../timeline/types.js'
import { damaged } from './format.js'

/** A piece of an encrypted file. */
export type FileRecord = FileRef & { kind: 'file'; offset: number; data: Uint8Array }

export type ArchiveRecord =
  | { kind: 'start'; did: string; createdAt: string; total: number }
  | { kind: 'messages'; conversation: ArchivedConversation; messages: Archived[] }
  | FileRecord
  | { kind: 'end' }

/** The reasons for gaps that an archive keeps. `newDevice` is left out: it applies only to the exporting device. */
const GAP_REASONS = ['expired', 'keysLost', 'undecryptable', 'untrusted', 'unverified', 'restored', 'withheld'] as const

export const fieldsOf = (value: unknown) => Object(value) as Record<string, unknown>
export const optional = <T>(value: unknown, read: (value: unknown) => T) =>
  value === undefined ? undefined : read(value)
const flag = (value: unknown) => value === true || undefined

function refuse(expected: string): never {
  throw damaged(`has a field that is not ${expected}`)
}

const text = (value: unknown) => (typeof value === 'string' ? value : refuse('a string'))
export const short = (value: unknown) => (text(value).length <= 1024 ? text(value) : refuse('a short string'))
export const time = (value: unknown) => (Number.isNaN(Date.parse(short(value))) ? refuse('a time') : text(value))
export const count = (value: unknown) =>
  Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : refuse('a count')
export const convoId = (value: unknown) => (/^[!-~]{1,512}$/.test(text(value)) ? text(value) : refuse('an id'))
export const list = <T>(value: unknown, read: (value: unknown) => T) =>
  Array.isArray(value) ? value.map(read) : refuse('a list')
// The bytes are cloned, because a view would keep the whole frame in memory.
export const bytes = (value: unknown) => (value instanceof Uint8Array ? value.slice() : refuse('binary'))
const profile = (value: unknown) => (bytes(value).length <= MAX_ENCODED_BYTES ? bytes(value) : refuse('a profile'))

/** Returns only the fields that belong into an archive. */
export function toConversation(value: unknown): ArchivedConversation {
  const fields = fieldsOf(value)
  return {
    id: convoId(fields.id),
    name: text(fields.name),
    description: text(fields.description),
    members: list(fields.members, short),
    direct: flag(fields.direct),
    replaces: optional(fields.replaces, convoId),
    replacedBy: optional(fields.replacedBy, convoId),
    profile: optional(fields.profile, profile),
    covers: optional(fields.covers, covers => list(covers, toCovered)),
    gaps: optional(fields.gaps, gaps => list(gaps, toGaps).flat()),
  }
}

export function toCovered(value: unknown): Covered {
  const fields = fieldsOf(value)
  return { fromSeq: count(fields.fromSeq), toSeq: count(fields.toSeq), until: optional(fields.until, time) }
}

/** Returns nothing for a reason that a later version has added. */
function toGaps(value: unknown): Omit<Gap, 'position'>[] {
  const fields = fieldsOf(value)
  const reason = GAP_REASONS.find(known => known === fields.reason)
  const sender = optional(fields.sender, short)
  return reason
    ? [{ reason, fromSeq: count(fields.fromSeq), toSeq: count(fields.toSeq), ...(sender && { sender }) }]
    : []
}

function toMessage(value: unknown): Archived {
  const fields = fieldsOf(value)
  return {
    seq: count(fields.seq),
    createdAt: time(fields.createdAt),
    sender: short(fields.sender),
    deviceId: short(fields.deviceId),
    data: bytes(fields.data),
    id: optional(fields.id, short),
    typed: flag(fields.typed),
    byAdmin: flag(fields.byAdmin),
    missedBy: optional(fields.missedBy, dids => list(dids, short)),
    stamped: optional(fields.stamped, toStamped),
    firstSent: optional(fields.firstSent, count),
    keptFor: optional(fields.keptFor, count),
    proof: optional(fields.proof, proof => ({ key: bytes(fieldsOf(proof).key), bytes: bytes(fieldsOf(proof).bytes) })),
    sharedBy: optional(fields.sharedBy, short),
    votesUpTo: optional(fields.votesUpTo, count),
    standIn: flag(fields.standIn),
    deletes: optional(fields.deletes, of => ({
      sender: short(fieldsOf(of).sender),
      createdAt: time(fieldsOf(of).createdAt),
    })),
  }
}

function toStamped(value: unknown): Stamped {
  const fields = fieldsOf(value)
  const [notice, stamp] = [bytes(fields.notice), bytes(fields.stamp)]
  return notice.length + stamp.length <= MAX_STAMPED_BYTES ? { notice, stamp } : refuse('a notice')
}

/** Checks a decoded frame. It returns undefined for a kind that a later version has added. */
export function toRecord(value: unknown): ArchiveRecord | undefined {
  const fields = fieldsOf(value)
  switch (text(fields.kind)) {
    case 'start':
      return { kind: 'start', did: text(fields.did), createdAt: time(fields.createdAt), total: count(fields.total) }
    case 'messages':
      return {
        kind: 'messages',
        conversation: toConversation(fields.conversation),
        messages: list(fields.messages, toMessage),
      }
    case 'file':
      return {
        kind: 'file',
        convoId: convoId(fields.convoId),
        sha256: bytes(fields.sha256),
        size: count(fields.size),
        offset: count(fields.offset),
        data: bytes(fields.data),
      }
    case 'end':
      return { kind: 'end' }
    default:
      return undefined
  }
}
