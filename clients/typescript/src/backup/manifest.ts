// The manifest of a backup: a container with one frame, which lists the parts. See docs/protocol.md.
import { hkdf } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import type { BackupView } from '../api/methods.gen.js'
import { openArchive } from '../archive/backup.js'
import { secretOf } from '../archive/code.js'
import { Container, damaged, HEADER_BYTES, newSalt } from '../archive/format.js'
import type { Part as Upload } from '../archive/parts.js'
import { bytes, convoId, count, fieldsOf, list, optional, short, time, toCovered } from '../archive/records.js'
import { ByteReader } from '../archive/streams.js'
import { toUtf8 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { bytesOf } from '../base/json.js'
import { concat } from '../base/tls.js'
import type { Catbird } from '../client/catbird.js'
import type { Covered } from '../model/internal.js'

/** The name of the part that has a conversation's profile, gaps and `covers`, and no messages. */
export const CLOSING = 'closing'

/** An archive with some messages of one conversation. `salt` identifies the archive, so no other can be substituted. */
export interface Part {
  convoId: string
  name: string
  /** Changes whenever the content changes. */
  version: string
  salt: Uint8Array
  /** The pieces of the archive, in order. */
  uploads: Upload[]
  /** Set if the uploads are a pack of several parts. It is where this part's archive starts and ends. */
  range?: [start: number, end: number]
  messages: number
  /** The range of the messages that the part leaves out because they are disappearing messages, or are too large. */
  leftOut?: Covered
  /** The number of messages that were too large. */
  tooLarge?: number
  /**
   * The last range of a closing part's `covers`. It grows with every message, so it is kept here and not in the part's
   * archive.
   */
  lastCovered?: Covered
}

/** Returns the closings, the parts of imported messages, and then the others. */
export const oldestFirst = (parts: Part[]) =>
  [...parts].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))

export interface Manifest {
  did: string
  createdAt: string
  /**
   * Set if the manifest was stored before the update had written all parts. `parts` does not show which are missing.
   */
  partial: boolean
  parts: Part[]
}

export const secretFor = (code: string, backupId: string) =>
  hkdf(sha256, secretOf(code), toUtf8(backupId), toUtf8('blue.catbird.mls.backup'), 32)

export type Contents = Pick<Manifest, 'parts' | 'partial'>

export async function sealManifest(me: Catbird, secret: Uint8Array, contents: Contents): Promise<Uint8Array> {
  const container = await Container.create(secret, newSalt())
  const manifest = { kind: 'manifest', did: me.did, createdAt: new Date().toISOString(), ...contents }
  return concat([container.header, await container.writeFrame(0, manifest, false)])
}

/** Lists the backups. The empty id bypasses the list cached at the last connect, which may be out of date. */
export const fetchBackups = (me: Catbird) => me.gateway.call('getBackups', { backupId: '' })

/** Returns a backup with its manifest and uploads, unless the server lacks it. */
export const fetchBackup = async (me: Catbird, backupId: string): Promise<BackupView | undefined> =>
  (await me.gateway.call('getBackups', { backupId })).backups[0]

/** Returns undefined if the secret does not open the manifest, or if the manifest is damaged or for another DID. */
export async function openManifest(me: Catbird, secret: Uint8Array, view?: BackupView): Promise<Manifest | undefined> {
  const sealed = view?.manifest && bytesOf(view.manifest)
  const manifest = sealed && (await read(secret, sealed).catch(ignore('WrongRecoveryCode', 'ArchiveDamaged')))
  return manifest?.did === me.did ? manifest : undefined
}

/** Returns the backups that a code opens, oldest first. */
export async function openedBy(me: Catbird, code: string) {
  const opened = []
  for (const { backupId: id } of (await fetchBackups(me)).backups.toReversed()) {
    const [secret, view] = [secretFor(code, id), await fetchBackup(me, id)]
    const manifest = await openManifest(me, secret, view)
    if (view && manifest) opened.push({ id, revision: view.revision, secret, manifest })
  }
  return opened
}

async function read(secret: Uint8Array, sealed: Uint8Array): Promise<Manifest> {
  const archive = await openArchive(sealed, secret)
  const { record } = await archive.container.readFrame(0, new ByteReader(archive.read(HEADER_BYTES)))
  const fields = fieldsOf(record)
  if (fields.kind !== 'manifest') throw damaged('is not a manifest')
  const parts = list(fields.parts, toPart)
  return { did: short(fields.did), createdAt: time(fields.createdAt), partial: fields.partial === true, parts }
}

function toPart(value: unknown): Part {
  const fields = fieldsOf(value)
  return {
    convoId: convoId(fields.convoId),
    name: short(fields.name),
    version: short(fields.version),
    messages: count(fields.messages),
    leftOut: optional(fields.leftOut, toCovered),
    tooLarge: optional(fields.tooLarge, count),
    lastCovered: optional(fields.lastCovered, toCovered),
    salt: bytes(fields.salt),
    range: optional(fields.range, range => [count(fieldsOf(range)[0]), count(fieldsOf(range)[1])]),
    uploads: list(fields.uploads, upload => [short(fieldsOf(upload)[0]), count(fieldsOf(upload)[1])]),
  }
}
