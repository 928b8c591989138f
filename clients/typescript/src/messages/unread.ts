// Counts a conversation's unread messages: the rows that have the flag `unread`, and are not before `marker`.
import type { MessageRow } from '../content/fold.js'
import { MAIN, type Found, type Row, type Rows } from './rows.js'

export interface Reading {
  /** The unread messages in the main list. */
  count: number
  /** The index in the main list before which everything is read. */
  marker: number
  /** The account has read up to this seq, which the device may not have reached yet. */
  seq: number
  /** The highest seq of a message. */
  lastSeq: number
  /** Set until the server has stored `seq` as the read position. */
  unsent?: boolean
  /** The ids of the latest messages that mention the account. They are stored to avoid reading all unread messages. */
  mentions?: string[]
  /** The ids of the mentions before the marker that the user has not seen. The server stores only the read position. */
  unseen?: string[]
  /** The seqs of the unread imported messages, oldest first. They are derived from the server's unread count. */
  imported?: number[]
}

/** The server counts `count` unread messages up to `lastSeq`. */
export interface Counted {
  lastSeq: number
  count: number
}

type Index = Rows<{ reading: Reading }>

const counts = (row: Row): row is MessageRow => row.kind === 'message' && row.unread === true && !row.erased

export const countUnread = ({ count, imported = [] }: Reading) => count + imported.length

export const isUnread = ({ marker, imported }: Reading, { list, index, row }: Found): boolean =>
  list === MAIN ? index >= marker && counts(row) : row.kind === 'message' && imported?.includes(row.source.seq) === true

/** Counts a new message of the log, and reports whether it is unread. */
export function arrive(reading: Reading, { seq, late, own }: { seq: number; late?: boolean; own: boolean }): boolean {
  if (!late && seq <= reading.lastSeq) {
    // The server was restored, and uses the seqs again.
    reading.seq = Math.min(reading.seq, seq - 1)
    reading.lastSeq = seq
  }
  reading.lastSeq = Math.max(reading.lastSeq, seq)
  const unread = !own && seq > reading.seq
  if (unread) reading.count++
  return unread
}

/** Must be called before a message is deleted or expires. */
export function leave(reading: Reading, found: Found): void {
  const { list, row } = found
  if (row.kind !== 'message' || !isUnread(reading, found)) return
  if (list === MAIN) reading.count--
  else reading.imported = reading.imported?.filter(seq => seq !== row.source.seq)
}

/** Marks the messages up to `seq` as read. Returns the ids of the newest `wanted` messages that were unread. */
export async function readUpTo(rows: Index, seq: number, wanted = 0): Promise<string[]> {
  const { reading } = rows.progress
  const ids: string[] = []
  let [marker, count] = [rows.count(MAIN), 0]
  let passed = false
  reading.seq = Math.max(reading.seq, seq)
  for await (const { index, row } of rows.walk(MAIN, marker - 1, -1)) {
    if (index < reading.marker || reading.count === 0) break
    if (!counts(row)) continue
    if (!passed && row.source.seq > seq) [marker, count] = [index, count + 1]
    else if (ids.length < wanted) passed = ids.unshift(row.id) > 0
    else break
  }
  Object.assign(reading, { marker, count })
  reading.imported &&= reading.imported.filter(other => other > seq)
  if (countUnread(reading) === 0) reading.mentions = reading.imported = undefined
  return ids
}

/** Lowers the unread count to the server's count, which reflects what the account's other devices have read. */
export async function adopt(rows: Index, { lastSeq, count }: Counted): Promise<void> {
  const { reading } = rows.progress
  // This also covers messages that are still held.
  if (count === 0) await readUpTo(rows, lastSeq)
  if (reading.count <= count) return
  let left = count
  for await (const { index, row } of rows.walk(MAIN, rows.count(MAIN) - 1, -1)) {
    if (index < reading.marker) return
    if (!counts(row) || row.source.seq > lastSeq || left-- > 0) continue
    await readUpTo(rows, row.source.seq)
    return
  }
}
