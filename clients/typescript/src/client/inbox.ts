import type { ConversationInfo } from '../model/types.js'
import type { Conversation } from './conversation.js'

/** Returns the conversations that an inbox shows, the most recently active first. */
export function inboxOf(all: ReadonlyMap<string, Conversation>): Conversation[] {
  const current = [...all.values()].filter(({ info }) => info.status !== 'removed' && !all.has(info.replacedBy ?? ''))
  // Among equal times, the conversation that the device has learned of last comes first.
  current.reverse().sort((a, b) => timeOf(b.info) - timeOf(a.info))
  // Of the direct conversations that an account has left, the latest is shown, and only while it has no other.
  const partners = new Set(current.filter(({ info }) => !isDeserted(info)).map(({ info }) => info.directWith))
  return current.filter(
    ({ info }) => !isDeserted(info) || (!partners.has(info.directWith) && partners.add(info.directWith)),
  )
}

const isDeserted = ({ directWith, members }: ConversationInfo) =>
  directWith !== undefined && !members.includes(directWith)

const timeOf = ({ activeAt }: ConversationInfo) => Date.parse(activeAt) || 0
