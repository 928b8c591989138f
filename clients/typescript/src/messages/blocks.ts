// Divides the messages of a conversation into blocks of up to 1,024, which a backup writes again only if they change.
import type { Progress } from './scrollback.js'
import type { Location } from './messages.js'

const POSITIONS = 1024
/** The last block is cut into pieces, so that a new message costs a small one. Four small ones become a large one. */
const [LARGE_PIECE, SMALL_PIECE] = [256, 64]
/** A page of imported messages has up to 128. */
const PAGES = 8

/** A page of the imported messages, and a position of the stored ones. */
export interface Bound {
  page: number
  position: number
}

export interface Block {
  name: string
  /** It changes when the block gains or loses content. */
  version: string
  from: Bound
  until: Bound
  /** The names of the pieces that it has absorbed. */
  replaces?: string[]
}

const roundDown = (position: number, size: number) => position - (position % size)

const importedName = (page: number) => `i${String(Math.floor(page / PAGES))}`

/** The first piece of a block has the block's name. */
const storedName = (start: number) =>
  `s${String(Math.floor(start / POSITIONS))}${start % POSITIONS > 0 ? `.${String(start % POSITIONS)}` : ''}`

/** Only one block has pieces at a time, so all blocks share these counters. */
const pieceCounter = (position: number) => `p${String(roundDown(position % POSITIONS, SMALL_PIECE))}`

/** Returns the keys of `erasures` that count an erasure at this location. */
export function countersOf({ position, offset }: Location, { position: end }: Pick<Progress, 'position'>): string[] {
  if (offset !== undefined) return [importedName(position)]
  const block = storedName(roundDown(position, POSITIONS))
  return position < roundDown(end, POSITIONS) ? [block] : [block, pieceCounter(position)]
}

/** Returns the blocks of the imported messages, and then those of the stored ones. */
export function blocksOf({ imports, cleared, position: end, erasures, joinedAt }: Progress): Block[] {
  // A conversation that was forgotten starts at position 0 again, in a later membership.
  const versionOf = (from: number, until: number, erased?: number | string) => [from, until, erased, joinedAt].join()
  const blocks = cut(imports.first, imports.end, PAGES).map(([from, until]): Block => {
    const name = importedName(from)
    const version = versionOf(from, until, erasures?.[name])
    return { name, version, from: { page: from, position: 0 }, until: { page: until, position: 0 } }
  })
  for (let from = cleared?.position ?? 0; from < end;) {
    const size = [POSITIONS, LARGE_PIECE].find(size => from < roundDown(end, size)) ?? SMALL_PIECE
    const start = roundDown(from, size)
    const [name, until] = [storedName(start), Math.min(start + size, end)]
    const pieces = cut(start, until, SMALL_PIECE).map(([first]) => first)
    const erased =
      size === POSITIONS ? erasures?.[name] : JSON.stringify(pieces.map(first => erasures?.[pieceCounter(first)] ?? 0))
    const range = { from: { page: 0, position: from }, until: { page: 0, position: until } }
    blocks.push({ name, version: versionOf(from, until, erased), ...range, replaces: pieces.slice(1).map(storedName) })
    from = until
  }
  return blocks
}

/** Cuts a range at the multiples of `size`. */
function cut(from: number, until: number, size: number): [number, number][] {
  const ranges: [number, number][] = []
  while (from < until) ranges.push([from, (from = Math.min(until, from - (from % size) + size))])
  return ranges
}
