// Suggests people for the mention that the user is typing.
import { findMatches, type Person } from '@catbird/client'
import { search } from '../text/words.js'

/** A part of a handle, or up to five words of a name. */
const TYPED = /(?<![a-zA-Z\d/@])[@＠]([^\s@＠]{0,64}|[^\s@＠]{1,32}(?:\p{Zs}[^\s@＠]{1,32}){0,4}\p{Zs}?)$/u

/** Returns what follows the last @, if it can be a name. */
export const typedName = (before: string): string | undefined => TYPED.exec(before)?.[1]

/**
 * Reports whether `word` starts a word of `name`. Scripts without capitals may lack spaces, so there any position
 * counts.
 */
const startsWordIn = (name: string, word: string) =>
  findMatches(name, word).some(({ start }) => !/\p{LC}/u.test(name.charAt(start - 1)))

/** Removes the spaces between letters of a script without capitals, because people also type such names unspaced. */
const joined = (name: string) => name.replace(/(?<=\p{Lo})\s(?=\p{Lo})/gu, '')

/**
 * Returns the people who match the typed text. If it has several words, each must start a word of the name. Otherwise
 * the words are probably the sentence that follows a mention.
 */
export function suggest(people: Person[], typed: string): Person[] {
  const words = typed.split(/\s/)
  if (people.some(({ handle = '' }) => typed === `${handle} `)) return [] // The mention is complete.
  if (words.length > 1)
    return people.filter(({ displayName = '' }) => words.every(word => !word || startsWordIn(displayName, word)))
  return search(
    people,
    ({ handle = '', displayName = '' }) => `${displayName} ${joined(displayName)} ${handle}`,
    typed,
  ).sort((a, b) => Number(b.handle === typed) - Number(a.handle === typed))
}
