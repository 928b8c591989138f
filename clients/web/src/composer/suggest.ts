// Whom the text before the cursor may be about to mention.
import { findMatches, type Person } from '@catbird/client'
import { search } from '../text/words.js'

/** A part of a handle, or up to five words of a name. */
const TYPED = /(?<![a-zA-Z\d/@])[@＠]([^\s@＠]{0,64}|[^\s@＠]{1,32}(?:\p{Zs}[^\s@＠]{1,32}){0,4}\p{Zs}?)$/u

/** Returns what follows the last @, if it can be a name. */
export const typedName = (before: string): string | undefined => TYPED.exec(before)?.[1]

/** A script without capitals may have no spaces either, so its words can start anywhere. */
const startsWordIn = (name: string, word: string) =>
  findMatches(name, word).some(({ start }) => !/\p{LC}/u.test(name.charAt(start - 1)))

/** Such a name is also typed without its space. */
const joined = (name: string) => name.replace(/(?<=\p{Lo})\s(?=\p{Lo})/gu, '')

/** Several words must each start a word of the name. Otherwise they are the sentence that follows a mention. */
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
