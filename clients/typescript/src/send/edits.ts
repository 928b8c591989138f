import type { Input } from '../api/http.js'
import { meaningOf } from '../content/meaning.js'
import type { TaskContext } from '../messages/taskcontext.js'

/** Returns the fields with which the server replaces the notifications of the message that `data` edits, if any. */
export async function describeEdit(
  context: TaskContext,
  data: Uint8Array,
): Promise<Pick<Input<'sendMessage'>, 'edits' | 'notify'> | undefined> {
  const { messages } = context
  const { kind, target, text } = meaningOf({ createdAt: '', data, typed: true }, 0)
  if (kind !== 'edit' || target === undefined) return undefined
  const { convoId, item } = (await context.wait(async () => messages.index?.originOf(target))) ?? {}
  if (convoId !== messages.state.id || !item?.seq) return undefined
  const first = meaningOf(item, 0)
  // The closing of a poll only appends the result.
  if (first.custom && text.startsWith(first.text) && text !== first.text) return undefined
  // The server has already seen these mentions, unlike those of the edit.
  return { edits: item.seq, ...(first.mentions?.length && { notify: first.mentions }) }
}
