// The questions that an app can ask about a conversation's messages. Each row is an operation of the device, which
// takes the conversation's id in place of `history`, and runs once the index is up to date.
import { hasIrreplaceable, offerAgain } from '../catchup/resend.js'
import type { History } from '../messages/history.js'
import { departuresIn, messagesOf } from './former.js'
import { View } from './view.js'

export const QUERIES = {
  departures: departuresIn,
  messagesOf,
  offerAgain,

  async entry(history: History, id: string) {
    const view = new View(history)
    const message = await view.find(id)
    return message && message.row.erased !== 'expired' ? view.entryOf(message) : undefined
  },

  /** Returns the pins whose messages were deleted or have expired. */
  async erasedPins(history: History) {
    const erased: string[] = []
    for (const id of history.state.current.info.pins ?? [])
      if ((await new View(history).find(id))?.row.erased) erased.push(id)
    return erased
  },

  async needsBackup(history: History) {
    for (const owner of history.chain()) if (await hasIrreplaceable(owner)) return true
    return false
  },
} satisfies Record<string, Question>

export type Question = (history: History, ...args: never[]) => unknown

export type Queries = {
  [Name in keyof typeof QUERIES]: (typeof QUERIES)[Name] extends (history: History, ...args: infer A) => infer R
    ? (convoId: string, ...args: A) => Promise<Awaited<R>>
    : never
}
