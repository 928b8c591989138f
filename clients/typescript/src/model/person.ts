// What an account says about itself, and the rules that keep its name from passing for something else.
import type { Picture } from './types.js'

/** An account as apps show it. Anybody can choose any name and picture, so show the handle with them. */
export interface Person {
  did: string
  /** The handle, if it was verified at the last lookup. */
  handle?: string
  /** One line without control characters, which looks neither like a handle nor like "You". */
  displayName?: string
  picture?: Picture
}

/** The public profile of an account. The client trusts none of it. */
export interface PublicProfile {
  displayName?: string
  /** Changes when the picture does. */
  pictureId?: string
}

/** The limits of app.bsky.actor.profile. */
const MAX_NAME_CHARACTERS = 64
export const MAX_PORTRAIT_BYTES = 1_000_000

const MAX_READ_LENGTH = 640
const BLANKS = /[\s\p{Cc}\u2800]+/gu
/** Emoji and some scripts need the joiners and the selector of the colored form. */
const INVISIBLE = /(?!\u200c|\u200d|\ufe0f)[\p{Cf}\p{Cs}\p{Co}\p{Default_Ignorable_Code_Point}]/gu
/** More marks on one letter draw over the neighboring lines. */
const STACKED_MARKS = /(\p{M}{3})[\p{M}\p{Cf}]+/gu

// These apply to a skeleton, and include the letters and dots of other scripts that look the same.
const DOT = /[.\u3002\u0660\u06f0\u0701\u0702\ua4f8\ua60e]/u
/** Only scripts with two cases, and Lisu, have letters that look like those of a handle. */
const DOTTED = /@?[\p{LC}\p{N}\ua4d0-\ua4f7-]+(\.[\p{LC}\p{N}\ua4d0-\ua4f7-]+)+/gu
const USUAL_ENDING = /\.(app|blue|c[o0]m?|dev|example|i[o0]|me|net|[o0]rg|team|test|xyz)$|\.bsky\.|s[o0]cia[il1]$/i
const LIKE_ID = /^\P{L}*@\S|\bdid:\w+:/iu
const LIKE_YOU = /^(only)?[yуүγυʏꭹꓬ][o0оοօᴏꓳ][uυսᴜʋцꓴ]$/u
/** What can set a word apart, as in "Bob (you)" or "You: hello". */
const SEPARATOR = /[:,;/|&·•\p{Ps}\p{Pe}]|\s\p{Pd}|\p{Pd}\s|\sand\s/u

const skeletonOf = (name: string) => name.normalize('NFKD').replace(/[\p{M}\p{Cf}]/gu, '')

/** Handles are shown in lower case, so capitals as in "Dr.Smith" mark a name, unless it ends as handles do. */
function isLikeHandle(skeleton: string): boolean {
  const words = skeleton.split(DOT).join('.').match(DOTTED) ?? []
  const hasEnding = (word: string) => /\.(?=[^.]*\p{L})[^.]{2}/u.test(word)
  const isName = (word: string) => word.split('.').every(part => /^\p{Lu}/u.test(part)) && !USUAL_ENDING.test(word)
  return LIKE_ID.test(skeleton) || words.some(word => hasEnding(word) && !isName(word))
}

/** "You" is also a name, and a syllable of others. It passes for the user where it stands alone or starts a sentence. */
function isLikeUser(skeleton: string): boolean {
  const name = skeleton.toLowerCase()
  const subject = /^\S+(?= \p{Ll})/u.exec(skeleton)?.[0].toLowerCase() ?? ''
  return [name, subject, ...name.split(SEPARATOR)].some(part => LIKE_YOU.test(part.replace(/[^\p{L}0]/gu, '')))
}

/** Returns one line of limited length, without the characters that hide text or change its direction. */
export function toLabel(text: unknown): string {
  if (typeof text !== 'string') return ''
  const line = text.slice(0, MAX_READ_LENGTH).replace(INVISIBLE, '').replace(BLANKS, ' ').replace(STACKED_MARKS, '$1')
  return Array.from(line.trim()).slice(0, MAX_NAME_CHARACTERS).join('').trim()
}

/** Returns undefined for a name that shows nothing, or that readers could take for a handle or for themselves. */
export function toDisplayName(text: unknown): string | undefined {
  const name = toLabel(text)
  const skeleton = skeletonOf(name)
  const isVisible = /[\p{L}\p{N}\p{S}]/u.test(skeleton)
  return isVisible && !isLikeHandle(skeleton) && !isLikeUser(skeleton) ? name : undefined
}
