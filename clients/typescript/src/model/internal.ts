// The types that the library's folders share, and that apps do not see.
import type { ErrorData } from '../base/errors.js'
import type { Person } from './person.js'
import type { ConversationInfo, Gap, Message, NewDevice, Removal } from './types.js'

export type StoredMessage = Omit<Message, 'index' | 'text' | 'id' | 'typed'>

/** A part of the log whose messages an archive has. `until` is the time of its last entry, if that is known. */
export interface Covered {
  fromSeq: number
  toSeq: number
  until?: string
}

export type Summary = Pick<
  ConversationInfo,
  | 'lastMessage'
  | 'unread'
  | 'unreadMentions'
  | 'activeAt'
  | 'toSendAgain'
  | 'mayLack'
  | 'gaps'
  | 'loading'
  | 'unsent'
  | 'awaitsShare'
>

export interface ArchivedConversation extends Pick<ConversationInfo, 'id' | 'name' | 'description' | 'members'> {
  direct?: boolean
  replaces?: string
  replacedBy?: string
  /** The encoded profile of a protected conversation. */
  profile?: Uint8Array
  /** What the archive has of the log, once these messages are stored. */
  covers?: Covered[]
  /** The messages that the archive lacks, and why. */
  gaps?: Omit<Gap, 'position'>[]
}

export type DeviceEvent =
  | { kind: 'info'; info: ConversationInfo }
  | { kind: 'timeline'; convoId: string }
  | { kind: 'gap'; convoId: string; gap: Gap }
  | { kind: 'device'; device: NewDevice }
  | { kind: 'person'; person: Person }
  | { kind: 'stored'; convoId: string; changeId: string }
  | { kind: 'forgotten'; convoId: string }
  | { kind: 'mailbox' }
  | { kind: 'requests' }
  | { kind: 'signedOut'; signedOut: boolean; removed?: Removal }
  | { kind: 'read'; convoId: string; seq: number }
  | { kind: 'linksEnded'; convoIds: string[] }
  | { kind: 'typing'; convoId: string; did: string }
  | { kind: 'online'; online: boolean }
  | { kind: 'error'; convoId?: string; error: ErrorData }
  | { kind: 'failed'; error: ErrorData }
