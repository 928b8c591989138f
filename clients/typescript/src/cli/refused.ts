// Handles messages that the server rejected after their command had ended or their webhook had been answered.
import type { Catbird, Conversation } from '@catbird/client'
import { awaitSuccessor } from './chats.js'

/** Moves the failed messages of a replaced chat to its successor. Other failed messages are reported and discarded. */
export async function clearRefused(me: Catbird, chat: Conversation, warn: (warning: string) => void): Promise<void> {
  const timeline = await chat.timeline({ limit: 200 })
  timeline.close()
  for (const entry of timeline.entries) {
    if (entry.kind !== 'message' || entry.status !== 'failed' || entry.convoId !== chat.id) continue
    const { id, text, files, error } = entry
    const successor = error?.code === 'ConvoReplaced' ? await awaitSuccessor(me, chat) : chat
    // If the process ends between post() and discard(), the next attempt uses the same id, and sends no duplicate.
    if (successor !== chat) await successor.post({ text, files }, { id: `moved/${id}` })
    else warn(`a message to ${chat.id} was dropped, because ${String(error?.message)}`)
    await chat.discard(id)
  }
}
