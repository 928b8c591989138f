import type { Conversation, MessageEntry } from '@catbird/client'
import { confirm } from '../ui/index.js'

/** Asks the user before an edit goes to members who could not read the message. */
export async function mayEdit(chat: Conversation, { entry, text }: { entry: MessageEntry; text: string }) {
  // If the message is gone, edit() says so.
  const count = text === entry.text ? 0 : (await chat.newcomers(entry.id).catch(() => [])).length
  if (count === 0) return true
  const who = count === 1 ? '1 member was' : `${String(count)} members were`
  return confirm({
    title: 'Send this edit to new members too?',
    text: `${who} added after you wrote this message. An edit sends its whole text to everybody. Catbird discards it for them, but another app could show it.`,
    action: 'Edit anyway',
  })
}
