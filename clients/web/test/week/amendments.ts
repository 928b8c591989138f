// Judges what happens to a message after it is sent: quotes, edits, reactions, its deletion and its timer.
import type { Viewer } from './lines.js'
import type { Message } from './screen.js'
import { labelOf, type Said } from './truth.js'

export const DELETED = 'This message was deleted.'

/** Returns for how many deleted messages a text stands. Those of a removed member share one line. */
export const deletionsIn = (text: string) =>
  [DELETED, 'An admin deleted this message.'].includes(text)
    ? 1
    : Number(/^(?:\d+ messages were deleted|An admin deleted \d+ messages)\.$/.test(text) && /\d+/.exec(text)?.[0])

const [GONE, ELSEWHERE] = ['This message is gone.', 'This message is not on this device.']

/** Returns what was never true of a message. */
export function falseIn(entry: Message, said: Said, { truth, since }: Viewer): string[] {
  const { quote, reactions = {} } = entry
  const quotes: (string | undefined)[] = said.replyTo
    ? [...truth.versionsOf(said.replyTo), GONE, ELSEWHERE]
    : [undefined]
  const given = (emoji: string) => truth.about(said, 'reacted').filter(fact => fact.emoji === emoji).length
  return Object.entries({
    [`the quote ${quote}`]: !quotes.includes(quote),
    'the mark of an edit': !!entry.edited !== (entry.text !== said.text),
    'a reaction that nobody gave': Object.entries(reactions).some(([emoji, count]) => count > given(emoji)),
    'a timer that nobody set': entry.disappears && !truth.timerOf(said),
    'it has expired': truth.about(said, 'expired').some(({ end }) => end <= since),
  }).flatMap(([what, isFalse]) => (isFalse ? [what] : []))
}

/** Returns what is out of date. That is a fault once the device has caught up. */
export function staleIn(entry: Message, said: Said, { truth, device }: Viewer): string[] {
  const { quote, reactions = {} } = entry
  const due = truth.about(said, 'reacted').filter(fact => truth.hasReached(device, fact))
  const quotesOf = (original: Said) => [
    ...truth.currentVersions(device, original),
    ...(truth.mayBeGone(original) ? [GONE] : []),
    ...(truth.messagesFor(device, said.chat).includes(original) ? [] : [ELSEWHERE]),
  ]
  return Object.entries({
    'its text': !truth.currentVersions(device, said).includes(labelOf(entry)),
    [`the quote ${quote}`]: said.replyTo && !quotesOf(said.replyTo).includes(quote ?? ''),
    'its reactions': due.some(({ emoji }) => (reactions[emoji] ?? 0) < due.filter(fact => fact.emoji === emoji).length),
    'it does not disappear': truth.timerOf(said) && !entry.disappears,
  }).flatMap(([what, isStale]) => (isStale ? [what] : []))
}
