import type { Conversation } from '@catbird/client'
import { hueOf, HUES } from '../ui/Avatar.js'

const given = new WeakMap<Conversation, Map<string, number>>()

/** Returns the hue of the account's avatar, or a free one if another sender in the conversation has that. */
export function hueOfSender(chat: Conversation, did: string): number {
  const hues = given.get(chat) ?? new Map<string, number>()
  const hue = hues.get(did) ?? [hueOf(did), ...HUES].find(one => ![...hues.values()].includes(one))
  if (hue !== undefined) given.set(chat, hues.set(did, hue))
  return hue ?? hueOf(did)
}
