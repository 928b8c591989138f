import type * as mls from 'patched-ts-mls/index.js'
import { concat, vector } from '../../../src/base/tls.js'
import { Random } from '../../simulation/random.js'

/** Reserved, unassigned, GREASE (RFC 9420, section 13.5) and private values. */
const UNKNOWN = [0, 6, 8, 200, 0x0a0a, 0xdada, 0xf000, 0xffff]
/** Also the values that RFC 9420 assigns. */
const VALUES = [1, 2, 3, 4, 5, ...UNKNOWN]
const SIZES = [0, 1, 31, 32, 33, 63, 64]

export const uint16 = (n: number) => [n >> 8, n & 0xff]
export const numbers = (list: number[]) => vector(concat(list.map(uint16)))

/** Seeded changes to the parts of MLS messages. Most of them leave a message valid. */
export class Mutations extends Random {
  one<T>(items: readonly T[]): T {
    return items[this.between(0, items.length - 1)] as T
  }

  some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.between(0, most) }, make)
  }

  shuffled<T>(items: T[]): T[] {
    return items
      .map(item => ({ item, rank: this.next() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ item }) => item)
  }

  data(length = this.one(SIZES)): Uint8Array {
    return Uint8Array.from({ length }, () => this.between(0, 255))
  }

  /** Adds values or duplicates to a list, or rarely drops its first entry. */
  list<T>(items: T[], make: () => T, probability = 0.3): T[] {
    if (!this.chance(probability)) return items
    if (this.chance(0.05)) return items.slice(1)
    const added = this.some(3, () => (items.length > 0 && this.chance(0.1) ? this.one(items) : make()))
    return this.shuffled([...items, ...added])
  }

  value(): number {
    return this.one(VALUES)
  }

  extensions(given: mls.Extension[] = [], probability = 0.3): mls.Extension[] {
    const make = () => ({
      extensionType: this.chance(0.2) ? this.value() : this.one(UNKNOWN),
      extensionData: this.data(),
    })
    return this.list(given, make, probability)
  }

  /** The result usually lists the types of `used`. */
  capabilities(given: mls.Capabilities, used: mls.Extension[]): mls.Capabilities {
    const types = used.flatMap(({ extensionType: type }) => (typeof type === 'number' ? [type] : []))
    // ts-mls represents an unknown value by its digits.
    const open = <T>(names: T[]) => this.list(names, () => String(this.value()) as T)
    return {
      versions: open(given.versions),
      ciphersuites: open(given.ciphersuites),
      extensions: this.list([...given.extensions, ...types], () => this.value()),
      proposals: this.list(given.proposals, () => this.value()),
      credentials: open(given.credentials),
    }
  }

  /** Returns the data of required_capabilities. Every client supports the default types without listing them. */
  requirements(): Uint8Array {
    const extensions = this.some(2, () => this.one([1, 2, 3, 4, 5, 0xf0c0, 0xf0c1]))
    return concat([
      numbers(extensions),
      numbers(this.some(2, () => this.between(1, 7))),
      numbers(this.some(1, () => 1)),
    ])
  }

  /** Returns the data of external_senders, with credentials of any type. */
  externalSenders(): Uint8Array {
    const sender = () => concat([vector(this.data(32)), uint16(this.one([1, 2, 0x0a0a])), vector(vector(this.data()))])
    return vector(concat(this.some(2, sender)))
  }

  /** Changes, inserts, repeats or drops a few bytes before `end`, or cuts the data. */
  bytes(data: Uint8Array, end = data.length): Uint8Array {
    const at = this.between(0, end)
    const [head, tail, count] = [data.subarray(0, at), data.subarray(at), this.between(1, 4)]
    return this.one([
      () => concat([head, [this.one([0, 1, 2, 3, 0x40, 0xff])], tail.subarray(1)]),
      () => concat([head, [(tail[0] ?? 0) ^ (1 << this.between(0, 7))], tail.subarray(1)]),
      () => concat([head, this.data(count), tail]),
      () => concat([head, tail.subarray(0, count), tail]),
      () => concat([head, tail.subarray(count)]),
      () => head,
    ])()
  }

  /** Like `vector`, but sometimes with a length that is not in its shortest form. */
  vector(data: Uint8Array): Uint8Array {
    if (!this.chance(0.1)) return vector(data)
    const [high = 0, low = 0] = uint16(data.length)
    return concat([this.chance(0.5) ? [0x40 | high, low] : [0x80, 0, high, low], data])
  }

  /** Returns authenticated data with repeated, unknown, empty and truncated fields. */
  authenticatedData(): Uint8Array {
    const field = () => {
      const value = this.data(this.one([0, 1, 8, 16, 24, 31, 32, 32, 32, 33, 255]))
      return concat([[this.chance(0.5) ? 8 : this.between(0, 12), value.length], value])
    }
    const fields = concat(this.some(4, field))
    return this.chance(0.3) ? this.bytes(fields) : fields
  }
}
