// JSON with binary values, which XRPC writes as {"$bytes": base64}. A message has up to 10 MiB, and each step
// through a string would copy it. So large values are converted directly from and to the bytes on the wire.
import { fromBase64, fromUtf8, toBase64, toUtf8 } from './bytes.js'

/** Holds base64, or the bytes themselves. */
export type Bytes = { $bytes: string | Uint8Array }

const LARGE_BYTES = 1 << 20
/** The number of base64 characters that are converted at once. */
const PIECE = 16_384
const OPENING = toUtf8('"$bytes":"')
const QUOTE = 0x22
const BACKSLASH = 0x5c

export const bytesOf = ({ $bytes }: Bytes) => (typeof $bytes === 'string' ? fromBase64($bytes) : $bytes)

/** Returns a string unless the input has a large value, of which there must be at most one. */
export function stringify(input: object): string | Uint8Array<ArrayBuffer> {
  const large: Uint8Array[] = []
  const text = JSON.stringify(input, (_, value: unknown) => {
    if (!(value instanceof Uint8Array)) return value
    return value.length < LARGE_BYTES ? toBase64(value) : (large.push(value), '')
  })
  const [value] = large
  if (!value) return text
  const json = toUtf8(text)
  let at = indexAfterOpening(json, 0)
  const result = new Uint8Array(json.length + 4 * Math.ceil(value.length / 3))
  result.set(json.subarray(0, at))
  result.set(json.subarray(at), result.length - json.length + at)
  for (let i = 0; i < value.length; i += (PIECE * 3) / 4, at += PIECE)
    result.set(toUtf8(toBase64(value.subarray(i, i + (PIECE * 3) / 4))), at)
  return result
}

/** Returns undefined unless `json` is an object. Large values are decoded in place, which overwrites `json`. */
export function parseObject(json: Uint8Array): Record<string, unknown> | undefined {
  const large: Uint8Array[] = []
  let text = ''
  let copied = 0
  try {
    for (let start = 0; json.length > LARGE_BYTES && (start = indexAfterOpening(json, start)) > 0;) {
      const value = json.subarray(start, Math.max(start, json.indexOf(QUOTE, start)))
      if (value.length > LARGE_BYTES && !value.includes(BACKSLASH)) {
        text += `${fromUtf8(json.subarray(copied, start - 1))}${String(large.length)}`
        large.push(decodeInPlace(value))
        copied = start + value.length + 1
      }
      start += value.length
    }
    const revive = (name: string, value: unknown) =>
      name === '$bytes' && typeof value === 'number' ? large[value] : value
    const result: unknown = JSON.parse(text + fromUtf8(json.subarray(copied)), large.length > 0 ? revive : undefined)
    return typeof result === 'object' && result !== null ? (result as Record<string, unknown>) : undefined
  } catch {
    return undefined
  }
}

/** Returns where the next binary value starts, or -1. Inside a string, the quotes would be escaped. */
function indexAfterOpening(json: Uint8Array, from: number): number {
  for (let at = json.indexOf(QUOTE, from); at >= 0; at = json.indexOf(QUOTE, at + 1)) {
    if (OPENING.every((byte, i) => json[at + i] === byte)) return at + OPENING.length
  }
  return -1
}

function decodeInPlace(base64: Uint8Array): Uint8Array {
  let length = 0
  for (let i = 0; i < base64.length; i += PIECE) {
    const piece = fromBase64(fromUtf8(base64.subarray(i, i + PIECE)))
    base64.set(piece, length)
    length += piece.length
  }
  return base64.subarray(0, length)
}
