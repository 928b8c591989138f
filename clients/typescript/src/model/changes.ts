// What the user can ask a conversation to do. The outbox stores these.
import type { CreateOptions, Policy, ProfileChange } from './types.js'

/** A change names single pins, never the whole list, so that two simultaneous changes both take effect. */
export interface ExtrasChange {
  pin?: string
  unpin?: string[]
  /** When the pinned messages that disappear do so, in milliseconds. */
  expires?: [id: string, time: number][]
  /** The authors of pinned messages that the profile has yet to name. */
  authors?: [id: string, mark: string][]
  /** Set if the device has queued the change by itself. It is dropped if another device has made it first. */
  tidies?: true
  announce?: boolean
  history?: boolean
}

/** A setting of the timer for disappearing messages. The setting with the highest `order` wins. */
export interface Setting {
  order: number
  seconds: number
}

/** What the server must do with a typed message. */
export interface Sending {
  /** It causes no unread count and no push. */
  silent?: boolean
  /** The seconds after which the server deletes it. */
  expiresIn?: number
  /** The ids of its uploads. */
  attachments?: string[]
  /** The mentioned accounts. */
  notify?: string[]
  /** The positions of the stored messages that the server must delete together with this change. */
  erases?: number[]
  /** Like `erases`, for messages that are imported, or in a predecessor. */
  erasesElsewhere?: LogEntry[]
  /** The id of the message that this one deletes, or the timer that it sets. The server keeps a notice of either. */
  deletes?: string
  timer?: Setting
  /** For a purge, the account whose entries the server must delete, up to a time in milliseconds. */
  purges?: { did: string; until: number }
  /** It announces a share of the history, and is sent only while the group allows that. */
  share?: true
  /** It edits a message that cannot be shared, and so gets no proof. */
  unshareable?: true
}

export type LogEntry = { convoId: string; seq: number; createdAt: string }

/** What the user asked for. Unlike the MLS message that carries it, it is valid in every epoch. */
export type Intent =
  | ({
      kind: 'create'
      name: string
      dids: string[]
      protect?: boolean
      directWith?: string
      replaces?: string
      /** The hash of the profile that the conversation keeps, even if this device lacks it. */
      profileHash?: string
      /** The map at the end of the predecessor's profile. */
      extras?: Uint8Array
    } & Omit<CreateOptions, 'members' | 'history'>)
  | {
      kind: 'configure'
      appoint?: string
      dismiss?: string
      policy?: Partial<Policy>
      profile?: ProfileChange & ExtrasChange
    }
  | { kind: 'send'; data: Uint8Array; typed?: Sending }
  /** With `each`, an account that cannot be added is left out, and the others are added. */
  | { kind: 'add'; dids: string[]; allowMissing?: boolean; withoutWelcome?: boolean; asOf?: AsOf; each?: true }
  /** Adds those who have asked to join. With `all`, the links of other admins count too. */
  | { kind: 'letIn'; dids: string[]; all: boolean; asOf: AsOf }
  /** Closes the poll and moves the pin of the message in `supersedes`. */
  | { kind: 'supersede' }
  /** Deletes what an account has written. After a removal, `until` and `removed` are set when that has ended. */
  | { kind: 'purge'; did: string; until?: number; removed?: true }
  | { kind: 'delete'; ids: string[] }
  | { kind: 'remove'; did: string }
  | { kind: 'replace'; successor: string; without?: string[] }
  /**
   * `ids` are the messages that remain. `sent` has the positions of those versions of the first that are already sent.
   * With `forReturned`, it instead sends what the devices that were dropped are owed.
   */
  | { kind: 'sendAgain'; ids: string[]; sent?: number[]; forReturned?: true }
  | { kind: 'updateKeys' }
  /**
   * With `urgent`, the departure overtakes the waiting messages, which then fail. `block` is the account to block
   * afterwards, or true until the server has named the inviter.
   */
  | { kind: 'leave'; urgent?: true; block?: string | true }

export type AsOf = { time: number; present: string[] }

export type Change = Intent & Tracked

/** What all steps of a change have in common. */
export interface Tracked {
  id: string
  /** The steps that follow if this one succeeds. They keep its place in the outbox. */
  next?: Intent[]
  /** The id of the message that it posts, if somebody needs that afterwards. */
  messageId?: string
  /** The id of the message that it posts anew. */
  supersedes?: string
}
