// The encoding of MLS structures (RFC 9420, section 2.1).

function truncated(): never {
  throw new RangeError('the message is truncated')
}

/** Reads values in order. Each method throws a RangeError if the data is truncated or malformed. */
export class Reader {
  #at = 0

  constructor(private readonly data: Uint8Array) {}

  get done(): boolean {
    return this.#at === this.data.length
  }

  bytes(length: number): Uint8Array {
    if (this.#at + length > this.data.length) truncated()
    return this.data.subarray(this.#at, (this.#at += length))
  }

  rest(): Uint8Array {
    return this.bytes(this.data.length - this.#at)
  }

  integer(length: number): number {
    let value = 0
    for (let i = 0; i < length; i++) value = value * 256 + (this.data[this.#at++] ?? truncated())
    return value
  }

  /** The first two bits give the size of the length (RFC 9420, section 2.1.2). */
  vector(): Uint8Array {
    const first = this.integer(1)
    const more = (1 << (first >> 6)) - 1
    const length = (first & 0x3f) * 256 ** more + this.integer(more)
    if (more !== (length < 1 << 6 ? 0 : length < 1 << 14 ? 1 : 3))
      throw new RangeError('a length is not in its shortest form')
    return this.bytes(length)
  }
}

export function concat(parts: ArrayLike<number>[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

/** Prefixes the data with its length, in the shortest form. */
export function vector(data: Uint8Array): Uint8Array {
  const n = data.length
  if (n < 1 << 6) return concat([[n], data])
  return concat([n < 1 << 14 ? [0x40 | (n >> 8), n] : [0x80 | (n >> 24), n >> 16, n >> 8, n], data])
}

/** Encodes a safe integer that is not negative. */
export const uint64 = (value: number) => Array.from({ length: 8 }, (_, i) => Math.floor(value / 256 ** (7 - i)) % 256)
