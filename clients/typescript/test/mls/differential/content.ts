// Encodes typed messages without the client's encoder, in forms that CBOR libraries treat differently.
import { toUtf8 } from '../../../src/base/bytes.js'
import { concat } from '../../../src/base/tls.js'
import { uint16, type Mutations } from './mutations.js'

type Bytes = ArrayLike<number>

const [UINT, BYTES, TEXT, ARRAY, MAP, TAG] = [0, 2, 3, 4, 5, 6]
const NULL = [0xf6]
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf]
const ODD = 0.02

function head(major: number, n: number): number[] {
  if (n < 24) return [(major << 5) | n]
  return n < 256 ? [(major << 5) | 24, n] : [(major << 5) | 25, ...uint16(n)]
}

export function mutatedContent(random: Mutations, sender: string, convoId: string): Uint8Array {
  const tagged = (value: Bytes) => concat([head(TAG, random.one([0, 1, 2, 24, 55799])), value])
  const odd = (value: Bytes) => (random.chance(ODD / 4) ? tagged(value) : value)
  const string = (major: number, value: Bytes) => odd(concat([head(major, value.length), value]))
  const array = (...items: Bytes[]) => odd(concat([head(ARRAY, items.length), ...items]))
  const bytes = (length?: number) => string(BYTES, random.data(length))

  function uint(n: number): Bytes {
    if (!random.chance(ODD)) return odd(head(UINT, n))
    const float = new DataView(new ArrayBuffer(8))
    float.setFloat64(0, n)
    return concat([[0xfb], new Uint8Array(float.buffer)])
  }

  function text(value: string, major = TEXT): Bytes {
    const [before, after] = [random.chance(ODD) ? BYTE_ORDER_MARK : [], random.chance(ODD) ? [0xff] : []]
    return string(major, concat([before, toUtf8(value), after]))
  }

  function part(level: number): Bytes {
    const start = (cardinality: number) => [uint(1), text('en'), uint(cardinality)]
    if (level < 4 && random.chance(0.3))
      return array(...start(3), uint(random.between(0, 2)), array(part(level + 1), part(level + 1)))
    const type = random.one(['text/plain;charset=utf-8', ' TEXT/Markdown', 'text/html'])
    if (random.chance(0.6)) return array(...start(1), text(type), text(`words ${String(random.between(0, 99))}`, BYTES))
    const file = [text('image/png'), text(`catbird:${convoId}/1`), uint(0), uint(300), uint(1), bytes(16), bytes(12)]
    return array(...start(2), ...file, bytes(0), uint(1), bytes(32), text(''), text('name'))
  }

  const other = () =>
    concat([random.one([uint(random.between(0, 4)), text('key')]), random.one([tagged(NULL), NULL, text(sender)])])
  const extensions = random.list(
    [concat([uint(1), text(sender)]), concat([uint(2), text(`catbird:${convoId}`)])],
    other,
  )
  const map = concat([head(MAP, extensions.length), ...extensions])
  const content = concat([array(bytes(16), random.one([NULL, bytes(32)]), bytes(0), NULL, NULL, map, part(1))])
  return random.chance(0.2) ? random.bytes(content) : content
}
