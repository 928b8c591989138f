import type { Conversation, MessageEntry } from '@catbird/client'
import { t } from '../text/translate.js'
import { confirm } from '../ui/index.js'

/** Asks the user before an edit goes to members who could not read the message. */
export async function mayEdit(chat: Conversation, { entry, text }: { entry: MessageEntry; text: string }) {
  // If the message is gone, edit() reports the error later.
  const count = text === entry.text ? 0 : (await chat.newcomers(entry.id).catch(() => [])).length
  if (count === 0) return true
  return confirm({
    title: t('Send this edit to new members too?'),
    text: t(
      '{count, plural, one {# member was} other {# members were}} added after you wrote this message. An edit sends its whole text to everybody. Catbird discards it for them, but another app could show it.',
      { count },
    ),
    action: t('Edit anyway'),
  })
}
