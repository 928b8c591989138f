// The questions that an app can ask about a conversation's messages. Each row is an operation of the device, which
// takes the conversation's id in place of `scrollback`, and runs once the index is up to date.
import { hasIrreplaceable, offerAgain } from '../catchup/resend.js'
import { sharersOf } from '../catchup/share/choose.js'
import type { Scrollback } from '../messages/scrollback.js'
import { departuresIn, messagesOf } from './former.js'
import { View } from './view.js'

export const QUERIES = {
  departures: departuresIn,
  messagesOf,
  offerAgain,
  sharersOf,

  async entry(scrollback: Scrollback, id: string) {
    const view = new View(scrollback)
    const message = await view.find(id)
    return message && message.row.erased !== 'expired' ? view.entryOf(message) : undefined
  },

  async needsBackup(scrollback: Scrollback) {
    for (const owner of scrollback.chain()) if (await hasIrreplaceable(owner)) return true
    return false
  },
} satisfies Record<string, Question>

export type Question = (scrollback: Scrollback, ...args: never[]) => unknown

export type Queries = {
  [Name in keyof typeof QUERIES]: (typeof QUERIES)[Name] extends (scrollback: Scrollback, ...args: infer A) => infer R
    ? (convoId: string, ...args: A) => Promise<Awaited<R>>
    : never
}
