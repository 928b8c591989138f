import type * as mls from 'ts-mls'
import { CatbirdError } from '../../base/errors.js'

/** The next unused secret of one sender. */
export interface Ratchet {
  generation: number
  secret: Uint8Array
}

const RECORD_BYTES = 4 + 32 // The generation and the secret.
const MIN_LEAVES_PER_PART = 16
const MAX_PARTS = 64
const HANDSHAKE = 'h'
const applicationPart = (index: number) => `a${String(index)}`

const leavesPerPart = (width: number) => Math.min(width, Math.max(MIN_LEAVES_PER_PART, width / MAX_PARTS))

/**
 * The ratchets of all leaves in one epoch, in the form in which they are stored. It is immutable.
 *
 * The application ratchets are spread over up to 64 parts, so that a message changes only one small part.
 * The handshake ratchets rarely change and share one part. No secret of a parent node is kept.
 */
export class Ratchets {
  private constructor(
    /** The number of leaves, including blank ones. It is a power of two. */
    private readonly width: number,
    readonly parts: Readonly<Record<string, Uint8Array>>,
  ) {}

  static fromSecretTree(tree: mls.SecretTree): Ratchets {
    const leaves = tree.filter((_, node) => node % 2 === 0)
    const parts: Record<string, Uint8Array> = { [HANDSHAKE]: encodeRecords(leaves.map(leaf => leaf.handshake)) }
    const size = leavesPerPart(leaves.length)
    for (let i = 0; i * size < leaves.length; i++)
      parts[applicationPart(i)] = encodeRecords(leaves.slice(i * size, (i + 1) * size).map(leaf => leaf.application))
    return new Ratchets(leaves.length, parts)
  }

  /** Picks the parts of a tree with `width` leaves from `stored`. */
  static fromParts(width: number, stored: Record<string, Uint8Array>): Ratchets {
    const parts: Record<string, Uint8Array> = {}
    function pick(name: string, records: number) {
      const part = stored[name]
      if (part?.length !== records * RECORD_BYTES)
        throw new CatbirdError('StoreFailed', `part ${name} of the stored MLS state is missing or invalid`)
      parts[name] = part
    }
    pick(HANDSHAKE, width)
    const size = leavesPerPart(width)
    for (let i = 0; i * size < width; i++) pick(applicationPart(i), size)
    return new Ratchets(width, parts)
  }

  /** Returns the form of ts-mls. Its entries for parent nodes are never read, and stay empty. */
  toSecretTree(): mls.SecretTree {
    const empty = { generation: 0, secret: new Uint8Array(), unusedGenerations: {} }
    return Array.from({ length: 2 * this.width - 1 }, (_, node) =>
      node % 2 === 1
        ? { handshake: empty, application: empty }
        : {
            handshake: { ...readRecord(this.#part(HANDSHAKE), node / 2), unusedGenerations: {} },
            application: { ...this.application(node / 2), unusedGenerations: {} },
          },
    )
  }

  application(leaf: number): Ratchet {
    const { name, index } = this.#locate(leaf)
    return readRecord(this.#part(name), index)
  }

  withApplication(leaf: number, ratchet: Ratchet): Ratchets {
    const { name, index } = this.#locate(leaf)
    const part = new Uint8Array(this.#part(name))
    writeRecord(part, index, ratchet)
    return new Ratchets(this.width, { ...this.parts, [name]: part })
  }

  /** Takes the handshake ratchets from `tree`, which belongs to the same epoch. */
  withHandshakes(tree: mls.SecretTree): Ratchets {
    const part = Ratchets.fromSecretTree(tree).#part(HANDSHAKE)
    return new Ratchets(this.width, { ...this.parts, [HANDSHAKE]: part })
  }

  #part(name: string): Uint8Array {
    const part = this.parts[name]
    if (!part) throw new TypeError(`the ratchets have no part ${name}`)
    return part
  }

  #locate(leaf: number) {
    const size = leavesPerPart(this.width)
    return { name: applicationPart(Math.floor(leaf / size)), index: leaf % size }
  }
}

function encodeRecords(ratchets: Ratchet[]) {
  const part = new Uint8Array(ratchets.length * RECORD_BYTES)
  ratchets.forEach((ratchet, index) => {
    writeRecord(part, index, ratchet)
  })
  return part
}

function writeRecord(part: Uint8Array, index: number, { generation, secret }: Ratchet) {
  new DataView(part.buffer, part.byteOffset).setUint32(index * RECORD_BYTES, generation)
  part.set(secret, index * RECORD_BYTES + 4)
}

const readRecord = (part: Uint8Array, index: number): Ratchet => ({
  generation: new DataView(part.buffer, part.byteOffset).getUint32(index * RECORD_BYTES),
  secret: part.subarray(index * RECORD_BYTES + 4, (index + 1) * RECORD_BYTES),
})
