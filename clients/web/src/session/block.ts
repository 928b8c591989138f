import type { Catbird, Conversation } from '@catbird/client'
import { wordName } from '../text/names.js'
import { t } from '../text/translate.js'
import { confirm } from '../ui/index.js'
import type { Session } from './session.js'

/** Blocks somebody from `chat` after the user has confirmed. Returns false if the user cancels. */
export async function askToBlock({ me, nameOf }: Session, chat: Conversation, did: string): Promise<boolean> {
  const text = chat.info.direct
    ? t('You leave this conversation, and they cannot invite you again.')
    : t('They cannot invite you, and your direct chat ends. You still see their messages in groups that you share.')
  if (!(await confirm({ title: t('Block {name}?', { name: nameOf(did) }), text, action: t('Block') }))) return false
  await me.block(did)
  return true
}

/** Opens the direct conversation with an account. The user must first unblock a blocked one. */
export async function openDirect(me: Catbird, did: string): Promise<Conversation | undefined> {
  if (me.online && (await me.blocks()).includes(did)) {
    const handle = await me.handleOf(did).catch(() => undefined)
    const name = handle && wordName({ ...(await me.person(did)), handle }, { standIn: handle, withHandle: true })
    const text = t('You have blocked this account. If you unblock it, it can write to you and invite you again.')
    if (
      !(await confirm({
        title: name ? t('Unblock {name}?', { name }) : t('Unblock this account?'),
        text,
        action: t('Unblock'),
      }))
    )
      return undefined
    await me.unblock(did)
  }
  return me.direct(did)
}
