import assert from 'node:assert/strict'
import { test } from 'node:test'
import { removeMetadata } from '@catbird/client'
import { bareJpeg, photo, SECRET } from './support/photos.js'

async function bare(file: string): Promise<string> {
  const copy = await removeMetadata(new Blob([Buffer.from(file, 'latin1')]))
  return Buffer.from(await copy.arrayBuffer()).toString('latin1')
}

const length = (data: string) => String.fromCharCode(data.length)
const chunk = (name: string, data = '') => `\0\0\0${length(data)}${name}${data}CRC!`
const riff = (name: string, data: string) => `${name}${length(data)}\0\0\0${data}`

test('removeMetadata keeps only what shows a still picture', async () => {
  const png = (notes: string) =>
    `\x89PNG\r\n\x1a\n${chunk('IHDR', 'size')}${notes}${chunk('IDAT', 'dots')}${chunk('IEND')}`
  assert.equal(await bare(png(chunk('eXIf', SECRET) + chunk('tEXt', SECRET)) + SECRET), png(''))
  const webp = (flags: string, notes: string) =>
    riff('RIFF', `WEBP${riff('VP8X', `${flags}\0`)}${riff('ALPH', 'aa')}${riff('VP8 ', 'dots')}${notes}`)
  assert.equal(await bare(webp('\x1c', riff('EXIF', SECRET) + riff('XMP ', SECRET))), webp('\x10', ''))
  const simple = riff('RIFF', `WEBP${riff('VP8L', '\x2fdot')}`)
  assert.equal(await bare(simple), simple)
  const gif = (notes: string) => `GIF89a\x01\0\x01\0\0\0\0${notes},\0\0\0\0\x01\0\x01\0\0\x02\x02ab\0;`
  assert.equal(await bare(gif(`!\xfe${length(SECRET)}${SECRET}\0`)), gif(''))
  assert.equal(await bare(photo.toString('latin1')), bareJpeg.toString('latin1'))
})

test('removeMetadata refuses a photo that is cut off anywhere', async () => {
  for (let size = 3; size < photo.indexOf('\xff\xd9', 'latin1') + 2; size++)
    await assert.rejects(bare(photo.toString('latin1', 0, size)), { code: 'PictureUnreadable' })
})
