// The container of an archive: a header, then frames that are compressed and encrypted one by one, so that a writer
// and a reader can continue at any frame after a restart. See docs/protocol.md.
import { decode, encode } from '@msgpack/msgpack'
import { hkdf } from '@noble/hashes/hkdf.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { equal, importKey, seal, toUtf8, unseal } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'
import { concat } from '../base/tls.js'
import { gunzip, gzip, gzipStored } from './gzip.js'
import { type ByteReader } from './streams.js'

const MAGIC = toUtf8('catbird-history')
const VERSION = 1
const SALT_BYTES = 16
const SALT_AT = MAGIC.length + 1
const CHECKSUM_AT = SALT_AT + SALT_BYTES + 16
export const HEADER_BYTES = CHECKSUM_AT + 4
/** The limit of a frame, both compressed and uncompressed. */
const MAX_FRAME_BYTES = 16 << 20

export const damaged = (problem: string, cause?: unknown) =>
  new CatbirdError('ArchiveDamaged', `the archive ${problem}`, { cause })
const truncated = () => damaged('is incomplete: its end is missing')
const checksumOf = (header: Uint8Array) => sha256(header.subarray(0, CHECKSUM_AT)).subarray(0, 4)

export const newSalt = () => crypto.getRandomValues(new Uint8Array(SALT_BYTES))

/** The header and the key of one archive. */
export class Container {
  private constructor(
    readonly header: Uint8Array,
    private readonly key: CryptoKey,
  ) {}

  static async create(secret: Uint8Array, salt: Uint8Array): Promise<Container> {
    const keys = hkdf(sha256, secret, salt, toUtf8('blue.catbird.mls.archive'), 48)
    const start = concat([MAGIC, Uint8Array.of(VERSION), salt, keys.subarray(32)])
    return new Container(concat([start, checksumOf(start)]), await importKey(keys.subarray(0, 32)))
  }

  /** Checks a header. Its checksum tells damage from a wrong code. */
  static async open(secret: Uint8Array, header: Uint8Array): Promise<Container> {
    if (!equal(header.subarray(0, MAGIC.length), MAGIC))
      throw new CatbirdError('ArchiveDamaged', 'this is not an archive of Catbird, or its start is damaged')
    if (header.length < HEADER_BYTES) throw truncated()
    if (!equal(header.subarray(CHECKSUM_AT), checksumOf(header))) throw damaged('has a damaged header')
    if (header[MAGIC.length] !== VERSION)
      throw new CatbirdError('ArchiveTooNew', 'a later version of the app has written this archive')
    const container = await Container.create(secret, header.subarray(SALT_AT, SALT_AT + SALT_BYTES))
    if (equal(container.header, header)) return container
    throw new CatbirdError('WrongRecoveryCode', 'the recovery code belongs to another archive')
  }

  /** Each call uses a random nonce, so a writer that resumes may give an index other content than before. */
  async writeFrame(index: number, record: unknown, compress = true): Promise<Uint8Array> {
    const plain = encode(record, { ignoreUndefined: true })
    const compressed = compress ? await gzip(plain, MAX_FRAME_BYTES) : gzipStored(plain)
    const sealed = await seal(this.key, String(index), compressed)
    const frame = concat([new Uint8Array(4), sealed])
    new DataView(frame.buffer).setUint32(0, sealed.length)
    return frame
  }

  /** Returns the record of the next frame, and the frame's size in bytes. */
  async readFrame(index: number, reader: ByteReader): Promise<{ record: unknown; size: number }> {
    const prefix = await reader.read(4)
    if (prefix.length < 4) throw truncated()
    const length = new DataView(prefix.buffer).getUint32(0)
    const problem = `is damaged in frame ${String(index)}`
    if (length > MAX_FRAME_BYTES) throw damaged(problem)
    const sealed = await reader.read(length)
    if (sealed.length < length) throw truncated()
    try {
      const compressed = await unseal(this.key, String(index), sealed)
      const plain = await gunzip(compressed, MAX_FRAME_BYTES)
      return { record: decode(plain), size: 4 + length }
    } catch (cause) {
      throw damaged(problem, cause)
    }
  }
}
