// Turns what a user has chosen into what is sent. It needs the codecs of a browser.
import { within } from '../base/async.js'
import { CatbirdError } from '../base/errors.js'
import { Slots } from '../files/slots.js'
import { MAX_PICTURE_BYTES } from '../model/limits.js'
import { MAX_PORTRAIT_BYTES } from '../model/person.js'
import type { NewFile, Picture } from '../model/types.js'
import { bareAnimation } from './animation.js'
import { draw, encodeWithin, fit, isTransparent, newCanvas, previewOf, type Canvas } from './canvas.js'
import { bareMatroska } from './matroska.js'
import { bareMp4 } from './mp4.js'

/** The limit applies to the area, so that a panorama or a long screenshot stays legible. */
const MAX_PIXELS = 4_000_000
const MAX_SIDE = 8192
const MAX_STATED_SIDE = 65_535
const QUALITY = 0.85
/** A PNG that is larger than this is taken for a photo, and is encoded as JPEG unless it has transparency. */
const MAX_LOSSLESS_BYTES = 2 << 20
const GROUP_SIDE = 256
const PROFILE_SIDE = 1000
const POSTER_SIDE = 1280
const VIDEO_TIMEOUT_MS = 10_000

/** A decoded photo takes 50 to 200 MB. */
const decoder = new Slots(1)

/** A file for post(). For upload(), pass its `data` as the file, and the whole object as the options. */
export type PreparedFile = NewFile & { data: Blob }

/**
 * Returns a picture upright, scaled to at most 4 megapixels, without its metadata and its name, and with a preview. An
 * animation keeps its frames and its size. Throws PictureUnreadable if the browser cannot decode the file.
 */
export function preparePicture(file: Blob): Promise<PreparedFile> {
  return decoding(file, async () => {
    const animation = await bareAnimation(file)
    const image = await createImageBitmap(animation ?? file)
    try {
      const pixels = draw(image, fit(image, MAX_SIDE, MAX_PIXELS))
      const transparent = isTransparent(pixels)
      const data = animation ?? (await encode(pixels, transparent, /^image\/(png|gif|bmp)$/.test(file.type)))
      const { width, height } = animation ? fit(image, MAX_STATED_SIDE) : pixels.canvas
      // Cameras and screenshot tools put the time, the place or a window's title into the name.
      const format = data.type.replace('image/', '').replace('jpeg', 'jpg')
      const name = `picture.${animation && format === 'png' ? 'apng' : format}`
      return { data, name, type: data.type, width, height, preview: await previewOf(pixels, transparent) }
    } finally {
      image.close()
    }
  })
}

/** Returns the middle square for setProfile(), up to 256 pixels wide, without metadata. Throws PictureUnreadable. */
export function prepareGroupPicture(file: Blob): Promise<Picture> {
  return prepareSquare(file, GROUP_SIDE, MAX_PICTURE_BYTES)
}

/** Like prepareGroupPicture(), but up to 1,000 pixels wide, for setPublicProfile(). */
export function prepareProfilePicture(file: Blob): Promise<Picture> {
  return prepareSquare(file, PROFILE_SIDE, MAX_PORTRAIT_BYTES)
}

/** Returns the middle square of a picture, scaled down to `maxSide`. It never enlarges a picture. */
function prepareSquare(file: Blob, maxSide: number, maxBytes: number): Promise<Picture> {
  return decoding(file, async () => {
    const image = await createImageBitmap(file)
    const crop = Math.min(image.width, image.height)
    const side = Math.min(crop, maxSide)
    const pixels = newCanvas({ width: side, height: side })
    pixels.fillStyle = 'white'
    pixels.fillRect(0, 0, side, side)
    pixels.drawImage(image, (image.width - crop) / 2, (image.height - crop) / 2, crop, crop, 0, 0, side, side)
    image.close()
    const picture = await encodeWithin(pixels, 'image/jpeg', [QUALITY, 0.6, 0.3], maxBytes)
    if (!picture) throw new Error('it has too much detail')
    return picture
  })
}

/**
 * Removes the metadata of an MP4, QuickTime, 3GP, WebM or Matroska file, and adds the dimensions and the first frame
 * if this page can play the video. Throws VideoUnreadable for another format or a damaged file.
 */
export async function prepareVideo(file: Blob): Promise<PreparedFile> {
  checkBlob(file)
  const bare = await bareVideo(file)
  const data = file instanceof File ? new File([bare], file.name, { type: bare.type }) : bare
  return { data, ...(await decoder.run(() => lookAt(data)).catch(() => undefined)) }
}

/** Returns a video without its metadata, with the type of its real format. Throws VideoUnreadable. */
export async function bareVideo(file: Blob): Promise<Blob> {
  try {
    const bare = (await bareMatroska(file)) ?? (await bareMp4(file))
    if (!bare) throw new Error('it is not MP4, QuickTime, 3GP, WebM or Matroska')
    return bare
  } catch (cause) {
    throw new CatbirdError('VideoUnreadable', `the video's metadata cannot be removed: ${String(cause)}`, { cause })
  }
}

async function lookAt(file: Blob) {
  const video = document.createElement('video')
  const url = URL.createObjectURL(file)
  try {
    const ready = new Promise((resolve, reject) => {
      // Only a seek makes every browser decode a frame without playing.
      video.onloadedmetadata = () => (video.currentTime = 0.001)
      video.onseeked = resolve
      video.onerror = reject
    })
    Object.assign(video, { muted: true, preload: 'auto', src: url })
    await within(VIDEO_TIMEOUT_MS, ready)
    const size = { width: video.videoWidth, height: video.videoHeight }
    return size.width > 0
      ? { ...size, preview: await previewOf(draw(video, fit(size, POSTER_SIDE)), false) }
      : undefined
  } finally {
    video.removeAttribute('src')
    video.load()
    URL.revokeObjectURL(url)
  }
}

async function encode({ canvas }: Canvas, transparent: boolean, wasLossless: boolean): Promise<Blob> {
  const png = transparent || wasLossless ? await canvas.convertToBlob({ type: 'image/png' }) : undefined
  if (png && (transparent || png.size <= MAX_LOSSLESS_BYTES)) return png
  return canvas.convertToBlob({ type: 'image/jpeg', quality: QUALITY })
}

function checkBlob(file: unknown): void {
  if (!(file instanceof Blob)) throw new CatbirdError('InvalidRequest', 'pass a Blob or a File')
}

async function decoding<T>(file: Blob, work: () => Promise<T>): Promise<T> {
  checkBlob(file)
  if (typeof OffscreenCanvas !== 'function')
    throw new CatbirdError('PictureUnreadable', 'pictures need the codecs of a browser, and its OffscreenCanvas')
  return decoder.run(work).catch((cause: unknown) => {
    throw new CatbirdError('PictureUnreadable', `the picture cannot be read: ${String(cause)}`, { cause })
  })
}
