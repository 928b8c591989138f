// What fits into a backup, and what gives way when it is full. Pure.
import { CatbirdError } from '../base/errors.js'
import { CLOSING, oldestFirst, type Part } from './manifest.js'

/** A message up to this size is never too large. */
const SMALL_BYTES = 16 << 10

/** The device's own finding that the quota is used up. The server's QuotaExceeded has other causes too. */
export class NoRoom extends CatbirdError {
  constructor() {
    super('QuotaExceeded', 'your backups are full: delete one, or clear the history of a large conversation')
  }
}

/** An upload that several parts share counts once. */
export const bytesIn = (parts: Pick<Part, 'uploads'>[]) =>
  [...new Map(parts.flatMap(part => part.uploads)).values()].reduce((sum, size) => sum + size, 0)

export class Room {
  /** The bytes of this backup on the server. */
  used = 0
  readonly #quota: number
  readonly #share: number

  /** `others` are the backups that count against the quota, and `replaces` the ids of those that do not. */
  constructor(
    quota: number,
    others: { size: number }[],
    readonly replaces: string[],
  ) {
    this.#quota = quota || Infinity // The server then refuses the first upload, with the reason.
    this.#share = others.reduce((left, { size }) => left - size, this.#quota)
  }

  fits(bytes: number): boolean {
    return this.used + bytes <= this.#share
  }

  /** Large messages share an eighth of the quota in each part, and each may take an eighth of what is left of that. */
  isTooLarge(messageBytes: number, partBytes: number): boolean {
    return messageBytes > Math.max(SMALL_BYTES, (this.#quota / 8 - partBytes) / 8)
  }

  /**
   * Returns the parts that go so that a conversation has room: the oldest of the largest conversation, and its closing.
   * That conversation must be far larger, or the two would displace each other at every update.
   */
  displaced(parts: Part[], convoId: string): Part[] {
    const sizes = new Map<string, number>()
    for (const part of parts) sizes.set(part.convoId, (sizes.get(part.convoId) ?? 0) + bytesIn([part]))
    const [largest, size = 0] = [...sizes].sort(([, a], [, b]) => b - a)[0] ?? []
    if (size <= Math.max(this.#quota / 4, 4 * (sizes.get(convoId) ?? 0))) return []
    const own = oldestFirst(parts.filter(part => part.convoId === largest))
    return own.slice(0, own[0]?.name === CLOSING ? 2 : 1)
  }
}
