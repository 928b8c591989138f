// The types of the snapshot's fields whose rules are in messages/ and catchup/.
import type { Setting } from '../model/changes.js'
import type { Gap } from '../model/types.js'
import type { Earlier } from '../protection/backlink.js'

/** Entries that the device could not read, or with `archived`, a gap of an archive. */
export interface Missing extends Gap {
  /** The time of the last entry that the device had read, in milliseconds. */
  at: number
  archived?: true
  /** The senders and ids of all messages in the gap, until their copies arrive. The log loses them when they expire. */
  awaited?: string[]
}

export type Range = [first: number, last: number]

interface Sender {
  /** A prefix of the sending device's signature key. */
  key: string
  /** The number of the first message that was not a repetition. This device should receive all later ones. */
  first?: number
  /** The numbers that have arrived or were found missing, in order. */
  known: Range[]
  /** The seq and the epoch of the latest message. */
  seq: number
  epoch: number
}

/** A missing message. */
export interface Hole extends Earlier {
  key: string
  sender: string
  fromSeq: number
  toSeq: number
  /** When it was found, by the device's clock. */
  at: number
  /** The number of edits of the same message that have arrived since. */
  edits?: number
  /** The position of its gap, once it is reported. */
  position?: number
}

/** What the device has received since it joined the group, or since a gap that can stand for any sender's messages. */
export interface Heard {
  /** The device should have received all messages from this epoch on. */
  since: number
  /** The sender whose last message is oldest comes first. */
  senders: readonly Sender[]
  /** The holes that a deletion may still explain. */
  waiting: readonly Hole[]
}

export interface Trail {
  /** The number of the next message. */
  next: number
  /** The latest message that was encrypted. It keeps its number in every attempt. */
  attempt?: { key: string; number: number; epoch: number }
  /** The messages that the server has stored, oldest first, with the keys of their changes. */
  stored: readonly (Earlier & { key: string })[]
}

/**
 * `by` is missing if an admin has sent the deletion. A backlink has no times, so a purge counts for the messages
 * that its account has sent before `epoch`.
 */
export type Deletion = { target: number; by?: string } | { prefix: string; epoch: number }

export interface Timer extends Setting {
  by: string
  /** When the server received it. */
  at: number
  /** Set once the setting has an entry in the timeline. */
  stored?: true
  /** The setting's seq in the log, if it has an entry in the timeline. */
  seq?: number
  /** Set if only the server vouches for the setting. The device follows it, but never signs a notice for it. */
  unproven?: true
}

/** The positions from `from` up to, but not including, `to` in which a key had a leaf, or an account was a member. */
export interface Span {
  did: string
  /** The signature key in base64. A span without it is the account's, and is deleted when it ends. */
  key?: string
  from: number
  to?: number
  /** The seq at which an account joined, if that was after this device. */
  seq?: number
  /** The epoch in which a key entered, if this device has been in the group ever since. */
  epoch?: number
  /** For a key that has lost its leaf while its account stayed, the first position of which it may be owed a copy. */
  owed?: number
  /** For such a key that has returned, the createdAt of the last entry before that. */
  backAt?: string
}

/** This account's messages and edits that a new leaf of `did` lacks, and when the newest of them was sent. */
export interface Lack {
  did: string
  positions: number[]
  at: number
}
