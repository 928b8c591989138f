// Recovery codes: 30 random symbols (142 bits) and 2 that check them, in groups of four.
import { sha256 } from '@noble/hashes/sha2.js'
import { toUtf8 } from '../base/bytes.js'
import { CatbirdError } from '../base/errors.js'

/** No two of these symbols look alike, in print or in handwriting. */
const ALPHABET = '0123456789ACDEFHJKMNPRTVWXY'
const RANDOM_SYMBOLS = 30
const SYMBOLS = RANDOM_SYMBOLS + 2
const MAX_TYPED_LENGTH = 1000

/** What people type for a symbol: Latin letters that resemble it, and its twins on Cyrillic and Greek keyboards. */
const LOOK_ALIKES = {
  0: 'OQ\u00d8\u041e\u039f',
  1: 'IL|\u0406\u0399',
  2: 'Z\u0396',
  3: '\u0417',
  5: 'S\u0405',
  6: 'G',
  8: 'B\u0412\u0392',
  A: '\u0410\u0391',
  C: '\u0421',
  E: '\u0415\u0395',
  H: '\u041d\u0397',
  J: '\u0408',
  K: '\u041a\u039a',
  M: '\u041c\u039c',
  N: '\u039d',
  P: '\u0420\u03a1',
  T: '\u0422\u03a4',
  V: 'U',
  X: '\u0425\u03a7\u00d7',
  Y: '\u0423\u03a5',
}

const symbolFor = (typed: string) => Object.entries(LOOK_ALIKES).find(([, all]) => all.includes(typed))?.[0] ?? typed
const symbolAt = (value: number) => ALPHABET.charAt(value % ALPHABET.length)
const checkSymbols = (symbols: string) => Array.from(sha256(toUtf8(symbols)).subarray(0, 2), symbolAt).join('')

/** Returns a new code, such as 7K2M-0XWA-…, which can serve many archives. Nobody can open them without it. */
export function newRecoveryCode(): string {
  let symbols = ''
  while (symbols.length < RANDOM_SYMBOLS) {
    const [value = 0] = crypto.getRandomValues(new Uint8Array(1))
    if (value < 256 - (256 % ALPHABET.length)) symbols += symbolAt(value) // Higher values would favor some symbols.
  }
  return (symbols + checkSymbols(symbols)).replace(/.{4}(?!$)/g, '$&-')
}

/** Returns the secret of a code as a person has typed or pasted it, or throws WrongRecoveryCode. */
export function secretOf(code: unknown): Uint8Array {
  const wrong = (message: string) => new CatbirdError('WrongRecoveryCode', message)
  const expected = `a recovery code has ${String(SYMBOLS)} letters and digits`
  if (typeof code !== 'string' || code.length > MAX_TYPED_LENGTH) throw wrong(expected)
  const typed = code
    .normalize('NFKD')
    .toUpperCase()
    .replace(/[\s\p{C}\p{M}\p{P}`\u2212\u30fc]/gu, '')
  const symbols = Array.from(typed, symbolFor)
  if (symbols.length !== SYMBOLS) throw wrong(`${expected}, but this one has ${String(symbols.length)}`)
  const clean = symbols.join('')
  if (clean.slice(RANDOM_SYMBOLS) !== checkSymbols(clean.slice(0, RANDOM_SYMBOLS)))
    throw wrong('the recovery code has a typing error')
  return toUtf8(clean)
}
