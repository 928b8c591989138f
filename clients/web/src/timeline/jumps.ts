import type { Conversation } from '@catbird/client'
import { useLayoutEffect } from 'preact/hooks'
import { watchJumps } from '../session/jump.js'
import { toast } from '../ui/index.js'
import type { Viewport } from './viewport.js'

/** Lets the open conversation show the results that the user chooses. */
export function useJumps(chat: Conversation, viewport: Viewport): void {
  useLayoutEffect(() => watchJumps(chat, (id, query) => void viewport.jumpTo(id, query).catch(toast)), [viewport])
}
