// Writes and reads one part of a backup.
import { Container, newSalt } from '../archive/format.js'
import { deleteParts, downloader, uploadParts } from '../archive/parts.js'
import { readRecords } from '../archive/reader.js'
import type { ArchiveRecord } from '../archive/records.js'
import { ByteReader, type Chunks } from '../archive/streams.js'
import { split } from '../archive/writer.js'
import { BoundedMap } from '../base/boundedmap.js'
import { hasCode } from '../base/errors.js'
import { concat } from '../base/tls.js'
import type { Catbird } from '../client/catbird.js'
import type { ArchivedConversation } from '../model/internal.js'
import type { Archived } from '../timeline/types.js'
import type { Part } from './manifest.js'
import type { Own } from './own.js'
import { MAX_PACKED_BYTES } from './pack.js'
import { bytesIn, NoRoom, type Room } from './room.js'

/** A part is usually one upload. Only very large messages make it reach this size. */
const UPLOAD_BYTES = 4 << 20
const MAX_CACHED_PACKS = 64

/**
 * Uploads an archive, or returns it as `archive` if it has at most `packBelow` bytes. It is not compressed, because its
 * size would confirm a later member's guesses of its text.
 */
export async function writePart(
  me: Catbird,
  { id, secret }: Own,
  room: Room,
  conversation: ArchivedConversation,
  pages: AsyncIterable<Archived[]> | Archived[][],
  { signal, packBelow = 0 }: { signal?: AbortSignal; packBelow?: number },
): Promise<Pick<Part, 'salt' | 'uploads' | 'messages'> & { archive?: Uint8Array }> {
  const salt = newSalt()
  const container = await Container.create(secret, salt)
  const waiting = [container.header]
  let uploads: Part['uploads'] = []
  let [frames, messages] = [0, 0]
  async function write(record: ArchiveRecord) {
    waiting.push(await container.writeFrame(frames++, record, false))
    const size = waiting.reduce((sum, { length }) => sum + length, 0)
    if (record.kind === 'end' ? uploads.length === 0 && size <= packBelow : size < UPLOAD_BYTES) return
    if (!room.fits(bytesIn([{ uploads }]) + size)) {
      await deleteParts(me, uploads)
      throw new NoRoom()
    }
    uploads = await uploadParts(me, uploads, concat(waiting.splice(0)), signal, {
      backupId: id,
      replaces: room.replaces,
    })
  }
  await write({ kind: 'start', did: me.did, createdAt: new Date().toISOString(), total: 0 })
  for await (const page of pages) {
    signal?.throwIfAborted()
    messages += page.length
    for (const some of page.length > 0 ? split(page) : [[]])
      await write({ kind: 'messages', conversation, messages: some })
  }
  await write({ kind: 'end' })
  return { salt, uploads, messages, ...(waiting.length > 0 && { archive: concat(waiting) }) }
}

export type PartSource = (part: Part) => (offset: number) => Chunks

/** Returns a function that downloads parts. It keeps the latest packs, because each has several. */
export function partSource(me: Catbird, signal?: AbortSignal): PartSource {
  const packs = new BoundedMap<string, (offset: number) => Chunks>(MAX_CACHED_PACKS)
  return ({ uploads, range }) => {
    if (!range) return downloader(me, uploads, signal)
    const [start, end] = range
    const read = packs.get(uploads.join()) ?? downloader(me, uploads, signal)
    packs.set(uploads.join(), read)
    return async function* (offset) {
      yield await new ByteReader(read(start + offset)).read(
        Math.max(0, Math.min(end - start, MAX_PACKED_BYTES) - offset),
      )
    }
  }
}

/** Passes each frame with messages to `use`. Returns false if the part is missing or damaged. */
export async function readPart(
  source: PartSource,
  secret: Uint8Array,
  part: Part,
  use: (conversation: ArchivedConversation, messages: Archived[]) => Promise<void>,
  signal?: AbortSignal,
): Promise<boolean> {
  const archive = { container: await Container.create(secret, part.salt), read: source(part) }
  try {
    for await (const { record } of readRecords(archive, undefined, signal))
      if (record?.kind === 'messages') await use(record.conversation, record.messages)
    return true
  } catch (error) {
    // The downloader reports a missing upload as the end of a transfer.
    if (hasCode(error, 'TransferEnded', 'FileDamaged', 'ArchiveDamaged')) return false
    throw error
  }
}
