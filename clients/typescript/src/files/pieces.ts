import { CatbirdError } from '../base/errors.js'
import type { Records } from '../store/store.js'
import { countPieces, PIECE_BYTES } from './ref.js'

/** Files leave at least one piece less than this free, because a message that cannot be written stops the device. */
const SPARE_PIECES = 2
const RANDOM_BYTES = 1 << 16

/** Returns the piece of a file with this index. */
export type Source = (index: number) => Uint8Array | Promise<Uint8Array>

type Place = { convoId: string; name: string; size: number }

const keyOf = ({ convoId, name }: Place, index: number) => `file/${convoId}/${name}/${String(index)}`

/** Stores the bytes of files, one piece at a time, so that other records need not wait. No failure stops the device. */
export class Pieces {
  /** The bytes that can be written before the spare room must be checked again. */
  #unchecked = 0

  constructor(private readonly records: Records) {}

  read(file: Place, index: number): Promise<Uint8Array | undefined> {
    return this.records.tryGet<Uint8Array>(keyOf(file, index))
  }

  /** Throws StoreFull. The caller must then delete what it has written. */
  async write(file: Place, source: Source): Promise<void> {
    const count = countPieces(file)
    for (let index = 0; index < count; index++) await this.#set(keyOf(file, index), await source(index))
    if ((this.#unchecked -= file.size) >= 0) return
    // A store does not say how much room it has, so this tries. Some stores would compress zeros.
    const filler = new Uint8Array(PIECE_BYTES)
    for (let at = 0; at < PIECE_BYTES; at += RANDOM_BYTES)
      crypto.getRandomValues(filler.subarray(at, at + RANDOM_BYTES))
    for (let index = count; index < count + SPARE_PIECES; index++) await this.#set(keyOf(file, index), filler)
    await this.#delete(file, count)
    this.#unchecked = PIECE_BYTES
  }

  delete(file: Place): Promise<void> {
    return this.#delete(file, 0)
  }

  async #delete(file: Place, from: number): Promise<void> {
    for (let index = from; index < countPieces(file) + SPARE_PIECES; index++)
      await this.records.delete(keyOf(file, index))
  }

  async #set(key: string, piece: Uint8Array): Promise<void> {
    const cause = await this.records.trySet(key, piece)
    if (!cause) return
    this.#unchecked = 0
    throw new CatbirdError('StoreFull', `the store has no room for the file: ${cause.message}`, { cause })
  }
}
