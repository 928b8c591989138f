// The questions that an app can ask about a conversation's messages. Each row is an operation of the device, which
// takes the conversation's id in place of `history`, and runs once the index is up to date.
import { hasIrreplaceable, offerAgain } from '../catchup/resend.js'
import { sharersOf } from '../catchup/share/choose.js'
import type { History } from '../messages/history.js'
import { departuresIn, messagesOf } from './former.js'
import { View } from './view.js'

export const QUERIES = {
  departures: departuresIn,
  messagesOf,
  offerAgain,
  sharersOf,

  async entry(history: History, id: string) {
    const view = new View(history)
    const message = await view.find(id)
    return message && message.row.erased !== 'expired' ? view.entryOf(message) : undefined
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
