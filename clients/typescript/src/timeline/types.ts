import type { LeftOut } from '../content/fold.js'
import type { Request, States } from '../content/kinds.js'
import type { MentionsByTerm } from '../content/match.js'
import type { Meaning } from '../content/meaning.js'
import type { MemberChange } from '../messages/members.js'
import type { GroupChange } from '../messages/rows.js'
import type { Block } from '../messages/blocks.js'
import type { ArchivedConversation, Covered } from '../model/internal.js'
import type { Custom, Gap, MessageContent, MessageSummary } from '../model/types.js'
import type { Item } from '../state/snapshot.js'
import type { Stamped } from '../protection/notice.js'

export type { MemberChange }

/**
 * A message with its edits, reactions and receipts applied. It can also have `poll`, a `Poll`: show that instead of the
 * text, and instead of the reactions that are its votes.
 */
export interface MessageEntry extends MessageContent, States {
  kind: 'message'
  /** Identifies the entry in a list. It stays the same when a pending message is sent. */
  key: string
  /** It changes when a pending message is edited, or its files are uploaded. Calls still accept the earlier id. */
  id: string
  /** The conversation in which it was sent. That can be a predecessor of the timeline's conversation. */
  convoId: string
  /** When the server received the message. Until then, when it was written. */
  at: string
  /** Its place in the log, for markRead(). 0 for a shared message. */
  seq?: number
  sender: string
  /** The device that sent the latest version. It is missing while that version is unsent, and after a deletion. */
  deviceId?: string
  /** Whether this account has sent it, from any device. */
  own: boolean
  /** Unsent messages come last, and survive a restart. */
  status: 'pending' | 'sent' | 'failed'
  error?: { code: string; message: string }
  /** A change from this device that the entry already shows, but that is not sent yet. A vote is a reaction. */
  pendingChange?: 'edit' | 'deletion' | 'reaction'
  /** For a message of this account, the members who did not get it, because they had no device in the group. */
  missedBy?: string[]
  /** For a message of this device, the members who got it on only some devices, because others had not joined. */
  partlyMissedBy?: string[]
  /** For a message of this account in a group, the members whose new devices may lack it. */
  mayLack?: string[]
  /** For a message that has arrived as a copy, when its sender says that it was first sent. */
  firstSentAt?: string
  /** For a message from before this device joined, the member who shared it. `at` is then stated by the author. */
  sharedBy?: string
  /** Where the sharer says that it has left out messages next to this one, such as those of former members. */
  leftOut?: LeftOut
  /** For a pending message with files to upload, the bytes that have arrived. */
  progress?: { done: number; total: number }
  /**
   * The message that this one replies to. `sender` is missing if the device lacks that message. The summary is missing
   * if that message was deleted or has expired. `files` is set only if there are any.
   */
  replyTo?: { id: string; sender?: string } & Partial<MessageSummary>
  edited: boolean
  /** A deleted message keeps an empty entry. An expired one has none. */
  deleted: boolean
  /** Set if an admin has deleted it, and not its author. */
  deletedByAdmin?: true
  /** Whether the content is malformed or of a type that this client cannot show. */
  unsupported: boolean
  expiresAt?: string
  reactions: { emoji: string; senders: string[] }[]
  /** The accounts that have sent a read receipt for it. */
  readBy: string[]
}

/** A line of a chat window. `key` identifies it in a list. Ignore the kinds that you do not know. */
export type TimelineEntry =
  | MessageEntry
  | (MemberChange & { key: string; at: string })
  | { kind: 'device'; key: string; at: string; did: string; deviceId: string }
  /** `did` has set the timer, or with 0 seconds turned it off. If `unverified`, only the server says who it was. */
  | { kind: 'timer'; key: string; at: string; did: string; seconds: number; unverified?: true }
  /** The group has a new name, which may be empty. `did` is the member who set the name, if this device knows. */
  | { kind: 'renamed'; key: string; at: string; did?: string; name: string }
  | (GroupChange & { key: string; at: string })
  | { kind: 'missing'; key: string; at: string; gap: Gap }

/** `did` is no longer a member. `by` is the remover, or `did` if the member left, or missing if that is unknown. */
export type Departure = Pick<MemberChange, 'did' | 'by'>

