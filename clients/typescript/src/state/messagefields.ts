// The types of the snapshot's fields whose rules are in messages/ and catchup/.
import type { Join } from '../mls/header.js'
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
  /** The latest devices that this device has seen join since it entered the group. */
  joins?: readonly Join[]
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

/** A device that has lost its leaf while its account has stayed a member. The group's state keeps no trace of it. */
export interface Away {
  did: string
  /** Its signature key, in base64. */
  key: string
  /** The position of the first message that it may be owed. No new key has entered the group since. */
  from: number
  /** Once it has a leaf again, the createdAt of the last entry before that. */
  backAt?: string
}

/** Records who was in the group for which messages. A later group state does not show that, and the server may lie. */
export interface Audience {
  /** The position and the seq at which each member joined, for the members who joined after this device. */
  joined: [did: string, position: number, seq: number][]
  /** The prefixes of the keys that have lost their leaves while their accounts stayed members. */
  dropped: [key: string, position: number][]
  /** This account's messages and edits that a new leaf of `did` lacks, and when the newest of them was sent. */
  lacking: { did: string; positions: number[]; at: number }[]
}
