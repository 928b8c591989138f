// A purge is a deletion whose target names no message, but all that one account has written up to a time.
// See docs/protocol.md.
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, toUtf8 } from '../base/bytes.js'
import { composeDeletion, type Author, type Composed } from './compose.js'

/** No message has an id that starts with this byte. */
const MARK = 'ff'
const PREFIX_DIGITS = 52
const TIME_DIGITS = 12

/** Returns how the targets of an account's purges start. */
export const purgePrefix = (did: string) => (MARK + toHex(sha256(toUtf8(did)))).slice(0, PREFIX_DIGITS)

export const purgeTarget = (prefix: string, until: number) =>
  prefix + Math.floor(until).toString(16).padStart(TIME_DIGITS, '0')

/** Returns undefined for the id of a message. `until` is in Unix milliseconds. */
export const purgeIn = (target = '') =>
  target.startsWith(MARK)
    ? { prefix: target.slice(0, PREFIX_DIGITS), until: parseInt(target.slice(PREFIX_DIGITS), 16) }
    : undefined

export const composePurge = (author: Author, did: string, until: number): Composed =>
  composeDeletion(author, { replaces: purgeTarget(purgePrefix(did), until) }, { purges: { did, until } })
