// Makes videos with ffmpeg, as cameras write them, and examines what arrives.
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { SECRET, type Sample } from './samples.js'

const directory = mkdtempSync(join(tmpdir(), 'catbird-clips-'))
process.on('exit', () => {
  rmSync(directory, { recursive: true })
})
const run = async (program: string, args: string[]) =>
  (await promisify(execFile)(program, ['-v', 'error', ...args], { cwd: directory })).stdout
const words = (text: string) => text.split(' ').filter(Boolean)

const POSITION = '+52.5163+013.3777/'
const DEVICE = 'Wren 9'
const TAGS = [
  ...['location', 'com.apple.quicktime.location.ISO6709'].map(key => `${key}=${POSITION}`),
  ...['make', 'model', 'software'].flatMap(key => [`${key}=${DEVICE}`, `com.apple.quicktime.${key}=${DEVICE}`]),
  'creation_time=2026-05-01T12:00:00Z',
]

/** Returns the signs of a place or a device in a file. */
export const leaksOf = (file: Buffer): string[] =>
  [SECRET, POSITION, DEVICE, 'loci', '\xa9xyz', 'mdta'].filter(mark => file.includes(mark, 0, 'latin1'))

interface Recipe {
  /** Options of ffmpeg for the output. */
  options?: string
  size?: string
  seconds?: number
  /** Adds a track with the position, as drones and phones do, and a time code. */
  timed?: boolean
}

/** Returns a video with sound, which is to be shown a quarter to the right. Its top left corner is then blue, its top right red. */
export async function clip(name: string, { options = '', size = '320x180', seconds = 1, timed }: Recipe = {}) {
  await writeFile(join(directory, 'track.srt'), `1\n00:00:00,300 --> 00:00:00,600\n${SECRET}\n`)
  await run('ffmpeg', [
    ...words(`-y -f lavfi -i color=blue:s=${size}:r=30,drawbox=w=iw/2:h=ih/2:c=red:t=fill -f lavfi -i sine`),
    ...words(timed ? '-i track.srt -c:s mov_text -timecode 12:00:00:00' : ''),
    ...words(`-t ${String(seconds)} -c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac ${options}`),
    ...TAGS.flatMap(tag => ['-metadata', tag]),
    ...['-metadata:s:v', `handler_name=${DEVICE}`, '-metadata:s:v', `encoder=${DEVICE}`, name],
  ])
  const buffer = await readFile(join(directory, name))
  // The options of ffmpeg for a rotation differ between its versions.
  const matrix = buffer.indexOf('tkhd') + 44
  for (const [i, value] of [0, 1, 0, -1, 0].entries()) buffer.writeInt32BE(value << 16, matrix + 4 * i)
  return { name, mimeType: /\.mov$/i.test(name) ? 'video/quicktime' : 'video/mp4', buffer } satisfies Sample
}

/**
 * Returns a file of any format, with the tags of a camera in the file and in each track. `options` choose the codecs.
 * With `extras`, a Matroska file also has the secret in subtitles, a chapter and an attachment.
 */
export async function tagged(name: string, options: string, { mimeType = '', extras = false } = {}): Promise<Sample> {
  await writeFile(join(directory, 'track.srt'), `1\n00:00:00,300 --> 00:00:00,600\n${SECRET}\n`)
  await writeFile(
    join(directory, 'chapters'),
    `;FFMETADATA1\n[CHAPTER]\nTIMEBASE=1/1\nSTART=0\nEND=1\ntitle=${SECRET}\n`,
  )
  await run('ffmpeg', [
    ...words('-y -f lavfi -i testsrc=s=176x144:r=10 -f lavfi -i sine'),
    ...words(extras ? '-i track.srt -i chapters -attach track.srt -metadata:s:t mimetype=text/plain' : ''),
    ...words(`-t 1 -pix_fmt yuv420p ${options}`),
    ...[...TAGS, `title=${POSITION}`, `service_name=${DEVICE}`].flatMap(tag => ['-metadata', tag]),
    ...['-metadata:s', `title=${DEVICE}`, name],
  ])
  return { name, mimeType, buffer: await readFile(join(directory, name)) }
}

/** Three seconds whose first key frame is followed by frames that need earlier ones. */
export async function cutOpenGop(): Promise<Sample> {
  const source = '-y -f lavfi -i testsrc=s=320x180:r=30 -f lavfi -i sine -t 5 -pix_fmt yuv420p -c:a aac -c:v libx264'
  const params = 'open-gop=1:keyint=45:bframes=3:b-adapt=0:nal-hrd=vbr:filler=1'
  await run(
    'ffmpeg',
    words(`${source} -preset veryfast -b:v 14M -maxrate 14M -bufsize 2M -x264-params ${params} whole.mp4`),
  )
  await run('ffmpeg', words('-y -ss 2 -i whole.mp4 -c copy cut.mp4'))
  return { name: 'cut.mp4', mimeType: 'video/mp4', buffer: await readFile(join(directory, 'cut.mp4')) }
}

/** An AVIF of two frames, with SECRET in a box of its own. */
export async function animatedAvif(): Promise<Sample> {
  await run(
    'ffmpeg',
    words('-y -f lavfi -i testsrc=s=64x64:r=2 -t 1 -pix_fmt yuv420p -c:v libaom-av1 -cpu-used 8 party.avif'),
  )
  const buffer = Buffer.concat([await readFile(join(directory, 'party.avif')), boxOf('uuid', SECRET)])
  return { name: 'party.avif', mimeType: 'image/avif', buffer }
}

export function boxOf(name: string, content: string): Buffer {
  const box = Buffer.from(`size${name}${content}`)
  box.writeUInt32BE(box.length)
  return box
}

interface Stream {
  codec_name: string
  width?: number
  height?: number
  duration: string
  nb_frames: string
  side_data_list?: { rotation: number }[]
}

/** `frames` is a hash of all decoded pictures and sound. `corners` has the colors at the top left and the top right. */
export async function examine(file: Buffer) {
  await writeFile(join(directory, 'examined'), file)
  const report = await run('ffprobe', words('-show_streams -show_format -of json examined'))
  const { streams } = JSON.parse(report) as { streams: Stream[] }
  const frames = await run('ffmpeg', words('-xerror -i examined -map 0:v -map 0:a -f md5 -'))
  await run('ffmpeg', words('-y -i examined -frames:v 1 -s 8x8 -pix_fmt rgb24 -f rawvideo pixels'))
  const pixels = await readFile(join(directory, 'pixels'))
  const corners = [0, 21].map(at => (pixels.readUInt8(at) > pixels.readUInt8(at + 2) ? 'red' : 'blue'))
  return { streams, frames, corners, report, hasTime: report.includes('creation_time') }
}
