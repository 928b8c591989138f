import { findMatches } from '@catbird/client'

export const MAX_QUERY_LENGTH = 256

/** Reports whether a title has every word of a query, by the rules of the search for messages. */
export const hasWords = (title: string, query: string): boolean =>
  (query.match(/\S+/g) ?? []).every(word => findMatches(title, word).length > 0)
