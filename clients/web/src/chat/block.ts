import type { Catbird, Conversation } from '@catbird/client'
import { confirm } from '../ui/index.js'

/** Blocks an account. It also leaves their direct conversation, which a block alone would let continue. */
export async function blockAccount(me: Catbird, did: string): Promise<void> {
  await me.block(did)
  for (const chat of me.inbox()) if (chat.info.directWith === did && chat.info.accepted) await chat.leave()
}

/** Opens the direct conversation with an account. A blocked one could write there, so the user must unblock it first. */
export async function openDirect(me: Catbird, did: string): Promise<Conversation | undefined> {
  if (me.online && (await me.blocks()).includes(did)) {
    const name = (await me.handleOf(did).catch(() => undefined)) ?? did
    const text = 'You have blocked this account. If you unblock it, it can write to you and invite you again.'
    if (!(await confirm({ title: `Unblock ${name}?`, text, action: 'Unblock' }))) return undefined
    await me.unblock(did)
  }
  return me.direct(did)
}
