// Makes a conversation's picture from a photo of any size.
import type { Picture } from '@catbird/client'

const SIDE = 256
const MAX_BYTES = 64 << 10

/** Returns the middle square as a small JPEG, without the photo's metadata. */
export async function toGroupPicture(file: Blob): Promise<Picture> {
  const image = await createImageBitmap(file).catch((cause: unknown) => {
    throw new Error('This file is not a picture. Choose a PNG, JPEG or WebP file.', { cause })
  })
  const canvas = new OffscreenCanvas(SIDE, SIDE)
  const context = canvas.getContext('2d')
  if (!context) throw new Error('This browser cannot scale pictures.')
  const side = Math.min(image.width, image.height)
  context.fillStyle = 'white'
  context.fillRect(0, 0, SIDE, SIDE)
  context.imageSmoothingQuality = 'high'
  context.drawImage(image, (image.width - side) / 2, (image.height - side) / 2, side, side, 0, 0, SIDE, SIDE)
  image.close()
  for (const quality of [0.85, 0.6, 0.3]) {
    const blob = await canvas.convertToBlob({ type: 'image/jpeg', quality })
    if (blob.size <= MAX_BYTES) return { type: blob.type, data: new Uint8Array(await blob.arrayBuffer()) }
  }
  throw new Error('This picture has too much detail. Choose another one.')
}
