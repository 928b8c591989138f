// The backlink by which a message names the earlier messages of its device. See docs/protocol.md.
import { importKey, NONCE_BYTES, seal } from '../base/bytes.js'
import { decryptGcm } from '../base/crypto.js'
import { concat, Reader } from '../base/tls.js'
import type { Group } from '../mls/engine.js'

/** A backlink always has this many places, so that its size reveals nothing. */
export const BACKLINK_PLACES = 6
const NUMBER_BYTES = 6
const WORD_BYTES = 4
const PLACE_BYTES = NUMBER_BYTES + 4 * WORD_BYTES
/** This bit of a place's number says that it has an alias instead of a parent. */
const HAS_ALIAS = 2 ** 47

/** A message that the server has stored for a device. Zero means none in all fields but `number`. */
export interface Earlier {
  number: number
  epoch: number
  /** The short id of the message whose deletion by the author or an admin covers this one. */
  subject: number
  /** The short id that the subject has in a store of release 0.2. A reaction has none. */
  alias?: number
  /** For a reaction, the short id of the message that it reacts to. */
  parent: number
  /** When it disappears, in Unix seconds. */
  expires: number
}

export interface Backlink {
  number: number
  earlier: Earlier[]
}

/** Returns the last four bytes of a message's id. */
export const shortId = (id: string) => parseInt(id.slice(-2 * WORD_BYTES), 16)

/** By the peers, which all states of an epoch share. A key update keeps them too. */
const keys = new WeakMap<object, { epoch: number; key: Promise<Uint8Array> }>()

function keyOf(group: Group): Promise<Uint8Array> {
  const known = keys.get(group.peers)
  const key = known?.epoch === group.epoch ? known.key : group.exportSecret('blue.catbird.mls.link')
  keys.set(group.peers, { epoch: group.epoch, key })
  return key
}

const integer = (value: number, length: number) =>
  Array.from({ length }, (_, i) => Math.floor(value / 256 ** (length - 1 - i)) % 256)

export async function sealBacklink(group: Group, backlink: Backlink): Promise<Uint8Array> {
  const places = backlink.earlier.flatMap(({ number, epoch, subject, alias, parent, expires }) => [
    integer(alias === undefined ? number : number + HAS_ALIAS, NUMBER_BYTES),
    ...[epoch, subject, alias ?? parent, expires].map(value => integer(value, WORD_BYTES)),
  ])
  const unused = new Uint8Array((BACKLINK_PLACES - backlink.earlier.length) * PLACE_BYTES)
  return seal(
    await importKey(await keyOf(group)),
    '',
    concat([integer(backlink.number, NUMBER_BYTES), ...places, unused]),
  )
}

/** Returns undefined if the backlink is malformed. */
export async function openBacklink(group: Group, sealed: Uint8Array): Promise<Backlink | undefined> {
  try {
    const [nonce, ciphertext] = [sealed.subarray(0, NONCE_BYTES), sealed.subarray(NONCE_BYTES)]
    const reader = new Reader(await decryptGcm(await keyOf(group), nonce, new Uint8Array(), ciphertext))
    const word = () => reader.integer(WORD_BYTES)
    const backlink: Backlink = { number: reader.integer(NUMBER_BYTES), earlier: [] }
    while (!reader.done) {
      const [head, epoch, subject, other, expires] = [reader.integer(NUMBER_BYTES), word(), word(), word(), word()]
      const number = head % HAS_ALIAS
      const place = {
        number,
        epoch,
        subject,
        expires,
        ...(head < HAS_ALIAS ? { parent: other } : { alias: other, parent: 0 }),
      }
      if (number > 0 && number < backlink.number) backlink.earlier.push(place)
    }
    return backlink
  } catch {
    return undefined
  }
}
