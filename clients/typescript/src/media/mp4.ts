// Removes the metadata of MP4, QuickTime and animated AVIF files, which are trees of boxes. Only what playback needs
// is kept. The rest becomes zeros instead of being cut out, so that every offset in the file stays valid.
// The result consists of slices of the original: only the index is read into memory.
import { asciiAt, viewOf } from '../content/bitmap.js'

/** The boxes that stay in each container. */
const KEPT: Partial<Record<string, string[]>> = {
  moov: ['mvhd', 'trak', 'mvex'],
  trak: ['tkhd', 'tapt', 'edts', 'mdia', 'tref'],
  mdia: ['mdhd', 'hdlr', 'minf'],
  minf: ['vmhd', 'smhd', 'hdlr', 'dinf', 'stbl'],
  moof: ['mfhd', 'traf'],
  traf: ['tfhd', 'tfdt', 'trun', 'sbgp', 'sgpd', 'sdtp'],
}
const TYPES = ['video/quicktime', 'video/3gpp', 'video/3gpp2', 'video/x-m4v']
const FIRST_BOXES = ['ftyp', 'moov', 'mdat', 'wide', 'free', 'skip']
/**
 * The tracks that are kept. Other tracks, even subtitles, can hold the camera's location for each second. `auxv` is the
 * transparency of an AVIF.
 */
const TRACKS = { video: ['vide', 'soun'], animation: ['pict', 'auxv'] }
const HEAD_BYTES = 8
const LONG_HEAD_BYTES = 16
const MAX_INDEX_BYTES = 64 << 20
const MAX_BOXES = 100_000
const MAX_MEDIA_BOXES = 100
const ZERO_BYTES = 1 << 16

/** `start`, `body` and `end` are offsets. */
interface Box {
  name: string
  start: number
  body: number
  end: number
}

/** Consecutive samples of one track. An `end` of Infinity stands for the start of the next chunk. */
interface Chunk {
  start: number
  end: number
  isKept: boolean
}

/** Returns a video without its metadata, and undefined for other formats. Throws if it is damaged. */
export async function bareMp4(file: Blob): Promise<Blob | undefined> {
  if (!FIRST_BOXES.includes(asciiAt(await read(file, 0, HEAD_BYTES), 4, 4))) return undefined
  return new Blob(await rebuild(file, TRACKS.video), { type: TYPES.includes(file.type) ? file.type : 'video/mp4' })
}

/** Throws if the file is damaged. */
export async function hasVideoTrack(file: Blob): Promise<boolean> {
  const { start, end } = only(await topBoxes(file), 'moov')
  const index = await read(file, start, end)
  return childrenOf(index, only(rootOf(index), 'moov')).some(
    box => box.name === 'trak' && kindOf(index, box) === 'vide',
  )
}

/** Like bareMp4, for an animated AVIF. */
export async function bareAvif(file: Blob): Promise<Blob | undefined> {
  const head = await read(file, 0, LONG_HEAD_BYTES)
  if (asciiAt(head, 4, 8) !== 'ftypavis') return undefined
  const parts = await rebuild(file, TRACKS.animation)
  // The brands of a still picture are replaced, because they require the box `meta`, which is erased with its EXIF
  // data.
  const brands = await read(file, 0, viewOf(head).getUint32(0))
  for (let at = LONG_HEAD_BYTES; at + 4 <= brands.length; at += 4)
    if (['avif', 'mif1', 'miaf'].includes(asciiAt(brands, at, 4))) write(brands, at, 'avis')
  return new Blob([brands, ...parts.slice(1)], { type: 'image/avif' })
}

