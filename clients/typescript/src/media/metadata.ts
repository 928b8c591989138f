// Removes metadata without a codec, so that it works in every runtime and leaves the pixels as they are.
import { CatbirdError } from '../base/errors.js'
import { asciiAt, formatOf, viewOf } from '../content/bitmap.js'
import { bareAnimation } from './animation.js'
import { mediaKindOf } from './kind.js'
import { bareVideo } from './prepare.js'

const JPEG = { end: 0xd9, scan: 0xda, firstNote: 0xe0, exif: 0xe1 }
/** The notes that decide about colors. A JFIF note of 16 bytes has no thumbnail. */
const COLOR_NOTE = /^(\xe0\0\x10JFIF\0|\xe2..ICC_PROFILE\0|\xee..Adobe)/s // eslint-disable-line no-control-regex -- It matches bytes.
const ORIENTATION_TAG = 0x112

/**
 * Returns a JPEG, PNG, GIF, WebP or video without its metadata, also in Node. A JPEG keeps its orientation and color
 * profile. Throws PictureUnreadable or VideoUnreadable for a damaged file, or another format such as HEIC or AVI. It
 * returns any other file as it is.
 */
export async function removeMetadata(file: Blob): Promise<Blob> {
  const kind = await mediaKindOf(file)
  if (kind !== 'picture') return kind ? bareVideo(file) : file
  try {
    const type = formatOf(new Uint8Array(await file.slice(0, 3).arrayBuffer()))
    if (type === 'image/jpeg') return new Blob(copyJpeg(new Uint8Array(await file.arrayBuffer())), { type })
    const bare = await bareAnimation(file, true)
    if (!bare) throw new Error('it is not JPEG, PNG, GIF or WebP')
    return bare
  } catch (cause) {
    throw new CatbirdError('PictureUnreadable', `the picture's metadata cannot be removed: ${String(cause)}`, { cause })
  }
}

/** The copy ends with the first picture, because phones append further pictures and videos with their own metadata. */
function copyJpeg(file: Uint8Array<ArrayBuffer>): BlobPart[] {
  const view = viewOf(file)
  const kept = [file.subarray(0, 2)]
  // In a scan, 0xff is followed by 0 or by one of eight restart markers.
  const isInScan = (at: number) =>
    view.getUint8(at) !== 0xff || file[at + 1] === 0 || view.getUint8(at + 1) >> 3 === 0x1a
  for (let at = 2, end; ; at = end) {
    while (view.getUint16(at) === 0xffff) at++
    const marker = view.getUint8(at + 1)
    if (file[at] !== 0xff) throw new Error('it is damaged')
    if (marker === JPEG.end) return [...kept, file.subarray(at, at + 2)]
    end = at + 2 + view.getUint16(at + 2)
    if (marker === JPEG.scan) while (isInScan(end)) end++
    const segment = file.subarray(at, end)
    if (marker < JPEG.firstNote || COLOR_NOTE.test(asciiAt(segment, 1, 16))) kept.push(segment)
    else if (marker === JPEG.exif && asciiAt(segment, 4, 4) === 'Exif') kept.push(onlyOrientation(segment))
  }
}

/** Returns an EXIF segment that has only the orientation of this one, or no bytes if there is none. */
function onlyOrientation(segment: Uint8Array): Uint8Array<ArrayBuffer> {
  const tiff = viewOf(segment.subarray(10))
  const isLittle = asciiAt(segment, 10, 2) === 'II'
  const table = tiff.getUint32(4, isLittle)
  for (let left = tiff.getUint16(table, isLittle), at = table + 2; left > 0; left--, at += 12) {
    if (tiff.getUint16(at, isLittle) !== ORIENTATION_TAG) continue
    const head = '\xff\xe1\0\x22Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0'
    const value = String.fromCharCode(tiff.getUint16(at + 8, isLittle) & 0xf)
    return Uint8Array.from(`${head}${value}\0\0\0\0\0\0`, character => character.charCodeAt(0))
  }
  return new Uint8Array()
}
