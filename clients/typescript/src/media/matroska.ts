// Removes the metadata of WebM and Matroska files, which are trees of elements (RFC 9559). As in mp4.ts, only what
// playback needs is kept. The rest becomes Void elements of the same size, so that every offset stays valid.
import { asciiAt } from '../content/bitmap.js'

const ID = {
  header: 0x1a45dfa3,
  docType: 0x4282,
  segment: 0x18538067,
  seekHead: 0x114d9b74,
  seek: 0x4dbb,
  seekId: 0x53ab,
  info: 0x1549a966,
  tracks: 0x1654ae6b,
  track: 0xae,
  trackNumber: 0xd7,
  trackType: 0x83,
  codecId: 0x86,
  codecPrivate: 0x63a2,
  cluster: 0x1f43b675,
  blockGroup: 0xa0,
  block: 0xa1,
  simpleBlock: 0xa3,
  cues: 0x1c53bb6b,
  void: 0xec,
}
/** The elements whose children are checked one by one. */
const CONTAINERS = [ID.seekHead, ID.info, ID.tracks, ID.track, ID.cluster]
const KEPT = [
  ...[ID.seek, ID.cues, ID.trackNumber, ID.trackType, ID.codecId, ID.codecPrivate, ID.blockGroup, ID.simpleBlock],
  ...[0x2ad7b1, 0x4489, 0xe7], // TimestampScale, Duration, Timestamp
  ...[0x73c5, 0xb9, 0x88, 0x9c], // TrackUID, FlagEnabled, FlagDefault, FlagLacing
  ...[0x23e383, 0x56aa, 0x56bb], // DefaultDuration, CodecDelay, SeekPreRoll
  ...[0xe0, 0xe1, 0x6d80, 0x55ee, 0x41e4], // Video, Audio, ContentEncodings, MaxBlockAdditionID, BlockAdditionMapping
]
/** The tracks that are kept. Other tracks, even subtitles, can hold the camera's location for each second. */
const TRACK_TYPES = { video: 1, audio: 2 }
/** The codecs without embedded tags. Theora and FLAC have tags in their headers, and Motion JPEG in each frame. */
const CODECS = /^(V_(VP[89]|AV1|MPEG[124H])|A_(OPUS|VORBIS|AAC|MPEG|E?AC3|DTS|PCM))/
const VORBIS_MAGIC_BYTES = 7
/** An id has up to four bytes, and a size up to eight. */
const HEAD_BYTES = 12
const WINDOW_BYTES = 1 << 20
const MAX_ELEMENTS = 2_000_000
const MAX_CHANGES = 100_000
const MAX_DEPTH = 3
const ZERO_BYTES = 1 << 16

/** `start`, `body` and `end` are offsets. A recorder leaves a segment and its clusters open: it states no size. */
interface Element {
  id: number
  start: number
  body: number
  end: number
  isOpen: boolean
}

const numberOf = (bytes: Uint8Array) => bytes.reduce((sum, byte) => sum * 256 + byte, 0)

/** Reads an integer whose leading zero bits give its length. */
function variableAt(bytes: Uint8Array, at: number) {
  const first = bytes[at] ?? 0
  const length = Math.clz32(first) - 23
  if (first === 0 || at + length > bytes.length) throw new Error('an element is damaged')
  const mask = 0xff >> length
  const rest = bytes.subarray(at + 1, at + length)
  const isUnknown = (first & mask) === mask && rest.every(byte => byte === 0xff)
  return { length, isUnknown, value: (first & mask) * 256 ** rest.length + numberOf(rest) }
}

/** Reads elements through a window, so that the file is never in memory as a whole. */
class Reader {
  #window = new Uint8Array()
  #start = 0
  #count = 0

  constructor(readonly file: Blob) {}

  async read(start: number, end: number): Promise<Uint8Array<ArrayBuffer>> {
    if (end - start > WINDOW_BYTES) throw new Error('an element is too large')
    if (start < this.#start || end > this.#start + this.#window.length) {
      this.#window = new Uint8Array(await this.file.slice(start, start + WINDOW_BYTES).arrayBuffer())
      this.#start = start
    }
    return this.#window.subarray(start - this.#start, end - this.#start)
  }

  async elementAt(start: number, limit: number): Promise<Element> {
    if (++this.#count > MAX_ELEMENTS) throw new Error('it has too many elements')
    const head = await this.read(start, Math.min(limit, start + HEAD_BYTES))
    const { length } = variableAt(head, 0)
    const [id, size] = [numberOf(head.subarray(0, length)), variableAt(head, length)]
    const body = start + length + size.length
    const isOpen = size.isUnknown && (id === ID.segment || id === ID.cluster)
    const end = isOpen ? limit : body + size.value
    if (end > limit) throw new Error('it ends too early')
    return { id, start, body, end, isOpen }
  }

  /** The children of an open cluster follow it as if they were its siblings. */
  async *childrenOf({ body, end }: Element): AsyncGenerator<Element, void> {
    for (let at = body; at < end;) {
      const child = await this.elementAt(at, end)
      yield child
      at = child.isOpen ? child.body : child.end
    }
  }

  async child(parent: Element, id: number): Promise<Element> {
    for await (const child of this.childrenOf(parent)) if (child.id === id) return child
    throw new Error(`it lacks the element ${id.toString(16)}`)
  }

  async field(parent: Element, id: number): Promise<Uint8Array<ArrayBuffer>> {
    const { body, end } = await this.child(parent, id)
    return this.read(body, end)
  }
}

/** Builds the result from slices of the original and what replaces the bytes between them. */
class Cleaner {
  readonly #parts: BlobPart[] = []
  readonly #keptTracks = new Set<number>()
  readonly #zeros = new Blob([new Uint8Array(ZERO_BYTES)])
  #keptUpTo = 0