/** A window of entries that keeps itself up to date until close(). It includes imported messages and predecessors. */
export interface Timeline {
  /** Oldest first. Each change makes a new array, in which unchanged entries keep their identity. */
  readonly entries: readonly TimelineEntry[]
  readonly hasOlder: boolean
  /** True after loadOlder() has dropped the newest entries. New ones then appear only through loadNewer(). */
  readonly hasNewer: boolean
  loadOlder(count?: number): Promise<void>
  loadNewer(count?: number): Promise<void>
  /** Calls the listener after each change, and returns a function that unsubscribes it. */
  subscribe(listener: () => void): () => void
  close(): void
}

export interface TimelineOptions {
  /** The number of entries to start with, and to load at a time. Default: 50. */
  limit?: number
  /** The size of the window, up to 10,000. Beyond it, entries at the other end are dropped. Default: 500. */
  max?: number
  /** The id of a message to start at, instead of the end. It is ignored if the device lacks that message. */
  around?: string
}

/** A message in an archive. */
export interface Archived extends Pick<Item, 'proof' | 'sharedBy' | 'votesUpTo' | 'standIn' | 'deletes'> {
  seq: number
  createdAt: string
  sender: string
  deviceId: string
  data: Uint8Array
  id?: string
  typed?: true
  byAdmin?: true
  missedBy?: string[]
  stamped?: Stamped
  /** For a repetition, the createdAt of the original in milliseconds. */
  firstSent?: number
  /** The seconds after which it disappears at the latest. */
  keptFor?: number
}

export interface ArchivedPage {
  messages: Archived[]
  /** Missing after the last page. A page before that can be empty. */
  cursor?: string
  /** An upper bound for the number of messages in all pages. */
  total: number
  /** On the last page, what an archive says about the conversation after its messages. */
  closing?: Outline['closing']
  /** On the last page of a block, the range of the messages that have yet to disappear. */
  leftOut?: Covered
}

/** What a conversation has at one moment. `closing.covers` includes the messages that have yet to disappear. */
export interface Outline {
  activeAt: number
  blocks: Block[]
  closing: Pick<ArchivedConversation, 'profile' | 'covers' | 'gaps'>
}

/** The place of a row. It is void once the history has been cleared, which starts a new generation. */
export interface Place {
  convoId: string
  generation: number
  list: string
  index: number
}

/** Goes `back` entries from `from` or from the end, and reads up to `count` from there. */
export interface Query {
  from?: Place
  /** The id of a message to put in the middle instead, if that message is stored. */
  around?: string
  back: number
  count: number
  /** The versions of the entries that the caller has, by key. */
  known: Record<string, string>
}

export interface Slice {
  /**
   * `entry` is missing if the caller has this version. Unsent messages have the end of the list as their place. A gap
   * has the place of the next row, is returned with that row, and does not count towards `count`.
   */
  items: { key: string; version: string; place: Place; entry?: TimelineEntry; isGap?: true }[]
  hasOlder: boolean
  hasNewer: boolean
}

/** A conversation to search, and a time in milliseconds that none of its messages is after. */
export interface ScanStart {
  convoId: string
  time: number
}

/** Searches backwards, from a row or from the end. */
export interface Scan {
  convoId: string
  terms: string[]
  mentions?: MentionsByTerm
  before?: Place
}

export interface ScanStep {
  /** Newest first. */
  hits: { id: string; time: number }[]
  /** The last row that was read. It is missing once the search has reached the start of the history. */
  rest?: { before: Place; time: number }
}

/** `hasReadAll` says that the device has just read the log to its end. */
export type Action = { target: string; hasReadAll?: boolean } & (
  | { kind: 'edit'; text: string; custom?: Custom; mentions?: string[] }
  | { kind: 'react' | 'unreact'; emoji: string }
  | Request
  | { kind: 'delete' | 'retry' | 'discard' }
)

/** A message for Catbird.messages(). `continuesIn` is its conversation, or that conversation's latest successor. */
export interface Next {
  item: Item
  /** The latest edit of the message, unless the stream also has the edits. */
  edit?: Meaning
  index: number
  convoId: string
  continuesIn: string
}

/** An account has joined or left. */
export interface Passage {
  id: string
  kind: 'joined' | 'left'
  did: string
}

/** Like Next, for `onMember`. */
export type NextPassage = Passage & Pick<Next, 'convoId' | 'continuesIn'>

/** Names a message, or without `index` a passage. */
export interface Handled {
  convoId: string
  index?: number
  id: string
}

/** Names one account's reaction to a message. */
export interface Reacted {
  sender: string
  emoji: string
}
