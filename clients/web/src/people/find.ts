// Sorts and searches people by their names.
import type { Session } from '../session/session.js'
import { currentLanguage } from '../text/translate.js'
import { MAX_QUERY_LENGTH, search } from '../text/words.js'

type Names = Pick<Session, 'nameOf' | 'personOf'>

/** Sorts DIDs by name. Each name that the app does not have yet needs a lookup. */
export function byName(dids: readonly string[], { nameOf, personOf }: Names): string[] {
  const collator = new Intl.Collator(currentLanguage(), { numeric: true })
  return dids
    .map(did => ({ did, name: personOf(did).displayName ?? nameOf(did) }))
    .sort((a, b) => collator.compare(a.name, b.name))
    .map(({ did }) => did)
}

/**
 * Extracts the words from a typed or pasted name, such as "Müller, Zoë", "@zoe.test", or a name as the app shows it.
 */
const wordsIn = (typed: string) =>
  typed
    .replace(/^\S*\/profile\//, '')
    .replaceAll('´', ' ')
    .normalize('NFKC')
    .replace(/[^\p{L}\p{M}\p{N}\p{So}\p{Cf}.]|\.(?![\p{L}\p{N}])/gu, ' ')
    .slice(0, MAX_QUERY_LENGTH)

/** Adds a spelling without spaces, hyphens and apostrophes, so that ONeil finds O'Neil. */
const spellingsOf = (name: string) => `${name} ${name.replace(/[\s'’-]/g, '')}`

/** Returns the people who have every typed word in their name, handle or `more`. Equal matches keep their order. */
export function findPeople(
  dids: readonly string[],
  typed: string,
  { nameOf, personOf }: Names,
  more: (did: string) => string = () => '',
): string[] {
  const whole = typed.trim()
  if (dids.includes(whole)) return [whole]
  const textOf = (did: string) => `${spellingsOf(personOf(did).displayName ?? nameOf(did))} ${nameOf(did)} ${more(did)}`
  const words = wordsIn(whole)
  if (words.trim()) return search(dids, did => textOf(did).replace(/[(@]/g, ' '), words)
  return /^[@＠]?$/.test(whole) ? [...dids] : []
}
