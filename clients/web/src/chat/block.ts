import type { Catbird, Conversation } from '@catbird/client'
import { isMember } from './rights.js'

/** Blocks an account. It also leaves their direct conversation, which a block alone would let continue. */
export async function blockIn(chat: Conversation, me: Catbird, did: string): Promise<void> {
  await me.block(did)
  if (chat.info.directWith === did && isMember(chat.info)) await chat.leave()
}
