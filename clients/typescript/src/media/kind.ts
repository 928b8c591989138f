// Recognizes pictures and videos by their content, because a file's type and name can be missing or wrong.
/* eslint-disable no-control-regex -- The patterns match bytes. */
import { asciiAt } from '../content/bitmap.js'
import { hasVideoTrack } from './mp4.js'

export type MediaKind = 'picture' | 'video'

/** Enough for the list of tracks in WebM, Ogg and ASF. */
const START_BYTES = 8192
/** JPEG, PNG, GIF and WebP; HEIF, AVIF and Canon's raw format; TIFF and other raw formats; JPEG XL and JPEG 2000. */
const PICTURES = [
  /^(\xff\xd8\xff|\x89PNG|GIF8[79]a|RIFF.{4}WEBP)/s,
  /^.{4}ftyp(hei[cmsx]|hev[cx]|m[is]f1|avi[fs]|crx )/s,
  /^(II[*+U]\0|MM\0[*+]|IIR[OS].\0|FUJIFILMCCD)/s,
  /^\0{3}\f(JXL |jP {2})/,
]
/** AVI, MPEG-PS, FLV, RealMedia and MXF; MPEG-TS, also with time codes; Matroska, Ogg and ASF with a video track. */
const VIDEOS = [
  /^(RIFF.{4}AVI |\0\0\x01\xba|FLV\x01|\.RMF\0|\x06\x0e\x2b\x34)/s,
  /^((G.{187}){3}|(.{4}G.{187}){3})/s,
  /^\x1a\x45\xdf\xa3.*V_(VP[89]|AV1|MPEG|MJPEG|MS\/|THEORA|PRORES|FFV1|REAL|QUICKTIME|UNCOMP|DIRAC)/s,
  /^OggS.*(\x80theora|OVP80|BBCD\0|\x01video\0)/s,
  /^\x30\x26\xb2\x75.*\xc0\xef\x19\xbc\x4d\x5b/s,
]
const MP4 = /^(.{4}ftyp|\0.{3}(moov|mdat|wide|free|skip))/s
/** The chapters of an audiobook can have a track of pictures. */
const MP4_SOUND = /^.{4}ftypM4[ABP] /s
const OGG_SOUND = /^OggS.*(\x01vorbis|OpusHead|\x7fFLAC|Speex )/s
const TEXT = /^[^\0-\x08]+$/

/** Returns what a file is by its first bytes, or else by its type. An SVG drawing and a sound are neither kind. */
export async function mediaKindOf(file: Blob): Promise<MediaKind | undefined> {
  const start = asciiAt(new Uint8Array(await file.slice(0, START_BYTES).arrayBuffer()), 0, START_BYTES)
  const stated = statedKindOf(file.type)
  if (PICTURES.some(pattern => pattern.test(start))) return 'picture'
  // Operating systems give TypeScript source files the type of an MPEG-TS video.
  if (TEXT.test(start)) return stated === 'picture' ? stated : undefined
  if (VIDEOS.some(pattern => pattern.test(start))) return 'video'
  // Firefox states video/ogg for any Ogg file.
  if (OGG_SOUND.test(start)) return undefined
  if (!MP4.test(start) || MP4_SOUND.test(start)) return stated
  return (await hasVideoTrack(file).catch(() => !file.type.startsWith('audio/'))) ? 'video' : stated
}

export function statedKindOf(type: string): MediaKind | undefined {
  if (type.startsWith('video/')) return 'video'
  return type.startsWith('image/') && type !== 'image/svg+xml' ? 'picture' : undefined
}
