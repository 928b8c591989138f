import type { Loss } from '../mls/header.js'
import type { Change } from '../model/types.js'
import type { StateView } from '../state/state.js'

/** What a conversation needs from the other conversations of its device. */
export interface Host {
  change(convoId: string, change: Change): Promise<void>
  reportLoss(convoId: string, loss: Loss): Promise<void>
  /** Fetches the conversation's entry of getConvos in the background. */
  refetch(convoId: string): void
  wake(convoId: string): void
  stateOf(convoId: string): StateView | undefined
}
