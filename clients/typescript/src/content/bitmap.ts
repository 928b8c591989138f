// Reads the structure of picture files without decoding them. The input may be hostile.

export interface Size {
  width: number
  height: number
}

/** A chunk of a PNG or WebP file. `bytes` includes its head and its checksum or padding. */
export interface Chunk {
  name: string
  bytes: Uint8Array
}

const PNG_HEAD = '\x89PNG\r\n\x1a\n'
export const PNG_HEAD_BYTES = PNG_HEAD.length
export const WEBP_HEAD_BYTES = 12
/** The flags are the first byte of the chunk VP8X. */
export const WEBP_FLAGS_AT = 8
export const WEBP_ANIMATED = 0x02

export const asciiAt = (bytes: Uint8Array, at: number, length: number) =>
  String.fromCharCode(...bytes.subarray(at, at + length))

/** Its methods throw a RangeError beyond the end. */
export const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

/** Returns the media type that the first bytes show. */
export function formatOf(bytes: Uint8Array): 'image/png' | 'image/jpeg' | 'image/gif' | 'image/webp' | undefined {
  const head = asciiAt(bytes, 0, WEBP_HEAD_BYTES)
  if (head.startsWith(PNG_HEAD)) return 'image/png'
  if (head.startsWith('\xff\xd8\xff')) return 'image/jpeg'
  if (head.startsWith('GIF8')) return 'image/gif'
  return head.startsWith('RIFF') && head.endsWith('WEBP') ? 'image/webp' : undefined
}

export function* pngChunks(file: Uint8Array): Generator<Chunk, void> {
  for (let at = PNG_HEAD_BYTES, name = ''; name !== 'IEND';) {
    const end = at + 12 + viewOf(file).getUint32(at)
    name = asciiAt(file, at + 4, 4)
    yield { name, bytes: file.subarray(at, end) }
    at = end
  }
}

export function* webpChunks(file: Uint8Array): Generator<Chunk, void> {
  const view = viewOf(file)
  for (let at = WEBP_HEAD_BYTES; at < 8 + view.getUint32(4, true);) {
    const length = view.getUint32(at + 4, true)
    const end = at + 8 + length + (length % 2)
    yield { name: asciiAt(file, at, 4), bytes: file.subarray(at, end) }
    at = end
  }
}

/** Returns the size that a decoder will allocate for a PNG, JPEG or WebP file. An animation has none. */
export function stillSize(file: Uint8Array): Size | undefined {
  const format = formatOf(file)
  try {
    if (format === 'image/png') return pngSize(file)
    if (format === 'image/webp') return webpSize(file)
    return format === 'image/jpeg' ? jpegSize(file) : undefined
  } catch {
    return undefined // It ends too early.
  }
}

function pngSize(file: Uint8Array): Size | undefined {
  const names = Array.from(pngChunks(file), ({ name }) => name)
  if (names.lastIndexOf('IHDR') !== 0 || names.includes('acTL')) return undefined
  return { width: viewOf(file).getUint32(16), height: viewOf(file).getUint32(20) }
}

function webpSize(file: Uint8Array): Size | undefined {
  const view = viewOf(file.subarray(WEBP_HEAD_BYTES))
  const bits = (at: number, shift: number, count: number) => (view.getUint32(at, true) >>> shift) % 2 ** count
  switch (asciiAt(file, WEBP_HEAD_BYTES, 4)) {
    case 'VP8 ':
      return { width: bits(14, 0, 14), height: bits(14, 16, 14) }
    case 'VP8L':
      return { width: bits(9, 0, 14) + 1, height: bits(9, 14, 14) + 1 }
    case 'VP8X':
      if (view.getUint8(WEBP_FLAGS_AT) & WEBP_ANIMATED) return undefined
      return { width: bits(12, 0, 24) + 1, height: bits(14, 8, 24) + 1 }
    default:
      return undefined
  }
}

/** It accepts only the usual segments before the frame, because decoders skip others in their own ways. */
function jpegSize(file: Uint8Array): Size | undefined {
  const view = viewOf(file)
  for (let at = 2; ; at += 2 + view.getUint16(at + 2)) {
    const marker = view.getUint16(at)
    if (marker >= 0xffc0 && marker <= 0xffc2) return { width: view.getUint16(at + 7), height: view.getUint16(at + 5) }
    const isApplication = marker >= 0xffe0 && marker <= 0xffef
    if (!isApplication && ![0xffc4, 0xffdb, 0xffdd, 0xfffe].includes(marker)) return undefined
  }
}
