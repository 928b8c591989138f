// Stores this device's notices on the server.
import { fromBase64 } from '../base/bytes.js'
import { ignore } from '../base/errors.js'
import { purgeIn } from '../content/purge.js'
import type { MessagesView } from '../messages/messages.js'
import { signNotice, type Notice, type Stamped } from '../protection/notice.js'
import type { TaskContext } from '../messages/taskcontext.js'

export type NoticeContext = Pick<TaskContext, 'api' | 'engine' | 'signer' | 'wait'> & { messages: MessagesView }

/** Every former member may have a message that a purge covers. */
const BEFORE_ALL = '2000-01-01T00:00:00.000Z'

/** Returns the ids of the conversation and its predecessors. */
export const chainOf = ({ index, state }: MessagesView) => index?.scrollback.chain().map(({ id }) => id) ?? [state.id]

export const NO_ACCESS = ['NotMember', 'ConvoNotFound', 'ConvoReplaced', 'NotAccepted']

/** Returns undefined if the engine cannot sign. The stamp of a timer is empty. */
export async function putNotice(
  context: NoticeContext,
  convoId: string,
  notice: Notice & { sentAt?: string; late?: true },
  attempts = 1,
): Promise<Stamped | undefined> {
  const { api, engine, signer } = context
  const signed = await signNotice(engine, signer, convoId, notice)
  if (!signed) return undefined
  const input = { convoId, kind: notice.kind, notice: { $bytes: signed }, sentAt: notice.sentAt, late: notice.late }
  const { stamp } = await api.call('putNotice', input, attempts)
  return { notice: signed, stamp: fromBase64(stamp) }
}

/** Stores the notice of a deletion for everybody who may have the message, also for those who have left since. */
export async function putDeletion(
  context: NoticeContext,
  target: string,
  { attempts, late }: { attempts?: number; late?: true } = {},
): Promise<Stamped | undefined> {
  const { state, index } = context.messages
  const origin = await context.wait(async () => index?.originOf(target))
  const isPurge = purgeIn(target) !== undefined
  const notice = { kind: 'deletion', target, sentAt: isPurge ? BEFORE_ALL : origin?.at, late } as const
  const stamped = await putNotice(context, state.id, notice, attempts)
  // Not every reader of a predecessor can read the notices of its successor.
  for (const convoId of isPurge ? chainOf(context.messages) : [origin?.convoId ?? state.id])
    if (convoId !== state.id) await putNotice(context, convoId, notice, attempts).catch(ignore(...NO_ACCESS))
  return stamped
}
