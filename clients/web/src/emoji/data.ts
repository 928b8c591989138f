// The list of emoji, which the build takes from Emojibase.
import { emojiFile, pickLanguage } from '../text/languages.js'
import { currentLanguage, t } from '../text/translate.js'

export interface Emoji {
  text: string
  label: string
  /** Further words by which the search finds the emoji. */
  tags: string
  /** The version of Unicode Emoji that has added it. */
  version: number
  /** The variants from the lightest to the darkest skin. */
  tones?: string[]
}

export interface Category {
  name: string
  emoji: Emoji[]
}

const TIMEOUT_MS = 30_000
/** Every system that can run the app has the emoji before this version. */
const RECENT_VERSION = 13

let loaded: { file: string; categories: Category[] } | undefined

async function fetchEmoji(file: string): Promise<Category[]> {
  const response = await fetch(file, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => undefined)
  if (!response?.ok) throw new Error(t('The emoji cannot be loaded. Check your connection, and try again.'))
  return (await response.json()) as Category[]
}

/** Fetches the emoji, and adds the search words of the browser's language if the user has chosen another one. */
async function fetchWithOwnWords(file: string): Promise<Category[]> {
  const ownFile = emojiFile(pickLanguage('', navigator.languages).tag)
  const [categories, own] = await Promise.all([
    fetchEmoji(file),
    ownFile === file ? [] : fetchEmoji(ownFile).catch(() => []),
  ])
  const words = new Map(own.flatMap(({ emoji }) => emoji).map(({ text, label, tags }) => [text, ` ${label} ${tags}`]))
  for (const one of categories.flatMap(({ emoji }) => emoji)) one.tags += words.get(one.text) ?? ''
  return categories
}

/** Fetches the emoji from the app's folder, and leaves out those that this device cannot draw. */
export async function loadEmoji(): Promise<Category[]> {
  const file = emojiFile(currentLanguage())
  if (loaded?.file === file) return loaded.categories
  const categories = await fetchWithOwnWords(file)
  const context = document.createElement('canvas').getContext('2d')
  if (context) context.font = `16px ${getComputedStyle(document.body).getPropertyValue('--emoji-font')}`
  // A missing emoji is drawn as a narrow box, or as its parts.
  const widthOf = (text: string) => context?.measureText(text).width
  const usual = widthOf('🥑')
  const isDrawn = ({ text, version }: Emoji) => version < RECENT_VERSION || widthOf(text) === usual
  loaded = { file, categories: categories.map(({ name, emoji }) => ({ name, emoji: emoji.filter(isDrawn) })) }
  return loaded.categories
}

const TO_KATAKANA = 0x60

const wordsIn = (text: string) =>
  text
    .toLowerCase()
    .normalize('NFD')
    .replace(/\p{M}/gu, '')
    .replaceAll('œ', 'oe')
    .replaceAll('ß', 'ss')
    .replace(/[ぁ-ゖ]/g, hiragana => String.fromCharCode(hiragana.charCodeAt(0) + TO_KATAKANA))
    .split(/[\s:,_“”-]+/)
    .filter(Boolean)

/**
 * Returns the emoji that match the start of a word for each word of the query. Matches of whole words rank first, and
 * then matches in the name.
 */
export function findEmoji(all: Emoji[], query: string): Emoji[] {
  const wanted = wordsIn(query)
  const hasAll = (words: string[]) => wanted.every(start => words.some(word => word.startsWith(start)))
  const ranked = all.flatMap(emoji => {
    const name = wordsIn(emoji.label)
    const words = [...name, ...wordsIn(`${emoji.tags} ${emoji.text}`)]
    const merits = [name.join() === wanted.join(), wanted.every(word => words.includes(word)), hasAll(name)]
    return hasAll(words) ? [{ emoji, rank: merits.filter(Boolean).length }] : []
  })
  return ranked.sort((a, b) => b.rank - a.rank).map(({ emoji }) => emoji)
}
