// Deterministic CBOR (RFC 8949, 4.2.1) with bounds for untrusted input.
import { decode, encode, rfc8949EncodeOptions, Tagged, Tokenizer, Type, type DecodeOptions } from 'cborg'

const MAX_DEPTH = 16
/** The largest number of parts needs about half as many. */
const MAX_VALUES = 32_768

const OPTIONS: DecodeOptions = {
  strict: true,
  rejectInvalidUtf8: true,
  useMaps: true,
  allowBigInt: true,
  allowIndefinite: false,
  rejectDuplicateMapKeys: true,
}

/** Stops the decoder before it nests too deeply or creates too many values. */
class BoundedTokenizer extends Tokenizer {
  /** Decoders for the tags seen so far. Extensions may have any tag. */
  readonly tags: NonNullable<DecodeOptions['tags']> = {}
  /** For each open container, the number of values that have not started yet. */
  private readonly open = [1]
  private announced = 1

  override next() {
    const token = super.next()
    while (this.open.at(-1) === 0) this.open.pop()
    this.open.push((this.open.pop() ?? 1) - 1)
    if (token.type.terminal) return token

    const value = Number(token.value)
    if (token.type === Type.tag) this.tags[value] = content => new Tagged(value, content())
    const children = token.type === Type.tag ? 1 : token.type === Type.map ? 2 * value : value
    this.announced += children
    if (this.announced > MAX_VALUES) throw new Error(`more than ${String(MAX_VALUES)} values`)
    if (this.open.push(children) > MAX_DEPTH) throw new Error('values are nested too deeply')
    return token
  }
}

export const encodeCbor = (value: unknown): Uint8Array => new Uint8Array(encode(value, rfc8949EncodeOptions))

/** Throws a plain Error for invalid input. The result shares no memory with `bytes`. */
export function decodeCbor(bytes: Uint8Array): unknown {
  // The slice() of a Buffer does not copy.
  const data = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
  const tokenizer = new BoundedTokenizer(data, OPTIONS)
  return decode(data, { tokenizer, tags: tokenizer.tags, ...OPTIONS })
}
