import { fromUtf8 } from '../base/bytes.js'

interface PushedEntry {
  seq: number
  epoch: number
  sender: string
  createdAt: string
  commit?: true
  /** In base64. */
  ciphertext: string
}

/** The message of a push, with the newest commits before it and its possible edits. */
export interface PushLog {
  protected?: true
  exceptMentions?: true
  timerAt?: string
  entries: PushedEntry[]
}

/** What a Web Push from the server says. */
export interface Push {
  /**
   * With `invitation`, the account has not accepted the conversation. With `request`, `unread` people ask to join it.
   * With `deletion`, a message was deleted or edited, and `seq` is 0.
   */
  kind: 'message' | 'invitation' | 'request' | 'deletion' | 'test'
  /** The account that is notified. */
  did: string
  /** Empty for a `test`. */
  convoId: string
  /** The seq of the message. For an invitation, it may be 0, or the seq of an entry that is not a message. */
  seq: number
  /** The unread messages in this conversation. */
  unread: number
  /** The account's unread messages, and 1 for each invitation, without muted conversations. Missing if unknown. */
  badge?: number
  /** With `deletion`, it reports an edit. */
  edited?: true
  /** The server's time in milliseconds. Only a subscription with `maxSize` gets this field and the following ones. */
  at?: number
  /** The server asks the device to start a session, which readPush() does. */
  newSession?: true
  /** The id suffixes of the conversations that have an invitation or unread messages, and are not muted. */
  unreadIn?: string[]
  /** The same for the conversations that are muted except for mentions. */
  mentionsIn?: string[]
  log?: PushLog
}

const KINDS: Push['kind'][] = ['message', 'invitation', 'request', 'deletion', 'test']

const fieldsOf = (value: unknown) => Object(value) as Record<string, unknown>
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0
const isText = (value: unknown): value is string => typeof value === 'string'
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText)

function isEntry(value: unknown): boolean {
  const { seq, epoch, sender, createdAt, ciphertext } = fieldsOf(value)
  return isCount(seq) && isCount(epoch) && isTexts([sender, createdAt, ciphertext])
}

function isLog(value: unknown): value is PushLog {
  const { entries } = fieldsOf(value)
  return Array.isArray(entries) && entries.every(isEntry)
}

/** A malformed field counts as missing, so the device asks the server instead. */
function contentsOf({
  at,
  edited,
  newSession,
  unreadIn,
  mentionsIn = [],
  log,
}: Record<string, unknown>): Partial<Push> {
  if (!isCount(at)) return {}
  return {
    at,
    ...(edited === true && { edited }),
    ...(newSession === true && { newSession }),
    ...(isTexts(unreadIn) && isTexts(mentionsIn) && { unreadIn, mentionsIn }),
    ...(isLog(log) && { log }),
  }
}

function decode(payload: unknown): unknown {
  const bytes = payload instanceof ArrayBuffer ? new Uint8Array(payload) : payload
  try {
    const text = bytes instanceof Uint8Array ? fromUtf8(bytes) : bytes
    return typeof text === 'string' ? JSON.parse(text) : text
  } catch {
    return undefined
  }
}

/** Reads a Web Push's payload or its `data`, as text, bytes or parsed JSON. Returns undefined for anything else. */
export function parsePush(payload: unknown): Push | undefined {
  const outer = fieldsOf(decode(payload))
  const fields = fieldsOf(fieldsOf(outer.notification).data ?? outer)
  const { did, convoId, seq, unread, badge } = fields
  const kind = KINDS.find(known => known === fields.kind)
  if (!kind || !isText(did) || !isText(convoId) || (convoId === '' && kind !== 'test')) return undefined
  if (!isCount(seq) || !isCount(unread)) return undefined
  return { kind, did, convoId, seq, unread, ...(isCount(badge) && { badge }), ...contentsOf(fields) }
}
