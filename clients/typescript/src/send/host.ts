import type { MessagesView } from '../messages/messages.js'
import type { Loss } from '../mls/header.js'
import type { Change } from '../model/changes.js'
import type { Find } from '../state/chain.js'

/** What a conversation needs from the other conversations of its device. */
export interface Host {
  change(convoId: string, change: Change): Promise<void>
  reportLoss(convoId: string, loss: Loss): Promise<void>
  /** Fetches the conversation's entry of getConvos in the background. */
  refetch(convoId: string): void
  /** Returns the accounts that have a valid request to join, and were not members before. */
  newcomersTo(convoId: string, all: boolean): Promise<string[]>
  wake(convoId: string): void
  messagesOf(convoId: string): MessagesView | undefined
  snapshotOf: Find
}
