// Small pictures and videos with SECRET in their metadata.
import { readFileSync } from 'node:fs'

export const SECRET = '+52.5163+013.3777/'

const bytes = (...parts: string[]) => Buffer.from(parts.join(''), 'latin1')
const segment = (marker: string, data: string) => `\xff${marker}\0${String.fromCharCode(data.length + 2)}${data}`
const TURNED = segment('\xe1', 'Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0')
const COLORS = segment('\xe2', 'ICC_PROFILE\0\x01\x01')
const PIXELS = `${segment('\xc0', '\x08\0\x01\0\x01\x01\x01\x11\0')}${segment('\xda', '\x01\x01\0\0\x3f\0')}a\xff\0b\xff\xd0c\xff\xd9`

/** The structure of a phone's photo, with a second picture at its end. */
export const photo = bytes(
  '\xff\xd8',
  segment('\xe1', `Exif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0${SECRET}`),
  segment('\xe1', `http://ns.adobe.com/xap/1.0/\0${SECRET}`),
  COLORS,
  segment('\xfe', SECRET),
  PIXELS,
  `\xff\xd8${segment('\xfe', SECRET)}\xff\xd9`,
)
export const bareJpeg = bytes('\xff\xd8', TURNED, COLORS, PIXELS)

export const video = () => readFileSync('test/support/located.mp4')
