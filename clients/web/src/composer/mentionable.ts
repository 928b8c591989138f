import { findMentions, type Conversation, type Person } from '@catbird/client'
import type { Session } from '../session/session.js'

/** Returns the other members whose handles are known, and looks up the rest. */
export function mentionable({ info }: Conversation, { me, personOf }: Session): Person[] {
  return info.members.map(did => personOf(did)).filter(({ did, handle }) => handle !== undefined && did !== me.did)
}

/** The text alone decides, so a typed or pasted handle counts like a picked one. */
export const mentionsIn = (text: string, chat: Conversation, session: Session): string[] =>
  /(?<![a-zA-Z\d/])[@＠]/.test(text)
    ? [...new Set(findMentions(text, mentionable(chat, session)).map(({ did }) => did))]
    : []
