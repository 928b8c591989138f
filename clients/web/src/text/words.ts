import { findMatches } from '@catbird/client'

export const MAX_QUERY_LENGTH = 256

const wordsOf = (query: string): string[] => query.match(/\S+/g) ?? []

/** The search ignores accents. This adds the other spelling of an umlaut, as in Müller and Mueller. */
function spelled(title: string): string {
  const lower = title.normalize('NFD').toLowerCase()
  return [title, lower.replace(/([aou])\u0308/g, '$1e'), lower.replace(/([aou])e/g, '$1')].join(' ')
}

/** Reports whether a title has every word of a query, by the rules of the search for messages. */
export const hasWords = (title: string, query: string): boolean =>
  wordsOf(query).every(word => findMatches(spelled(title), word).length > 0)

/** Like hasWords for a list. Titles whose words begin with those of the query come first, because most handles end alike. */
export function search<T>(items: readonly T[], titleOf: (item: T) => string, query: string): T[] {
  const rank = (title: string) =>
    wordsOf(query).filter(
      word => !findMatches(title, word).some(({ start }) => /^[\s-]?$/.test(title.charAt(start - 1))),
    ).length
  return items
    .map(item => ({ item, title: titleOf(item) }))
    .filter(({ title }) => hasWords(title, query))
    .map(({ item, title }) => ({ item, rank: rank(title) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)
}
