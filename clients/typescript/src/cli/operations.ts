// The operations that commands request from the process that has opened the device.
import type { Catbird } from '@catbird/client'
import { checkMember, checkWritable, findChat, latestOf } from './chats.js'
import { groups } from './groups.js'
import { enqueue, send } from './posting.js'
import { save, tail, type ShownMessage } from './reading.js'
import type { Refused } from './refused.js'

/** What an operation reports before its result. */
export interface Progress {
  upload?: { name: string; done: number; total: number }
  stored?: true
  position?: string
  message?: ShownMessage
  warning?: string
}

export interface Context {
  me: Catbird
  /** Aborted when the command's connection closes. */
  signal: AbortSignal
  report: (progress: Progress) => Promise<void>
  /** Resolves once the chats are current, or to false during an outage, if the operation can use the stored ones. */
  catchUp: () => Promise<boolean>
  refused: Refused
}

export const operations = {
  ...groups,
  send,
  enqueue,
  tail,
  save,

  /** Returns the id of a chat that the account can use, after the ids of the replaced chats that lead to it. */
  async find(context: Context, typed: string, toRead: boolean) {
    const { me } = context
    const chat = await findChat(context, typed, !toRead)
    if (toRead) checkMember(chat)
    else checkWritable(me, chat)
    const earlier = me.conversations().filter(other => other.info.replacedBy && latestOf(me, other) === chat)
    return [...earlier, chat].map(({ id }) => id)
  },

  /** Fails if the device cannot be opened. */
  check: async ({ me }: Context) => ({ online: me.online, unsent: await me.countUnsent() }),

  /** Never ends, so that some process keeps the device open and sends its outbox. */
  hold: () => new Promise<never>(() => undefined),
}

export type Operations = typeof operations
