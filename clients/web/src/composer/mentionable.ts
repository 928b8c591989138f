import { findMentions, type Conversation, type Person } from '@catbird/client'
import type { Session } from '../session/session.js'

const MAX_LOOKUPS = 100

/** Returns the other members whose handles are known. Of a large group, those include everybody whom the app has shown. */
export function mentionable({ info }: Conversation, { me, personOf, knownPeople }: Session): Person[] {
  const others = new Set(info.members.filter(did => did !== me.did))
  for (const did of [...others].slice(0, MAX_LOOKUPS)) personOf(did)
  return knownPeople().filter(({ did, handle }) => handle !== undefined && others.has(did))
}

/** The text alone decides, so a typed or pasted handle counts like a picked one. */
export const mentionsIn = (text: string, chat: Conversation, session: Session): string[] =>
  /[@＠]/.test(text) ? [...new Set(findMentions(text, mentionable(chat, session)).map(({ did }) => did))] : []
