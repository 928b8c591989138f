import type { Catbird, Conversation } from '@catbird/client'
import { t } from '../text/translate.js'
import { confirm } from '../ui/index.js'

/** Opens the direct conversation with an account. The user must first unblock a blocked one. */
export async function openDirect(me: Catbird, did: string): Promise<Conversation | undefined> {
  if (me.online && (await me.blocks()).includes(did)) {
    const name = await me.handleOf(did).catch(() => undefined)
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