async function rebuild(file: Blob, tracks: string[]): Promise<BlobPart[]> {
  const boxes = await topBoxes(file)
  const moov = only(boxes, 'moov')
  const index = await read(file, moov.start, moov.end)
  const chunks = cleanIndex(index, tracks)
  const fragments = boxes.find(({ name }) => name === 'moof')?.start ?? Infinity
  const media = boxes.filter(({ name, start }) => name === 'mdat' && start < fragments)
  if (media.length > MAX_MEDIA_BOXES) throw new Error('it has too many boxes')
  if (fragments < Infinity && chunks.hasOthers) throw new Error('its fragments have tracks of metadata')
  if (chunks.kept.some(({ start }) => !media.some(box => start >= box.body && start <= box.end)))
    throw new Error('it ends too early')

  const zeros = new Blob([new Uint8Array(ZERO_BYTES)])
  const parts: BlobPart[] = []
  let length = 0
  const append = (start: number, part: Blob | Uint8Array<ArrayBuffer>) => {
    for (; length < start; length += ZERO_BYTES) parts.push(zeros.slice(0, Math.min(ZERO_BYTES, start - length)))
    parts.push(part)
    length = start + (part instanceof Blob ? part.size : part.length)
  }
  const keep = (start: number, end: number) => {
    append(start, file.slice(start, end))
  }
  for (const box of boxes) {
    const { name, start, body, end } = box
    if (box === moov) append(start, index)
    else if (name === 'moof') append(start, cleanFragment(await read(file, start, end)))
    else if (['ftyp', 'sidx'].includes(name) || (name === 'mdat' && start > fragments)) keep(start, end)
    else if (name === 'mdat') {
      // Only the samples are kept, because cameras also write metadata between them.
      keep(start, body)
      for (const chunk of chunks.kept)
        if (chunk.start < end && chunk.end > body) keep(Math.max(chunk.start, body), Math.min(chunk.end, end))
    } else append(start, write(await read(file, start, body), 4, 'free'))
  }
  append(boxes.at(-1)?.end ?? 0, new Uint8Array())
  return parts
}

/** Returns the top-level boxes up to the last one that playback needs. Some cameras append data that is not a box. */
async function topBoxes(file: Blob): Promise<Box[]> {
  const boxes: Box[] = []
  for (let at = 0; at < file.size;) {
    const box = boxAt(await read(file, at, at + LONG_HEAD_BYTES), at, file.size)
    if (!box) break
    if (boxes.push(box) > MAX_BOXES) throw new Error('it has too many boxes')
    at = box.end
  }
  while (boxes.length > 0 && !['moov', 'mdat'].includes(boxes.at(-1)?.name ?? '')) boxes.pop()
  return boxes
}

/** Returns undefined unless `head` starts a box that ends by `limit`. */
function boxAt(head: Uint8Array, start: number, limit: number): Box | undefined {
  if (head.length < HEAD_BYTES) return undefined
  const stated = viewOf(head).getUint32(0)
  const isLong = stated === 1 && head.length >= LONG_HEAD_BYTES
  const body = start + (isLong ? LONG_HEAD_BYTES : HEAD_BYTES)
  const end = stated === 0 ? limit : start + (isLong ? Number(viewOf(head).getBigUint64(HEAD_BYTES)) : stated)
  return end >= body && end <= limit ? { name: asciiAt(head, 4, 4), start, body, end } : undefined
}

function childrenOf(bytes: Uint8Array, { body, end }: Pick<Box, 'body' | 'end'>): Box[] {
  const boxes: Box[] = []
  for (let at = body; at + HEAD_BYTES <= end;) {
    const box = boxAt(bytes.subarray(at, end), at, end)
    if (!box || boxes.push(box) > MAX_BOXES) throw new Error('a box is damaged')
    at = box.end
  }
  return boxes
}

function only(boxes: Box[], ...names: string[]): Box {
  const [box, other] = boxes.filter(({ name }) => names.includes(name))
  if (!box || other) throw new Error(`it needs one box ${names.join(' or ')}`)
  return box
}

const rootOf = (bytes: Uint8Array) => childrenOf(bytes, { body: 0, end: bytes.length })
const descend = (bytes: Uint8Array, from: Box, ...path: string[]) =>
  path.reduce((box, name) => only(childrenOf(bytes, box), name), from)
const kindOf = (bytes: Uint8Array, track: Box) => asciiAt(bytes, descend(bytes, track, 'mdia', 'hdlr').body + 8, 4)

