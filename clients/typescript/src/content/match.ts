// Compares text the way people search: without case, accents, or the width of characters.
import { CatbirdError } from '../base/errors.js'
import type { Person } from '../model/person.js'
import type { Attachment } from '../model/types.js'

const MAX_QUERY_LENGTH = 256
const MAX_MATCHES = 100
/** Positions are worked out only for the pieces of a long text that have a match. */
const PIECE = 4096

const NOT_ASCII = /\P{ASCII}/u
/**
 * Accents, the optional vowels of Hebrew and Arabic, and invisible characters. Other marks, such as dakuten and the
 * vowels of Indic scripts, make a different word. So does the breve of й.
 */
const IGNORED =
  /(?!(?<=и)\u0306)(?=\p{Mn})[\u0300-\u036f\u0591-\u05c7\u064b-\u065f\u1dc0-\u1dff\u1ab0-\u1aff]|\u0670|\u0640|\p{DI}/gu
/** What Unicode does not decompose, and what keyboards type differently. */
const SPELLINGS: Partial<Record<string, string>> = {
  ...{ ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ħ: 'h', ı: 'i', ς: 'σ' },
  ...{ '‘': "'", '’': "'", '“': '"', '”': '"' },
}
const RESPELLED = new RegExp(`[${Object.keys(SPELLINGS).join('')}]`, 'g')
/** A character with what combines with it: marks, half-width dakuten, and the later parts of a Hangul syllable. */
const CHARACTER = /.(?:\p{M}|[\uff9e\uff9f]|[\u1160-\u11ff])*/gsu

/** A part of a text, in UTF-16 code units. `end` is exclusive. */
export interface Match {
  start: number
  end: number
}

function simplify(text: string): string {
  if (!NOT_ASCII.test(text)) return text.toLowerCase()
  const bare = text.normalize('NFKD').toLowerCase().replace(IGNORED, '')
  // Composing again keeps か from matching the start of が.
  return bare.replace(RESPELLED, letter => SPELLINGS[letter] ?? letter).normalize('NFC')
}

/** Returns the words of a query, in the form that hasTerms() takes. */
export function termsOf(query: unknown): string[] {
  if (typeof query !== 'string' || query.length > MAX_QUERY_LENGTH)
    throw new CatbirdError('InvalidRequest', `a query is a string of at most ${String(MAX_QUERY_LENGTH)} characters`)
  return [...new Set(simplify(query).match(/\S+/g))]
}

interface Content {
  text: string
  files: Attachment[]
}

/** Returns what a search looks at. The index stores it, so a change of the rules needs a migration. */
export const searchTextOf = ({ text, files }: Content): string =>
  simplify(files.reduce((joined, { name }) => `${joined}\n${name}`, text))

/** For each term, at the same index, the `@handle` of each name that contains it, and the file name of each such label. */
export type MentionsByTerm = string[][]

export function mentionsByTerm(
  terms: string[],
  people: readonly Person[],
  labels: Record<string, string>,
): MentionsByTerm {
  const named = people.flatMap(({ handle, displayName }) =>
    handle && displayName ? { mention: `@${simplify(handle)}`, name: simplify(displayName) } : [],
  )
  for (const [label, start] of Object.entries(labels))
    named.push({ mention: `\n${simplify(start)}`, name: simplify(label) })
  return terms.map(term => named.flatMap(({ mention, name }) => (name.includes(term) ? mention : [])))
}

/** Reports whether a result of searchTextOf() has each term, or one of its mentions. */
export const includesTerms = (text: string, terms: string[], mentions?: MentionsByTerm): boolean =>
  terms.every((term, i) => text.includes(term) || mentions?.[i]?.some(mention => text.includes(mention)))

/** Reports whether each term is somewhere in the text or in the name of a file. */
export const hasTerms = (content: Content, terms: string[], mentions?: MentionsByTerm): boolean =>
  includesTerms(searchTextOf(content), terms, mentions)

/** Returns the first 100 places where search() finds a word of the query in a text. They do not overlap. */
export function findMatches(text: string, query: string): Match[] {
  const terms = termsOf(query)
  const matches: Match[] = []
  for (let at = 0; at < text.length && matches.length <= MAX_MATCHES; at += PIECE) {
    for (const { start, end } of matchesIn(text.slice(at, at + PIECE + 4 * MAX_QUERY_LENGTH), terms)) {
      if (start >= PIECE) break
      const last = matches.at(-1)
      if (last && at + start <= last.end) last.end = Math.max(last.end, at + end)
      else matches.push({ start: at + start, end: at + end })
    }
  }
  return matches.slice(0, MAX_MATCHES)
}

function matchesIn(piece: string, terms: string[]): Match[] {
  const whole = simplify(piece)
  if (!terms.some(term => whole.includes(term))) return []
  let simple = ''
  /** The character of the piece from which each code unit of `simple` comes. */
  const origins: Match[] = []
  for (const { 0: character, index } of piece.matchAll(CHARACTER)) {
    simple += simplify(character)
    while (origins.length < simple.length) origins.push({ start: index, end: index + character.length })
  }
  const matches: Match[] = []
  for (const term of terms) {
    for (let at = simple.indexOf(term); at >= 0; at = simple.indexOf(term, at + term.length)) {
      const [first, last] = [origins[at], origins[at + term.length - 1]]
      if (first && last) matches.push({ start: first.start, end: last.end })
    }
  }
  return matches.sort((a, b) => a.start - b.start)
}
