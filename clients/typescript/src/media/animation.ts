// A canvas keeps only one frame. So an animation is copied instead, with only the parts that are needed to play it.
import {
  asciiAt,
  formatOf,
  PNG_HEAD_BYTES,
  pngChunks,
  viewOf,
  WEBP_ANIMATED,
  WEBP_FLAGS_AT,
  WEBP_HEAD_BYTES,
  webpChunks,
} from '../content/bitmap.js'
import { bareAvif } from './mp4.js'

const PNG_KEPT = ['IHDR', 'PLTE', 'tRNS', 'gAMA', 'sRGB', 'acTL', 'fcTL', 'IDAT', 'fdAT', 'IEND']
const WEBP_KEPT = ['VP8X', 'ANIM', 'ANMF', 'ALPH', 'VP8 ', 'VP8L']
const WEBP_ALPHA = 0x10
const GIF = { head: 13, extension: 0x21, control: 0xf9, application: 0xff, frame: 0x2c, end: 0x3b }
/** The extension that makes a GIF repeat has exactly this size. */
const GIF_LOOP_BYTES = 19

/**
 * Returns an animated GIF, PNG, WebP or AVIF without its metadata, or else undefined. With `orStill`, it also copies a
 * still GIF, PNG or WebP. Throws if the file is damaged.
 */
export async function bareAnimation(file: Blob, orStill = false): Promise<Blob | undefined> {
  const type = formatOf(new Uint8Array(await file.slice(0, WEBP_HEAD_BYTES).arrayBuffer()))
  if (!type) return bareAvif(file)
  if (type === 'image/jpeg') return undefined
  const copy = { 'image/gif': copyGif, 'image/png': copyPng, 'image/webp': copyWebp }[type]
  const parts = copy(new Uint8Array(await file.arrayBuffer()), orStill)
  return parts && new Blob(parts as BlobPart[], { type })
}

function copyPng(file: Uint8Array, orStill: boolean): Uint8Array[] | undefined {
  const kept = [file.subarray(0, PNG_HEAD_BYTES)]
  let isAnimated = false
  for (const { name, bytes } of pngChunks(file)) {
    isAnimated ||= name === 'acTL'
    if (name === 'IDAT' && !isAnimated && !orStill) return undefined
    if (PNG_KEPT.includes(name)) kept.push(bytes)
  }
  return kept
}

function copyWebp(file: Uint8Array, orStill: boolean): Uint8Array[] | undefined {
  const flags = file[WEBP_HEAD_BYTES + WEBP_FLAGS_AT] ?? 0
  const hasFlags = asciiAt(file, WEBP_HEAD_BYTES, 4) === 'VP8X'
  if (!orStill && !(hasFlags && flags & WEBP_ANIMATED)) return undefined
  const kept = [...webpChunks(file)].filter(({ name }) => WEBP_KEPT.includes(name)).map(({ bytes }) => bytes)
  const length = kept.reduce((sum, bytes) => sum + bytes.length, WEBP_HEAD_BYTES)
  viewOf(file).setUint32(4, length - 8, true)
  if (hasFlags) file[WEBP_HEAD_BYTES + WEBP_FLAGS_AT] = flags & (WEBP_ANIMATED | WEBP_ALPHA)
  return [file.subarray(0, WEBP_HEAD_BYTES), ...kept]
}

function copyGif(file: Uint8Array, orStill: boolean): Uint8Array[] | undefined {
  const view = viewOf(file)
  const paletteBytes = (flags: number) => (flags & 0x80 ? 3 << ((flags & 7) + 1) : 0)
  const afterData = (at: number) => {
    while (view.getUint8(at) > 0) at += view.getUint8(at) + 1
    return at + 1
  }
  let at = GIF.head + paletteBytes(view.getUint8(10))
  const kept = [file.subarray(0, at)]
  let frames = 0
  while (file[at] === GIF.frame || file[at] === GIF.extension) {
    const isFrame = file[at] === GIF.frame
    const block = file.subarray(at, afterData(isFrame ? at + 11 + paletteBytes(view.getUint8(at + 9)) : at + 2))
    const isLoop =
      block[1] === GIF.application && block.length === GIF_LOOP_BYTES && asciiAt(block, 3, 8) === 'NETSCAPE'
    if (isFrame || isLoop || block[1] === GIF.control) kept.push(block)
    if (isFrame) frames++
    at += block.length
  }
  return frames > (orStill ? 0 : 1) ? [...kept, Uint8Array.of(GIF.end)] : undefined
}