/** Cleans the box `moov` in place. It returns where the samples of the remaining tracks are, in order. */
function cleanIndex(bytes: Uint8Array, tracks: string[]): { kept: Chunk[]; hasOthers: boolean } {
  const moov = only(rootOf(bytes), 'moov')
  const all = childrenOf(bytes, moov).filter(({ name }) => name === 'trak')
  let others = 0
  const chunks = all.flatMap(track => {
    const kind = kindOf(bytes, track)
    const table = descend(bytes, track, 'mdia', 'minf', 'stbl')
    const isKept = tracks.includes(kind)
    const found = chunksOf(bytes, table, isKept)
    // References are erased because they can name an erased track. Only the transparency track needs its reference.
    if (kind !== 'auxv') for (const box of childrenOf(bytes, track)) if (box.name === 'tref') erase(bytes, box)
    if (isKept) cleanFormats(bytes, descend(bytes, table, 'stsd'), kind !== 'soun')
    else {
      erase(bytes, track)
      others++
    }
    return found
  })
  if (others === all.length) throw new Error('it has nothing to play')
  clean(bytes, moov)
  return { kept: joinKept(chunks), hasOthers: others > 0 }
}

function cleanFragment(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  clean(bytes, only(rootOf(bytes), 'moof'))
  return bytes
}

function clean(bytes: Uint8Array, box: Box): void {
  const { name, body, end } = box
  const kept = KEPT[name]
  if (kept) for (const child of childrenOf(bytes, box)) (kept.includes(child.name) ? clean : erase)(bytes, child)
  // The times of creation and modification.
  else if (['mvhd', 'tkhd', 'mdhd'].includes(name))
    bytes.fill(0, body + 4, Math.min(end, body + (bytes[body] ? 20 : 12)))
  // The maker and the name of the software.
  else if (name === 'hdlr') bytes.fill(0, body + 12, end)
}

/** Erases the maker of each codec, and for pictures its name. */
function cleanFormats(bytes: Uint8Array, stsd: Box, isVisual: boolean): void {
  for (const { body, end } of childrenOf(bytes, { body: stsd.body + 8, end: stsd.end })) {
    const format = bytes.subarray(body, end).fill(0, 12, 16)
    if (isVisual) format.fill(0, 42, 74)
  }
}

function erase(bytes: Uint8Array, { start, body, end }: Box): void {
  write(bytes, start + 4, 'free').fill(0, body, end)
}

/** Reads a track's tables: where each chunk starts, how many samples it has, and how large they are. */
function chunksOf(bytes: Uint8Array, table: Box, isKept: boolean): Chunk[] {
  const boxes = childrenOf(bytes, table)
  const open = ({ body, end }: Box) => viewOf(bytes.subarray(body + 4, end))
  const starts = only(boxes, 'stco', 'co64')
  const [offsets, runs, sizes] = [open(starts), open(only(boxes, 'stsc')), open(only(boxes, 'stsz'))]
  // With one size for all samples, as in uncompressed sound, that size need not be in bytes.
  const hasSizes = sizes.getUint32(0) === 0
  const chunks: Chunk[] = []
  for (let i = 0, run = 0, sample = 0; i < offsets.getUint32(0); i++) {
    while (run + 1 < runs.getUint32(0) && runs.getUint32(4 + 12 * (run + 1)) <= i + 1) run++
    const start = starts.name === 'co64' ? Number(offsets.getBigUint64(4 + 8 * i)) : offsets.getUint32(4 + 4 * i)
    let end = hasSizes ? start : Infinity
    for (let left = hasSizes ? runs.getUint32(8 + 12 * run) : 0; left > 0 && sample < sizes.getUint32(4); left--)
      end += sizes.getUint32(8 + 4 * sample++)
    if (end > start) chunks.push({ start, end, isKept })
  }
  return chunks
}

/** Returns the kept chunks in order, merging those that touch. */
function joinKept(chunks: Chunk[]): Chunk[] {
  const joined: Chunk[] = []
  for (const [i, { start, end: stated, isKept }] of chunks.sort((a, b) => a.start - b.start).entries()) {
    if (!isKept) continue
    const end = stated === Infinity ? (chunks[i + 1]?.start ?? Infinity) : stated
    const last = joined.at(-1)
    if (last && start <= last.end) last.end = Math.max(last.end, end)
    else joined.push({ start, end, isKept })
  }
  return joined
}

async function read(file: Blob, start: number, end: number): Promise<Uint8Array<ArrayBuffer>> {
  if (end - start > MAX_INDEX_BYTES) throw new Error('its index is too large')
  return new Uint8Array(await file.slice(start, end).arrayBuffer())
}

function write<T extends Uint8Array>(bytes: T, at: number, text: string): T {
  bytes.set(new TextEncoder().encode(text), at)
  return bytes
}
