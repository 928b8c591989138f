// Counts the different bars, questions and warnings that each person meets, on all their devices together.
import { BANNERS } from './questions.js'
import type { Screen } from './screen.js'
import { makesAdmin, type Truth } from './truth.js'

export const MAX_MET = 5

/** These guide the person through one task that they have begun themselves, and count as one. */
const OWN_NEW_DEVICE = ['newDevice', 'historyOffer', 'historyRequest', 'restore', 'oldDevice']

function nameOfBanner(text: string): string {
  const name = Object.entries(BANNERS).find(([, { pattern }]) => pattern.test(text))?.[0] ?? text
  return OWN_NEW_DEVICE.includes(name) ? 'own new device' : name
}

/** A warning is the same whomever it names, and whether it stands in a bar or below a message. */
const nameOfWarning = (text: string) =>
  text.includes('may not have') ? 'Missed messages' : (/^(Not delivered|Sent, but not)/.exec(text)?.[0] ?? text)

/** Returns a name for each one on a screen. Dialogs do not count, because the person has opened them. */
export const metOn = ({ banners, bars = [], warnings = [] }: Screen): string[] => [
  ...banners.map(nameOfBanner),
  ...bars,
  ...warnings.map(nameOfWarning),
]

/** An ordinary member is an admin of no group. */
export const isOrdinary = (person: string, truth: Truth): boolean =>
  !truth.all('added', 'appointed').some(fact => fact.who === person && makesAdmin(fact))
