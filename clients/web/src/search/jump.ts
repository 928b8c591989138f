// Takes the user from a result to its message, in a conversation that may have yet to open.
import type { Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import type { Viewport } from '../chat/viewport.js'
import { navigate, routeOf } from '../route.js'
import { toast } from '../ui/index.js'

let wanted: { chat: Conversation; id: string; query: string } | undefined
let arrive: (() => void) | undefined

export function showResult(chat: Conversation, id: string, query: string): void {
  wanted = { chat, id, query }
  navigate(routeOf(chat.id))
  arrive?.()
}

/** Lets the open conversation show the results that the user chooses. */
export function useJumps(chat: Conversation, viewport: Viewport): void {
  useLayoutEffect(() => {
    const jump = () => {
      if (wanted?.chat !== chat) return
      viewport.jumpTo(wanted.id, wanted.query).catch(toast)
      wanted = undefined
    }
    arrive = jump
    jump()
    return () => {
      if (arrive === jump) arrive = undefined
    }
  }, [viewport])
}
