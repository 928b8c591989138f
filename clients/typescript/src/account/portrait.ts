// Checks the picture of a profile, which any account can fill with any bytes.
import { MAX_PORTRAIT_BYTES } from '../model/person.js'
import type { Picture } from '../model/types.js'

/** A small file can hold an image that takes gigabytes to decode. */
const MAX_SIDE = 4096
const KEPT_SIDE = 256
const QUALITY = 0.85

type Header = { type: string; width: number; height: number }

/** Returns undefined unless the bytes are a PNG or a JPEG, the two types of a profile. A browser keeps a small copy. */
export async function toPortrait(data: Uint8Array): Promise<Picture | undefined> {
  const header = data.length <= MAX_PORTRAIT_BYTES ? readHeader(data) : undefined
  if (!header || ![header.width, header.height].every(side => side > 0 && side <= MAX_SIDE)) return undefined
  const picture = { type: header.type, data }
  return 'OffscreenCanvas' in globalThis ? shrink(picture).catch(() => undefined) : picture
}

function readHeader(data: Uint8Array): Header | undefined {
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength)
  const has = (offset: number, text: string) =>
    String.fromCharCode(...data.subarray(offset, offset + text.length)) === text
  if (has(0, '\x89PNG\r\n\x1a\n') && has(12, 'IHDR') && data.length >= 24)
    return { type: 'image/png', width: view.getUint32(16), height: view.getUint32(20) }
  if (!has(0, '\xff\xd8')) return undefined
  // The segments before the frame header each state their length.
  for (let at = 2; at + 9 <= data.length && data[at] === 0xff;) {
    const marker = view.getUint8(at + 1)
    if (marker >= 0xc0 && marker <= 0xc2)
      return { type: 'image/jpeg', width: view.getUint16(at + 7), height: view.getUint16(at + 5) }
    if (marker < 0xdb && marker !== 0xc4) return undefined
    at += marker === 0xff ? 1 : 2 + view.getUint16(at + 2)
  }
  return undefined
}

/** Keeps the square in the middle. */
async function shrink({ type, data }: Picture): Promise<Picture> {
  const image = await createImageBitmap(new Blob([data.slice()], { type }))
  const { width, height } = image
  const side = Math.min(width, height)
  const canvas = new OffscreenCanvas(KEPT_SIDE, KEPT_SIDE)
  const context = canvas.getContext('2d')
  if (context) context.imageSmoothingQuality = 'high'
  context?.drawImage(image, (width - side) / 2, (height - side) / 2, side, side, 0, 0, KEPT_SIDE, KEPT_SIDE)
  image.close()
  const blob = await canvas.convertToBlob({ type, quality: QUALITY })
  return { type: blob.type, data: new Uint8Array(await blob.arrayBuffer()) }
}
