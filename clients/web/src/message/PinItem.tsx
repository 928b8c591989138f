import { MAX_PINS, type Conversation, type MessageEntry } from '@catbird/client'
import { mayPin } from '../session/rights.js'
import { useSession } from '../session/session.js'
import { t } from '../text/translate.js'
import { confirm, toast } from '../ui/index.js'
import { MenuItem } from '../ui/Menu.js'

/** The item of a message's menu that pins or unpins it. */
export function PinItem({ chat, entry: { id } }: { chat: Conversation; entry: MessageEntry }) {
  const { me } = useSession()
  const { pins = [] } = chat.info
  if (!mayPin(chat.info, me.did)) return null
  const isPinned = pins.includes(id)
  const toggle = async () => {
    const isFull = !isPinned && (await chat.activePins()).length >= MAX_PINS
    const text = t('At most {max} messages can be pinned.', { max: MAX_PINS })
    if (isFull && !(await confirm({ title: t('Replace the oldest pin?'), text, action: t('Pin') }))) return
    if (!me.online) toast(t('The pins change when you are back online.'))
    await (isPinned ? chat.unpin(id) : chat.pin(id))
  }
  return (
    <MenuItem icon="pin" onClick={() => void toggle().catch(toast)}>
      {isPinned ? t('Unpin') : t('Pin')}
    </MenuItem>
  )
}