  constructor(private readonly reader: Reader) {}

  async clean(segment: Element): Promise<BlobPart[]> {
    await this.#clean(segment, 0)
    if (this.#keptTracks.size === 0) throw new Error('it has nothing to play')
    return [...this.#parts, this.reader.file.slice(this.#keptUpTo, segment.end)]
  }

  async #clean(parent: Element, depth: number): Promise<void> {
    if (depth > MAX_DEPTH) throw new Error('an element is misplaced')
    for await (const element of this.reader.childrenOf(parent)) {
      if (element.id === ID.segment) throw new Error('it has several segments')
      if (element.isOpen) continue
      if (!(await this.#keeps(element, parent))) this.#erase(element)
      else if (CONTAINERS.includes(element.id)) await this.#clean(element, depth + 1)
      else if (element.id === ID.codecPrivate && (await this.#codecOf(parent)).startsWith('A_VORBIS'))
        this.#replace(element.body, element.end, withoutComments(await this.reader.read(element.body, element.end)))
    }
  }

  async #keeps(element: Element, parent: Element): Promise<boolean> {
    const { reader } = this
    const { id } = element
    if (id === ID.seek) return [...CONTAINERS, ID.cues].includes(numberOf(await reader.field(element, ID.seekId)))
    if (id === ID.track) return this.#keepsTrack(element)
    if (id !== ID.simpleBlock && id !== ID.blockGroup) return CONTAINERS.includes(id) || KEPT.includes(id)
    if (this.#keptTracks.size === 0 || parent.id === ID.track) throw new Error('an element is misplaced')
    const { body, end } = id === ID.blockGroup ? await reader.child(element, ID.block) : element
    return this.#keptTracks.has(variableAt(await reader.read(body, Math.min(end, body + HEAD_BYTES)), 0).value)
  }

  async #keepsTrack(track: Element): Promise<boolean> {
    if (!Object.values(TRACK_TYPES).includes(numberOf(await this.reader.field(track, ID.trackType)))) return false
    if (!CODECS.test(await this.#codecOf(track))) throw new Error('its codec may have tags of its own')
    this.#keptTracks.add(numberOf(await this.reader.field(track, ID.trackNumber)))
    return true
  }

  async #codecOf(track: Element): Promise<string> {
    return asciiAt(await this.reader.field(track, ID.codecId), 0, 32)
  }

  #erase({ start, end }: Element): void {
    const sizeBytes = end - start > 8 ? 8 : 1
    const head = new Uint8Array(1 + sizeBytes)
    head[0] = ID.void
    if (sizeBytes === 1) head[1] = 0x80 | (end - start - head.length)
    else new DataView(head.buffer).setBigUint64(1, (1n << 56n) | BigInt(end - start - head.length))
    this.#replace(start, end, head)
  }

  /** Replaces the range from `start` to `end` with `bytes`, padded with zeros. */
  #replace(start: number, end: number, bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#parts.push(this.reader.file.slice(this.#keptUpTo, start), bytes) > MAX_CHANGES)
      throw new Error('it has too many elements')
    for (let at = start + bytes.length; at < end; at += ZERO_BYTES) this.#parts.push(this.#zeros.slice(0, end - at))
    this.#keptUpTo = end
  }
}

/**
 * Erases the tags in the second of the three Vorbis headers. The size of a header is stored as a sum of bytes, the last
 * of which is below 255.
 */
function withoutComments(headers: Uint8Array): Uint8Array<ArrayBuffer> {
  let at = 1
  const nextSize = () => {
    let size = 0
    do size += headers[at] ?? 0
    while (headers[at++] === 0xff)
    return size
  }
  const [first, second] = [nextSize(), nextSize()]
  const cleaned = headers.slice()
  const comments = cleaned.subarray(at + first, at + first + second)
  if (asciiAt(comments, 0, VORBIS_MAGIC_BYTES) !== '\x03vorbis') throw new Error('its sound is damaged')
  // No vendor, no comments, and the framing bit.
  comments.fill(0, VORBIS_MAGIC_BYTES).set([1], VORBIS_MAGIC_BYTES + 8)
  return cleaned
}

/** Returns a WebM or Matroska file without its metadata, and undefined for other formats. Throws if it is damaged. */
export async function bareMatroska(file: Blob): Promise<Blob | undefined> {
  if (numberOf(new Uint8Array(await file.slice(0, 4).arrayBuffer())) !== ID.header) return undefined
  const reader = new Reader(file)
  const header = await reader.elementAt(0, file.size)
  const isWebm = asciiAt(await reader.field(header, ID.docType), 0, 4) === 'webm'
  const segment = await reader.elementAt(header.end, file.size)
  if (segment.id !== ID.segment) throw new Error('it has no segment')
  return new Blob(await new Cleaner(reader).clean(segment), { type: isWebm ? 'video/webm' : 'video/x-matroska' })
}
