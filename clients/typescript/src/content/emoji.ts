import { sha256 } from '@noble/hashes/sha2.js'
import { toUtf8 } from '../base/bytes.js'

/** The reactions that choose an option. Only their sender can take them back. */
export const CHOICES = [...Array.from('123456789', digit => `${digit}\ufe0f\u20e3`), '🔟']

/** Returns the form in which to compare emoji. Keyboards differ in whether they add a variation selector. */
export const emojiKey = (emoji: string): string => emoji.replaceAll('\ufe0f', '').normalize()

export const isChoice = (emoji = '') => CHOICES.some(other => emojiKey(other) === emojiKey(emoji))

/** Tells the account's other devices which emoji was taken back from a message, without storing the emoji. */
export const markOf = (target: string, emoji = '') =>
  new DataView(sha256(toUtf8(target + emojiKey(emoji))).buffer).getUint32(0)
