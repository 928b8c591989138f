import { findMentions, type Conversation, type Person } from '@catbird/client'
import { byName } from '../people/find.js'
import type { Session } from '../session/session.js'

/** Returns the other members whose handles are known, sorted by name. It starts lookups for the unknown handles. */
export function mentionable({ info }: Conversation, session: Session): Person[] {
  return byName(info.members, session)
    .map(did => session.personOf(did))
    .filter(({ did, handle }) => handle !== undefined && did !== session.me.did)
}

/**
 * Returns the DIDs that a text mentions. A typed or pasted handle counts like a picked one. An edit keeps the `earlier`
 * mentions whose handles are unknown, which can happen while the device is offline.
 */
export function mentionsIn(text: string, chat: Conversation, session: Session, earlier: string[] = []): string[] {
  if (!/(?<![a-zA-Z\d/])[@＠]/.test(text)) return []
  const found = findMentions(text, mentionable(chat, session)).map(({ did }) => did)
  return [...new Set([...found, ...earlier.filter(did => session.personOf(did).handle === undefined)])]
}
