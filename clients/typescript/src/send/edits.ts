import type { Input } from '../api/http.js'
import { isChoice } from '../content/emoji.js'
import { readKind } from '../content/kinds.js'
import { meaningOf, type Meaning } from '../content/meaning.js'
import { contentId, roomUri } from '../content/mimi.js'
import { locate } from '../messages/indexer.js'
import type { Scrollback } from '../messages/scrollback.js'
import type { TaskContext } from '../messages/taskcontext.js'
import { isDeletion } from '../state/outbox.js'
import type { Outgoing, Queued } from '../state/snapshot.js'

const referenceIn = (change: Queued) =>
  change.kind === 'send' && change.typed?.silent
    ? meaningOf({ createdAt: '', data: change.data, typed: true })
    : undefined

/**
 * Reports whether the author has replaced or deleted a queued edit or reaction. It is then not sent, because members who
 * have joined since would read it.
 */
export async function isOutdated(context: TaskContext, change: Outgoing): Promise<boolean> {
  const { index, state } = context.messages
  const meaning = referenceIn(change)
  if (meaning?.kind === 'edit')
    return (await context.wait(async () => index?.read(scrollback => isReplaced(scrollback, meaning)))) === true
  if (meaning?.kind !== 'reaction') return false
  const id = contentId(change.data, context.signer.did, roomUri(state.id))
  if (!state.current.outbox.some(other => isDeletion(other) && other.typed?.deletes === id)) return false
  if (isChoice(meaning.text)) return true
  // In a poll, the deletion of an unknown reaction counts as the withdrawal of a vote.
  const { item } = (await context.wait(async () => index?.originOf(meaning.target ?? ''))) ?? {}
  return !item || !readKind(meaningOf(item))
}

async function isReplaced(scrollback: Scrollback, { target = '', order = Infinity }: Meaning): Promise<boolean> {
  const found = (await locate(scrollback, target))?.row
  const row = found?.kind === 'message' ? found : undefined
  const replaces = (change: Queued) => {
    if (change.kind === 'purge') return change.did === row?.sender && Date.parse(row.source.at) <= (change.until ?? 0)
    const other = referenceIn(change)
    return (
      other?.target === target && (other.kind === 'deletion' || (other.kind === 'edit' && (other.order ?? 0) > order))
    )
  }
  // Edits and deletions move to a successor one by one, so the later one may still be in a predecessor.
  const isQueued = scrollback.chain().some(({ state }) => state.current.outbox.some(replaces))
  return isQueued || row?.erased === 'deleted' || (row?.edits?.at(-1)?.signed?.order ?? 0) > order
}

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
