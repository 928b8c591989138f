// Reads an archive twice: once to verify all of it, and once to store its messages.
import { CatbirdError, hasCode } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import { endsFile, FileImport } from './files.js'
import { damaged, HEADER_BYTES, type Container } from './format.js'
import { toRecord, type ArchiveRecord } from './records.js'
import { ByteReader, type Chunks } from './streams.js'
import type { HistoryOptions, HistorySummary } from './types.js'

export interface Archive {
  container: Container
  /** Returns the bytes from `offset` to the end. */
  read(offset: number): Chunks
}

/** Everything that is needed to continue reading after a frame. */
export interface ReadPosition extends HistorySummary {
  offset: number
  frames: number
  did: string
  total: number
  convoId?: string
  ended?: true
}

/** How far both passes have come. */
export interface Checkpoint {
  verified?: ReadPosition
  imported?: ReadPosition
}

const START: ReadPosition = {
  offset: HEADER_BYTES,
  frames: 0,
  did: '',
  createdAt: '',
  total: 0,
  conversations: 0,
  messages: 0,
}

function advance(position: ReadPosition, record: ArchiveRecord | undefined, size: number): ReadPosition {
  if ((position.frames === 0) !== (record?.kind === 'start')) throw damaged('has records in the wrong order')
  const next = { ...position, offset: position.offset + size, frames: position.frames + 1 }
  if (record?.kind === 'start') return { ...next, did: record.did, createdAt: record.createdAt, total: record.total }
  if (record?.kind === 'end') return { ...next, total: next.messages, ended: true }
  if (!record) return next
  if (record.kind === 'file') return endsFile(record) ? { ...next, files: (next.files ?? 0) + 1 } : next
  const convoId = record.conversation.id
  const conversations = next.conversations + (convoId === next.convoId ? 0 : 1)
  return { ...next, convoId, conversations, messages: next.messages + record.messages.length }
}

/** Yields each record with the position after it. It throws unless the archive ends exactly with its last record. */
export async function* readRecords(archive: Archive, position = START, signal?: AbortSignal) {
  if (position.ended) return
  const reader = new ByteReader(archive.read(position.offset))
  try {
    while (!position.ended) {
      signal?.throwIfAborted()
      const frame = await archive.container.readFrame(position.frames, reader)
      const record = toRecord(frame.record)
      position = advance(position, record, frame.size)
      if (position.ended && (await reader.read(1)).length > 0) throw damaged('has other data after its end')
      yield { record, position }
    }
  } finally {
    await reader.close()
  }
}

/** Verifies the rest of an archive. `save` receives each position from which it can continue. */
export async function verify(
  me: Catbird,
  archive: Archive,
  from: ReadPosition | undefined,
  { onProgress, signal }: HistoryOptions,
  save?: (position: ReadPosition) => Promise<void>,
): Promise<ReadPosition> {
  let last = from ?? START
  for await (const { position } of readRecords(archive, last, signal)) {
    if (position.did !== me.did)
      throw new CatbirdError('WrongAccount', `the archive belongs to ${JSON.stringify(position.did.slice(0, 80))}`)
    await save?.(position)
    onProgress?.({ phase: 'verifying', done: position.messages, total: Math.max(position.total, position.messages) })
    last = position
  }
  return last
}

/**
 * Stores the rest of a verified archive. A frame that is repeated after a crash adds nothing.
 * If a file does not fit, it stores the remaining messages first, and then throws StoreFull.
 */
export async function store(
  me: Catbird,
  archive: Archive,
  { verified, imported }: Checkpoint & { verified: ReadPosition },
  { onProgress, signal }: HistoryOptions,
  save: (position: ReadPosition) => Promise<void>,
): Promise<HistorySummary> {
  const fileImport = new FileImport(me)
  let full: CatbirdError | undefined
  for await (const { record, position } of readRecords(archive, imported, signal)) {
    if (record?.kind === 'messages') await me.gateway.call('importMessages', record.conversation, record.messages)
    try {
      if (record?.kind === 'file' && !full) await fileImport.add(record)
    } catch (error) {
      if (!hasCode(error, 'StoreFull')) throw error
      full = error as CatbirdError
    }
    if (!full && (record?.kind !== 'file' || endsFile(record))) await save(position)
    onProgress?.({ phase: 'importing', done: position.messages, total: verified.messages })
  }
  if (full) throw full
  const { conversations, messages, files, createdAt } = verified
  return { conversations, messages, ...(files && { files }), createdAt }
}
