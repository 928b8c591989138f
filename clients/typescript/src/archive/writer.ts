// Turns the history of a device into the frames of an archive.
import { concat } from '../base/tls.js'
import type { Catbird } from '../client/catbird.js'
import type { Archived, ArchivedPage } from '../timeline/types.js'
import { filesOf, nextPiece, type FilesLeft } from './files.js'
import type { Container } from './format.js'
import { toConversation, type ArchiveRecord } from './records.js'
import type { ExportOptions, HistoryOptions } from './types.js'

// A frame ends with the message that reaches one of these limits.
const FRAME_MESSAGES = 1000
const FRAME_BYTES = 1 << 20
/** Roughly what the fields of a message add to its data. */
const MESSAGE_OVERHEAD = 100

/** Everything that is needed to continue an archive. */
export interface WritePosition {
  /** The conversations that are left, and where the first of them continues. */
  convoIds: string[]
  cursor?: string
  /** Set if the archive includes files. */
  filesLeft?: FilesLeft
  /** Set if it includes disappearing messages. A backup does not, because its file would outlast them. */
  disappearing?: boolean
  /** The number of frames, messages and uncompressed bytes so far. */
  frames: number
  messages: number
  size: number
  total: number
  ended?: true
}

const NO_PAGE: ArchivedPage = { messages: [], total: 0 }

const sizeOf = (messages: Archived[]) => messages.reduce((sum, m) => sum + m.data.length + MESSAGE_OVERHEAD, 0)

/** Returns the position before the header. */
export async function startWriting(
  me: Catbird,
  { signal, files }: ExportOptions,
  disappearing = false,
): Promise<WritePosition> {
  const position: WritePosition = { convoIds: [], disappearing, frames: 0, messages: 0, size: 0, total: 0 }
  if (files) position.filesLeft = { files: [], index: 0 }
  for (const { id } of me.conversations()) {
    signal?.throwIfAborted()
    position.total += (await me.gateway.call('exportMessages', id)).total
    position.convoIds.push(id)
  }
  return position
}

/** Returns the next bytes of an archive, and the position after them. */
export async function writeNext(
  me: Catbird,
  container: Container,
  from: WritePosition,
  { onProgress, signal }: HistoryOptions,
): Promise<{ bytes: Uint8Array; position: WritePosition }> {
  signal?.throwIfAborted()
  const { records, position } = await nextRecords(me, from)
  const chunks = from.frames === 0 ? [container.header] : []
  for (const [i, record] of records.entries()) chunks.push(await container.writeFrame(from.frames + i, record))
  const done = position.messages
  onProgress?.({ phase: 'exporting', done, total: position.ended ? done : Math.max(done, position.total) })
  return { bytes: concat(chunks), position: { ...position, frames: from.frames + records.length } }
}

async function nextRecords(
  me: Catbird,
  from: WritePosition,
): Promise<{ records: ArchiveRecord[]; position: WritePosition }> {
  if (from.frames === 0) {
    const createdAt = new Date().toISOString()
    return { records: [{ kind: 'start', did: me.did, createdAt, total: from.total }], position: from }
  }
  if (from.filesLeft?.files.length) {
    const { record, left } = await nextPiece(me, from.filesLeft)
    const size = from.size + (record?.data.length ?? 0)
    return { records: record ? [record] : [], position: { ...from, filesLeft: left, size } }
  }
  const [id] = from.convoIds
  if (id === undefined) return { records: [{ kind: 'end' }], position: { ...from, ended: true } }

  const info = me.conversations().find(chat => chat.id === id)?.info
  const { messages, cursor, closing } = info ? await readPages(me, id, from) : NO_PAGE
  const parts = split(messages)
  // A conversation without messages can still have a profile, and a last page can be empty.
  const isWorthAFrame = closing && (from.cursor !== undefined || (closing.profile && info?.accepted))
  if (parts.length === 0 && isWorthAFrame) parts.push([])
  const conversationAt = (i: number) =>
    toConversation({ ...info, gaps: undefined, covers: [], ...(i === parts.length - 1 && closing) })
  return {
    records: parts.map((part, i) => ({ kind: 'messages', conversation: conversationAt(i), messages: part })),
    position: {
      ...from,
      convoIds: cursor === undefined ? from.convoIds.slice(1) : from.convoIds,
      cursor,
      filesLeft: from.filesLeft && filesOf(messages, id),
      messages: from.messages + messages.length,
      size: from.size + sizeOf(messages),
    },
  }
}

/** Reads pages until they fill a frame. */
async function readPages(me: Catbird, convoId: string, { cursor, disappearing }: WritePosition) {
  const messages: Archived[] = []
  let page: ArchivedPage
  do {
    page = await me.gateway.call('exportMessages', convoId, cursor, disappearing)
    messages.push(...page.messages)
    cursor = page.cursor
  } while (cursor !== undefined && messages.length < FRAME_MESSAGES && sizeOf(messages) < FRAME_BYTES)
  return { ...page, messages }
}

export function split(messages: Archived[]): Archived[][] {
  const frames: Archived[][] = []
  let size = Infinity
  for (const message of messages) {
    if (size >= FRAME_BYTES) {
      frames.push([])
      size = 0
    }
    frames.at(-1)?.push(message)
    size += sizeOf([message])
  }
  return frames
}
