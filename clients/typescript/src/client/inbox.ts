import type { ConversationInfo } from '../model/types.js'
import type { Conversation } from './conversation.js'

/** Returns the conversations that an inbox shows, the most recently active first. */
export function inboxOf(all: ReadonlyMap<string, Conversation>): Conversation[] {
  const current = [...all.values()].filter(({ info }) => info.status !== 'removed' && !all.has(info.replacedBy ?? ''))
  const partners = new Set(current.filter(({ info }) => !isDeserted(info)).map(({ info }) => info.directWith))
  const isSuperseded = (info: ConversationInfo) =>
    isDeserted(info) && !info.lastMessage && partners.has(info.directWith)
  // Among equal times, the conversation that the device has learned of last comes first.
  return current
    .filter(({ info }) => !isSuperseded(info))
    .reverse()
    .sort((a, b) => timeOf(b.info) - timeOf(a.info))
}

const isDeserted = ({ directWith, members }: ConversationInfo) =>
  directWith !== undefined && !members.includes(directWith)

const timeOf = ({ activeAt }: ConversationInfo) => Date.parse(activeAt) || 0
