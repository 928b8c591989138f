// Counts the different bars, questions and warnings that each person meets, on all their devices together.
import type { Screen } from './screen.js'
import { makesAdmin, type Truth } from './truth.js'

export const MAX_MET = 5

/** Two texts are the same only if nothing but their names, dates and numbers differ. */
const wordingOf = (text: string) =>
  text
    .replace(/…(,? (and )?…)+/g, '…')
    .replace(/\d+ (\w+?)s?\b/g, '# $1')
    .split(/(?<=[.?]) /)[0]!

/** A warning below a message counts too. It is one with the bar that sums up the same warning for several messages. */
const nameOf = (wording: string) =>
  wording.includes('may not have')
    ? '… may not have …'
    : (/^(Not delivered|Sent, but not)/.exec(wording)?.[0] ?? wording)

/** Returns the first sentence of each one on a screen. Dialogs do not count, because the person has opened them. */
export const metOn = ({ wordings = [], warnings = [] }: Screen): string[] =>
  [...wordings, ...warnings].map(wordingOf).map(nameOf)

/** An ordinary member is an admin of no group. */
export const isOrdinary = (person: string, truth: Truth): boolean =>
  !truth.all('added', 'appointed').some(fact => fact.who === person && makesAdmin(fact))
