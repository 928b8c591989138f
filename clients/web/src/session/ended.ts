// Which conversations the user has ever accepted.
import type { Conversation } from '@catbird/client'
import type { Account } from './account.js'

export const acceptedKey = (account: Account, id: string) => `${account.storeName}/accepted/${id}`

/** Tells a conversation that has ended from an invitation that has. */
export const wasAccepted = (account: Account, { id, info }: Conversation): boolean =>
  (localStorage.getItem(acceptedKey(account, id)) ?? (info.lastMessage && 'yes')) === 'yes'
