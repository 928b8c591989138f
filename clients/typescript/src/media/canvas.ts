// Scales and encodes pixels. A canvas has no metadata, so nothing that it encodes has the original's.
import type { Size } from '../content/bitmap.js'
import type { Picture } from '../model/types.js'

/** With 32 of these, a request stays below 1 MiB, which is the default limit of many proxies. */
const PREVIEW_BYTES = 20 << 10
const PREVIEW_SIDES = [640, 480, 320, 160, 40]
const PREVIEW_QUALITIES = [0.75, 0.5]

export type Canvas = OffscreenCanvasRenderingContext2D

/** Keeps the proportions, and never enlarges. */
export function fit({ width, height }: Size, maxSide: number, maxPixels = Infinity): Size {
  const scale = Math.min(1, maxSide / Math.max(width, height), Math.sqrt(maxPixels / (width * height)))
  return { width: Math.max(1, Math.round(width * scale)), height: Math.max(1, Math.round(height * scale)) }
}

export function newCanvas({ width, height }: Size): Canvas {
  const context = new OffscreenCanvas(width, height).getContext('2d')
  if (!context) throw new Error('the browser has no canvas of this size')
  context.imageSmoothingQuality = 'high'
  return context
}

export function draw(source: CanvasImageSource, size: Size): Canvas {
  const context = newCanvas(size)
  context.drawImage(source, 0, 0, size.width, size.height)
  return context
}

export function isTransparent(context: Canvas): boolean {
  const { data } = context.getImageData(0, 0, context.canvas.width, context.canvas.height)
  for (let alpha = 3; alpha < data.length; alpha += 4) if (data[alpha] !== 0xff) return true
  return false
}

/** Returns the best quality that fits. */
export async function encodeWithin({ canvas }: Canvas, type: string, qualities: number[], maxBytes: number) {
  for (const quality of qualities) {
    const blob = await canvas.convertToBlob({ type, quality })
    if (blob.size <= maxBytes) return { type: blob.type, data: new Uint8Array(await blob.arrayBuffer()) }
  }
  return undefined
}

export async function previewOf({ canvas }: Canvas, transparent: boolean): Promise<Picture | undefined> {
  // A browser that cannot encode WebP returns PNG, which only transparency is worth.
  const { type: best } = await newCanvas({ width: 1, height: 1 }).canvas.convertToBlob({ type: 'image/webp' })
  const type = best === 'image/webp' || transparent ? best : 'image/jpeg'
  for (const side of PREVIEW_SIDES) {
    const preview = await encodeWithin(draw(canvas, fit(canvas, side)), type, PREVIEW_QUALITIES, PREVIEW_BYTES)
    if (preview) return preview
  }
  return undefined
}
