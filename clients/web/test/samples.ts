// Makes the files that people send. Each picture has SECRET in its metadata.
import { crc32 } from 'node:zlib'
import type { Page } from 'playwright-core'

export const SECRET = '52.5163N 13.3777E'

export interface Sample {
  name: string
  mimeType: string
  buffer: Buffer
}

const join = (...parts: (string | number[] | Buffer)[]) =>
  Buffer.concat(parts.map(part => (typeof part === 'string' ? Buffer.from(part, 'latin1') : Buffer.from(part))))
const be = (n: number, length: number) => Buffer.from(n.toString(16).padStart(2 * length, '0'), 'hex')
const le = (n: number, length: number) => be(n, length).reverse()

/** Draws a red top left quarter on blue, or on nothing, with rings that give it detail. */
async function draw(page: Page, type: string, width: number, height: number, clear = false): Promise<Buffer> {
  const url = await page.evaluate(
    ({ type, width, height, clear }) => {
      const canvas = Object.assign(document.createElement('canvas'), { width, height })
      const context = canvas.getContext('2d')!
      context.fillStyle = clear ? 'transparent' : '#36c'
      context.fillRect(0, 0, width, height)
      context.fillStyle = '#e33'
      context.fillRect(0, 0, width / 2, height / 2)
      context.lineWidth = Math.min(width, height) / 60
      for (let ring = 1; ring < 8; ring++) {
        context.beginPath()
        context.arc(width / 2, height / 2, ring * 4 * context.lineWidth, 0, 7)
        context.stroke()
      }
      return canvas.toDataURL(type)
    },
    { type, width, height, clear },
  )
  return Buffer.from(url.slice(url.indexOf(',') + 1), 'base64')
}

/** With the orientation 6, a viewer turns it a quarter to the right. */
export async function photo(page: Page, width: number, height: number, orientation = 1): Promise<Sample> {
  const jpeg = await draw(page, 'image/jpeg', width, height)
  const segment = (marker: number, data: Buffer) => join([0xff, marker], be(data.length + 2, 2), data)
  const tag = (id: number, type: number, count: number, value: Buffer) =>
    join(be(id, 2), be(type, 2), be(count, 4), value)
  const main = join(be(2, 2), tag(0x112, 3, 1, be(orientation << 16, 4)), tag(0x8825, 4, 1, be(38, 4)), be(0, 4))
  const gps = join(be(1, 2), tag(0x1c, 7, SECRET.length, be(56, 4)), be(0, 4), SECRET)
  const exif = segment(0xe1, join('Exif\0\0MM\0*', be(8, 4), main, gps))
  const xmp = segment(0xe1, join('http://ns.adobe.com/xap/1.0/\0', SECRET))
  const buffer = join(jpeg.subarray(0, 2), exif, xmp, segment(0xfe, join(SECRET)), jpeg.subarray(2), SECRET)
  return { name: 'IMG_20260501_Berlin.jpg', mimeType: 'image/jpeg', buffer }
}

const pngChunk = (name: string, data: Buffer) => join(be(data.length, 4), name, data, be(crc32(join(name, data)), 4))
const PNG_BODY = 33

export async function screenshot(page: Page, width: number, height: number, clear = false): Promise<Sample> {
  const png = await draw(page, 'image/png', width, height, clear)
  const buffer = join(png.subarray(0, PNG_BODY), pngChunk('tEXt', join('Comment\0', SECRET)), png.subarray(PNG_BODY))
  return { name: 'Screenshot of my bank.png', mimeType: 'image/png', buffer }
}

/** A GIF, a PNG and a WebP file with two frames each. */
export async function animations(page: Page): Promise<Sample[]> {
  const gifFrame = (pixel: number) => join('!\xf9\x04\0\x32\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02', [pixel, 1, 0])
  const note = (head: string) => join(head, [SECRET.length], SECRET, '\0')
  const gif = join(
    'GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\xff!\xff\x0bNETSCAPE2.0\x03\x01\0\0\0',
    ...[note('!\xfe'), gifFrame(0x44), note('!\xff\x0bXMP DataXMP'), gifFrame(0x4c), ';', SECRET],
  )

  const png = await draw(page, 'image/png', 16, 16)
  const start = png.indexOf('IDAT') + 4
  const pixels = png.subarray(start, start + png.readUInt32BE(start - 8))
  const control = (n: number) => pngChunk('fcTL', join(be(n, 4), be(16, 4), be(16, 4), be(0, 8), '\0\x01\0\x02\0\0'))
  const apng = join(
    ...[png.subarray(0, PNG_BODY), pngChunk('acTL', join(be(2, 4), be(0, 4))), pngChunk('tEXt', join('C\0', SECRET))],
    ...[
      control(0),
      png.subarray(PNG_BODY, -12),
      control(1),
      pngChunk('fdAT', join(be(2, 4), pixels)),
      png.subarray(-12),
    ],
  )

  const still = await draw(page, 'image/webp', 16, 16)
  const chunk = (name: string, data: Buffer) => join(name, le(data.length, 4), data, data.length % 2 ? '\0' : '')
  const size = join(le(15, 3), le(15, 3))
  const frame = chunk('ANMF', join(le(0, 6), size, le(500, 4), still.subarray(still.indexOf('VP8 '))))
  const parts = [
    chunk('VP8X', join(le(0x06, 4), size)),
    chunk('ANIM', le(0, 6)),
    frame,
    frame,
    chunk('XMP ', join(SECRET)),
  ]
  const webp = chunk('RIFF', join('WEBP', ...parts))
  return Object.entries({ gif, png: apng, webp }).map(([format, buffer]) => ({
    name: `party.${format}`,
    mimeType: `image/${format}`,
    buffer,
  }))
}

/** Windows states no type for it. */
export const HEIC: Sample = { name: 'IMG_1.HEIC', mimeType: '', buffer: join('\0\0\0\x10ftypheic\0\0\0\0', SECRET) }

export function sound(): Sample {
  const format = join(le(16, 4), le(1, 2), le(1, 2), le(8000, 4), le(8000, 4), le(1, 2), le(8, 2))
  const body = join('WAVEfmt ', format, 'data', le(8000, 4), Buffer.alloc(8000, 128))
  return { name: 'voice.wav', mimeType: 'audio/wav', buffer: join('RIFF', le(body.length, 4), body) }
}

/** Records an upright video of 180 by 320 pixels. */
export async function video(page: Page): Promise<Sample> {
  const bytes = await page.evaluate(async () => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 180, height: 320 })
    const context = canvas.getContext('2d')!
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm' })
    const chunks: Blob[] = []
    recorder.ondataavailable = ({ data }) => chunks.push(data)
    recorder.start(100)
    for (let frame = 0; chunks.filter(chunk => chunk.size > 0).length < 5; frame++) {
      context.fillStyle = `hsl(${150 + frame} 50% 50%)`
      context.fillRect(0, 0, 180, 320)
      await new Promise(requestAnimationFrame)
    }
    recorder.stop()
    await new Promise(resolve => (recorder.onstop = resolve))
    return [...new Uint8Array(await new Blob(chunks).arrayBuffer())]
  })
  return { name: 'climb.webm', mimeType: 'video/webm', buffer: Buffer.from(bytes) }
}
