// Takes the user from a result to its message, in a conversation that may have yet to open.
import type { Conversation } from '@catbird/client'
import { navigate, routeOf } from '../platform/route.js'

let wanted: { chat: Conversation; id: string; query: string } | undefined
let arrive: (() => void) | undefined

export function showResult(chat: Conversation, id: string, query: string): void {
  wanted = { chat, id, query }
  navigate(routeOf(chat.id))
  arrive?.()
}

/** Calls `show` for each result that the user chooses in a conversation. It returns a function that stops. */
export function watchJumps(chat: Conversation, show: (id: string, query: string) => void): () => void {
  const jump = () => {
    if (wanted?.chat !== chat) return
    show(wanted.id, wanted.query)
    wanted = undefined
  }
  arrive = jump
  jump()
  return () => {
    if (arrive === jump) arrive = undefined
  }
}
