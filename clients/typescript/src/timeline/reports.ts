// Reveals one message to the operator of the service.
import type { Context } from '../account/context.js'
import { toBase64 } from '../base/bytes.js'
import { CatbirdError, hasCode } from '../base/errors.js'
import { marksOf } from '../receive/erasures.js'
import { notFound } from './actions.js'
import type { History } from './history.js'
import { locate } from './indexer.js'
import { View } from './view.js'

const MAX_REASON = 2000

/** The content of a message, and the entries of the log that may prove it. A restore can leave only a repetition. */
interface Evidence {
  convoId: string
  seqs: number[]
  content: string
}

export function checkReason(reason: unknown = ''): string {
  const text = typeof reason === 'string' ? reason.replaceAll('\0', '').trim() : undefined
  if (text === undefined || text.length > 2 * MAX_REASON || Array.from(text).length > MAX_REASON)
    throw new CatbirdError('InvalidRequest', `reason must be a string of at most ${String(MAX_REASON)} characters`)
  return text
}

/** Returns the version of a message that the timeline shows. */
export async function evidenceOf(context: Context, history: History, id: string): Promise<Evidence> {
  const found = await locate(history, id)
  if (found?.row.kind !== 'message') {
    if (await new View(history).find(id)) throw new CatbirdError('InvalidReport', 'the message has not been sent')
    throw notFound(id)
  }
  const { owner, row } = found
  const source = row.edits?.at(-1) ?? row.source
  const holder = owner.holderOf(source)
  const item = row.erased ? undefined : await holder?.contents.read(source)
  if (!holder || !item || item.erased) throw notFound(id)
  if (!item.typed)
    throw new CatbirdError('InvalidReport', 'the message was sent with send(), so its content cannot be proved')
  const marks = await marksOf(context.records, holder.id, item)
  return { convoId: holder.id, seqs: [...new Set(marks.map(({ seq }) => seq))], content: toBase64(item.data) }
}

export async function submitReport({ api }: Context, { convoId, seqs, content }: Evidence, reason: string) {
  for (const seq of seqs) {
    try {
      await api.call('reportMessage', { convoId, seq, content: { $bytes: content }, reason })
      return
    } catch (error) {
      if (!hasCode(error, 'InvalidReport') || seq === seqs.at(-1)) throw error
    }
  }
}
