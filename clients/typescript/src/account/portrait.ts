// Checks the picture of a profile, which any account can fill with any bytes.
import { formatOf, stillSize } from '../content/bitmap.js'
import { MAX_PORTRAIT_BYTES } from '../model/person.js'
import type { Picture } from '../model/types.js'

/** A small file can hold an image that takes gigabytes to decode. */
const MAX_SIDE = 4096
const KEPT_SIDE = 256
const QUALITY = 0.85

/** Returns undefined unless the bytes are a still PNG, JPEG or WebP image. A browser keeps a small copy. */
export async function toPortrait(data: Uint8Array): Promise<Picture | undefined> {
  const type = formatOf(data)
  const size = data.length <= MAX_PORTRAIT_BYTES ? stillSize(data) : undefined
  if (!type || !size || ![size.width, size.height].every(side => side > 0 && side <= MAX_SIDE)) return undefined
  return 'OffscreenCanvas' in globalThis ? shrink({ type, data }).catch(() => undefined) : { type, data }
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
