// Writes and reads one part of a backup.
import { Container, newSalt } from '../archive/format.js'
import { deleteParts, downloader, uploadParts } from '../archive/parts.js'
import { readRecords } from '../archive/reader.js'
import type { ArchiveRecord } from '../archive/records.js'
import { concat } from '../archive/streams.js'
import { split } from '../archive/writer.js'
import { hasCode } from '../base/errors.js'
import type { Catbird } from '../client/catbird.js'
import type { ArchivedConversation } from '../model/types.js'
import type { Archived } from '../timeline/types.js'
import type { Part } from './manifest.js'
import type { Own } from './own.js'
import { bytesIn, NoRoom, type Room } from './room.js'

/** A part is usually one upload. Only very large messages make it reach this size. */
const UPLOAD_BYTES = 4 << 20

/** Uploads an archive. It is not compressed, because its size would confirm a later member's guesses of its text. */
export async function writePart(
  me: Catbird,
  { id, secret }: Own,
  room: Room,
  conversation: ArchivedConversation,
  pages: AsyncIterable<Archived[]> | Archived[][],
  signal?: AbortSignal,
): Promise<Pick<Part, 'salt' | 'uploads' | 'messages'>> {
  const salt = newSalt()
  const container = await Container.create(secret, salt)
  const waiting = [container.header]
  let uploads: Part['uploads'] = []
  let [frames, messages] = [0, 0]
  async function write(record: ArchiveRecord) {
    waiting.push(await container.writeFrame(frames++, record, false))
    const size = waiting.reduce((sum, { length }) => sum + length, 0)
    if (record.kind !== 'end' && size < UPLOAD_BYTES) return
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
  return { salt, uploads, messages }
}

/** Passes each frame with messages to `use`. Returns false if the part is missing or damaged. */
export async function readPart(
  me: Catbird,
  secret: Uint8Array,
  { salt, uploads }: Part,
  use: (conversation: ArchivedConversation, messages: Archived[]) => Promise<void>,
  signal?: AbortSignal,
): Promise<boolean> {
  const archive = { container: await Container.create(secret, salt), read: downloader(me, uploads, signal) }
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
