// The file of a share. It has only keys, contents and proofs, because an archive's other fields are not signed.
import { fingerprint } from '../../account/lookups.js'
import { importKey, seal, unseal } from '../../base/bytes.js'
import { decodeCbor, encodeCbor } from '../../content/cbor.js'
import type { LeftOut } from '../../content/fold.js'
import { meaningOf } from '../../content/meaning.js'
import { contentId, roomUri } from '../../content/mimi.js'
import { damaged } from '../../files/exchange.js'
import type { DeviceKey } from '../../mls/engine.js'

export const MAX_ENTRIES = 1000
export const MAX_BYTES = 1 << 20
const KEY_BYTES = 16
const SIDES = [undefined, 'before', 'after', 'both'] as const

/** A message, an edit or a reaction. `data` is empty for the first version of an edited message. */
export interface Signed {
  author: DeviceKey
  proof: Uint8Array
  data: Uint8Array
  /** The position in the sharer's store, and the `seq` in the log. Neither is written to the file. */
  position?: number
  seq?: number
}

/** A message, followed by its latest edit and its reactions. The other fields are the sharer's unverified claims. */
export interface Thread {
  entries: Signed[]
  hasAllVotes: boolean
  leftOut?: LeftOut
}

export interface Share {
  /** How far the sharer has read the log. */
  seq: number
  /** The most important thread comes first. */
  threads: Thread[]
}

/** Returns an upper bound for what an entry adds to the file. */
export const sizeOf = ({ author, proof, data }: Signed) =>
  64 + 3 * (author.did.length + author.deviceId.length) + author.signatureKey.length + proof.length + data.length

/** Counts the entries whose `seq` is at most `upTo`. */
export const countEntries = ({ threads }: Share, upTo = Infinity) =>
  threads.flatMap(({ entries }) => entries).filter(({ seq = 0 }) => seq <= upTo).length

/** Returns the ids of the entries, and of the messages that they refer to. */
export const idsIn = ({ threads }: Share, convoId: string) =>
  threads
    .flatMap(({ entries }) => entries)
    .flatMap(({ author, data }) => [
      contentId(data, author.did, roomUri(convoId)),
      meaningOf({ data, typed: true, createdAt: '' }).target ?? '',
    ])

export async function sealShare({ seq, threads }: Share): Promise<{ bytes: Uint8Array; key: Uint8Array }> {
  const [keys, indexes] = [[] as unknown[], new Map<string, number>()]
  const write = ({ author, proof, data }: Signed) => {
    const name = fingerprint(author)
    if (!indexes.has(name)) indexes.set(name, keys.push([author.did, author.deviceId, author.signatureKey]) - 1)
    return [indexes.get(name), proof, data]
  }
  const written = threads.map(({ entries, hasAllVotes, leftOut }) => [
    entries.map(write),
    hasAllVotes,
    SIDES.indexOf(leftOut),
  ])
  const key = crypto.getRandomValues(new Uint8Array(KEY_BYTES))
  return { bytes: await seal(await importKey(key), '', encodeCbor([seq, keys, written])), key }
}

function refuse(): never {
  throw new Error('malformed')
}

const list = (value: unknown) => (Array.isArray(value) ? (value as unknown[]) : refuse())
const text = (value: unknown) => (typeof value === 'string' && value.length <= 1024 ? value : refuse())
const bytes = (value: unknown) => (value instanceof Uint8Array ? value : refuse())
const count = (value: unknown) => (Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : refuse())

/** Checks only the form, and throws FileDamaged. Later releases may add values to the end of each list. */
export async function openShare(sealed: Uint8Array, key: Uint8Array): Promise<Share> {
  try {
    const [seq, keys, threads] = list(decodeCbor(await unseal(await importKey(key), '', sealed)))
    const authors = list(keys)
      .map(list)
      .map(([did, deviceId, signed]) => ({ did: text(did), deviceId: text(deviceId), signatureKey: bytes(signed) }))
    let total = 0
    const read = ([index, proof, data]: unknown[]): Signed =>
      ++total > MAX_ENTRIES
        ? refuse()
        : { author: authors[count(index)] ?? refuse(), proof: bytes(proof), data: bytes(data) }
    const toThread = ([entries, all, sides]: unknown[]) => ({
      entries: list(entries).map(list).map(read),
      hasAllVotes: all === true,
      leftOut: SIDES.find((_, i) => i === sides),
    })
    return { seq: count(seq), threads: list(threads).map(list).map(toThread) }
  } catch {
    throw damaged('with the shared messages is malformed')
  }
}
